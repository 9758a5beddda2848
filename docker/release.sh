#!/usr/bin/env bash
# Builds every artifact of a release into an empty directory, and publishes nothing. See docs/development/contributing.md.
#
#   docker/release.sh DIR               packs the release check's binary, and compiles one for aarch64; run it on x86_64
#   docker/release.sh DIR PROGRAM...    packs binaries that are already built, one per architecture
set -euo pipefail
[[ $# -ge 1 && $1 != -* ]] || { echo "usage: docker/release.sh DIR [PROGRAM...]" >&2; exit 2; }
fail() { echo "docker/release.sh: $1" >&2; exit 1; }
[ -z "$(ls -A "$1" 2> /dev/null)" ] || fail "$1 is not empty; name a new directory"
out=$(realpath -m "$1")
programs=()
for program in "${@:2}"; do programs+=("$(realpath -e "$program")"); done
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source docker/binary.sh

# Checked first, because compiling takes long.
for tool in cargo docker dpkg-deb helm mvn objcopy python3; do
  command -v $tool > /dev/null || fail "failed to find $tool in PATH; install it"
done
docker info > /dev/null 2>&1 || fail "failed to reach a Docker daemon, which builds the images; start one, or set DOCKER_HOST"
# The legacy builder cannot make an image for another architecture.
export DOCKER_BUILDKIT=1
printf 'FROM scratch\nUSER 1000\n' | docker build --quiet - > /dev/null || fail "failed to build an image with BuildKit; install Docker's buildx plug-in"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

compile() {
  local target=${CARGO_TARGET_DIR:-$PWD/target} arm=aarch64-unknown-linux-gnu
  programs=("$(docker/release-binary.sh)")
  # Without profile-guided optimisation, because its loads cannot run here.
  docker/cross-build.sh $arm build --locked --profile dist --bin ottla
  programs+=("$target/$arm/dist/ottla")
}

# save_image STAGE TAG PROGRAM FILE: builds an image from $work/image, and saves it for `docker load`.
save_image() {
  docker build --quiet --platform "linux/$(debian_architecture_of "$3")" -f docker/Dockerfile --target "$1" -t "$2" "$work/image" > /dev/null
  docker save "$2" | gzip -n > "$out/$4"
}

# build_images PROGRAM
build_images() {
  local architecture
  architecture=$(debian_architecture_of "$1")
  rm -rf "$work/image"
  docker/pack.sh "$1" "$work/image"
  save_image local "ottla/ottla:$version-$architecture" "$1" "ottla-$version-image-$architecture.tar.gz"
  # The shell and its utilities are copied from this machine, so they exist only for its architecture.
  [ -z "$(sysroot_of "$1")" ] || return 0
  docker/pack-shell.sh "$work/image"
  save_image local-shell "ottla/ottla:$version-shell-$architecture" "$1" "ottla-$version-image-shell-$architecture.tar.gz"
}

[ ${#programs[@]} -gt 0 ] || compile
version=$(version_of "${programs[0]}")
chart_version=$(helm show chart docker/helm/ottla | sed -n 's/^appVersion: *//p' | tr -d '"')
[ "$chart_version" = "$version" ] || fail "the chart's appVersion is $chart_version, but the binary is $version; edit docker/helm/ottla/Chart.yaml"

mkdir -p "$out"
for program in "${programs[@]}"; do
  [ "$(version_of "$program")" = "$version" ] || fail "$program is not version $version; rebuild it"
  docker/packaging/build.sh "$program" "$out" > /dev/null
  docker/packaging/python/build.sh "$program" "$out" > /dev/null
  build_images "$program"
done
docker/packaging/java/build.sh "$out" > /dev/null
helm package docker/helm/ottla --destination "$out" > /dev/null

cd "$out"
sha256sum -- * > "$work/SHA256SUMS"
mv "$work/SHA256SUMS" .
cat SHA256SUMS
