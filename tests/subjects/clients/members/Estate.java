// Creates every kind of cluster state, to check that it survives a migration. Usage: Estate BOOTSTRAP make|show|go-on
//
//   make    creates topics of every codec, a compacted topic, committed, aborted and open transactions, groups of both
//           protocols with offsets, an ACL, a user, a quota and configuration
//   show    prints the state in a form that does not depend on the broker implementation
//   go-on   resumes the groups, restarts the open transaction's producer, adds records and topics, and prints "went on"

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Estate {
    private static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    private static final List<String> PROTOCOLS = List.of("classic", "consumer");
    private static final long TIME = 1_700_000_000_000L;
    private static final Duration SHORT = Duration.ofMillis(100);

    private static String bootstrap;
    private static Admin admin;

    public static void main(String[] arguments) {
        bootstrap = arguments[0];
        admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
        try {
            switch (arguments[1]) {
                case "make" -> make();
                case "show" -> show();
                default -> goOn();
            }
            System.out.flush();
            // Exits without closing the producer, so that the transaction stays open.
            Runtime.getRuntime().halt(0);
        } catch (Throwable error) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private static void make() throws Exception {
        for (String codec : CODECS) {
            create("codec-" + codec, 2, Map.of("retention.ms", "-1"));
            try (var producer = producer(Map.of("compression.type", codec, "linger.ms", "50"))) {
                for (int number = 0; number < 60; number++) {
                    var record = new ProducerRecord<>("codec-" + codec, number % 2, TIME + number,
                            number % 3 == 0 ? null : "key " + number, "value ".repeat(number) + number);
                    record.headers().add("number", ("" + number).getBytes(StandardCharsets.UTF_8)).add("empty", null);
                    producer.send(record);
                }
            }
        }
        create("compacted", 1, Map.of("cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0.1"));
        try (var producer = producer(Map.of())) {
            for (int number = 0; number < 100; number++) {
                producer.send(new ProducerRecord<>("compacted", 0, "key " + number % 7, "value " + number));
            }
        }
        makeTransactions();
        for (String protocol : PROTOCOLS) {
            try (var consumer = reader(protocol)) {
                readOn(consumer, 40);
                consumer.commitSync();
            }
        }
        makeRules();
        create("deleted", 1, Map.of());
        admin.deleteTopics(List.of("deleted")).all().get();
        System.out.println("made");
    }

    private static void makeTransactions() throws Exception {
        create("transacted", 1, Map.of("retention.ms", "-1"));
        for (String end : List.of("committed", "aborted", "open")) {
            var producer = producer(Map.of("transactional.id", end, "transaction.timeout.ms", "900000"));
            producer.initTransactions();
            producer.beginTransaction();
            for (int number = 0; number < 5; number++) {
                producer.send(new ProducerRecord<>("transacted", 0, TIME, end, end + " " + number));
            }
            producer.flush();
            if (end.equals("committed")) {
                producer.commitTransaction();
            } else if (end.equals("aborted")) {
                producer.abortTransaction();
            }
        }
    }

    private static void makeRules() throws Exception {
        var orders = new ResourcePattern(ResourceType.TOPIC, "orders-", PatternType.PREFIXED);
        var reads = new AccessControlEntry("User:reader", "*", AclOperation.READ, AclPermissionType.ALLOW);
        admin.createAcls(List.of(new AclBinding(orders, reads))).all().get();
        var password = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096);
        admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("reader", password, "secret"))).all().get();
        var entity = new ClientQuotaEntity(Map.of(ClientQuotaEntity.USER, "reader"));
        var rate = new ClientQuotaAlteration.Op("consumer_byte_rate", 123456.0);
        admin.alterClientQuotas(List.of(new ClientQuotaAlteration(entity, List.of(rate)))).all().get();
        var brokers = new ConfigResource(ConfigResource.Type.BROKER, "");
        var retention = new AlterConfigOp(new ConfigEntry("log.retention.ms", "999999999"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(brokers, List.of(retention))).all().get();
    }

    private static void show() throws Exception {
        System.out.println("cluster " + admin.describeCluster().clusterId().get());
        var features = new TreeMap<>(admin.describeFeatures().featureMetadata().get().finalizedFeatures());
        features.forEach((name, levels) -> System.out.println("feature " + name + " " + levels.maxVersionLevel()));
        var topics = new TreeMap<>(admin.describeTopics(admin.listTopics().names().get()).allTopicNames().get());
        for (var topic : topics.entrySet()) {
            System.out.println("topic " + topic.getKey() + " " + topic.getValue().topicId() + " " + topic.getValue().partitions().size());
            showSettings(new ConfigResource(ConfigResource.Type.TOPIC, topic.getKey()));
        }
        showSettings(new ConfigResource(ConfigResource.Type.BROKER, ""));
        for (String topic : topics.keySet()) {
            for (String isolation : List.of("read_uncommitted", "read_committed")) {
                showRecords(topic, topics.get(topic).partitions().size(), isolation);
            }
        }
        for (String protocol : PROTOCOLS) {
            new TreeMap<String, OffsetAndMetadata>(named(admin.listConsumerGroupOffsets(protocol).partitionsToOffsetAndMetadata().get()))
                    .forEach((partition, offset) -> System.out.println("group " + protocol + " " + partition + " " + offset.offset()));
        }
        admin.describeAcls(AclBindingFilter.ANY).values().get().forEach(acl -> System.out.println("acl " + acl));
        admin.describeUserScramCredentials().all().get().forEach((user, is) -> System.out.println("user " + user + " " + is.credentialInfos()));
        admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get()
                .forEach((entity, quotas) -> System.out.println("quota " + entity.entries() + " " + quotas));
    }

    private static void showSettings(ConfigResource resource) throws Exception {
        var source = resource.type() == ConfigResource.Type.TOPIC
                ? ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG : ConfigEntry.ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG;
        var settings = new TreeMap<String, String>();
        for (ConfigEntry entry : admin.describeConfigs(List.of(resource)).all().get().get(resource).entries()) {
            if (entry.source() == source) {
                settings.put(entry.name(), entry.value());
            }
        }
        System.out.println("settings " + resource.name() + " " + settings);
    }

    private static Map<String, OffsetAndMetadata> named(Map<TopicPartition, OffsetAndMetadata> offsets) {
        var named = new HashMap<String, OffsetAndMetadata>();
        offsets.forEach((partition, offset) -> named.put(partition.toString(), offset));
        return named;
    }

    private static void showRecords(String topic, int partitions, String isolation) {
        for (int number = 0; number < partitions; number++) {
            var partition = new TopicPartition(topic, number);
            var lines = new ArrayList<String>();
            var newest = new TreeMap<String, String>();
            try (var consumer = consumer(Map.of("isolation.level", isolation))) {
                consumer.assign(List.of(partition));
                consumer.seekToBeginning(List.of(partition));
                long end = consumer.endOffsets(List.of(partition)).get(partition);
                while (consumer.position(partition) < end) {
                    for (ConsumerRecord<String, String> record : consumer.poll(SHORT)) {
                        var headers = new ArrayList<String>();
                        for (Header header : record.headers()) {
                            headers.add(header.key() + "=" + (header.value() == null ? null : new String(header.value(), StandardCharsets.UTF_8)));
                        }
                        lines.add(record.offset() + " " + record.timestamp() + " " + record.key() + " " + headers + " " + record.value());
                        newest.put("" + record.key(), record.offset() + " " + record.value());
                    }
                }
                System.out.println(isolation + " " + partition + " up to " + end);
            }
            // The result does not depend on how far compaction has progressed.
            if (topic.equals("compacted")) {
                System.out.println(newest);
            } else {
                lines.forEach(System.out::println);
            }
        }
    }

    private static void goOn() throws Exception {
        for (String protocol : PROTOCOLS) {
            var committed = admin.listConsumerGroupOffsets(protocol).partitionsToOffsetAndMetadata().get();
            long before = committed.values().stream().mapToLong(OffsetAndMetadata::offset).sum();
            try (var consumer = reader(protocol)) {
                int read = readOn(consumer, 60 - (int) before);
                check(before + read == 60, protocol + " read " + read + " records behind " + committed);
                consumer.commitSync();
            }
        }
        try (var producer = producer(Map.of("transactional.id", "open"))) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("transacted", 0, TIME, "new", "new"));
            producer.commitTransaction();
        }
        var transacted = new TopicPartition("transacted", 0);
        try (var consumer = consumer(Map.of("isolation.level", "read_committed"))) {
            consumer.assign(List.of(transacted));
            consumer.seekToBeginning(List.of(transacted));
            var keys = new TreeSet<String>();
            while (!keys.contains("new")) {
                consumer.poll(SHORT).forEach(record -> keys.add(record.key()));
            }
            check(keys.equals(Set.of("committed", "new")), "read " + keys);
        }
        String name = "new-" + System.nanoTime();
        create(name, 1, Map.of());
        try (var producer = producer(Map.of())) {
            check(producer.send(new ProducerRecord<>(name, 0, null, "first")).get().offset() == 0, "a new topic has records");
            producer.send(new ProducerRecord<>("codec-zstd", 0, TIME, null, "one more")).get();
        }
        System.out.println("went on");
    }

    /// Reads exactly the given number of records.
    private static int readOn(KafkaConsumer<String, String> consumer, int count) {
        int read = 0;
        long end = System.currentTimeMillis() + 60_000;
        while (read < count && System.currentTimeMillis() < end) {
            read += consumer.poll(SHORT).count();
        }
        return read;
    }

    private static void check(boolean isSo, String otherwise) {
        if (!isSo) {
            throw new IllegalStateException(otherwise);
        }
    }

    private static void create(String topic, int partitions, Map<String, String> settings) throws Exception {
        var created = new NewTopic(topic, Optional.of(partitions), Optional.of((short) 1)).configs(settings);
        admin.createTopics(List.of(created)).all().get();
    }

    private static KafkaProducer<String, String> producer(Map<String, String> settings) {
        return new KafkaProducer<>(with(settings), new StringSerializer(), new StringSerializer());
    }

    private static KafkaConsumer<String, String> consumer(Map<String, String> settings) {
        return new KafkaConsumer<>(with(settings), new StringDeserializer(), new StringDeserializer());
    }

    private static KafkaConsumer<String, String> reader(String protocol) {
        var consumer = consumer(Map.of("group.id", protocol, "group.protocol", protocol, "auto.offset.reset", "earliest",
                "enable.auto.commit", "false", "max.poll.records", "10"));
        consumer.subscribe(Arrays.asList("codec-none"));
        return consumer;
    }

    private static Map<String, Object> with(Map<String, String> settings) {
        var all = new HashMap<String, Object>(settings);
        all.put("bootstrap.servers", bootstrap);
        return all;
    }
}
