#!/usr/bin/env bash
# Adds a shell and common utilities to the output of docker/pack.sh: docker/pack-shell.sh DIR
set -euo pipefail
[ $# = 1 ] || { echo "usage: docker/pack-shell.sh DIR" >&2; exit 2; }
root=$1
source "$(dirname "${BASH_SOURCE[0]}")/binary.sh"
for name in awk bash basename cat chmod chown cp curl cut date dirname echo env false find grep head hostname id ln ls mkdir mktemp \
  mv printenv ps rm sed seq sleep sort tail tee test timeout touch tr true uname wc xargs; do
  tool=$(type -P "$name") || { echo "docker/pack-shell.sh: failed to find $name in PATH; install it" >&2; exit 1; }
  install -m 755 "$tool" "$root/usr/bin/$name"
  for library in $(libraries_of "$tool"); do
    [ -e "$root$library" ] || install -D -m 755 "$library" "$root$library"
  done
done
ln -sfn bash "$root/usr/bin/sh"
"$(dirname "${BASH_SOURCE[0]}")/system-notices.sh" "$root"

# Stand-ins for the scripts of other Kafka images, at the same paths.
cp -r "$(dirname "${BASH_SOURCE[0]}")"/shell/. "$root"
for link in "$root"/usr/{,local/}bin/kafka-storage{,.sh}; do ln -sfn /opt/kafka/bin/kafka-storage.sh "$link"; done
# Start scripts are written or edited here, by any user in group 0.
chmod -R g=u "$root"/{etc/kafka,etc/confluent,opt}
