#!/usr/bin/env bash
# Tests the container images and docker/compose.yaml, with Debian's docker.io and docker-compose and a private daemon.
# Prints SKIPPED and exits with 77 if no daemon can run: without root, or if the kernel does not allow it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
program=${OTTLA_BIN:-${CARGO_TARGET_DIR:-$PWD/target}/debug/ottla}
source tests/distribution/packaging/daemon.sh
enter_private_network tests/distribution/packaging/docker.sh

work=$(mktemp -d)
running=''
export DOCKER_BUILDKIT=0 COMPOSE_DOCKER_CLI_BUILD=0 OTTLA_IMAGE=ottla-test
export COMPOSE_PROJECT_NAME=ottla-test
file=docker/compose.yaml
compose() { docker-compose --log-level ERROR -f "$file" "$@"; }
finish() {
  code=$?
  if [ -n "$running" ]; then
    [ $code = 0 ] || compose logs --tail 40 || true
    compose down -v --timeout 5 > /dev/null 2>&1 || true
  fi
  stop_daemon
  rm -rf "$work"
  exit $code
}
trap finish EXIT

start_daemon "$work" "$work/data"

docker/pack.sh "$program" "$work/image"
docker build -q -f docker/Dockerfile --target local -t "$OTTLA_IMAGE" "$work/image"
# Only the Kerberos library can find that there is no ticket.
kerberos=$(docker run --rm --network none "$OTTLA_IMAGE" /usr/local/bin/ottla topic list -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=GSSAPI 2>&1 || true)
[[ $kerberos == *'run kinit'* ]] || { echo "the image cannot use Kerberos: $kerberos" >&2; exit 1; }

# The brokers advertise these ports, so they must be the same inside and outside the container.
export OTTLA_PORT_1=20001 OTTLA_PORT_2=20002 OTTLA_PORT_3=20003
export OTTLA_REGISTRY_PORT_1=20011 OTTLA_REGISTRY_PORT_2=20012 OTTLA_REGISTRY_PORT_3=20013
export OTTLA_REST_PORT_1=20051 OTTLA_REST_PORT_2=20052 OTTLA_REST_PORT_3=20053
export OTTLA_CONSOLE_PORT_1=20021 OTTLA_CONSOLE_PORT_2=20022 OTTLA_CONSOLE_PORT_3=20023
export OTTLA_METRICS_PORT_1=20041 OTTLA_METRICS_PORT_2=20042 OTTLA_METRICS_PORT_3=20043
single=20031

# numbers BROKERS TOPIC COUNT: reads COUNT records rather than to the end offset, which a new leader does not know at first.
numbers() { timeout 120 kcat -b "$1" -C -q -c "$3" -t "$2" -o beginning -X topic.metadata.refresh.interval.ms=1000 | sort -n | paste -sd ' '; }
healthy() { until_so "$1 is healthy" sh -c "[ \"\$(docker inspect -f '{{.State.Health.Status}}' ottla-test_${1}_1)\" = healthy ]"; }
produce() { seq "$3" "$4" | kcat -b "$1" -P -t "$2" -X acks=all -X message.timeout.ms=60000; }
# subjects SCHEME PORT OPTIONS…: prints the HTTP status with which the schema registry on this port lists its subjects.
subjects() { curl --silent --noproxy '*' --output /dev/null --write-out '%{http_code}' "${@:3}" "$1://localhost:$2/subjects"; }
# webhook SCHEME PORT OPTIONS…: prints the HTTP status with which the HTTP API on this port answers a record.
webhook() { curl --silent --noproxy '*' --output /dev/null --write-out '%{http_code}' --json '{}' "${@:3}" "$1://localhost:$2/records/webhooks"; }
# console SCHEME PORT PATH OPTIONS…: prints the response of the console on this port.
console() { curl --silent --noproxy '*' --header 'X-Ottla-Console: 1' "${@:4}" "$1://localhost:$2/api/$3"; }
# console_is_whole SCHEME PORT TOPIC OPTIONS…: succeeds if the console reaches every broker, and reads the topic.
console_is_whole() {
  [[ $(console "$1" "$2" log-dirs "${@:4}") == *'"missing":[]'* && $(console "$1" "$2" "topics/$3/messages" "${@:4}") == *'"offset":'* ]]
}

