#!/usr/bin/env bash
# Ottla as the broker under test: `ottla.sh start DIR SERVER_PROPERTIES_FILE` runs one node in the foreground until SIGTERM.
#
# Ottla receives the file, with the few changes below. DIR/format.properties holds the arguments for `kafka-storage format`, which are passed to
# `ottla storage format`, except for features that Ottla lacks. If the file enables remote storage (a Java class of the test), Ottla
# uses a directory instead: the one that the test configured for that class, or one next to the nodes' directories.
#
# OTTLA_BINARY: the program; default release/ottla in the target directory.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
binary=${OTTLA_BINARY:-${CARGO_TARGET_DIR:-$here/../../../target}/release/ottla}
dir=$2 file=$3
unset KAFKA_TESTS_CACHE # a variable that begins so is a setting

property() { sed -n "s/^$1=//p" "$2" | sed 's/\\\([:=#! ]\)/\1/g' | tail -1; }

format=(--ignore-formatted --cluster-id "$(property cluster.id "$dir/format.properties")"
  --release-version "$(property release.version "$dir/format.properties")")
IFS=, read -ra features <<< "$(property features "$dir/format.properties")"
for feature in "${features[@]}"; do
  case ${feature%=*} in metadata.version | share.version) ;; *) format+=(--feature "$feature") ;; esac
done
if [ -z "$(property controller.quorum.voters "$file")" ] && grep -q '^initial.voters=' "$dir/format.properties"; then
  voters=$(property initial.voters "$dir/format.properties")
  if [ -n "$voters" ]; then format+=(--initial-controllers "$voters"); else format+=(--no-initial-controllers); fi
fi

if [ "$(property remote.log.storage.system.enable "$file")" = true ]; then
  folder=$(property "$(property remote.log.storage.manager.impl.prefix "$file")dir" "$file")
  folder=${folder:-$(dirname "$dir")/remote}
  mkdir -p "$folder"
  export KAFKA_OTTLA_REMOTE_STORAGE=file://$folder
  port=$(property metrics.port "$dir/format.properties")
  export KAFKA_OTTLA_METRICS_LISTENER=${port:+localhost:$port}
  prefix=$(property remote.log.metadata.manager.impl.prefix "$file")remote.log.metadata.topic
  partitions=$(property "$prefix.num.partitions" "$file")
  export KAFKA_RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_NUM_PARTITIONS=${partitions:-50}
  # Local copies of tiered segments are deleted after seven session timeouts, and the tests wait only five seconds.
  export KAFKA_BROKER_SESSION_TIMEOUT_MS=500 KAFKA_BROKER_HEARTBEAT_INTERVAL_MS=100
fi
export KAFKA_OTTLA_REGISTRY_LISTENER=none KAFKA_OTTLA_REST_LISTENER=none
# The tests rely on Kafka's defaults. A broker without a value of its own follows the controller's.
if [[ $(property process.roles "$file") == *controller* ]]; then
  [ -n "$(property default.replication.factor "$file")" ] || export KAFKA_DEFAULT_REPLICATION_FACTOR=1
  [ -n "$(property min.insync.replicas "$file")" ] || export KAFKA_MIN_INSYNC_REPLICAS=1
fi
# Some tests give a broker the retention keys of a topic. Kafka ignores them, and Ottla refuses to start.
sed -i '/^retention\.\(ms\|bytes\)=/d' "$file"
"$binary" storage format --config "$file" "${format[@]}"
exec "$binary" serve --config "$file"
