import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.Stores;

/** Sets up what a test case needs before its command runs: records, committed offsets, members and transactions. */
class Steps {
    /** Timestamp of the first record; each later one adds 1 ms. Far from the current time, which is masked in the output. */
    private static long nextTimestamp = 1_000_000_000_000L;

    private static final List<Member> MEMBERS = new ArrayList<>();
    private static final Map<String, KafkaStreams> APPLICATIONS = new HashMap<>();
    private static final List<KafkaProducer<String, String>> OPEN_TRANSACTIONS = new ArrayList<>();

    static void run(String step, String[] args) throws Exception {
        List<String> rest = List.of(args).subList(1, args.length);
        switch (step) {
            case "produce" -> produce(args[0], rest);
            case "commit" -> commit(args[0], rest);
            case "join" -> join(args[0], rest);
            case "share" -> share(args[0], rest);
            case "leave" -> leave(args[0], rest.get(0));
            case "transaction" -> transaction(args[0], rest);
            case "streams" -> streams(args[0], rest);
            case "stop-streams" -> APPLICATIONS.remove(rest.get(0)).close();
            case "reset" -> reset();
            default -> throw new IllegalArgumentException("no step is called " + step);
        }
    }

    /** TOPIC[:PARTITION] [KEY=]VALUE...: a batch for each record. */
    private static void produce(String bootstrap, List<String> args) throws Exception {
        String[] place = args.get(0).split(":");
        Integer partition = place.length > 1 ? Integer.valueOf(place[1]) : Integer.valueOf(0);
        try (KafkaProducer<String, String> producer = producer(bootstrap, Map.of("enable.idempotence", "false"))) {
            for (String record : args.subList(1, args.size())) {
                String[] pair = record.contains("=") ? record.split("=", 2) : new String[] {null, record};
                producer.send(new ProducerRecord<>(place[0], partition, nextTimestamp++, pair[0], pair[1])).get();
            }
        }
    }

