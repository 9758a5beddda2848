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
client() { LLVM_PROFILE_FILE=/dev/null "$program" "$@" -b "$brokers" > /dev/null; }

for nodes in 1 3; do
  : > "$work/log"
  "$program" dev --nodes $nodes --port 0 --data-dir "$work/data-$nodes" >> "$work/log" 2>&1 &
  cluster=$!
  until brokers=$(grep -oP -m1 '"bootstrap":"\K[^,"]+' "$work/log"); do
    kill -0 $cluster || { cat "$work/log"; cluster=''; exit 1; }
    sleep 0.2
  done
  # Pipelined batches, many small requests, single records, and a fleet with and without fetch sessions.
  for load in '-p 6 -k 6 -C 1' '-p 200 -c 16 -k 4' '-p 6 -B 1000000' '-p 50 -c 16 -B 0 -s 100 -P' '-B 0 -f 1 -C 1' \
    '-p 100 -c 10 -C 5 -B 0 -P -r 500' '-p 100 -c 10 -C 5 -B 0 -P -r 500 -S'; do
    # shellcheck disable=SC2086 # A list of words.
    "$work/generator" -b "$brokers" -R $nodes -w 0 -d 3 -M 200 $load > /dev/null
  done
  # Unlike the generator, these use the newest versions of the requests.
  client topic create newest --partitions 6 --replicas $nodes
  client bench produce newest --time 3s --rate 2000 --size 1KiB
  client bench produce newest --time 2s --rate 50000 --compression lz4
  client bench consume newest
  # The profile is written at the exit.
  kill $cluster
  wait $cluster
  cluster=''
done
