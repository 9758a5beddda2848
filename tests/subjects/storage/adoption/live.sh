#!/usr/bin/env bash
# Replaces Apache Kafka with Ottla on the same directories and configuration, while clients keep running. Run on demand.
#
#   live.sh one|three|apart [VERSION]
#
#   one     one node with Kafka's own config/server.properties, except for its ports and directory
#   three   three combined nodes; the first is killed a while before the others are stopped
#   apart   a controller and a separate broker
#
# Needs what tests/install.sh installs, and target/debug/ottla or OTTLA_BIN. Uses ports from 19400 on.
set -euo pipefail
kind=$1
export KAFKA_VERSION=${2:-4.4.0} KAFKA_HEAP_OPTS="-Xms128m -Xmx384m"
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ottla=${OTTLA_BIN:-$here/../../../../target/debug/ottla}
python=${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python
home=$("$here/../../../comparison/kafka/setup.sh" "$KAFKA_VERSION")
dir=$(mktemp -d) port=19400 pids=()
stop() { for pid in "${pids[@]}"; do kill "$pid" 2> /dev/null || true; done; for pid in "${pids[@]}"; do wait "$pid" || true; done; pids=(); }
trap 'stop; "$here/../../../comparison/kafka/broker.sh" stop "$dir"; [ -n "${KEEP:-}" ] || rm -rf "$dir"' EXIT
started() { until grep -q 'Kafka Server started' "$1" 2> /dev/null; do kill -0 "$2"; sleep 0.1; done; }

kafka() { # NODE: runs Apache Kafka with dir/NODE/server.properties, formatted as its quorum wants it
  "$home/bin/kafka-storage.sh" format -t MkU3OEVBNTcwNTJENDM2Qg -c "$dir/$1/server.properties" "${@:2}" > /dev/null
  "$here/../../../comparison/kafka/broker.sh" restart "$dir" "$1"
}

case $kind in
one)
  mkdir "$dir/1"
  sed -e "s/:9092/:$port/g; s/:9093/:$((port + 1))/g; s#^log.dirs=.*#log.dirs=$dir/1/log#" "$here/server.properties" > "$dir/1/server.properties"
  kafka 1 --standalone
  started "$dir/1/server.log" "$(cat "$dir/1/pid")"
  nodes=(1) replicas=1 bootstrap=127.0.0.1:$port ;;
three)
  "$here/../../../comparison/kafka/broker.sh" start "$dir" $port 3
  nodes=(1 2 3) replicas=3 bootstrap=127.0.0.1:$port,127.0.0.1:$((port + 10)),127.0.0.1:$((port + 20)) ;;
apart)
  mkdir "$dir/1" "$dir/2"
  internal="offsets.topic.replication.factor=1 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1"
  common="controller.quorum.voters=1@127.0.0.1:$((port + 1)) controller.listener.names=CONTROLLER group.initial.rebalance.delay.ms=0 $internal"
  printf '%s\n' process.roles=controller node.id=1 "listeners=CONTROLLER://127.0.0.1:$((port + 1))" "log.dirs=$dir/1/log" $common > "$dir/1/server.properties"
  printf '%s\n' process.roles=broker node.id=2 "listeners=PLAINTEXT://127.0.0.1:$port" "log.dirs=$dir/2/log" $common > "$dir/2/server.properties"
  kafka 1
  kafka 2
  started "$dir/2/server.log" "$(cat "$dir/2/pid")"
  nodes=(1 2) replicas=1 bootstrap=127.0.0.1:$port ;;
*) echo "usage: live.sh one|three|apart [VERSION]" >&2; exit 2 ;;
esac

"$python" "$here/../../clients/python/through_a_change.py" $bootstrap $replicas "$dir" &
clients=$!
until [ -e "$dir/ready" ]; do kill -0 $clients; sleep 0.1; done
if [ "$kind" = three ]; then
  kill -9 "$(cat "$dir/1/pid")"
  "$home/bin/kafka-topics.sh" --bootstrap-server 127.0.0.1:$((port + 10)) --create --topic without-the-first --partitions 2 --replication-factor 2
fi
if [ "$kind" = apart ]; then # a broker of Kafka's does not end without a controller
  kill "$(cat "$dir/2/pid")"
  while kill -0 "$(cat "$dir/2/pid")" 2> /dev/null; do sleep 0.1; done
fi
"$here/../../../comparison/kafka/broker.sh" stop "$dir"
for node in "${nodes[@]}"; do
  "$ottla" storage info --config "$dir/$node/server.properties" | tail -n +6
  "$ottla" serve --config "$dir/$node/server.properties" --override ottla.metrics.listener= --override ottla.console.listener=none \
    --override ottla.registry.listener=none --override ottla.rest.listener=none > "$dir/$node/ottla.log" 2>&1 &
  pids+=($!)
done
for index in "${!nodes[@]}"; do started "$dir/${nodes[$index]}/ottla.log" "${pids[$index]}"; done
touch "$dir/changed"
wait $clients
"$home/bin/kafka-topics.sh" --bootstrap-server "$bootstrap" --create --topic new --partitions 3 --replication-factor $replicas
"$home/bin/kafka-topics.sh" --bootstrap-server "$bootstrap" --describe | grep -v __
"$home/bin/kafka-metadata-quorum.sh" --bootstrap-server "$bootstrap" describe --status
stop
echo "$kind, Apache Kafka $KAFKA_VERSION: done"
