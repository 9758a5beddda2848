// Keeps a map in a compacted single-partition topic, as schema registries do. Usage: Registry BOOTSTRAP TOPIC
//
// Creates the topic if needed, rejects one that is not compacted, and prints "ready" once it has read the whole topic. Then it
// reads one command per input line, and prints one line in response:
//
//   put KEY VALUE    "ok" once its own consumer has read the record, so the next command sees it
//   delete KEY       likewise
//   get KEY          the value, or "none"
//   count            the number of keys

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Registry {
    private static final Map<String, String> VALUES = new ConcurrentHashMap<>();
    private static final Object READ = new Object();
    private static long readUpTo = -1;

    public static void main(String[] arguments) {
        try {
            run(arguments[0], arguments[1]);
            System.exit(0);
        } catch (Throwable error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    private static void run(String bootstrap, String topic) throws Exception {
        prepare(bootstrap, topic);
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("acks", "-1");
        settings.put("enable.idempotence", "false");
        settings.put("max.in.flight.requests.per.connection", "1");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            Thread reader = new Thread(() -> read(bootstrap, topic));
            reader.setDaemon(true);
            reader.start();
            // A barrier: once this record is read, all earlier ones have been read too.
            write(producer, topic, "{\"keytype\":\"NOOP\"}", null);
            System.out.println("ready");
            var input = new BufferedReader(new InputStreamReader(System.in));
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                System.out.println(obey(producer, topic, line.split(" ", 3)));
            }
        }
    }

    private static void prepare(String bootstrap, String topic) throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            try {
                var compacted = new NewTopic(topic, 1, (short) 1).configs(Map.of("cleanup.policy", "compact"));
                admin.createTopics(List.of(compacted)).all().get();
            } catch (ExecutionException error) {
                if (!(error.getCause() instanceof TopicExistsException)) {
                    throw error;
                }
            }
            var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
            String policy = admin.describeConfigs(List.of(resource)).all().get().get(resource).get("cleanup.policy").value();
            int partitions = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().size();
            if (!policy.equals("compact") || partitions != 1) {
                throw new IllegalStateException(topic + " has policy " + policy + " and " + partitions + " partitions");
            }
        }
    }

    private static String obey(KafkaProducer<String, String> producer, String topic, String[] words) throws Exception {
        switch (words[0]) {
            case "put":
                write(producer, topic, words[1], words[2]);
                return "ok";
            case "delete":
                write(producer, topic, words[1], null);
                return "ok";
            case "get":
                return VALUES.getOrDefault(words[1], "none");
            case "count":
                return String.valueOf(VALUES.size());
            default:
                throw new IllegalArgumentException(words[0]);
        }
    }

    private static void write(KafkaProducer<String, String> producer, String topic, String key, String value) throws Exception {
        long offset = producer.send(new ProducerRecord<>(topic, 0, key, value)).get().offset();
        synchronized (READ) {
            while (readUpTo < offset) {
                READ.wait();
            }
        }
    }

    private static void read(String bootstrap, String topic) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("enable.auto.commit", "false");
        settings.put("auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            while (true) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
                    if (record.value() == null) {
                        VALUES.remove(record.key());
                    } else {
                        VALUES.put(record.key(), record.value());
                    }
                    synchronized (READ) {
                        readUpTo = record.offset();
                        READ.notifyAll();
                    }
                }
            }
        }
    }
}
