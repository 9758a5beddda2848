#!/usr/bin/env bash
# Adds the copyright files of the Debian packages whose files were copied into an image: docker/system-notices.sh DIR [SYSROOT]
set -euo pipefail
[[ $# = 1 || $# = 2 ]] || { echo "usage: docker/system-notices.sh DIR [SYSROOT]" >&2; exit 2; }
root=$1 sysroot=${2:-}
if ! command -v dpkg-query > /dev/null; then
  echo "warning: dpkg-query not found; add the licences of the system libraries and tools in $root before you distribute it" >&2
  exit 0
fi

# dpkg may know a file by its symlink's target, and with or without /usr.
paths=()
while read -r file; do
  [ -e "$file" ] || continue
  target=$(realpath "$file")
  paths+=("$file" "$target" "${target#/usr}")
done < <(find "$root" -type f -perm -u+x -printf "$sysroot/%P\n")
# The CA bundle is generated, so no package owns it.
[ ! -e "$root/etc/ssl/certs/ca-certificates.crt" ] || paths+=(/usr/sbin/update-ca-certificates)
[ ${#paths[@]} != 0 ] || exit 0

for package in $(dpkg-query --search "${paths[@]}" 2> /dev/null | grep -v 'diversion ' | cut -d : -f 1 | sort -u); do
  copyright=/usr/share/doc/$package/copyright
  [ ! -e "$copyright" ] || install -D -m 644 "$copyright" "$root$copyright"
done
# The copyright files refer to these texts.
[ ! -d /usr/share/common-licenses ] || install -D -m 644 -t "$root/usr/share/common-licenses" /usr/share/common-licenses/*
