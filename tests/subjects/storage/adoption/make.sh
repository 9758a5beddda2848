#!/usr/bin/env bash
# Has Apache Kafka write a data directory with every kind of state, stops Kafka, and archives the directory.
#
#   make.sh VERSION stopped|killed FILE.tar.gz
#
# The archives in `tests/subjects/storage/adoption` were made with:
#   make.sh 4.4.0 stopped tests/subjects/storage/adoption/kafka-4.4.0-stopped.tar.gz     voters in controller.quorum.voters
#   make.sh 4.3.1 killed tests/subjects/storage/adoption/kafka-4.3.1-killed.tar.gz       voters in the metadata log (STANDALONE=1)
#   make.sh 3.9.1 stopped tests/subjects/storage/adoption/kafka-3.9.1-stopped.tar.gz     also has topic settings that 4.0 no longer accepts
# held.txt holds what clients read from Kafka before it stopped, which is the same for all of them.
#
# Needs what tests/install.sh installs. Takes half a minute; uses the ports 19300 and 19301.
set -euo pipefail
version=$1 how=$2 packed=$(realpath -m "$3")
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
dir=$(mktemp -d) port=19300
trap '"$here/../../../comparison/kafka/broker.sh" stop "$dir"; rm -rf "$dir"' EXIT
cat > "$dir/extra" <<'CONF'
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
share.coordinator.state.topic.num.partitions=3
log.cleaner.backoff.ms=500
log.cleaner.dedupe.buffer.size=2097152
CONF
if [ -n "${STANDALONE:-}" ]; then
  export FORMAT_ARGS=--standalone
  printf '%s\n' controller.quorum.voters= "controller.quorum.bootstrap.servers=127.0.0.1:$((port + 1))" >> "$dir/extra"
fi
export KAFKA_VERSION=$version EXTRA_CONFIG=$dir/extra KAFKA_HEAP_OPTS="-Xms256m -Xmx512m"
"$here/../../../comparison/kafka/broker.sh" start "$dir" $port
case $version in
3.*) home=$("$here/../../../comparison/kafka/setup.sh"); export GROUP_PROTOCOL=classic ;;
*) home=$("$here/../../../comparison/kafka/setup.sh" "$version") ;;
esac
clients() { "${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python" "$here/../../clients/python/cluster.py" "$1" 127.0.0.1:$port; }
clients write
configs() { "$home/bin/kafka-configs.sh" --bootstrap-server 127.0.0.1:$port --alter "$@" > /dev/null; }
configs --entity-type users --entity-name alice --add-config consumer_byte_rate=1048576
configs --entity-type brokers --entity-default --add-config message.max.bytes=2000000
if [[ $version == 3.* ]]; then
  configs --entity-type topics --entity-name codec-gzip --add-config \
    message.format.version=3.0-IV1,message.downconversion.enable=false,message.timestamp.difference.max.ms=86400000,segment.bytes=65536,unclean.leader.election.enable=TRUE
else
  configs --entity-type groups --entity-name sharers --add-config share.auto.offset.reset=earliest
  "$home/bin/kafka-console-share-consumer.sh" --bootstrap-server 127.0.0.1:$port --topic codec-zstd --group sharers --max-messages 5 --timeout-ms 30000 > /dev/null
fi
clients read > "$here/held.txt"
[ "$how" = stopped ] || kill -9 "$("$here/../../../comparison/kafka/broker.sh" pids "$dir")"
"$here/../../../comparison/kafka/broker.sh" stop "$dir"
tar -czSf "$packed" -C "$dir/1/log" .
