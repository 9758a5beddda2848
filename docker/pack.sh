#!/usr/bin/env bash
# Lays out the root file system of the image: docker/pack.sh PROGRAM DIR
# Needs binutils, and cargo and python3 for the third-party notices.
set -euo pipefail
[ $# = 2 ] || { echo "usage: docker/pack.sh PROGRAM DIR" >&2; exit 2; }
program=$1 root=$2
here=$(dirname "${BASH_SOURCE[0]}")
source "$here/binary.sh"
sysroot=$(sysroot_of "$program")
mkdir -p "$root"/{usr/{bin,local/bin,libexec/entrypoint},etc/kafka/{docker,secrets},opt/{kafka/bin,bitnami/kafka}} \
  "$root"/{mnt/shared/config,var/lib/kafka/{data,kafka-logs,tables},bitnami/kafka/{config,data},tmp/{kafka-logs,kraft-combined-logs}}
# A new volume takes the owner and the mode of the image's directory at its mount point.
chmod -R g=u "$root"/{etc/kafka,var/lib/kafka,bitnami,tmp}
chmod 1777 "$root/tmp"
install_stripped "$program" "$root/usr/local/bin/ottla"
# Under these names, the binary acts as the image's ENTRYPOINT and as its default command.
ln -sfn /usr/local/bin/ottla "$root/usr/libexec/entrypoint/ottla"
ln -sfn /usr/local/bin/ottla "$root/etc/kafka/docker/run"
# Kafka's tools: in the PATH, and where the images of Apache, Confluent and Bitnami have them.
run_binary "$root/usr/local/bin/ottla" install-kafka-tools "$root/opt/kafka/bin" | while read -r tool; do
  name=$(basename "$tool" .sh)
  for link in "$tool" "$root"/usr/{,local/}bin/"$name"{,.sh}; do ln -sfn /usr/local/bin/ottla "$link"; done
done
ln -sfn usr/bin "$root/bin"
ln -sfn /opt/kafka/bin "$root/opt/bitnami/kafka/bin"
# A static binary has no libraries to copy. A dynamic one loads the Kerberos library only for GSSAPI, so ldd does not list it.
libraries=$(libraries_of "$program")
if [ -n "$libraries" ]; then
  kerberos=$(dirname "$(grep '/libc\.so' <<< "$libraries")")/libgssapi_krb5.so.2
  if [ -n "$sysroot" ]; then
    echo "warning: an image for another architecture cannot use Kerberos; to include it, pack on $(architecture_of "$program")" >&2
  elif [ -e "$kerberos" ]; then
    libraries+=" $kerberos $(libraries_of "$kerberos")"
  else
    echo "warning: $kerberos not found, so the image cannot use Kerberos; install libgssapi-krb5-2" >&2
  fi
fi
for library in $libraries; do
  install -D -m 755 "$sysroot$library" "$root$library"
done
# Default CAs, for nodes without a truststore and for OAUTHBEARER JWKS endpoints.
authorities=/etc/ssl/certs/ca-certificates.crt
[ ! -e "$authorities" ] || install -D -m 644 "$authorities" "$root$authorities"
echo 'appuser:x:1000:1000::/tmp:/' > "$root/etc/passwd"
echo 'appuser:x:1000:' > "$root/etc/group"
echo 'hosts: files dns' > "$root/etc/nsswitch.conf"

install -D -m 644 -t "$root/usr/share/doc/ottla" "$here/../LICENSE" "$here/../NOTICE"
"$here/third-party-notices.py" > "$root/usr/share/doc/ottla/THIRD-PARTY-NOTICES"
"$here/system-notices.sh" "$root" "$sysroot"