echo "one container, as apache/kafka is started"
docker run -d --name single -p "127.0.0.1:$single:$single" -p "127.0.0.1:$OTTLA_REGISTRY_PORT_1:8081" -p "127.0.0.1:$OTTLA_CONSOLE_PORT_1:9645" \
  -p "127.0.0.1:$OTTLA_REST_PORT_1:8082" -e KAFKA_ADVERTISED_LISTENERS="PLAINTEXT://localhost:$single" "$OTTLA_IMAGE" > /dev/null
until_so "Kafka Server started" sh -c 'docker logs single 2>&1 | grep -q "Kafka Server started"'
until_so "the single broker is healthy" sh -c '[ "$(docker inspect -f "{{.State.Health.Status}}" single)" = healthy ]'
produce "localhost:$single" hello 1 5
expect "the registry answers on a published port" 200 "$(subjects http "$OTTLA_REGISTRY_PORT_1")"
expect "the HTTP API answers on a published port" 200 "$(webhook http "$OTTLA_REST_PORT_1")"
expect "the console refuses, and names its opt-in" "ALLOW_REMOTE=true 403" \
  "$(console http "$OTTLA_CONSOLE_PORT_1" topics --write-out 'status %{http_code}' | grep -oP 'ALLOW_REMOTE=true|status \K.*' | paste -sd ' ')"
docker restart single > /dev/null
until_so "it is back with its records" sh -c "[ \"\$(kcat -b localhost:$single -C -q -e -t hello -o beginning | wc -l)\" = 5 ]"
for tool in kafka-topics{,.sh} /opt/{,bitnami/}kafka/bin/kafka-topics.sh {,/usr}/bin/kafka-topics; do
  expect "$tool works without a shell" "hello webhooks" "$(docker exec single "$tool" --bootstrap-server "localhost:$single" --list --exclude-internal | paste -sd " ")"
done
docker cp single:/usr/share/doc/ottla "$work/notices"
tests/distribution/packaging/notices.sh "$work/notices"
docker rm -f single > /dev/null

echo "commands and mounts"
expect "the image prints its version" "$("$program" --version)" "$(docker run --rm --network none "$OTTLA_IMAGE" --version)"
explained=$(docker run --rm --network none -e 'KAFKA_BROKER_RACK=zone\-a' "$OTTLA_IMAGE" ottla config explain broker.rack)
[[ $explained == *zone-a* ]] || { echo "a command reads escapes unlike the entry point: $explained" >&2; exit 1; }
# fails CODE PATTERN ARGUMENTS…: checks the exit code and the output of `docker run`.
fails() {
  local output code=0
  output=$(timeout 120 docker run --rm --network none "${@:3}" 2>&1) || code=$?
  [[ $code = "$1" && $output =~ $2 ]] || { echo "expected exit code $1 and '$2', found $code: $output" >&2; exit 1; }
}
fails 127 'the image with a shell' "$OTTLA_IMAGE" sh -c true
fails 1 '/var/lib/kafka/data belongs to user 0.*chown -R 1000' -v "$work/of-root:/var/lib/kafka/data" "$OTTLA_IMAGE"
fails 1 '/bitnami belongs to user 0.*chown -R 1000' -v "$work/of-root:/bitnami" -e CLUSTER_ID=mine "$OTTLA_IMAGE"

