package app;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.BooleanSupplier;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.boot.*;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.*;
import org.springframework.kafka.config.*;
import org.springframework.kafka.core.*;
import org.springframework.kafka.listener.ContainerProperties.AckMode;
import org.springframework.kafka.support.Acknowledgment;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.stereotype.Component;

/** A Spring Boot application with the usual kinds of listeners. It prints CRASH to have the broker killed, and exits with 1 if a check fails. */
@SpringBootApplication(proxyBeanMethods = false)
public class App {
    static final List<String> manual = list(), tries = list(), dead = list(), copied = list(), shared = list(), worked = list(), failed = list();
    static final Set<String> failedOnce = ConcurrentHashMap.newKeySet();
    static KafkaTemplate<Object, Object> inTransaction;
    static List<String> list() { return new CopyOnWriteArrayList<>(); }

    @Bean KafkaAdmin.NewTopics topics() {
        return new KafkaAdmin.NewTopics(TopicBuilder.name("manual").partitions(3).build(), TopicBuilder.name("orders").partitions(2).replicas(1).build(),
            TopicBuilder.name("from").partitions(2).build(), TopicBuilder.name("to").build(), TopicBuilder.name("queue").partitions(1).build(),
            TopicBuilder.name("table").partitions(1).compact().config("retention.ms", "1000000").build());
    }

    @Bean ConcurrentKafkaListenerContainerFactory<Object, Object> manualAcks(ConsumerFactory<Object, Object> consumers) {
        var factory = new ConcurrentKafkaListenerContainerFactory<Object, Object>();
        factory.setConsumerFactory(consumers);
        factory.getContainerProperties().setAckMode(AckMode.MANUAL_IMMEDIATE);
        return factory;
    }

    @Bean ConcurrentKafkaListenerContainerFactory<Object, Object> transactional(ConsumerFactory<Object, Object> consumers, ProducerFactory<Object, Object> plain) {
        var producers = new DefaultKafkaProducerFactory<Object, Object>(plain.getConfigurationProperties());
        producers.setTransactionIdPrefix("copy-");
        inTransaction = new KafkaTemplate<>(producers);
        var factory = new ConcurrentKafkaListenerContainerFactory<Object, Object>();
        factory.setConsumerFactory(consumers);
        factory.getContainerProperties().setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
        return factory;
    }

    @Bean ShareKafkaListenerContainerFactory<Object, Object> queues(KafkaAdmin admin) {
        String text = "org.apache.kafka.common.serialization.StringDeserializer";
        return new ShareKafkaListenerContainerFactory<>(new DefaultShareConsumerFactory<Object, Object>(
            Map.of("bootstrap.servers", admin.getConfigurationProperties().get("bootstrap.servers"), "key.deserializer", text, "value.deserializer", text)));
    }

    @Component static class Listeners {
        @KafkaListener(topics = "manual", groupId = "manual", containerFactory = "manualAcks", concurrency = "2")
        void manual(String value, Acknowledgment ack) {
            if (value.endsWith("7") && failedOnce.add("manual" + value)) { ack.nack(Duration.ofMillis(50)); return; }
            manual.add(value);
            ack.acknowledge();
        }

        @RetryableTopic(attempts = "3", backOff = @BackOff(delay = 300, multiplier = 2))
        @KafkaListener(topics = "orders", groupId = "orders")
        void order(String value) {
            tries.add(value);
            if (value.startsWith("bad")) throw new IllegalStateException("injected failure");
        }

        @DltHandler void dead(ConsumerRecord<String, String> record) { dead.add(record.value() + "@" + record.topic()); }

        @KafkaListener(topics = "from", groupId = "copy", containerFactory = "transactional", concurrency = "2")
        void copy(String value) throws Exception {
            inTransaction.send("to", value, value).get();
            if (value.endsWith("13") && failedOnce.add("copy" + value)) throw new IllegalStateException("injected failure");
        }

        @KafkaListener(topics = "to", groupId = "to", properties = {"isolation.level=read_committed", "group.protocol=consumer"})
        void copied(ConsumerRecord<String, String> record) { copied.add(record.value() + "@" + record.partition() + ":" + record.offset()); }

        @KafkaListener(topics = "queue", groupId = "queue", containerFactory = "queues")
        void queue(ConsumerRecord<String, String> record) { shared.add(record.value()); }

