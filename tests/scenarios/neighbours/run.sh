#!/usr/bin/env bash
# Runs Flink, Spark, Spring Boot and Debezium against Ottla; see README.md.
#
#   run.sh [flink|spark|spring|debezium|embedded]     default: all, one after the other
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}/neighbours
names=(flink spark spring debezium embedded)

die() { echo "$*" >&2; exit 2; }

install_python_packages() { # REQUIREMENTS
  [ -x "$cache/venv/bin/pip" ] || (cd "$root" && "python$(< .python-version)" -m venv "$cache/venv")
  "$cache/venv/bin/pip" install -q --disable-pip-version-check --no-compile -r "$1"
}

# Downloads the dependencies in NAME/pom.xml and sets `jars` to their directory.
install_jars() { # NAME [MAVEN OPTION...]
  jars=$cache/$1-$({ cat "$here/$1/pom.xml"; echo "$@"; } | sha256sum | cut -c1-12)
  [ ! -e "$jars/complete" ] || return 0
  mvn -q -B -f "$here/$1/pom.xml" "${@:2}" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$jars"
  touch "$jars/complete"
}

compile() { # SOURCE
  javac -J-XX:TieredStopAtLevel=1 -proc:none -parameters -nowarn -cp "$jars/*" -d "$jars/classes" "$here/$1"
}

drive() { # NAME ARGUMENT...
  PYTHONPATH=$root PYTHONDONTWRITEBYTECODE=1 exec "$cache/venv/bin/python" "$here/$1/drive.py" "${@:2}"
}

run_flink() {
  local version=${FLINK:-2.2.1} connector strategies
  case $version in
    2.2.1) connector=5.0.0-2.2 strategies=INCREMENTING,POOLING ;;
    1.20.5) connector=3.4.0-1.20 strategies=INCREMENTING ;;
    *) die "FLINK must be 2.2.1 or 1.20.5" ;;
  esac
  install_jars flink -Dflink="$version" -Dconnector="$connector"
  compile flink/Job.java
  drive flink "$jars/classes:$jars/*" "$strategies"
}

run_spark() {
  install_python_packages "$here/spark/requirements.txt"
  install_jars spark
  SPARK_LOCAL_IP=127.0.0.1 PYSPARK_PYTHON=$cache/venv/bin/python drive spark "$jars"
}

run_spring() {
  install_jars spring
  compile spring/App.java
  drive spring "$jars/classes:$jars/*"
}

run_debezium() {
  local postgres kafka
  postgres=${PG_BIN:-$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)}
  [ -x "$postgres/initdb" ] || die "PostgreSQL not found; install it (Debian: postgresql) or set PG_BIN"
  kafka=$("$root/tests/comparison/kafka/setup.sh")
  install_jars debezium
  # Connect provides the other dependencies itself.
  mkdir -p "$jars/plugins/debezium"
  cp -u "$jars"/{debezium,postgresql,protobuf,sketches,jackson}-*.jar "$jars/plugins/debezium"
  drive debezium "$kafka" "$jars/plugins" "$postgres"
}

run_embedded() {
  install_jars embedded
  "$root/docker/packaging/java/build.sh" "$jars" > /dev/null
  compile embedded/RoundTrip.java
  drive embedded "$jars/classes:$jars/*"
}

[ $# = 0 ] || [[ " ${names[*]} " = *" $1 "* ]] || die "unknown test '$1'; choose one of: ${names[*]}"
for tool in javac mvn python3; do
  command -v $tool > /dev/null || die "$tool not found"
done
if [ -z "${OTTLA_BIN:-}" ]; then
  cargo build --locked --manifest-path "$root/Cargo.toml" -p ottla
  OTTLA_BIN=${CARGO_TARGET_DIR:-$root/target}/debug/ottla
fi
export OTTLA_BIN

if [ $# = 1 ]; then
  install_python_packages "$here/requirements.txt"
  "run_$1"
fi
failed=()
for name in "${names[@]}"; do
  echo "== $name"
  "$here/run.sh" "$name" || failed+=("$name")
done
[ ${#failed[@]} = 0 ] || { echo "failed: ${failed[*]}" >&2; exit 1; }