echo "a volume at each image's path outlives the anonymous one, and the host name is advertised"
for point in /tmp/kafka-logs /tmp/kraft-combined-logs /var/lib/kafka; do
  for command in "topic create kept" "topic describe kept"; do
    docker run -d --name single --hostname broker -v "at${point//\//-}:$point" -e KAFKA_LISTENERS=PLAINTEXT://:9092 "$OTTLA_IMAGE" > /dev/null
    until_so "the broker is healthy" docker exec single ottla health
    # shellcheck disable=SC2086
    docker exec single ottla $command > /dev/null
    [[ $(docker exec single ottla broker list) == *broker*9092* ]] || { echo "the container does not advertise its host name" >&2; exit 1; }
    docker rm -fv single > /dev/null
  done
done

touch "$work/topics.sh"
echo "one container, as bitnami/kafka is started"
bitnami() {
  docker run -d --name single -p "127.0.0.1:$single:$single" -v bitnami:/bitnami -e KAFKA_CFG_NODE_ID=0 \
    -v "$work/topics.sh:/docker-entrypoint-initdb.d/topics.sh" -e KAFKA_CFG_ADVERTISED_LISTENERS="PLAINTEXT://localhost:$single" \
    -e KAFKA_CFG_PROCESS_ROLES=controller,broker -e KAFKA_CFG_LISTENERS="PLAINTEXT://:$single,CONTROLLER://:9093" \
    -e KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT \
    -e KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@localhost:9093 -e KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER "$OTTLA_IMAGE" > /dev/null
}
bitnami
until_so "the broker is there" kcat -b "localhost:$single" -L
until_so "the init script is reported" sh -c 'docker logs single 2>&1 | grep -q "skipped an init script.*topics.sh"'
produce "localhost:$single" hello 1 5
docker rm -f single > /dev/null
bitnami
until_so "another container has the records of the volume" sh -c "[ \"\$(kcat -b localhost:$single -C -q -e -t hello -o beginning | wc -l)\" = 5 ]"
docker rm -f single > /dev/null

echo "Apache Kafka's examples with TLS and SASL, under an arbitrary user ID in group 0"
mkdir "$work/secrets" "$work/config"
(
  cd "$work/secrets"
  new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
  openssl req -x509 "${new_key[@]}" -keyout ca.key -out ca.pem -subj /CN=ca
  # Like the examples' certificate, this one has no extensions, and the host name only in its CN.
  openssl req "${new_key[@]}" -keyout node.key -subj /CN=localhost | openssl x509 -req -CA ca.pem -CAkey ca.key -out node.crt
  openssl pkcs12 -export -in node.crt -inkey node.key -password pass:example -out node.keystore
  echo example > creds
  echo 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required
    username="admin" password="a" user_admin="a" user_alice="b"; };' > jaas.conf
) > /dev/null 2>&1
printf '%s\n' "advertised.listeners=SSL://localhost:$single" ssl.client.auth=required ssl.keystore.password=example \
  ssl.keystore.location=/etc/kafka/secrets/node.keystore ssl.truststore.location=/etc/kafka/secrets/ca.pem process.roles=broker \
  > "$work/config/server.properties"
chmod -R a+rX "$work/secrets" "$work/config"
# example PROTOCOL OPTIONS…: starts a container with these options of docker, and uses it with the settings in $KCAT_CONFIG.
example() {
  docker run -d --name single --user 1000650000:0 --hostname broker -p "127.0.0.1:$single:$single" -v "$work/secrets:/etc/kafka/secrets" \
    -e CLUSTER_ID=4L6g3nShT-eMCtK--X86sw -e KAFKA_NODE_ID=1 -e KAFKA_PROCESS_ROLES=broker,controller \
    -e KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker:29093 -e KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER \
    -e KAFKA_LISTENERS="$1://:$single,CONTROLLER://:29093" -e KAFKA_INTER_BROKER_LISTENER_NAME="$1" "${@:2}" "$OTTLA_IMAGE" > /dev/null
  until_so "the example is healthy" docker exec single ottla health || { docker logs single; exit 1; }
  produce "localhost:$single" hello 1 5
  expect "what was written is read" "1 2 3 4 5" "$(numbers "localhost:$single" hello 5)"
  docker rm -f single > /dev/null
}
export KCAT_CONFIG=$work/kcat.conf
printf '%s\n' security.protocol=SSL "ssl.ca.location=$work/secrets/ca.pem" "ssl.certificate.location=$work/secrets/node.crt" \
  "ssl.key.location=$work/secrets/node.key" > "$KCAT_CONFIG"