        @KafkaListener(id = "jobs", topics = "jobs", groupId = "jobs", containerFactory = "queues", autoStartup = "false")
        void job(ConsumerRecord<String, String> record) {
            worked.add(System.currentTimeMillis() - record.timestamp() >= 3000 ? record.value() : "early");
        }
    }

    static void check(String what, BooleanSupplier test) throws Exception {
        for (int turn = 0; turn < 900 && !test.getAsBoolean(); turn++) Thread.sleep(200);
        if (!test.getAsBoolean()) failed.add(what);
        System.out.println("CHECK " + (failed.contains(what) ? "FAILED: " : "ok: ") + what);
    }

    static <T> T get(Future<T> future) { try { return future.get(); } catch (Exception e) { throw new RuntimeException(e); } }

    @SuppressWarnings("unchecked")
    public static void main(String[] args) throws Exception {
        var context = SpringApplication.run(App.class, args);
        KafkaTemplate<String, String> template = context.getBean("kafkaTemplate", KafkaTemplate.class);
        KafkaAdmin spring = context.getBean(KafkaAdmin.class);
        Admin admin = Admin.create(spring.getConfigurationProperties());
        spring.setModifyTopicConfigs(true);
        spring.createOrModifyTopics(TopicBuilder.name("table").partitions(5).compact().config("retention.ms", "2000000").build());
        var table = new org.apache.kafka.common.config.ConfigResource(org.apache.kafka.common.config.ConfigResource.Type.TOPIC, "table");
        check("KafkaAdmin creates topics, adds partitions and alters configs", () -> spring.describeTopics("table").get("table").partitions().size() == 5
            && get(admin.describeConfigs(List.of(table)).all()).get(table).get("retention.ms").value().equals("2000000"));
        for (int n = 0; n < 100; n++) template.send("manual", "" + n, "" + n);
        check("manual acks and nacks", () -> new HashSet<>(manual).size() == 100 && manual.size() == 100
            && get(admin.listConsumerGroupOffsets("manual").partitionsToOffsetAndMetadata()).values().stream().mapToLong(o -> o.offset()).sum() == 100);
        for (String value : List.of("good1", "bad1", "good2", "bad2")) template.send("orders", value, value);
        check("retry topics and the dead-letter topic", () -> new TreeSet<>(dead).toString().equals("[bad1@orders-dlt, bad2@orders-dlt]") && tries.size() == 8);
        check("a share group", () -> get(template.send("queue", "job")) != null && shared.size() >= 5);
        var settings = Map.of("share.auto.offset.reset", "earliest", "ottla.share.order", "key", "ottla.share.retry.delay.ms", "500",
            "ottla.share.delivery.max.records", "2", "ottla.share.delivery.delay.ms", "3000", "ottla.share.record.max.age.ms", "3600000");
        get(admin.incrementalAlterConfigs(Map.of(new org.apache.kafka.common.config.ConfigResource(org.apache.kafka.common.config.ConfigResource.Type.GROUP, "jobs"),
            settings.entrySet().stream().map(it -> new org.apache.kafka.clients.admin.AlterConfigOp(
                new org.apache.kafka.clients.admin.ConfigEntry(it.getKey(), it.getValue()), org.apache.kafka.clients.admin.AlterConfigOp.OpType.SET)).toList())).all());
        get(template.send("jobs", null, System.currentTimeMillis() - 7_200_000, "k", "old"));
        context.getBean(org.springframework.kafka.config.KafkaListenerEndpointRegistry.class).getListenerContainer("jobs").start();
        for (int n = 0; n < 5; n++) template.send("jobs", "k", "" + n);
        check("a share group with Ottla's settings", () -> worked.toString().equals("[0, 1, 2, 3, 4]"));
        for (int n = 0; n < 300; n++) template.send("from", "" + n, "" + n);
        check("transactions begin", () -> copied.size() >= 30);
        System.out.println("CRASH");
        for (int n = 300; n < 400; n++) { template.send("from", "" + n, "" + n); Thread.sleep(50); }
        check("transactions with rollbacks and a killed broker: all arrive", () -> copied.stream().map(v -> v.split("@")[0]).distinct().count() == 400);
        check("none is written twice", () -> new HashSet<>(copied).size() == 400);
        admin.close();
        context.close();
        System.exit(failed.isEmpty() ? 0 : 1);
    }
}
