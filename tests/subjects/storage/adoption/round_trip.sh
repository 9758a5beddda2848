#!/usr/bin/env bash
# Runs Apache Kafka, Ottla, the same Kafka again and Ottla again on one directory, and compares what clients read. On demand.
#
#   round_trip.sh [VERSION] [static|standalone]      default: 3.9.1 static
#
#   static       the voters are in controller.quorum.voters
#   standalone   the voters are in the metadata log (kraft.version 1)
#
# Needs what tests/install.sh installs, and target/debug/ottla or OTTLA_BIN. Uses the ports 19350 and 19351.
set -euo pipefail
export KAFKA_VERSION=${1:-3.9.1} KAFKA_HEAP_OPTS="-Xms128m -Xmx384m" KAFKA_JVM_PERFORMANCE_OPTS=
quorum=${2:-static}
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ottla=${OTTLA_BIN:-$here/../../../../target/debug/ottla}
broker=$here/../../../comparison/kafka/broker.sh
dir=$(mktemp -d) port=19350 pid=
properties=$dir/1/server.properties
stop_ottla() { [ -z "$pid" ] || { kill "$pid"; wait "$pid"; }; pid=; }
trap 'stop_ottla; "$broker" stop "$dir"; [ -n "${KEEP:-}" ] || rm -rf "$dir"' EXIT
clients() { "${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python" "$here/../../clients/python/cluster.py" "$1" 127.0.0.1:$port; }
start_ottla() {
  "$ottla" storage info --config "$properties" | tail -n +6
  rm -f "$dir/ottla.log"
  "$ottla" serve --config "$properties" --override ottla.metrics.listener= --override ottla.console.listener=none \
    --override ottla.registry.listener=none --override ottla.rest.listener=none > "$dir/ottla.log" 2>&1 &
  pid=$!
  until grep -qs 'Kafka Server started' "$dir/ottla.log"; do kill -0 "$pid"; sleep 0.1; done
}

cat > "$dir/extra" <<'CONF'
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
log.cleaner.backoff.ms=500
log.cleaner.dedupe.buffer.size=2097152
CONF
if [ "$quorum" = standalone ]; then
  export FORMAT_ARGS=--standalone
  printf '%s\n' controller.quorum.voters= "controller.quorum.bootstrap.servers=127.0.0.1:$((port + 1))" >> "$dir/extra"
fi
export EXTRA_CONFIG=$dir/extra
[[ $KAFKA_VERSION != 3.* ]] || export GROUP_PROTOCOL=classic

"$broker" start "$dir" $port
clients write
"$broker" stop "$dir"

start_ottla
clients read | diff "$here/held.txt" -
clients go-on
clients read > "$dir/expected"
stop_ottla
"$ottla" storage export-to-kafka --config "$properties"

"$broker" start "$dir" $port
clients read | diff "$dir/expected" -
echo written-by-kafka | "$ottla" produce new --partition 0 --brokers 127.0.0.1:$port
"$ottla" config set topic:new retention.ms=-1 --brokers 127.0.0.1:$port
"$broker" stop "$dir"
# Kafka's controller fails to register with itself until it leads.
if grep -E '\] (ERROR|FATAL) ' "$dir/1/server.log" | grep -v CONTROLLER_REGISTRATION; then exit 1; fi

start_ottla
clients read | diff "$dir/expected" -
"$ottla" consume new --brokers 127.0.0.1:$port | grep -x written-by-kafka
echo "Apache Kafka $KAFKA_VERSION, $quorum: done"
