#!/usr/bin/env bash
# Installs the old clients into OTTLA_CACHE (default: ~/.cache/ottla). Needs micromamba, mvn and go.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
home=${OTTLA_CACHE:-$HOME/.cache/ottla}/old-clients
mkdir -p "$home"
exec 9> "$home/lock"; flock 9

if ! cmp -s requirements.txt "$home/python/requirements.txt"; then
  rm -rf "$home/python"
  # The wheel that bundles librdkafka 1.5 needs this Python.
  micromamba create -q -y -p "$home/python" --override-channels -c conda-forge python=3.8.20 pip
  "$home/python/bin/python" -m pip install -q --disable-pip-version-check --prefer-binary -r requirements.txt
  cp requirements.txt "$home/python"
fi
if ! cmp -s pom.xml "$home/java/pom.xml"; then
  rm -rf "$home/java"
  MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -q -B dependency:copy-dependencies -DoutputDirectory="$home/java"
  cp pom.xml "$home/java"
fi
GOFLAGS=-mod=readonly go build -C programs/sarama -o "$home/sarama"