example SSL -e KAFKA_ADVERTISED_LISTENERS="SSL://localhost:$single" -e KAFKA_SSL_CLIENT_AUTH=required -e KAFKA_SSL_KEYSTORE_FILENAME=node.keystore \
  -e KAFKA_SSL_KEYSTORE_CREDENTIALS=creds -e KAFKA_SSL_KEY_CREDENTIALS=creds -e KAFKA_SSL_TRUSTSTORE_FILENAME=ca.pem
example SSL -v "$work/config:/mnt/shared/config" -e KAFKA_LOG_DIRS=/tmp/kraft-combined-logs
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN sasl.username=alice sasl.password=b > "$KCAT_CONFIG"
example SASL_PLAINTEXT -v group0:/bitnami -e KAFKA_ADVERTISED_LISTENERS="SASL_PLAINTEXT://localhost:$single" -e KAFKA_SASL_ENABLED_MECHANISMS=PLAIN \
  -e KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN -e KAFKA_OPTS=-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf
unset KCAT_CONFIG

echo "the image with a shell, by Testcontainers"
docker/pack-shell.sh "$work/image"
# Testcontainers modules parse the tag as a Confluent Platform version.
shell=$OTTLA_IMAGE:8.0.0
docker build -q -f docker/Dockerfile --target local-shell -t "$shell" "$work/image"
docker run --rm --user 1000650000:0 "$shell" touch /etc/kafka/a /etc/kafka/secrets/a /etc/confluent/docker/configure /opt/kafka/a /var/lib/kafka/data/a
test_with_testcontainers "$shell"

# by_script FILE LINE: imitates the Java, Rust and Node modules. The container waits for a script, which is written once the
# published port is known. Here it is created atomically, so that it never runs half written.
by_script() {
  docker run -d --name module -p 127.0.0.1::9092 -e CLUSTER_ID=4L6g3nShT-eMCtK--X86sw -e KAFKA_NODE_ID=1 -e KAFKA_PROCESS_ROLES=broker,controller \
    -e KAFKA_LISTENERS=PLAINTEXT://:9092,BROKER://:9093,CONTROLLER://:9094,TC-0://kafka:19092 \
    -e KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TC-0:PLAINTEXT \
    -e KAFKA_INTER_BROKER_LISTENER_NAME=BROKER -e KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER -e KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094 \
    -e KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807 --hostname kafka "$shell" \
    sh -c "while [ ! -f $1 ]; do sleep 0.1; done; $1" > /dev/null
  local server
  server=localhost:$(docker port module 9092/tcp | sed 's/.*://')
  printf '%s\n' '#!/bin/bash' "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://$server,BROKER://kafka:9093,TC-0://kafka:19092" "$2" > "$work/start.sh"
  chmod 777 "$work/start.sh"
  docker cp "$work/start.sh" module:/tmp/start.sh
  docker exec -u 0 module mv /tmp/start.sh "$1"
  until_so "the broker runs" sh -c 'docker logs module 2>&1 | grep -q "Transitioning from RECOVERY to RUNNING"'
  produce "$server" hello 1 5
  expect "what was written is read" "1 2 3 4 5" "$(numbers "$server" hello 5)"
  expect "Kafka's tools are inside" hello "$(docker exec module kafka-topics --bootstrap-server kafka:9093 --list)"
  docker rm -f module > /dev/null
}
by_script /tmp/testcontainers_start.sh /etc/kafka/docker/run
by_script /opt/kafka/testcontainers_start.sh "echo '' > /etc/confluent/docker/ensure && sed -i '/ZOOKEEPER/d' /etc/confluent/docker/configure &&
  echo 'kafka-storage format --ignore-formatted -t \$CLUSTER_ID -c /etc/kafka/kafka.properties' >> /etc/confluent/docker/configure &&
  /etc/confluent/docker/run"

