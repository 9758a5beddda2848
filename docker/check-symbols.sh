#!/usr/bin/env bash
# Fails if a Linux binary needs a library or a symbol version that RHEL 9 lacks: docker/check-symbols.sh PROGRAM
# RHEL 9 has glibc 2.34 and the libgcc of GCC 11. Those of Debian 12 are newer.
set -euo pipefail
[ $# = 1 ] || { echo "usage: docker/check-symbols.sh PROGRAM" >&2; exit 2; }
requirements=$(LC_ALL=C readelf --wide --dynamic --version-info "$1" | sed -nE 's/.*\(NEEDED\).*\[(.*)\]/\1/p; s/.* Name: ([^ ]+) +Flags:.*/\1/p')
code=0
for requirement in $requirements; do
  case $requirement in
  libc.so.6 | libm.so.6 | libdl.so.2 | libpthread.so.0 | librt.so.1 | libgcc_s.so.1 | ld-linux-*) continue ;;
  GLIBC_2.*) printf '%s\n' "$requirement" GLIBC_2.34 | sort -CV && continue ;;
  GCC_*) printf '%s\n' "$requirement" GCC_11.0 | sort -CV && continue ;;
  esac
  echo "$1 needs $requirement, so it may not start on RHEL 9; build it on Debian 12, and find the symbols with objdump -T" >&2
  code=1
done
exit $code
