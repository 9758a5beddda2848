#!/usr/bin/env bash
# Publishes the output of docker/release.sh: pushes the images and the chart, then creates the GitHub release. See docs/development/contributing.md.
#
#   docker/publish.sh DIR TAG REGISTRY OWNER/REPOSITORY
#
# Needs docker with buildx, helm and gh, each logged in.
set -euo pipefail
[ $# = 4 ] || { echo "usage: docker/publish.sh DIR TAG REGISTRY OWNER/REPOSITORY" >&2; exit 2; }
fail() { echo "docker/publish.sh: $1" >&2; exit 1; }
artifacts=$(realpath -e "$1") tag=$2 version=${2#v} repository=$4
# Registries accept only lower case.
image=$3/${repository,,}
chart=ottla-$version.tgz
[ -e "$artifacts/$chart" ] || fail "$1 has no artifacts of version $version; the tag must be v and the version in Cargo.toml"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r "$artifacts" "$work/assets"
cd "$work/assets"
mv SHA256SUMS "$work"
diff <(sort "$work/SHA256SUMS") <(sha256sum -- * | sort) >&2 || fail "the files in $1 differ from its SHA256SUMS; run docker/release.sh again"
# Another build would replace the images of that release with a different binary.
! gh release view "$tag" --repo "$repository" > /dev/null 2>&1 || fail "the release $tag exists already; publish a new version"

tar -C "$work" -xzf "$chart"
sed -i "s|^  repository: ottla/ottla$|  repository: $image|" "$work/ottla/values.yaml"
helm package "$work/ottla" > /dev/null
sha256sum -- * > "$work/SHA256SUMS"
mv "$work/SHA256SUMS" .

for variant in '' -shell; do
  pushed=()
  for architecture in amd64 arm64; do
    file=ottla-$version-image$variant-$architecture.tar.gz name=$version$variant-$architecture
    [ -e "$file" ] || continue
    docker load --quiet --input "$file"
    docker tag "ottla/ottla:$name" "$image:$name"
    docker push --quiet "$image:$name"
    pushed+=("$image:$name")
  done
  docker buildx imagetools create --tag "$image:$version$variant" "${pushed[@]}"
done
# Testcontainers for Python takes the tag for a version of Confluent Platform, which must be three numbers, from 7.0.0 on.
docker buildx imagetools create --tag "$image:8.0.0" "$image:$version-shell"
helm push "$chart" "oci://$image/charts"

# Last, so that a visible release is complete.
gh release create "$tag" --repo "$repository" --verify-tag --title "Ottla $version" --notes-file - -- * << END
See the [changelog](https://github.com/$repository/blob/$tag/docs/CHANGELOG.md). Verify a download with \`sha256sum --check --ignore-missing SHA256SUMS\`.

- Images: \`$image:$version\`, and \`$image:$version-shell\` for Compose and Testcontainers. For Python's Testcontainers, \`$image:8.0.0\` names the latest such image
- Helm chart: \`oci://$image/charts/ottla\`

The files for arm64 and macOS are experimental: the release check runs only on x86-64 Linux.
END