echo "three brokers by docker/compose.yaml"
for each in docker/compose*.yaml; do
  expect "$each builds one image" "PROFILE: release target: shell" \
    "$(file=$each ADMIN_PASSWORD=a NODE_PASSWORD=b compose config | grep -oE '(PROFILE|target): .*' | paste -sd ' ')"
done
running=yes
OTTLA_IMAGE=$shell compose up -d --no-build > /dev/null 2>&1
brokers=localhost:$OTTLA_PORT_1,localhost:$OTTLA_PORT_2,localhost:$OTTLA_PORT_3
for n in 1 2 3; do healthy "broker-$n"; done
until_so "three brokers know of each other" sh -c "[ \"\$(kcat -b $brokers -L | grep -c '^  broker')\" = 3 ]"
expect "the port is published on loopback only" "127.0.0.1:$OTTLA_PORT_1" "$(docker port ottla-test_broker-1_1 "$OTTLA_PORT_1")"
expect "the registry answers" 200 "$(subjects http "$OTTLA_REGISTRY_PORT_2")"
expect "the HTTP API of each broker reaches the leader" "200 200" "$(webhook http "$OTTLA_REST_PORT_1") $(webhook http "$OTTLA_REST_PORT_2")"
produce "$brokers" orders 1 50
expect "what was acknowledged is read" "$(seq 50 | paste -sd ' ')" "$(numbers "$brokers" orders 50)"
until_so "the console shows the cluster" console_is_whole http "$OTTLA_CONSOLE_PORT_2" orders
while read -r expected command; do
  found=0
  output=$(timeout 120 docker exec ottla-test_broker-1_1 /bin/sh -c "$command" 2>&1) || found=$?
  expect "the exit code of $command: $output" "$expected" "$found"
done < <(grep '^[0-9]' tests/distribution/packaging/compose-commands.txt)
until_so "the table commits" docker exec ottla-test_broker-1_1 ottla table flush seed
for n in 1 2 3; do
  until_so "broker $n sees the table's files" docker exec "ottla-test_broker-${n}_1" sh -c 'find /var/lib/kafka/tables | grep -q parquet'
done
docker kill -s KILL ottla-test_broker-1_1 > /dev/null
produce "$brokers" orders 51 100
until_so "cub counts only live brokers" docker exec ottla-test_broker-2_1 sh -c 'cub kafka-ready -b localhost:9092 3 1 2>&1 | grep -q "found 2"'
expect "with a broker killed nothing is lost" "$(seq 100 | paste -sd ' ')" "$(numbers "localhost:$OTTLA_PORT_2,localhost:$OTTLA_PORT_3" orders 100)"
docker start ottla-test_broker-1_1 > /dev/null
healthy broker-1
expect "it serves what it missed" "$(seq 100 | paste -sd ' ')" "$(numbers "localhost:$OTTLA_PORT_1" orders 100)"
compose down -v --timeout 20 > /dev/null 2>&1

echo "three brokers and three controllers by docker/compose-apart.yaml"
file=docker/compose-apart.yaml
compose up -d --no-build > /dev/null 2>&1
for n in 1 2 3; do healthy "controller-$n"; healthy "broker-$n"; done
until_so "three brokers know of each other" sh -c "[ \"\$(kcat -b $brokers -L | grep -c '^  broker')\" = 3 ]"
produce "$brokers" apart 1 50
until_so "the console shows the cluster" console_is_whole http "$OTTLA_CONSOLE_PORT_3" apart
docker kill -s KILL ottla-test_controller-1_1 > /dev/null
produce "$brokers" later 51 100
expect "with a controller killed nothing is lost" "$(seq 50 | paste -sd ' ')" "$(numbers "$brokers" apart 50)"
expect "topics are made" "$(seq 51 100 | paste -sd ' ')" "$(numbers "$brokers" later 50)"
compose down -v --timeout 20 > /dev/null 2>&1

