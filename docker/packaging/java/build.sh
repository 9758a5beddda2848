#!/usr/bin/env bash
# Builds the jar of the JUnit extension, and prints its path: docker/packaging/java/build.sh DIR
#
# Needs JDK 17 or newer and Maven. The jar does not contain the broker, so it is the same on every platform.
set -euo pipefail
[ $# = 1 ] || { echo "usage: docker/packaging/java/build.sh DIR" >&2; exit 2; }
mkdir -p "$1"
out=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The options halve the CPU time of so short a build.
MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS:-}" \
  mvn -q -B -f "$(dirname "${BASH_SOURCE[0]}")/pom.xml" -Dbuild.root="$work" resources:resources compiler:compile jar:jar >&2
cp "$work"/*.jar "$out"
echo "$out/$(basename "$work"/*.jar)"
