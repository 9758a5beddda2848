#!/usr/bin/env bash
# Brings Apache Kafka's published test jars from Maven (25 s, 200 MB), by name, and compiles our classes in front of them.
# Does nothing where both are there.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}/kafka-tests
mkdir -p "$cache"
exec 9> "$cache/setup.lock"; flock 9
if ! cmp -s "$here/pom.xml" "$cache/lib/pom.xml"; then
  rm -rf "${cache:?}/lib" "$cache/build"; mkdir -p "$cache/build"; cp "$here/pom.xml" "$cache/build/"
  # An old Bouncy Castle is in the way of the one that makes certificates for the tests.
  (cd "$cache/build" && mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DexcludeArtifactIds=bcprov-jdk15on -DoutputDirectory="$cache/lib" >&2)
  cp "$here/pom.xml" "$cache/lib/"
fi
if [ ! -e "$cache/classes/done" ] || [ -n "$(find "$here/src" -newer "$cache/classes/done" -type f | head -1)" ]; then
  rm -rf "$cache/classes"; mkdir -p "$cache/classes"
  find "$here/src/main/java" -name '*.java' > "$cache/sources"
  javac -nowarn -d "$cache/classes" -cp "$cache/lib/*" "@$cache/sources"
  touch "$cache/classes/done"
fi
