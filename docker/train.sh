#!/usr/bin/env bash
# Runs typical loads on an instrumented binary, for profile-guided optimisation. See docker/build-dist.sh.
#
#   docker/train.sh PROGRAM
set -euo pipefail
program=$(realpath "$1")
work=$(mktemp -d)
cluster=''
trap '[ -z "$cluster" ] || kill "$cluster"; wait; rm -rf "$work"' EXIT
cc -O2 -o "$work/generator" "$(dirname "${BASH_SOURCE[0]}")/../benches/generator/main.c" -lm

# The clients' own work must stay out of the profile.
tool() { LLVM_PROFILE_FILE=/dev/null "$program" "$@" > /dev/null; }
client() { tool "$@" -b "$brokers" --config "$work/client.properties"; }

# await_match PATTERN PATH…: waits until a file matches, and prints the match.
await_match() {
  local deadline=$((SECONDS + 300))
  until grep -rhoP -m1 "$@"; do
    kill -0 "$cluster" && [ $SECONDS -lt $deadline ] || { cat "$work/log" >&2; return 1; }
    sleep 0.2
  done
}

start() {
  : > "$work/log"
  "$program" "$@" >> "$work/log" 2>&1 &
  cluster=$!
  brokers=$(await_match '"(bootstrap":|advertised":\[)"\K[^,"]+' "$work/log")
}

# The profile is written at the exit.
stop() {
  kill "$cluster"
  wait "$cluster"
  cluster=''
}

train_compaction() {
  local codec
  for codec in none zstd; do
    client topic create "compacted-$codec" --partitions 1 --set cleanup.policy=compact --set max.compaction.lag.ms=1000
    seq 300000 | awk '{ print "key-" $1 * 7919 % 100003 "={\"sequence\":" $1 "}" }' |
      client produce "compacted-$codec" --key-delimiter = --compression $codec
    await_match "^compacted-$codec 0 [1-9]" --include cleaner-offset-checkpoint "$work/data-1" > /dev/null
    client consume "compacted-$codec"
  done
}

# What consoles and lag monitors ask all day.
train_monitoring() {
  client topic create wide --partitions 200
  client bench produce wide --time 1s --rate 20000
  client consume wide --group monitored -n 10000
  for _ in $(seq 30); do
    client topic list
    client topic describe wide
    client config get topic:wide
    client consume wide --from '1h ago' -n 1
    client group describe monitored
  done
}

: > "$work/client.properties"
for nodes in 1 3; do
  start dev --nodes $nodes --port 0 --data-dir "$work/data-$nodes" --override log.cleaner.backoff.ms=500
  # Pipelined batches, many small requests, single records, and a fleet with and without fetch sessions.
  for load in '-p 6 -k 6 -C 1' '-p 200 -c 16 -k 4' '-p 6 -B 1000000' '-p 50 -c 16 -B 0 -s 100 -P' '-B 0 -f 1 -C 1' \
    '-p 100 -c 10 -C 5 -B 0 -P -r 500' '-p 100 -c 10 -C 5 -B 0 -P -r 500 -S'; do
    # shellcheck disable=SC2086 # A list of words.
    "$work/generator" -b "$brokers" -R $nodes -w 0 -d 3 -M 200 $load > /dev/null
  done
  # Unlike the generator, these use the newest versions of the requests.
  client topic create newest --partitions 6 --replicas $nodes
  client bench produce newest --time 3s --rate 2000 --size 1KiB
  client bench produce newest --time 2s --rate 50000 --yes --compression lz4
  client bench produce newest --time 2s --rate 50000 --yes --compression zstd
  client bench consume newest
  if [ $nodes = 1 ]; then
    train_compaction
    train_monitoring
  fi
  stop
done

tool tls dev-certs "$work/tls"
printf '%s\n' security.protocol=SSL ssl.truststore.type=PEM "ssl.truststore.location=$work/tls/ca.pem" > "$work/client.properties"
printf '%s\n' listeners=SSL://localhost:0 "log.dirs=$work/data-tls" "ssl.keystore.location=$work/tls/node.pem" \
  ottla.metrics.listener= ottla.console.listener=none ottla.registry.listener=none ottla.rest.listener=none > "$work/server.properties"
start serve --config "$work/server.properties"
client topic create encrypted --partitions 6
client bench produce encrypted --time 3s --rate 2000 --size 1KiB
client bench produce encrypted --time 2s --rate 50000 --size 1KiB --yes
client bench consume encrypted
stop
