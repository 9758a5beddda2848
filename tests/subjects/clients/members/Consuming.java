// Tests Java consumer features: static membership, pattern subscription, seeking, pausing and asynchronous commits.
// Usage: Consuming BOOTSTRAP PREFIX
//
// PREFIX is the prefix of its topic and group names. Prints the name of each part that passes, and throws on a failure.

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.MemberToRemove;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RemoveMembersFromConsumerGroupOptions;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.FencedInstanceIdException;

public class Consuming {
    private static final Duration SHORT = Duration.ofMillis(50);
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final int RECORDS = 10;

    private static String bootstrap;
    private static String prefix;
    private static Admin admin;

    public static void main(String[] arguments) throws Exception {
        bootstrap = arguments[0];
        prefix = arguments[1];
        admin = Admin.create(Map.<String, Object>of("bootstrap.servers", bootstrap));
        staticMembersComeBackWithoutARebalance();
        aPatternTakesInNewTopics();
        positionsFollowSeeks();
        whatIsPausedIsNotRead();
        asynchronousCommitsArriveInOrder();
        admin.close();
    }

    private static void staticMembersComeBackWithoutARebalance() throws Exception {
        String topic = topic("static", 4);
        String group = prefix + "-static";
        AtomicInteger changes = new AtomicInteger();
        Member one = member(group, "one", topic, new AtomicInteger());
        Member two = member(group, "two", topic, changes);
        until("both have their half", () -> poll(one, two) && one.assignment().size() == 2 && two.assignment().size() == 2);
        int generation = two.groupMetadata().generationId();
        int changed = changes.get();
        Set<TopicPartition> owned = one.assignment();
        // A static member does not leave the group when it closes.
        one.close();

        Member again = member(group, "one", topic, new AtomicInteger());
        until("it has what it had", () -> poll(again, two) && again.assignment().equals(owned));
        check(two.groupMetadata().generationId() == generation, "the generation is as it was");
        check(again.groupMetadata().generationId() == generation, "the member came back into it");
        again.commitSync(Map.of(owned.iterator().next(), new OffsetAndMetadata(0)));

        Member second = member(group, "one", topic, new AtomicInteger());
        until("the second of the same name has it now", () -> poll(second, two) && second.assignment().equals(owned));
        until("the first is fenced", () -> isFenced(again));
        check(changes.get() == changed, "the other member noticed nothing");

        again.close();
        second.close();
        var removal = new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("one")));
        admin.removeMembersFromConsumerGroup(group, removal).all().get();
        until("the other has what the removed one had", () -> poll(two) && two.assignment().size() == 4);
        two.close();
        System.out.println("static membership");
    }

    private static boolean isFenced(Member member) {
        try {
            member.poll(SHORT);
            return false;
        } catch (FencedInstanceIdException e) {
            return true;
        }
    }

    private static void aPatternTakesInNewTopics() throws Exception {
        String first = topic("pattern-first", 1);
        topic("other-pattern", 1);
        Properties settings = settings(prefix + "-pattern");
        settings.put("metadata.max.age.ms", "200");
        Member member = new Member(settings);
        member.subscribe(Pattern.compile(prefix + "-pattern-.*"), new Count(new AtomicInteger()));
        Set<TopicPartition> one = Set.of(new TopicPartition(first, 0));
        until("the topic that is there", () -> poll(member) && member.assignment().equals(one));
        TopicPartition second = new TopicPartition(topic("pattern-second", 1), 0);
        Set<TopicPartition> both = Set.of(new TopicPartition(first, 0), second);
        until("the topic that came later", () -> poll(member) && member.assignment().equals(both));
        admin.deleteTopics(List.of(first)).all().get();
        until("a topic that is gone", () -> poll(member) && member.assignment().equals(Set.of(second)));
        member.close();
        System.out.println("pattern subscription");
    }

    private static void positionsFollowSeeks() throws Exception {
        String topic = filled("seek");
        TopicPartition zero = new TopicPartition(topic, 0);
        TopicPartition one = new TopicPartition(topic, 1);
        Member member = member(prefix + "-seek", null, topic, new AtomicInteger());
        until("assigned", () -> poll(member) && member.assignment().size() == 2);
        member.seekToEnd(List.of(zero, one));
        check(member.position(zero) == RECORDS && member.position(one) == RECORDS, "the end");
        member.seekToBeginning(List.of(zero, one));
        check(member.position(zero) == 0 && member.position(one) == 0, "the beginning");
        check(readAll(member, 2 * RECORDS).size() == 2 * RECORDS, "everything is read from there");
        var found = member.offsetsForTimes(Map.of(zero, timestamp(4) - 1, one, timestamp(RECORDS)));
        check(found.get(zero).offset() == 4 && found.get(zero).timestamp() == timestamp(4), "the first at or after it");
        check(found.get(one) == null, "nothing is as new as that");
        check(member.beginningOffsets(List.of(zero)).get(zero) == 0, "the beginning offset");
        check(member.endOffsets(List.of(zero)).get(zero) == RECORDS, "the end offset");
        member.seek(zero, found.get(zero).offset());
        check(readAll(member, RECORDS - 4).first().equals("0 4"), "reading goes on at that time");
        member.close();
        System.out.println("seek to beginning, end and timestamp");
    }

    private static void whatIsPausedIsNotRead() throws Exception {
        String topic = filled("pause");
        TopicPartition zero = new TopicPartition(topic, 0);
        Properties settings = settings(prefix + "-pause");
        // Leaves records in the consumed partition at every poll.
        settings.put("max.poll.records", "1");
        Member member = new Member(settings);
        member.subscribe(List.of(topic), new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                member.pause(List.of(zero));
            }

            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            }
        });
        TreeSet<String> read = readAll(member, RECORDS);
        check(read.stream().allMatch(record -> record.startsWith("1 ")), "only the other partition: " + read);
        check(member.paused().equals(Set.of(zero)), "it is paused");
        check(member.poll(SHORT).isEmpty(), "and stays so");
        member.resume(List.of(zero));
        read = readAll(member, RECORDS);
        check(read.stream().allMatch(record -> record.startsWith("0 ")), "all of it, once resumed: " + read);
        member.close();
        System.out.println("pause and resume");
    }

    private static void asynchronousCommitsArriveInOrder() throws Exception {
        String topic = filled("async");
        String group = prefix + "-async";
        TopicPartition zero = new TopicPartition(topic, 0);
        Member member = member(group, null, topic, new AtomicInteger());
        until("assigned", () -> poll(member) && member.assignment().size() == 2);
        AtomicInteger succeeded = new AtomicInteger();
        for (int offset = 1; offset <= RECORDS; offset++) {
            var commit = Map.of(zero, new OffsetAndMetadata(offset, "commit " + offset));
            int order = offset - 1;
            member.commitAsync(commit, (offsets, error) -> {
                check(error == null, "committed: " + error);
                check(succeeded.getAndIncrement() == order, "in their order");
            });
        }
        until("all are called back", () -> poll(member) && succeeded.get() == RECORDS);
        OffsetAndMetadata last = new OffsetAndMetadata(RECORDS, "commit " + RECORDS);
        check(last.equals(member.committed(Set.of(zero)).get(zero)), "the last one counts");
        // A commit that is sent before the member leaves must also take effect.
        member.commitAsync(Map.of(zero, new OffsetAndMetadata(3)), null);
        member.close();
        var committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
        check(committed.equals(Map.of(zero, new OffsetAndMetadata(3))), "committed on closing: " + committed);
        System.out.println("asynchronous commits");
    }

    /** An alias for a long generic type. */
    private static final class Member extends KafkaConsumer<byte[], byte[]> {
        Member(Properties settings) {
            super(settings);
        }
    }

    /** Counts revoked and assigned partitions. */
    private record Count(AtomicInteger changes) implements ConsumerRebalanceListener {
        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            changes.incrementAndGet();
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            changes.incrementAndGet();
        }
    }

    private static Member member(String group, String instance, String topic, AtomicInteger changes) {
        Properties settings = settings(group);
        if (instance != null) {
            settings.put("group.instance.id", instance);
        }
        Member member = new Member(settings);
        member.subscribe(List.of(topic), new Count(changes));
        return member;
    }

    private static Properties settings(String group) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("group.id", group);
        settings.put("key.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
        settings.put("value.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
        settings.put("enable.auto.commit", "false");
        settings.put("auto.offset.reset", "earliest");
        settings.put("heartbeat.interval.ms", "100");
        return settings;
    }

    private static String topic(String name, int partitions) throws Exception {
        String topic = prefix + "-" + name;
        admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1))).all().get();
        return topic;
    }

    /** Creates a topic with two partitions, each with a few records of increasing timestamps. */
    private static String filled(String name) throws Exception {
        String topic = topic(name, 2);
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap,
            "key.serializer", "org.apache.kafka.common.serialization.ByteArraySerializer",
            "value.serializer", "org.apache.kafka.common.serialization.ByteArraySerializer");
        try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(settings)) {
            for (int number = 0; number < RECORDS; number++) {
                for (int partition = 0; partition < 2; partition++) {
                    producer.send(new ProducerRecord<>(topic, partition, timestamp(number), null, new byte[10]));
                }
            }
        }
        return topic;
    }

    private static long timestamp(long number) {
        return 1_700_000_000_000L + 1000 * number;
    }

    /** Returns "PARTITION OFFSET" for at least this many records. */
    private static TreeSet<String> readAll(Member member, int count) {
        TreeSet<String> read = new TreeSet<>();
        until("reads " + count + " records", () -> {
            member.poll(SHORT).forEach(record -> read.add(record.partition() + " " + record.offset()));
            return read.size() >= count;
        });
        return read;
    }

    private static boolean poll(Member... members) {
        for (Member member : members) {
            member.poll(SHORT);
        }
        return true;
    }

    private static void until(String what, BooleanSupplier isSo) {
        long end = System.nanoTime() + PATIENCE.toNanos();
        while (!isSo.getAsBoolean()) {
            check(System.nanoTime() < end, "in vain: " + what);
        }
    }

    private static void check(boolean isSo, String what) {
        if (!isSo) {
            throw new AssertionError(what);
        }
    }
}
