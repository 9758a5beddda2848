#!/usr/bin/env bash
# Installs the broker of Apache Kafka 3.x from Maven artifacts, and prints its folder. setup.sh does the same for 4.x, which logs through
# another library. Use the client tools of 4.x against this broker.
#
#   setup-3.sh VERSION
#
# OTTLA_CACHE chooses where (default: ~/.cache/ottla). Needs java and mvn.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
version=$1
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}
home=$cache/kafka-$version
stamp=$(cat "${BASH_SOURCE[0]}" "$here/pom.xml" | sha256sum | cut -d' ' -f1)
mkdir -p "$cache"
exec 9> "$home.lock"; flock 9
if [ "$(cat "$home/complete" 2> /dev/null)" = "$stamp" ]; then echo "$home"; exit 0; fi

rm -rf "$home"; mkdir -p "$home/bin" "$home/build"
cp "$here/pom.xml" "$home/build"
(cd "$home/build" && mvn -q -B -Dkafka.version="$version" -Dplugins.version="$version" dependency:copy-dependencies \
  -DincludeScope=runtime -DexcludeGroupIds=org.apache.logging.log4j,org.rocksdb -DoutputDirectory="$home/lib" >&2)
rm -rf "$home/build"
cat > "$home/log4j.properties" <<'CONF'
log4j.rootLogger=${kafka.log.level}, err
log4j.appender.err=org.apache.log4j.ConsoleAppender
log4j.appender.err.target=System.err
log4j.appender.err.layout=org.apache.log4j.PatternLayout
log4j.appender.err.layout.ConversionPattern=[%d] %p %m (%c)%n
CONF
launcher() { # SCRIPT CLASS
  cat > "$home/bin/$1.sh" <<SH
#!/usr/bin/env bash
exec java \${KAFKA_HEAP_OPTS:--Xmx256m} \${KAFKA_JVM_PERFORMANCE_OPTS:--XX:+UseSerialGC -XX:TieredStopAtLevel=1} -Dkafka.log.level=WARN \\
  -Dlog4j.configuration="file:$home/log4j.properties" \${KAFKA_OPTS:-} -cp "$home/lib/*" $2 "\$@"
SH
  chmod +x "$home/bin/$1.sh"
}
launcher kafka-storage kafka.tools.StorageTool
launcher kafka-server-start kafka.Kafka
echo "$stamp" > "$home/complete"
echo "$home"
