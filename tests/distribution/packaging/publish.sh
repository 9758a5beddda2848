#!/usr/bin/env bash
# Packs OTTLA_BIN with docker/release.sh, and publishes it with docker/publish.sh to a local registry and a stand-in for gh.
# Run tests/install.sh and tests/release/install.sh first.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
program=${OTTLA_BIN:-${CARGO_TARGET_DIR:-$PWD/target}/debug/ottla}
source docker/binary.sh
source tests/distribution/packaging/daemon.sh
use_docker_plugins
enter_private_network tests/distribution/packaging/publish.sh

work=$(mktemp -d)
server=''
trap '[ -z "$server" ] || kill "$server" || true; stop_daemon; rm -rf "$work"' EXIT

# An address in the private network namespace. For 127.0.0.1, buildx would not use TLS.
address=192.0.2.1
ip address add $address/32 dev lo
registry=$address:5000
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$work/key.pem" -out "$work/certificate.pem" \
  -subj /CN=registry -addext subjectAltName=IP:$address 2> /dev/null
cat > "$work/registry.yml" << END
version: 0.1
storage: { filesystem: { rootdirectory: $work/registry } }
http: { addr: "$registry", tls: { certificate: $work/certificate.pem, key: $work/key.pem } }
END
docker-registry serve "$work/registry.yml" > "$work/registry.log" 2>&1 &
server=$!
catalog() { curl --fail --silent --noproxy '*' --cacert "$work/certificate.pem" "https://$registry/v2/_catalog"; }
until_so "the registry answers" catalog

mkdir "$work/bin"
cat > "$work/bin/gh" << 'END'
#!/bin/bash -e
[ "$2" = create ] || exec test -d "$DOWNLOADS"
while [ "${1:?}" != -- ]; do shift; done
mkdir "$DOWNLOADS"
cp "$@" "$DOWNLOADS"
END
chmod +x "$work/bin/gh"
export PATH=$work/bin:$cache/helm/bin:$PATH DOWNLOADS=$work/downloads SSL_CERT_FILE=$work/certificate.pem no_proxy=$address NO_PROXY=$address
start_daemon "$work" "$work/data"

DPKG_DEB_COMPRESSOR_TYPE=none WHEEL_COMPRESSION=0 docker/release.sh "$work/artifacts" "$program"
version=$(version_of "$program") image=$registry/some-owner/fork
remove_images() { docker image prune --all --force > /dev/null; }
publish() { docker/publish.sh "$work/artifacts" "$1" $registry Some-Owner/Fork; }
# refuses TAG REASON
refuses() {
  if publish "$1" > "$work/output" 2>&1 || ! grep -q "$2" "$work/output"; then
    echo "expected a refusal with '$2', found: $(cat "$work/output")" >&2
    exit 1
  fi
}

refuses v0.0.0 'no artifacts of version'
# Stand-ins for the arm64 images, at first without checksums.
for variant in '' -shell; do
  name=ottla/ottla:$version$variant-arm64
  printf 'FROM scratch\nCOPY gh /\n' | docker build --quiet --platform linux/arm64 -t "$name" -f - "$work/bin"
  docker save "$name" | gzip -n > "$work/artifacts/ottla-$version-image$variant-arm64.tar.gz"
done
refuses "v$version" 'differ from its SHA256SUMS'
(cd "$work/artifacts" && sha256sum -- *-arm64.tar.gz >> SHA256SUMS)
expect "a refusal pushes nothing" '{"repositories":[]}' "$(catalog)"
remove_images
publish "v$version"
refuses "v$version" 'exists already'
remove_images

cd "$DOWNLOADS"
expect "the files of the release" "$(ls "$work/artifacts")" "$(ls)"
sha256sum --check --quiet SHA256SUMS
for tag in "$version" "$version-shell" 8.0.0; do
  expect "the platforms of $tag" 'amd64 arm64' "$(docker buildx imagetools inspect "$image:$tag" | grep -oP 'Platform: +linux/\K\w+' | paste -sd ' ')"
done
helm pull "oci://$image/charts/ottla" --version "$version" --destination "$work"
cmp "ottla-$version.tgz" "$work/ottla-$version.tgz"
expect "the chart's image" "$image:$version" "$(helm template "ottla-$version.tgz" | grep -oP ' image: "?\K[^"]+' | sort -u)"

# Every download has the tested file, apart from its symbols and the link to them.
mkdir "$work/found"
tar -xzOf ottla-*-linux-*.tar.gz --wildcards '*/ottla' > "$work/found/tarball"
dpkg-deb --fsys-tarfile ottla_*.deb | tar -xO ./usr/bin/ottla > "$work/found/package"
unzip -p ottla-*.whl '*/ottla' > "$work/found/wheel"
for tag in "$version" "$version-shell"; do
  expect "the version of the pulled image" "ottla $version" "$(docker run --quiet --name "$tag" --network none "$image:$tag" --version)"
  docker cp -q "$tag:/usr/local/bin/ottla" "$work/found/image-$tag"
done
install_stripped "$program" "$work/tested"
for file in "$work/tested" "$work"/found/*; do
  objcopy --remove-section .gnu_debuglink "$file"
  cmp "$work/tested" "$file"
done
echo "the downloads have the tested binary"

docker pull --quiet "$image:8.0.0"
test_with_testcontainers "$image:8.0.0"
echo "Testcontainers runs the published image"
