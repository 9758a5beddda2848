import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Runs consumers with the Java client. Arguments: the bootstrap servers, and a file with one member per line (see ../applications.py). */
public class Consumers {
    final Map<String, String> member = new HashMap<>();
    final long started = System.currentTimeMillis();
    final Map<TopicPartition, OffsetAndMetadata> processed = new HashMap<>();
    final Map<TopicPartition, Long> pausedUntil = new HashMap<>();
    KafkaConsumer<String, String> consumer;

    public static void main(String[] args) throws Exception {
        for (var line : Files.readAllLines(Path.of(args[1]))) {
            var program = new Consumers();
            for (var pair : line.split(" ")) {
                program.member.put(pair.split("=", 2)[0], pair.split("=", 2)[1]);
            }
            var thread = new Thread(() -> program.run(args[0]));
            thread.setUncaughtExceptionHandler((failed, error) -> System.out.println("failed " + program.member.get("group") + " " + error));
            thread.start();
        }
    }

    long number(String key) {
        return Long.parseLong(member.get(key));
    }

    boolean is(String key, String value) {
        return member.get(key).equals(value);
    }

    long elapsed() {
        return System.currentTimeMillis() - started;
    }

    static void sleep(long ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }

    void run(String bootstrap) {
        sleep(number("start_ms"));
        var settings = new Properties();
        settings.putAll(Map.of("bootstrap.servers", bootstrap, "group.id", member.get("group"), "group.protocol", member.get("protocol"),
            "auto.offset.reset", "earliest", "isolation.level", "read_committed", "enable.auto.commit", String.valueOf(is("commit", "auto")),
            "max.poll.records", member.get("batch"), "max.poll.interval.ms", member.get("poll_interval_ms"), "client.id", member.get("client")));
        while (elapsed() < number("stop_ms")) {
            try (var opened = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                consumer = opened;
                consume();
            }
            processed.clear();
            pausedUntil.clear();
            sleep(3000);
        }
    }

    /** Returns when the consumer stops or crashes. */
    void consume() {
        var topic = member.get("topic");
        if (is("assigns", "1")) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(it -> new TopicPartition(topic, it.partition())).toList());
        } else {
            consumer.subscribe(List.of(topic));
        }
        long committedAt = elapsed();
        while (elapsed() < number("stop_ms")) {
            pausedUntil.keySet().retainAll(consumer.assignment());
            var due = pausedUntil.keySet().stream().filter(it -> pausedUntil.get(it) <= System.currentTimeMillis()).toList();
            consumer.resume(due);
            due.forEach(pausedUntil::remove);
            Set<TopicPartition> rewound = new HashSet<>();
            for (var record : consumer.poll(Duration.ofMillis(500))) {
                handle(record, rewound);
            }
            if (is("commit", "poll") || is("commit", "interval") && elapsed() - committedAt >= number("interval_ms")) {
                commit();
                committedAt = elapsed();
            }
            if (!rewound.isEmpty() && is("on_poison", "restart")) {
                return;
            }
            sleep(!rewound.isEmpty() && is("on_poison", "retry") ? 1000 : 0);
        }
        commit();
    }

    void handle(ConsumerRecord<String, String> record, Set<TopicPartition> rewound) {
        var partition = new TopicPartition(record.topic(), record.partition());
        if (rewound.contains(partition)) {
            return;
        }
        var isPoison = record.value().startsWith("poison");
        var dueAt = record.timestamp() + number("delay_ms");
        if (isPoison && is("on_poison", "hang")) {
            sleep(Long.MAX_VALUE);
        }
        if (isPoison || dueAt > System.currentTimeMillis()) {
            consumer.seek(partition, record.offset());
            rewound.add(partition);
            if (!isPoison || is("on_poison", "pause")) {
                consumer.pause(List.of(partition));
                pausedUntil.put(partition, isPoison ? Long.MAX_VALUE : dueAt);
            }
            return;
        }
        sleep(number("work_ms"));
        processed.put(partition, new OffsetAndMetadata(record.offset() + 1));
        if (is("commit", "record")) {
            commit();
        }
    }

    void commit() {
        processed.keySet().retainAll(consumer.assignment());
        if (!processed.isEmpty() && !is("commit", "never") && !is("commit", "auto") && elapsed() < number("commits_until_ms")) {
            try {
                consumer.commitSync(processed);
            } catch (CommitFailedException | RebalanceInProgressException error) {
                // The next owner repeats the records.
            }
            processed.clear();
        }
    }
}
