import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Repartitioned;

/** The Java applications of the incidents. Arguments: the bootstrap servers, and a name that selects the role. */
public class Applications {
    public static void main(String[] args) throws Exception {
        var settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        switch (args[1]) {
            case "streams" -> repartition(settings);
            case "requests" -> createProducers(settings);
            default -> consume(settings, args[1]);
        }
    }

    /** Streams deletes the records of its repartition topic as it commits, which is no loss. */
    static void repartition(Properties settings) {
        settings.putAll(Map.of("application.id", "streams", "state.dir", "streams-state"));
        var builder = new StreamsBuilder();
        builder.stream("events", Consumed.with(Serdes.String(), Serdes.String()))
            .selectKey((key, value) -> value)
            .repartition(Repartitioned.with(Serdes.String(), Serdes.String()))
            .foreach((key, value) -> { });
        new KafkaStreams(builder.build(), settings).start();
    }

    static void createProducers(Properties settings) throws Exception {
        while (true) {
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                producer.send(new ProducerRecord<>("requests", "x")).get();
            }
            Thread.sleep(300);
        }
    }

    /** Reads the topic in the group of the same name, and retries the value "poison" for ever. */
    static void consume(Properties settings, String name) throws InterruptedException {
        settings.putAll(Map.of("group.id", name, "auto.offset.reset", "earliest", "enable.auto.commit", "false", "max.poll.records", "1"));
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(name));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    if (record.value().equals("poison")) {
                        consumer.seek(new TopicPartition(name, record.partition()), record.offset());
                        Thread.sleep(1000);
                    } else {
                        consumer.commitSync();
                    }
                }
            }
        }
    }
}