echo "three brokers with TLS, logins and ACLs by docker/compose-secure.yaml"
file=docker/compose-secure.yaml
! ADMIN_PASSWORD='' NODE_PASSWORD='' compose config > /dev/null 2>&1 || { echo "$file has default passwords" >&2; exit 1; }
! grep -E '^ +(ports: .|- ")' docker/*.yaml | grep -vF -- '- "127.0.0.1:' || { echo "a port is published beyond loopback" >&2; exit 1; }
export ADMIN_PASSWORD=admin-secret NODE_PASSWORD=node-secret KAFKA_OTTLA_METRICS_BEARER_TOKEN=metrics-secret
compose up -d --no-build > /dev/null 2>&1
for n in 1 2 3; do healthy "broker-$n"; done
docker cp ottla-test_broker-1_1:/etc/kafka/secrets/ca.pem "$work/ca.pem"
export KCAT_CONFIG=$work/kcat.conf
printf '%s\n' security.protocol=SASL_SSL "ssl.ca.location=$work/ca.pem" sasl.mechanism=SCRAM-SHA-512 sasl.username=admin \
  sasl.password=admin-secret > "$KCAT_CONFIG"
until_so "three brokers know of each other" sh -c "[ \"\$(kcat -b $brokers -L | grep -c '^  broker')\" = 3 ]"
produce "$brokers" secret 1 50
expect "who logs in reads what was written" "$(seq 50 | paste -sd ' ')" "$(numbers "$brokers" secret 50)"
expect "the registry needs a password" 401 "$(subjects https "$OTTLA_REGISTRY_PORT_1" --cacert "$work/ca.pem")"
expect "the registry needs TLS" 403 "$(subjects http "$OTTLA_REGISTRY_PORT_1" --user admin:admin-secret)"
expect "the registry knows the users" 200 "$(subjects https "$OTTLA_REGISTRY_PORT_1" --cacert "$work/ca.pem" --user admin:admin-secret)"
expect "the HTTP API needs a password" 401 "$(webhook https "$OTTLA_REST_PORT_1" --cacert "$work/ca.pem")"
for port in "$OTTLA_REST_PORT_1" "$OTTLA_REST_PORT_2"; do
  expect "the HTTP API knows the users" 200 "$(webhook https "$port" --cacert "$work/ca.pem" --user admin:admin-secret)"
done
named_topics() {
  curl --silent --fail --noproxy '*' --cacert "$work/ca.pem" "$@" "https://localhost:$OTTLA_METRICS_PORT_1/metrics" | grep -oE 'topic="secret"|^ottla_scrape_names_withheld .' | uniq | paste -sd ' '
}
expect "the metrics name no topic to strangers" 'ottla_scrape_names_withheld 1' "$(named_topics)"
expect "the metrics know the token" 'topic="secret" ottla_scrape_names_withheld 0' "$(named_topics --oauth2-bearer metrics-secret)"
browser=(--cacert "$work/ca.pem" --cookie "$work/cookies" --cookie-jar "$work/cookies")
expect "the console needs a login" '{"error":"log in first","may_be_applied":false}' "$(console https "$OTTLA_CONSOLE_PORT_1" topics "${browser[@]}")"
expect "the console knows the users" '{}' "$(console https "$OTTLA_CONSOLE_PORT_1" login "${browser[@]}" -d '{"user":"admin","password":"admin-secret"}')"
until_so "the console shows the cluster" console_is_whole https "$OTTLA_CONSOLE_PORT_1" secret "${browser[@]}"
sed -i s/admin-secret/wrong/ "$KCAT_CONFIG"
! kcat -b "$brokers" -L -m 5 > /dev/null 2>&1 || { echo "a wrong password lets in" >&2; exit 1; }
echo "the image and the clusters of containers work"
