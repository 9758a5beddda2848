// Tests the Java transactional producer. Usage: Transacting BOOTSTRAP PREFIX
//
// Prints the name of each part that passes, for each level of transaction.version. The broker must check for timed-out
// transactions every 100 ms.

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Transacting {
    private static String bootstrap;
    private static String prefix;
    private static Admin admin;

    public static void main(String[] arguments) {
        try {
            run(arguments);
        } catch (Throwable error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    private static void run(String[] arguments) throws Exception {
        bootstrap = arguments[0];
        admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
        for (short level : new short[] {2, 1, 0}) {
            prefix = arguments[1] + "-" + level;
            if (level < 2) {
                var update = new FeatureUpdate(level, FeatureUpdate.UpgradeType.SAFE_DOWNGRADE);
                admin.updateFeatures(Map.of("transaction.version", update), new UpdateFeaturesOptions()).all().get();
            }
            commitAndAbort();
            openTransaction();
            fences();
            offsets();
            timeout();
            fencedByAdmin();
            System.out.println("level " + level);
        }
        admin.close();
    }

    private static void commitAndAbort() throws Exception {
        String topic = topic("ends");
        try (var producer = producer("ends", 60_000)) {
            for (int round = 0; round < 6; round++) {
                producer.beginTransaction();
                for (int n = 0; n < 4; n++) {
                    producer.send(new ProducerRecord<>(topic, n % 2, null, "round " + round));
                }
                producer.flush();
                if (round % 2 == 0) {
                    producer.commitTransaction();
                } else {
                    producer.abortTransaction();
                }
            }
            // The records may not have been sent yet.
            for (int round = 0; round < 3; round++) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(topic, 0, null, "round 1"));
                producer.abortTransaction();
            }
            // Nothing was sent.
            producer.beginTransaction();
            producer.commitTransaction();
            producer.beginTransaction();
            producer.abortTransaction();
        }
        check(read(topic, "read_committed", 12).stream().noneMatch(it -> it.matches("round [135]")), "aborted records are not read");
        System.out.println("commit and abort");
    }

    private static void openTransaction() throws Exception {
        String topic = topic("open");
        try (var producer = producer("open", 60_000); var other = producer("open-other", 60_000)) {
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, 0, null, "first")).get();
            other.beginTransaction();
            other.send(new ProducerRecord<>(topic, 0, null, "second")).get();
            other.commitTransaction();
            check(end(topic, "read_committed") == 0, "the last stable offset stays before the open transaction");
            check(end(topic, "read_uncommitted") >= 2, "its records are there");
            producer.commitTransaction();
            check(read(topic, "read_committed", 2).equals(List.of("first", "second")), "both are read in their order");
        }
        System.out.println("open transaction");
    }

    private static void fences() throws Exception {
        String topic = topic("fences");
        try (var first = producer("fences", 60_000)) {
            first.beginTransaction();
            first.send(new ProducerRecord<>(topic, 0, null, "of the first")).get();
            try (var second = producer("fences", 60_000)) {
                second.beginTransaction();
                second.send(new ProducerRecord<>(topic, 0, null, "of the second")).get();
                fails(first::commitTransaction, "the first producer is fenced");
                second.commitTransaction();
            }
            check(read(topic, "read_committed", 1).equals(List.of("of the second")), "its records are aborted");
        }
        System.out.println("fence");
    }

    private static void offsets() throws Exception {
        String topic = topic("offsets");
        String group = prefix + "-offsets";
        var partition = new TopicPartition(topic, 0);
        try (var producer = producer("offsets", 60_000); var consumer = consumer("read_committed", group)) {
            for (long offset = 1; offset <= 4; offset++) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(topic, 1, null, "out"));
                producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(offset)), consumer.groupMetadata());
                if (offset % 2 == 0) {
                    producer.commitTransaction();
                } else {
                    producer.abortTransaction();
                }
                long expected = offset / 2 * 2;
                long found = committed(group, partition);
                check(found == expected, "offset " + found + " instead of " + expected);
            }
        }
        System.out.println("offsets");
    }

    private static void timeout() throws Exception {
        String topic = topic("timeout");
        try (var producer = producer("timeout", 500)) {
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, 0, null, "too late")).get();
            until("timeout", TransactionState.COMPLETE_ABORT);
            fails(producer::commitTransaction, "a transaction that took too long cannot be committed");
        }
        try (var producer = producer("timeout", 60_000)) {
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, 0, null, "in time")).get();
            producer.commitTransaction();
        }
        check(read(topic, "read_committed", 1).equals(List.of("in time")), "only the second transaction counts");
        System.out.println("timeout");
    }

    private static void fencedByAdmin() throws Exception {
        String topic = topic("admin");
        try (var producer = producer("admin", 60_000)) {
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, 0, null, "fenced")).get();
            admin.fenceProducers(List.of(prefix + "-admin")).all().get();
            fails(producer::commitTransaction, "the producer is fenced");
        }
        System.out.println("fenced by an administrator");
    }

    private static String topic(String name) throws Exception {
        admin.createTopics(List.of(new NewTopic(prefix + "-" + name, Optional.of(2), Optional.empty()))).all().get();
        return prefix + "-" + name;
    }

    private static KafkaProducer<String, String> producer(String id, int timeoutMs) {
        Map<String, Object> settings = new HashMap<>();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("transactional.id", prefix + "-" + id);
        settings.put("transaction.timeout.ms", timeoutMs);
        settings.put("delivery.timeout.ms", Math.max(timeoutMs, 30_000));
        settings.put("max.block.ms", 30_000);
        if (timeoutMs < 30_000) {
            settings.put("delivery.timeout.ms", 400);
            settings.put("request.timeout.ms", 300);
            settings.put("linger.ms", 0);
            settings.put("max.block.ms", 10_000);
        }
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    private static KafkaConsumer<String, String> consumer(String isolation, String group) {
        Map<String, Object> settings = new HashMap<>();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("isolation.level", isolation);
        settings.put("enable.auto.commit", false);
        if (group != null) {
            settings.put("group.id", group);
        }
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    /** Returns the records of both partitions. Polls a little longer after the expected number has arrived. */
    private static List<String> read(String topic, String isolation, int expected) {
        List<String> found = new ArrayList<>();
        try (var consumer = consumer(isolation, null)) {
            var partitions = List.of(new TopicPartition(topic, 0), new TopicPartition(topic, 1));
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            long end = System.nanoTime() + Duration.ofSeconds(30).toNanos();
            while (found.size() < expected && System.nanoTime() < end) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> found.add(record.value()));
            }
            consumer.poll(Duration.ofMillis(200)).forEach(record -> found.add(record.value()));
        }
        check(found.size() == expected, found.size() + " records instead of " + expected);
        return found;
    }

    private static long end(String topic, String isolation) {
        try (var consumer = consumer(isolation, null)) {
            var partition = new TopicPartition(topic, 0);
            return consumer.endOffsets(List.of(partition)).get(partition);
        }
    }

    /** Waits, as consumers do, until no transaction is pending. */
    private static long committed(String group, TopicPartition partition) {
        try (var consumer = consumer("read_committed", group)) {
            var offset = consumer.committed(java.util.Set.of(partition)).get(partition);
            return offset == null ? 0 : offset.offset();
        }
    }

    private static void until(String id, TransactionState state) throws Exception {
        for (int look = 0; look < 600; look++) {
            var described = admin.describeTransactions(List.of(prefix + "-" + id)).description(prefix + "-" + id).get();
            if (described.state() == state) {
                return;
            }
            Thread.sleep(50);
        }
        throw new AssertionError(id + " is not " + state);
    }

    private static void fails(Runnable work, String what) {
        try {
            work.run();
        } catch (KafkaException expected) {
            return;
        }
        throw new AssertionError("not so: " + what);
    }

    private static void check(boolean isSo, String what) {
        if (!isSo) {
            throw new AssertionError("not so: " + what);
        }
    }
}
