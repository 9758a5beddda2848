// Runs transactions with the Java client while the broker may be killed.
// Usage: Transactions BOOTSTRAP INPUT SIDE OUTPUT PRODUCERS TRANSACTIONS
//
// PRODUCERS producers each run TRANSACTIONS transactions (0: until standard input ends) of one to five records. Every record goes
// to both INPUT and SIDE. Two group members copy the committed records from INPUT to OUTPUT, and commit their offsets in the same
// transaction. A read_committed consumer runs concurrently. Prints one event per line:
//
//   begin TRANSACTION RECORDS     before the first record is sent
//   committed TRANSACTION         the outcome that the client reported; or "aborted", or "unknown"
//   seen TOPIC PARTITION OFFSET VALUE    read by the concurrent consumer
//   last TOPIC PARTITION OFFSET VALUE    read at the end by a new consumer
//
// A value is TRANSACTION and the record's number within it: "2.17 3". The last line is "done".

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

public class Transactions {
    private static final Duration SHORT = Duration.ofMillis(100);
    private static final long PATIENCE_MS = 240_000;

    private static String bootstrap;
    private static String input;
    private static String side;
    private static String output;
    private static volatile boolean isOver = false;
    private static volatile boolean isEnough = false;
    private static final Set<String> SEEN_INPUT = ConcurrentHashMap.newKeySet();
    private static final Set<String> SEEN_OUTPUT = ConcurrentHashMap.newKeySet();

    public static void main(String[] arguments) throws Exception {
        bootstrap = arguments[0];
        input = arguments[1];
        side = arguments[2];
        output = arguments[3];
        int producers = Integer.parseInt(arguments[4]);
        int transactions = Integer.parseInt(arguments[5]);
        if (transactions == 0) {
            start(() -> waitForEndOfInput());
        }
        List<Thread> writing = new ArrayList<>();
        for (int number = 0; number < producers; number++) {
            int producer = number;
            writing.add(start(() -> write(producer, transactions)));
        }
        List<Thread> others = new ArrayList<>();
        others.add(start(() -> carry(0)));
        others.add(start(() -> carry(1)));
        others.add(start(() -> readAlong()));
        for (Thread thread : writing) {
            thread.join();
        }
        print("written");
        // The set of committed records is now final, and they will all arrive.
        long end = System.currentTimeMillis() + PATIENCE_MS;
        long quietSince = System.currentTimeMillis();
        int seen = -1;
        while (System.currentTimeMillis() < end) {
            Thread.sleep(200);
            int now = SEEN_INPUT.size() + SEEN_OUTPUT.size();
            if (now != seen || !SEEN_OUTPUT.containsAll(SEEN_INPUT)) {
                seen = now;
                quietSince = System.currentTimeMillis();
            } else if (System.currentTimeMillis() - quietSince > 3_000) {
                break;
            }
        }
        isOver = true;
        for (Thread thread : others) {
            thread.join();
        }
        readAgain();
        print("done");
        System.exit(0);
    }

    private static void waitForEndOfInput() {
        try {
            while (System.in.read() >= 0) {
                continue;
            }
        } catch (java.io.IOException error) {
            System.err.println(error);
        }
        isEnough = true;
    }

    private static synchronized void print(String line) {
        System.out.println(line);
        System.out.flush();
    }

    private static Thread start(Runnable work) {
        Thread thread = new Thread(work);
        thread.start();
        return thread;
    }

