#!/usr/bin/env bash
# Builds a Debian package, a tarball and a symbol file from a locally built binary: docker/packaging/build.sh PROGRAM DIR
#
#   cargo build --profile dist --bin ottla
#   docker/packaging/build.sh target/dist/ottla target/packages
#
# Needs dpkg-deb and binutils, and cargo and python3 for the third-party notices.
set -euo pipefail
[ $# = 2 ] || { echo "usage: docker/packaging/build.sh PROGRAM DIR" >&2; exit 2; }
program=$(realpath "$1")
mkdir -p "$2"
out=$(realpath "$2")
cd "$(dirname "${BASH_SOURCE[0]}")"
source ../binary.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022

version=$(version_of "$program")
# For reproducible builds.
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2> /dev/null || date +%s)}

../third-party-notices.py > "$work/THIRD-PARTY-NOTICES"
# documentation DIR: keeps the layout of the repository, so that links work.
documentation() { mkdir -p "$1"; cp -r ../../README.md ../../LICENSE ../../NOTICE "$work/THIRD-PARTY-NOTICES" ../../docs "$1"; }

# The required glibc is the newest version that the symbols name. A static binary needs none.
needs=''
glibc=$(LC_ALL=C grep -aoE 'GLIBC_2\.[0-9]+' "$program" | sort -uV | tail -n 1 || true)
if [[ $(libraries_of "$program") == *libc.so* ]] && [ -n "$glibc" ]; then
  needs="libc6 (>= ${glibc#GLIBC_}), libgcc-s1, "
fi

name=ottla-$version-linux-$(architecture_of "$program")
objcopy_for "$program" --only-keep-debug "$program" "$out/$name.debug"
chmod 644 "$out/$name.debug"
install_stripped "$program" "$work/ottla" --add-gnu-debuglink="$out/$name.debug"
echo "$out/$name.debug"

root=$work/deb
install -D -m 755 "$work/ottla" "$root/usr/bin/ottla"
install -D -m 644 ottla.toml "$root/etc/ottla/ottla.toml"
install -D -m 644 ottla.service "$root/usr/lib/systemd/system/ottla.service"
documentation "$root/usr/share/doc/ottla"
install -m 644 debian/copyright "$root/usr/share/doc/ottla/copyright"
completion() { mkdir -p "$(dirname "$root/$2")"; run_binary "$program" completion "$1" > "$root/$2"; }
completion bash usr/share/bash-completion/completions/ottla
completion zsh usr/share/zsh/vendor-completions/_ottla
completion fish usr/share/fish/vendor_completions.d/ottla.fish
size=$(du -sk "$root" | cut -f 1)
mkdir "$root/DEBIAN"
install -m 755 debian/postinst debian/prerm debian/postrm "$root/DEBIAN"
install -m 644 debian/conffiles "$root/DEBIAN"
architecture=$(debian_architecture_of "$program")
sed -e "s/@VERSION@/$version/; s/@ARCHITECTURE@/$architecture/; s/@SIZE@/$size/; s/@NEEDS@/$needs/" debian/control > "$root/DEBIAN/control"
package=$out/ottla_${version}_$architecture.deb
dpkg-deb --root-owner-group --build "$root" "$package" > /dev/null
echo "$package"

root=$work/$name
documentation "$root"
install -m 755 "$work/ottla" "$root/ottla"
install -m 644 ottla.toml "$root"
sed 's,/usr/bin/ottla,/usr/local/bin/ottla,' ottla.service > "$root/ottla.service"
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -cf - "$name" | gzip -n > "$out/$name.tar.gz"
echo "$out/$name.tar.gz"
