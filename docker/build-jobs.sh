#!/usr/bin/env bash
# Prints the number of compiler jobs that fit into the available memory, at most one per CPU core: docker/build-jobs.sh [ROOT]
# Tests pass a ROOT with their own /proc and /sys.
set -euo pipefail
root=${1:-}
# Several crates take over 1 GiB each.
job_bytes=$((2 << 30))

bytes=$(($(awk '/^MemAvailable:/ { print $2 }' "$root/proc/meminfo") * 1024))
while IFS=: read -r _ controllers group; do
  case $controllers in
  '') mount=$root/sys/fs/cgroup file=memory.max ;;
  memory) mount=$root/sys/fs/cgroup/memory file=memory.limit_in_bytes ;;
  *) continue ;;
  esac
  # The limits of the ancestors apply too. A container may see its own cgroup as the root.
  while :; do
    limit=$(cat "$mount$group/$file" 2> /dev/null || echo max)
    [ "$limit" = max ] || bytes=$((limit < bytes ? limit : bytes))
    [ -n "$group" ] || break
    group=${group%/*}
  done
done < "$root/proc/self/cgroup"

jobs=$((bytes / job_bytes)) cores=$(nproc)
echo $((jobs < 1 ? 1 : jobs < cores ? jobs : cores))