    private static KafkaProducer<String, String> producer(String transactionalId) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("transactional.id", transactionalId);
        settings.put("transaction.timeout.ms", "20000");
        settings.put("key.serializer", "org.apache.kafka.common.serialization.StringSerializer");
        settings.put("value.serializer", "org.apache.kafka.common.serialization.StringSerializer");
        while (true) {
            KafkaProducer<String, String> producer = new KafkaProducer<>(settings);
            try {
                producer.initTransactions();
                return producer;
            } catch (KafkaException error) {
                System.err.println("initTransactions of " + transactionalId + ": " + error);
                close(producer);
            }
        }
    }

    private static void close(KafkaProducer<String, String> producer) {
        try {
            producer.close(Duration.ZERO);
        } catch (KafkaException error) {
            System.err.println("close: " + error);
        }
    }

    private static KafkaConsumer<String, String> consumer(String group) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        if (group != null) {
            settings.put("group.id", group);
        }
        settings.put("isolation.level", "read_committed");
        settings.put("enable.auto.commit", "false");
        settings.put("auto.offset.reset", "earliest");
        settings.put("session.timeout.ms", "6000");
        settings.put("heartbeat.interval.ms", "500");
        settings.put("max.poll.records", "50");
        settings.put("key.deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
        settings.put("value.deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
        return new KafkaConsumer<>(settings);
    }

    private static void write(int number, int transactions) {
        String transactionalId = input + "-writer-" + number;
        KafkaProducer<String, String> producer = producer(transactionalId);
        for (int t = 0; transactions == 0 ? !isEnough : t < transactions; t++) {
            String transaction = number + "." + t;
            int records = 1 + (t * 7 + number) % 5;
            print("begin " + transaction + " " + records);
            try {
                producer.beginTransaction();
                for (int i = 0; i < records; i++) {
                    String value = transaction + " " + i;
                    producer.send(new ProducerRecord<>(input, value, value));
                    producer.send(new ProducerRecord<>(side, value, value));
                }
                if (t % 5 == 3) {
                    producer.flush();
                    producer.abortTransaction();
                    print("aborted " + transaction);
                } else {
                    producer.commitTransaction();
                    print("committed " + transaction);
                }
            } catch (KafkaException error) {
                System.err.println(transaction + ": " + error);
                print("unknown " + transaction);
                close(producer);
                producer = producer(transactionalId);
            }
        }
        close(producer);
    }

    private static void carry(int number) {
        String transactionalId = input + "-carrier-" + number;
        while (!isOver) {
            KafkaProducer<String, String> producer = producer(transactionalId);
            try (KafkaConsumer<String, String> consumer = consumer(input + "-carriers")) {
                consumer.subscribe(List.of(input));
                while (!isOver) {
                    carryOnce(producer, consumer);
                }
            } catch (KafkaException error) {
                System.err.println("carrier " + number + ": " + error);
            }
            close(producer);
        }
    }

    private static void carryOnce(KafkaProducer<String, String> producer, KafkaConsumer<String, String> consumer) {
        ConsumerRecords<String, String> records = consumer.poll(SHORT);
        if (records.isEmpty()) {
            return;
        }
        producer.beginTransaction();
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (ConsumerRecord<String, String> record : records) {
            producer.send(new ProducerRecord<>(output, record.key(), record.value()));
            TopicPartition partition = new TopicPartition(record.topic(), record.partition());
            offsets.put(partition, new OffsetAndMetadata(record.offset() + 1));
        }
        producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
        producer.commitTransaction();
    }

    private static Set<TopicPartition> assignAll(KafkaConsumer<String, String> consumer) {
        Set<TopicPartition> partitions = new HashSet<>();
        for (String topic : List.of(input, side, output)) {
            consumer.partitionsFor(topic).forEach(it -> partitions.add(new TopicPartition(topic, it.partition())));
        }
        consumer.assign(partitions);
        consumer.seekToBeginning(partitions);
        return partitions;
    }

    private static void readAlong() {
        try (KafkaConsumer<String, String> consumer = consumer(null)) {
            assignAll(consumer);
            while (!isOver) {
                for (ConsumerRecord<String, String> record : consumer.poll(SHORT)) {
                    show("seen", record);
                    if (record.topic().equals(input)) {
                        SEEN_INPUT.add(record.value());
                    } else if (record.topic().equals(output)) {
                        SEEN_OUTPUT.add(record.value());
                    }
                }
            }
        }
    }

    private static void readAgain() {
        try (KafkaConsumer<String, String> consumer = consumer(null)) {
            Map<TopicPartition, Long> ends = consumer.endOffsets(assignAll(consumer));
            while (ends.entrySet().stream().anyMatch(end -> consumer.position(end.getKey()) < end.getValue())) {
                consumer.poll(SHORT).forEach(record -> show("last", record));
            }
        }
    }

    private static void show(String what, ConsumerRecord<String, String> record) {
        print(what + " " + record.topic() + " " + record.partition() + " " + record.offset() + " " + record.value());
    }
}
