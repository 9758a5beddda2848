import java.io.FileReader;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TableJoined;
import org.apache.kafka.streams.kstream.TimeWindows;

/** A transactional Streams application with two foreign-key joins and a windowed count. An order's value is its customer's key. */
public class Enricher {
    public static void main(String[] args) throws Exception {
        Properties settings = new Properties();
        try (FileReader file = new FileReader(args[0])) {
            settings.load(file);
        }
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("processing.guarantee", "exactly_once_v2");

        StreamsBuilder builder = new StreamsBuilder();
        KTable<String, String> orders = builder.table("pay.orders");
        KTable<String, String> customers = builder.table("pay.customers");
        orders.join(customers, order -> order, (order, name) -> "joined " + name).toStream().to("pay.enriched");
        orders.join(customers, order -> order, (order, name) -> "named " + name, TableJoined.as("named")).toStream().to("pay.enriched");
        orders.toStream()
            .groupBy((id, customer) -> customer)
            .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(5)))
            .count(Materialized.as("totals"))
            .toStream()
            .map((window, count) -> KeyValue.pair(window.key(), "counted " + count))
            .to("pay.enriched");

        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setStateListener((state, previous) -> System.out.println(state));
        streams.start();
    }
}