    /** GROUP TOPIC:PARTITION:OFFSET... */
    private static void commit(String bootstrap, List<String> args) throws Exception {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (String place : args.subList(1, args.size())) {
            String[] parts = place.split(":");
            offsets.put(new TopicPartition(parts[0], Integer.parseInt(parts[1])),
                new OffsetAndMetadata(Long.parseLong(parts[2])));
        }
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.alterConsumerGroupOffsets(args.get(0), offsets).all().get();
        }
    }

    /** GROUP TOPIC [KEY=VALUE of the consumer]...: waits until the member has partitions. */
    private static void join(String bootstrap, List<String> args) throws Exception {
        Map<String, Object> config = config(bootstrap, args.subList(2, args.size()));
        config.put("group.id", args.get(0));
        config.putIfAbsent("client.id", "member");
        config.putIfAbsent("auto.offset.reset", "earliest");
        config.putIfAbsent("enable.auto.commit", "false");
        KafkaConsumer<byte[], byte[]> consumer =
            new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        CountDownLatch isAssigned = new CountDownLatch(1);
        consumer.subscribe(List.of(args.get(1)), new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsRevoked(java.util.Collection<TopicPartition> partitions) { }

            @Override
            public void onPartitionsAssigned(java.util.Collection<TopicPartition> partitions) {
                isAssigned.countDown();
            }
        });
        Member member = new Member(args.get(0), () -> consumer.poll(Duration.ofMillis(50)), consumer::close);
        MEMBERS.add(member);
        member.start();
        if (!isAssigned.await(20, TimeUnit.SECONDS)) {
            throw new IllegalStateException("no partitions were assigned");
        }
    }

    /** GROUP TOPIC: a member of a share group. Waits until it may read. */
    private static void share(String bootstrap, List<String> args) throws Exception {
        Map<String, Object> config = config(bootstrap, List.of("group.id=" + args.get(0), "client.id=member"));
        KafkaShareConsumer<byte[], byte[]> consumer =
            new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(args.get(1)));
        Member member = new Member(args.get(0), () -> consumer.poll(Duration.ofMillis(50)), consumer::close);
        MEMBERS.add(member);
        member.start();
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            for (int tries = 0; tries < 200 && !isShared(admin, args.get(0)); tries++) {
                Thread.sleep(100);
            }
        }
    }

    private static boolean isShared(Admin admin, String group) throws InterruptedException {
        try {
            return admin.describeShareGroups(List.of(group)).all().get().get(group).members().stream()
                .anyMatch(member -> !member.assignment().topicPartitions().isEmpty());
        } catch (ExecutionException problem) {
            return false;
        }
    }

    private static void leave(String bootstrap, String group) throws InterruptedException {
        for (Member member : MEMBERS) {
            if (member.group.equals(group)) {
                member.close();
            }
        }
        MEMBERS.removeIf(member -> member.group.equals(group));
    }

    /** TRANSACTIONAL_ID TOPIC VALUE commit|abort|open */
    private static void transaction(String bootstrap, List<String> args) throws Exception {
        KafkaProducer<String, String> producer = producer(bootstrap, Map.of("transactional.id", args.get(0)));
        producer.initTransactions();
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(args.get(1), 0, nextTimestamp++, null, args.get(2))).get();
        if (args.get(3).equals("open")) {
            OPEN_TRANSACTIONS.add(producer);
            return;
        }
        if (args.get(3).equals("commit")) {
            producer.commitTransaction();
        } else {
            producer.abortTransaction();
        }
        producer.close();
    }

    /** APPLICATION INPUT OUTPUT: counts by value as a streams group, and waits until the existing records are processed. */
    private static void streams(String bootstrap, List<String> args) throws Exception {
        var strings = Serdes.String();
        var store = Materialized.<String, Long>as(Stores.inMemoryKeyValueStore("store")).withKeySerde(strings)
            .withValueSerde(Serdes.Long());
        var hasCounted = new CountDownLatch(1);
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(args.get(1), Consumed.with(strings, strings)).groupBy((key, value) -> value, Grouped.with(strings, strings))
            .count(store).toStream().mapValues(String::valueOf).peek((key, count) -> hasCounted.countDown())
            .to(args.get(2), Produced.with(strings, strings));
        java.util.Properties config = new java.util.Properties();
        config.putAll(Map.of("bootstrap.servers", bootstrap, "application.id", args.get(0), "group.protocol", "streams",
            "commit.interval.ms", 100, "consumer.auto.offset.reset", "earliest", "replication.factor", 1,
            "state.dir", java.nio.file.Files.createTempDirectory("ottla-tools-").toString()));
        KafkaStreams application = new KafkaStreams(builder.build(), config);
        APPLICATIONS.put(args.get(0), application);
        application.start();
        if (!hasCounted.await(40, TimeUnit.SECONDS)) {
            throw new IllegalStateException("nothing was counted");
        }
    }

    /** Cleans up after the cases of one file. */
    private static void reset() throws InterruptedException {
        APPLICATIONS.values().forEach(KafkaStreams::close);
        APPLICATIONS.clear();
        for (Member member : MEMBERS) {
            member.close();
        }
        MEMBERS.clear();
        OPEN_TRANSACTIONS.forEach(producer -> producer.close(Duration.ZERO));
        OPEN_TRANSACTIONS.clear();
        nextTimestamp = 1_000_000_000_000L;
    }

    private static KafkaProducer<String, String> producer(String bootstrap, Map<String, String> more) {
        Map<String, Object> config = config(bootstrap, List.of());
        config.putAll(more);
        config.put("max.block.ms", "20000");
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    private static Map<String, Object> config(String bootstrap, List<String> pairs) {
        Map<String, Object> config = new HashMap<>();
        config.put("bootstrap.servers", bootstrap);
        for (String pair : pairs) {
            String[] parts = pair.split("=", 2);
            config.put(parts[0], parts[1]);
        }
        return config;
    }

    /** A consumer that polls until it is closed. */
    private static final class Member extends Thread {
        final String group;
        private final Runnable poll;
        private final Runnable end;
        private final AtomicBoolean isClosed = new AtomicBoolean();

        Member(String group, Runnable poll, Runnable end) {
            this.group = group;
            this.poll = poll;
            this.end = end;
            setDaemon(true);
        }

        @Override
        public void run() {
            while (!isClosed.get()) {
                poll.run();
            }
            end.run();
        }

        void close() throws InterruptedException {
            isClosed.set(true);
            join(10_000);
        }
    }
}
