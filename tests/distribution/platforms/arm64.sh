#!/usr/bin/env bash
# Cross-compiles for Linux arm64 and runs tests under qemu-user: tests/distribution/platforms/arm64.sh [storage | broker]
#
#   storage   the unit tests of the storage crate, which take about an hour of CPU time
#   broker    produces and consumes with kcat, across a kill -9, and checks that CRC-32C uses the CPU's instructions
#
# Both run by default. Set OTTLA_BIN to test another arm64 binary. Needs kcat, openssl and the tools of docker/cross-build.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
step=${1:-}
case $step in '' | storage | broker) ;; *) echo "usage: tests/distribution/platforms/arm64.sh [storage | broker]" >&2; exit 2 ;; esac
target=aarch64-unknown-linux-gnu
fail() { echo "FAILED: $*" >&2; exit 1; }

# Optimizes only what takes most of the time under emulation.
export CARGO_PROFILE_DEV_DEBUG=false CARGO_PROFILE_DEV_OPT_LEVEL=0
options=(--locked)
for crate in storage model crc32c twox-hash proptest bytes; do options+=(--config "profile.dev.package.$crate.opt-level=1"); done

# qemu-user ignores MADV_POPULATE_READ. Ottla notices that and maps no files, so the tests of maps cannot pass.
skipped=(--skip fs::map_cache:: --skip log::tests::mapped:: --skip without_copies)
# Each of these enumerates crashes for more than half an hour under emulation.
skipped+=(--skip crash_at_any_point_leaves_a_valid_log --skip a_power_cut_during_deletion_neither_loses_nor_brings_back_records)
[ "$step" = broker ] ||
  docker/cross-build.sh $target test "${options[@]}" -p storage --lib -- "${skipped[@]}"
[ "$step" != storage ] || exit 0

[ -n "${OTTLA_BIN:-}" ] || docker/cross-build.sh $target build "${options[@]}" -p ottla --bin ottla
program=${OTTLA_BIN:-${CARGO_TARGET_DIR:-target}/$target/debug/ottla}
export QEMU_LD_PREFIX=/usr/aarch64-linux-gnu
work=$(mktemp -d)
broker=''
finish() {
  code=$?
  [ $code = 0 ] || tail -n 20 "$work/log" 2> /dev/null || true
  [ -z "$broker" ] || kill -KILL "$broker" 2> /dev/null || true
  rm -rf "$work"
  exit $code
}
trap finish EXIT

# start LISTENER [QEMU_OPTION...]: starts the broker, and sets `address`.
start() {
  : > "$work/log"
  qemu-aarch64 "${@:2}" "$program" serve --data-dir "$work/data" --override "listeners=$1://127.0.0.1:0" \
    --override ssl.keystore.type=PEM --override "ssl.keystore.location=$work/keystore.pem" \
    --override ottla.metrics.listener=127.0.0.1:0 --override ottla.console.listener=none --override ottla.registry.listener=none --override ottla.rest.listener=none \
    > "$work/log" 2>&1 &
  broker=$!
  for _ in $(seq 3000); do
    address=$(sed -nE 's/.*"kafka":"([^"]+)".*/\1/p' "$work/log")
    [ -z "$address" ] || return 0
    kill -0 "$broker" || break
    sleep 0.1
  done
  fail "the broker did not start"
}
# kcat computes and verifies the checksums on this machine, independently of the broker.
client() { timeout 300 kcat -b "$address" -m 60 -q -t orders -p 0 "$@"; }
consumes() { client -C -e -X check.crcs=true "$@" | cmp - "$work/expected" || fail "the consumed records differ from the produced ones"; }

# A kernel with 64 KiB pages cannot load segments that are aligned to less.
alignment=$(aarch64-linux-gnu-readelf -lW "$program" | awk '$1 == "LOAD" { print $NF }' | sort -u)
[ "$alignment" = 0x10000 ] || fail "the binary's segments are aligned to $alignment, not to 64 KiB"

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=broker -addext subjectAltName=IP:127.0.0.1 \
  -keyout "$work/key.pem" -out "$work/certificate.pem" 2> /dev/null
cat "$work/key.pem" "$work/certificate.pem" > "$work/keystore.pem"

start PLAINTEXT
for codec in none gzip snappy lz4 zstd; do
  seq -f "$codec %0200g" 1000 | tee -a "$work/expected" | client -P -z $codec -X acks=all
done
consumes
echo "ok: records of every codec are produced and consumed"

{ kill -KILL "$broker"; wait "$broker" || true; } 2> /dev/null
# qemu logs each block of code when it first runs it, under the name of its function.
start SSL -d in_asm -D "$work/executed"
tls=(-X security.protocol=SSL -X "ssl.ca.location=$work/certificate.pem")
seq -f "tls %0200g" 1000 | tee -a "$work/expected" | client -P -X acks=all "${tls[@]}"
consumes "${tls[@]}"
kill -TERM "$broker"
wait "$broker" || fail "the broker did not stop cleanly"
broker=''
echo "ok: they survive a kill -9, and are served with TLS"

functions=$(awk '$1 == "IN:" { name = $2 } /[ \t]crc32cx[ \t]/ { print name }' "$work/executed" | sort -u)
[ -n "$functions" ] || fail "the broker never executed the instruction crc32cx"
[[ $functions != *__crc32cd* ]] || fail "crc32cx takes a function call; see target-feature in .cargo/config.toml"
! grep -q '^IN: .*6crc32c2sw' "$work/executed" || fail "the broker computed CRC-32C in software"
echo "ok: CRC-32C uses the instruction crc32cx, in $functions"
