#!/usr/bin/env bash
# Passes one record through a node, and reads it after a kill: tests/distribution/platforms/first-record.sh PROGRAM
# It needs only what macOS comes with.
set -euo pipefail
program=$1
work=$(mktemp -d)
broker=''
stop() { { kill -KILL "$broker"; wait "$broker" || true; } 2> /dev/null; }
trap '[ -z "$broker" ] || stop || true; rm -rf "$work"' EXIT

# Sets `address`.
start() {
  : > "$work/log"
  "$program" serve --data-dir "$work/data" --override listeners=PLAINTEXT://127.0.0.1:0 --override ottla.metrics.listener= \
    --override ottla.console.listener=none --override ottla.registry.listener=none --override ottla.rest.listener=none >> "$work/log" 2>&1 &
  broker=$!
  for _ in $(seq 600); do
    address=$(sed -nE 's/.*"kafka":"([^"]+)".*/\1/p' "$work/log")
    [ -z "$address" ] || return 0
    sleep 0.1
  done
  cat "$work/log" >&2
  return 1
}

start
echo hello | "$program" produce orders --create --brokers "$address"
stop
start
found=$("$program" consume orders -n 1 -f '%v' --brokers "$address")
[ "$found" = hello ] || { echo "expected the record 'hello', found '$found'" >&2; exit 1; }
echo "a record has passed through $program"
