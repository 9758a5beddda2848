// Restores a Kafka Streams store from each aged topic. Usage: AgedTables BOOTSTRAP CONSUMER      (see ../aged/programs.py)
//
// Each topic is its store's changelog. The end offsets are committed first, so that Streams restores the records instead of processing them.
// When restoration is complete, prints each entry once, with the offset that its value starts with.

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;

import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.QueryableStoreTypes;
import org.apache.kafka.streams.state.Stores;

public class AgedTables {
    public static void main(String[] arguments) throws InterruptedException {
        String[] fields = arguments[1].split(",");
        String name = fields[0];
        List<String> topics = Arrays.stream(fields).skip(2).map(start -> start.split(":")[0]).toList();
        commitEndOffsets(arguments[0], name, topics);

        Properties settings = new Properties();
        settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, arguments[0]);
        settings.put(StreamsConfig.APPLICATION_ID_CONFIG, name);
        settings.put(StreamsConfig.TOPOLOGY_OPTIMIZATION_CONFIG, StreamsConfig.REUSE_KTABLE_SOURCE_TOPICS);
        settings.put(StreamsConfig.consumerPrefix("isolation.level"), fields[1]);
        StreamsBuilder builder = new StreamsBuilder();
        for (String topic : topics) {
            builder.table(topic, Consumed.with(Serdes.String(), Serdes.String()), Materialized.as(Stores.inMemoryKeyValueStore(topic)));
        }
        KafkaStreams streams = new KafkaStreams(builder.build(settings), settings);
        streams.start();
        while (streams.state() != KafkaStreams.State.RUNNING) {
            Thread.sleep(200);
        }
        Set<String> printed = new HashSet<>();
        while (true) {
            for (String topic : topics) {
                var store = streams.store(StoreQueryParameters.fromNameAndType(topic, QueryableStoreTypes.<String, String>keyValueStore()));
                try (var entries = store.all()) {
                    entries.forEachRemaining(entry -> {
                        String line = String.join(" ", "record", name, topic, entry.value.split("-")[0], entry.key, entry.value);
                        if (printed.add(line)) {
                            System.out.println(line);
                        }
                    });
                }
            }
            Thread.sleep(200);
        }
    }

    private static void commitEndOffsets(String bootstrap, String group, List<String> topics) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.endOffsets(topics.stream().map(topic -> new TopicPartition(topic, 0)).toList())
                .forEach((partition, end) -> consumer.commitSync(Map.of(partition, new OffsetAndMetadata(end))));
        }
    }
}
