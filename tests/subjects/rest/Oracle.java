import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.util.RandomData;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Arguments: BOOTSTRAP TOPIC. Standard input: {"schema": ..., "keys": [...]}.
 *
 * <p>Writes each key to the topic as Confluent's proxy would, with Jackson and Java's producer, and with its index as the value. Prints
 * random values of the schema, one per line, in Avro's JSON encoding and in its binary one.
 */
public final class Oracle {
    private static final int VALUES = 200;
    private static final long SEED = 1;

    public static void main(String[] arguments) throws Exception {
        var mapper = new ObjectMapper();
        var input = mapper.readTree(System.in);
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0]);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            int index = 0;
            for (var key : input.get("keys")) {
                producer.send(new ProducerRecord<>(arguments[1], mapper.writeValueAsBytes(key), mapper.writeValueAsBytes(index++)));
            }
        }
        var schema = new Schema.Parser().parse(input.get("schema").toString());
        for (Object value : new RandomData(schema, VALUES, SEED)) {
            var json = new ByteArrayOutputStream();
            var binary = new ByteArrayOutputStream();
            write(schema, value, EncoderFactory.get().jsonEncoder(schema, json));
            write(schema, value, EncoderFactory.get().binaryEncoder(binary, null));
            var line = Map.of("json", json.toString(StandardCharsets.UTF_8), "binary", binary.toByteArray());
            System.out.writeBytes(mapper.writeValueAsBytes(line));
            System.out.println();
        }
    }

    private static void write(Schema schema, Object value, Encoder encoder) throws Exception {
        new GenericDatumWriter<>(schema).write(value, encoder);
        encoder.flush();
    }
}
