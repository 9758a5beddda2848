// The Java clients of the network fault test. Usage: JavaClients BOOTSTRAP TOPIC PARTITIONS SOURCE
//
// Writes transactions to TOPIC, and reads SOURCE with two members each of a classic, a consumer and a share group. Prints each
// event as a line, which network_workloads.py checks. Stops when its input ends.

import java.io.OutputStream;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public final class JavaClients {
    private static final Duration REQUEST_TIMEOUT = Duration.ofMillis(2500);
    private static final Duration POLL = Duration.ofMillis(200);

    private final String bootstrap;
    private final String topic;
    private final int partitions;
    private final String source;
    private volatile boolean isStopping;
    private long transaction;

    private JavaClients(String[] arguments) {
        bootstrap = arguments[0];
        topic = arguments[1];
        partitions = Integer.parseInt(arguments[2]);
        source = arguments[3];
    }

    public static void main(String[] arguments) throws Exception {
        System.setProperty("org.apache.logging.log4j.level", "OFF");
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        JavaClients clients = new JavaClients(arguments);
        clients.prepare();
        Thread producer = start(clients::produce);
        Commits classic = new Commits();
        Commits consumer = new Commits();
        for (int member = 0; member < 2; member++) {
            start(() -> clients.consume("classic", classic));
            start(() -> clients.consume("consumer", consumer));
            start(clients::share);
        }
        System.in.transferTo(OutputStream.nullOutputStream());
        clients.isStopping = true;
        producer.join(120_000);
        Runtime.getRuntime().halt(producer.isAlive() ? 1 : 0);
    }

    private static Thread start(Runnable task) {
        Thread thread = new Thread(task);
        thread.start();
        return thread;
    }

    private Map<String, Object> settings(Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(more);
        settings.put("bootstrap.servers", bootstrap);
        settings.put("request.timeout.ms", (int) REQUEST_TIMEOUT.toMillis());
        settings.put("socket.connection.setup.timeout.ms", 1500);
        settings.put("socket.connection.setup.timeout.max.ms", 3000);
        settings.put("reconnect.backoff.max.ms", 300);
        settings.put("metadata.max.age.ms", 2000);
        settings.put("enable.metrics.push", false);
        return settings;
    }

    /** Checks that transactions will use version 2, and lets the share group start at the first record. */
    private void prepare() throws ExecutionException, InterruptedException {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            var features = admin.describeFeatures().featureMetadata().get().finalizedFeatures();
            if (features.get("transaction.version").maxVersionLevel() < 2) {
                throw new IllegalStateException("transaction.version is below 2: " + features);
            }
            var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "share"), List.of(earliest))).all().get();
        }
    }

    private void produce() {
        var settings = settings(Map.of("transactional.id", topic, "transaction.timeout.ms", 10_000, "max.block.ms", 5000));
        // The group has no members, so its metadata comes from a consumer that never joins.
        ConsumerGroupMetadata group;
        try (var consumer = new KafkaConsumer<>(settings(Map.of("group.id", topic)), new StringDeserializer(), new StringDeserializer())) {
            group = consumer.groupMetadata();
        }
        while (true) {
            var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
            try {
                retry(producer::initTransactions);
                while (!isStopping) {
                    transact(producer, group);
                    Thread.sleep(100);
                }
                return;
            } catch (KafkaException | IllegalStateException | InterruptedException error) {
                printError(error);
            } finally {
                producer.close(Duration.ZERO);
            }
        }
    }

    private void transact(KafkaProducer<String, String> producer, ConsumerGroupMetadata group) {
        long number = ++transaction;
        System.out.println("transaction " + number + " aborted");
        producer.beginTransaction();
        for (int partition = 0; partition < partitions; partition++) {
            producer.send(new ProducerRecord<>(topic, partition, null, Long.toString(number)));
        }
        retry(() -> producer.sendOffsetsToTransaction(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(number)), group));
        if (number % 4 == 0) {
            retry(producer::abortTransaction);
        } else {
            System.out.println("transaction " + number + " unknown");
            retry(producer::commitTransaction);
            System.out.println("transaction " + number + " committed");
        }
    }

    /** Repeats a call that timed out, as the client requires. */
    private static void retry(Runnable call) {
        for (int attempt = 1; ; attempt++) {
            try {
                call.run();
                return;
            } catch (TimeoutException error) {
                if (attempt == 10) {
                    throw error;
                }
            }
        }
    }

    /** The offsets that the members of one group have committed. */
    private static final class Commits {
        private final Map<TopicPartition, Long> acknowledged = new ConcurrentHashMap<>();
        /** Commits of which a request timed out. That request can still arrive, and then overwrites a later commit. */
        private final Set<Map.Entry<TopicPartition, Long>> delayed = ConcurrentHashMap.newKeySet();

        void commit(KafkaConsumer<?, ?> consumer, Map<TopicPartition, OffsetAndMetadata> offsets) {
            var entries = offsets.entrySet().stream().map(entry -> Map.entry(entry.getKey(), entry.getValue().offset())).toList();
            var added = entries.stream().filter(delayed::add).toList();
            long began = System.nanoTime();
            consumer.commitSync(offsets);
            if (System.nanoTime() - began < REQUEST_TIMEOUT.toNanos()) {
                added.forEach(delayed::remove);
            }
            entries.forEach(entry -> acknowledged.put(entry.getKey(), entry.getValue()));
        }

        /** Reports each of these partitions whose committed offset is below an acknowledged commit. */
        void check(KafkaConsumer<?, ?> consumer, String group, Collection<TopicPartition> assigned) {
            Map<TopicPartition, Long> before = Map.copyOf(acknowledged);
            Map<TopicPartition, OffsetAndMetadata> stored = consumer.committed(new HashSet<>(assigned));
            for (TopicPartition partition : assigned) {
                long offset = stored.get(partition) == null ? -1 : stored.get(partition).offset();
                long floor = Math.min(before.getOrDefault(partition, -1L), acknowledged.getOrDefault(partition, -1L));
                if (offset < floor && !delayed.contains(Map.entry(partition, offset))) {
                    System.out.println("rollback " + group + " " + partition + " from " + floor + " to " + offset);
                }
            }
        }
    }

    private void consume(String protocol, Commits commits) {
        var settings = settings(Map.of("group.id", protocol, "group.protocol", protocol, "enable.auto.commit", false,
            "auto.offset.reset", "earliest", "default.api.timeout.ms", 5000, "fetch.min.bytes", 10_000, "fetch.max.wait.ms", 300));
        if (protocol.equals("classic")) {
            settings.putAll(Map.of("session.timeout.ms", 6000, "heartbeat.interval.ms", 1000, "max.poll.interval.ms", 15_000));
        }
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(source));
        while (true) {
            try {
                var records = consumer.poll(POLL);
                records.forEach(record -> printRecord(protocol, record));
                if (!records.isEmpty()) {
                    commits.check(consumer, protocol, records.partitions());
                    commits.commit(consumer, records.nextOffsets());
                }
            } catch (KafkaException error) {
                printError(error);
            }
        }
    }

    private void share() {
        var settings = settings(Map.of("group.id", "share", "share.acknowledgement.mode", "explicit", "default.api.timeout.ms", 5000));
        var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.setAcknowledgementCommitCallback((offsets, error) -> {
            if (error == null) {
                offsets.forEach((partition, accepted) ->
                    accepted.forEach(offset -> System.out.println("accepted " + partition.partition() + " " + offset)));
            }
        });
        consumer.subscribe(List.of(source));
        while (true) {
            try {
                for (var record : consumer.poll(POLL)) {
                    printRecord("share", record);
                    consumer.acknowledge(record, AcknowledgeType.ACCEPT);
                }
                consumer.commitSync();
                Thread.sleep(POLL.toMillis());
            } catch (KafkaException | InterruptedException error) {
                printError(error);
            }
        }
    }

    private static void printRecord(String group, ConsumerRecord<String, String> record) {
        System.out.println("received " + group + " " + record.partition() + " " + record.offset() + " " + record.value());
    }

    private static void printError(Exception error) {
        System.out.println("error " + error.getClass().getSimpleName());
    }
}
