#!/usr/bin/env bash
# Adds a shell, common utilities and Kafka's tools to the output of docker/pack.sh: docker/pack-shell.sh DIR
set -euo pipefail
[ $# = 1 ] || { echo "usage: docker/pack-shell.sh DIR" >&2; exit 2; }
root=$1
mkdir -p "$root"/usr/{bin,sbin} "$root"/opt/{kafka,bitnami/kafka}
ln -sfn usr/bin "$root/bin"
for name in bash basename cat chmod cp cut date dirname env find grep head hostname id ln ls mkdir mktemp mv printenv ps rm sed \
  seq sleep sort tail tee timeout touch tr uname wc xargs; do
  tool=$(type -P "$name") || { echo "docker/pack-shell.sh: failed to find $name in PATH; install it" >&2; exit 1; }
  install -m 755 "$tool" "$root/usr/bin/$name"
  for library in $(ldd "$tool" | grep -oE '/[^ ]+'); do
    [ -e "$root$library" ] || install -D -m 755 "$library" "$root$library"
  done
done
ln -sfn bash "$root/usr/bin/sh"
"$(dirname "${BASH_SOURCE[0]}")/system-notices.sh" "$root"

# Stand-ins for the scripts of other Kafka images, at the same paths.
cp -r "$(dirname "${BASH_SOURCE[0]}")"/shell/. "$root"
# Kafka's tools: in /opt/kafka/bin, and in the PATH with and without .sh.
for link in $("$root/usr/local/bin/ottla" install-kafka-tools "$root/opt/kafka/bin"); do
  ln -sfn /usr/local/bin/ottla "$link"
done
for tool in "$root"/opt/kafka/bin/*; do
  name=$(basename "$tool")
  ln -sfn "/opt/kafka/bin/$name" "$root/usr/local/bin/$name"
  ln -sfn "/opt/kafka/bin/$name" "$root/usr/local/bin/${name%.sh}"
done
ln -sfn /opt/kafka/bin "$root/opt/bitnami/kafka/bin"
# Start scripts are written or edited here, by any user in group 0.
chmod -R g=u "$root"/{etc/kafka,etc/confluent,opt}
