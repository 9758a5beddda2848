#!/usr/bin/env bash
# Tests what docs/embedded.md offers for one language, in a directory outside the checkout. Needs tests/install.sh.
#
#   OTTLA_BIN=target/debug/ottla tests/distribution/embedded/run.sh python|java|go|node|rust
#   tests/distribution/embedded/run.sh lint
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
recipes=$root/docker/packaging/recipes
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}
jvm=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

die() { echo "$*" >&2; exit 1; }

test_python() {
  local wheel licences
  wheel=$(WHEEL_COMPRESSION=0 "$root/docker/packaging/python/build.sh" bin/ottla dist)
  rm bin/ottla
  "$cache/venv/bin/python" -m venv --without-pip venv
  "$cache/venv/bin/pip" --python venv/bin/python install -q --disable-pip-version-check --no-index --no-compile "$wheel"
  # Makes pytest and the clients importable.
  echo "$cache"/venv/lib/python*/site-packages > "$(echo venv/lib/python*/site-packages)/clients.pth"
  licences=$(echo venv/lib/python*/site-packages/ottla-*.dist-info/licenses)
  "$root/tests/distribution/packaging/notices.sh" "$licences"
  cp "$here"/python/*.py .
  ln -s "$root/docker/packaging/python/build_wheel.py" .
  PYTHONPATH=$root venv/bin/python -B -c 'from tests.distribution.docs.pages import find_block; print(find_block("embedded.md#python", "def test").text)' > test_manual.py
  PATH=$work/venv/bin:$PATH python -B -m pytest -q test_*.py
}

test_java() {
  local jar junit kafka
  jar=$("$root/docker/packaging/java/build.sh" dist)
  [ "ottla $(basename "${jar##*/ottla-junit-}" .jar)" = "$(ottla --version)" ] || die "the version in pom.xml differs from Cargo.toml's"
  junit=$(echo "$cache"/embedded/java/junit-platform-console-standalone-*.jar)
  kafka=$(printf '%s:' "$("$root/tests/comparison/kafka/setup.sh")"/lib/{kafka-clients-*[0-9],slf4j-api-*}.jar)
  javac "${jvm[@]/#/-J}" -Xlint:all,-path -Werror -proc:none -d classes -cp "$jar:$kafka$cache/embedded/java/*" "$here"/java/*.java
  run_class() { # CLASS PATH, CLASS, OPTION...
    java "${jvm[@]}" -cp "classes:$jar:$1" org.junit.platform.console.ConsoleLauncher execute --disable-{banner,ansi-colors} \
      --fail-if-no-tests -e junit-jupiter -c "${@:2}"
  }
  # Without Spring on the class path, and with the binary on the PATH.
  (unset OTTLA_BIN; run_class "$kafka$junit" PlainTest)
  mv bin/ottla elsewhere
  OTTLA_BIN=$work/elsewhere run_class "$cache/embedded/java/*" SpringTests\$First -c SpringTests\$Same -c SpringTests\$Other -c SpringTests\$Dirty \
    --config=junit.jupiter.execution.parallel.{enabled=true,mode.classes.default=concurrent}
}

prepare_go() { cp "$recipes/ottla_test.go" "$root"/tests/subjects/clients/members/go/go.{mod,sum} .; }
test_go() { prepare_go; go test -vet=off -ldflags='-s -w' -count=1 ottla_test.go; }

prepare_node() { cp "$recipes/ottla.test.mjs" .; ln -s "$cache/node/node_modules" .; }
test_node() { prepare_node; node --test ottla.test.mjs; }

# Uses the libraries that install.sh has built for the other Rust clients.
compile_rust() { # COMPILER, OPTION...
  local libraries=$cache/rust/debug/build crate library directory options=()
  for crate in rdkafka serde_json; do
    # shellcheck disable=SC2012 # The names are Cargo's.
    library=$(ls -t "$libraries/$crate"/*/out/*.rlib | head -n 1)
    options+=(--extern "$crate=$library" --extern "$crate=${library%.rlib}.rmeta")
  done
  for directory in "$libraries"/*/*/out; do options+=(-L "dependency=$directory"); done
  "$@" --edition 2024 --test "${options[@]}" "$recipes/ottla.rs"
}
test_rust() { compile_rust rustc -o recipe; ./recipe; }

# tests/checks/lint.sh covers Python and shell scripts itself, and javac runs with -Werror in test_java.
lint() {
  local linters=$cache/web-lint/node_modules
  java "${jvm[@]}" -cp "$cache/embedded/checkstyle/*" com.puppycrawl.tools.checkstyle.Main -c "$here/checkstyle/checkstyle.xml" \
    "$root/docker/packaging/java/src" "$here/java" "$root/tests/scenarios/neighbours/embedded" "$root/tests/scenarios/faults" | { grep -v '^Starting audit\|^Audit done' || true; }
  prepare_go
  [ -z "$(gofmt -l ottla_test.go)" ] || die "gofmt would change $recipes/ottla_test.go"
  go vet ottla_test.go
  prepare_node
  cp "$root/tests/checks/web-lint/eslint.config.cjs" .
  NODE_PATH=$linters "$linters/.bin/eslint" --max-warnings 0 ottla.test.mjs
  "$linters/.bin/tsc" --noEmit --allowJs --checkJs --strict --skipLibCheck --module nodenext --target es2023 --types node ottla.test.mjs
  rustfmt --check --edition 2024 "$recipes/ottla.rs"
  compile_rust clippy-driver --emit metadata -D warnings
}

case ${1:-} in
lint) cd "$work"; lint ;;
python | java | go | node | rust)
  mkdir "$work/bin" "$work/tmp"
  ln -s "$(realpath "${OTTLA_BIN:-$root/target/debug/ottla}")" "$work/bin/ottla"
  cd "$work"
  export PATH=$work/bin:$PATH TMPDIR=$work/tmp
  "test_$1"
  # A broker that was left to its parent's exit needs a moment.
  for _ in $(seq 600); do compgen -G "$TMPDIR/ottla-ephemeral-*" > /dev/null || exit 0; sleep 0.1; done
  die "a broker's directory was left behind"
  ;;
*) die "usage: tests/distribution/embedded/run.sh python|java|go|node|rust|lint" ;;
esac
