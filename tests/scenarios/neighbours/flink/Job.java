import java.util.Properties;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.*;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.runtime.state.*;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Copies the topic `in` to `out-STRATEGY` exactly once. Arguments: bootstrap, checkpoints, strategies, parallelism, stall, [restore]. */
public class Job {
    /** Slows the job, so that faults hit it mid-stream. After checkpoint `stall` it passes three records and blocks, which prevents the commit. */
    static class Throttle extends RichMapFunction<String, String> implements CheckpointedFunction {
        final long stall;
        int sinceStall = -1;
        Throttle(long stall) { this.stall = stall; }
        public String map(String value) throws Exception {
            if (sinceStall < 0) Thread.sleep(10);
            else if (sinceStall++ == 3) Thread.sleep(Long.MAX_VALUE);
            return value;
        }
        public void snapshotState(FunctionSnapshotContext context) { if (context.getCheckpointId() == stall) sinceStall = 0; }
        public void initializeState(FunctionInitializationContext context) {}
    }

    @SuppressWarnings({"unchecked", "rawtypes"})
    public static void main(String[] args) throws Exception {
        Configuration config = new Configuration();
        for (String key : new String[] {"rest.bind-address", "rest.address", "jobmanager.bind-host", "taskmanager.bind-host", "taskmanager.host"})
            config.setString(key, "127.0.0.1");
        config.setString("rest.bind-port", "0");
        config.setString("state.checkpoints.dir", "file://" + args[1]);
        config.setString("state.checkpoints.num-retained", "3");
        config.setString("execution.checkpointing.interval", "1s");
        config.setString("execution.checkpointing.min-pause", "1s");
        config.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        config.setString("restart-strategy.type", "fixed-delay");
        config.setString("restart-strategy.fixed-delay.attempts", "10");
        config.setString("heartbeat.timeout", "300000");
        config.setString("pekko.ask.timeout", "120s");
        if (args.length > 5) config.setString("execution.savepoint.path", "file://" + args[5]);
        StreamExecutionEnvironment env = StreamExecutionEnvironment.createLocalEnvironment(Integer.parseInt(args[3]), config);
        env.setMaxParallelism(12);
        for (String strategy : args[2].split(",")) {
            KafkaSource<String> source = KafkaSource.<String>builder().setBootstrapServers(args[0]).setTopics("in").setGroupId("flink-" + strategy)
                .setStartingOffsets(OffsetsInitializer.earliest()).setValueOnlyDeserializer(new SimpleStringSchema()).build();
            Properties producer = new Properties();
            producer.put("transaction.timeout.ms", "900000");
            KafkaSinkBuilder<String> sink = KafkaSink.<String>builder().setBootstrapServers(args[0]).setKafkaProducerConfig(producer)
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix(strategy)
                .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder().setTopic("out-" + strategy)
                    .setKeySerializationSchema(new SimpleStringSchema()).setValueSerializationSchema(new SimpleStringSchema()).build());
            if (strategy.equals("POOLING")) { // Uses reflection because connectors before 4.0 lack this setting.
                Class naming = Class.forName("org.apache.flink.connector.kafka.sink.TransactionNamingStrategy");
                sink.getClass().getMethod("setTransactionNamingStrategy", naming).invoke(sink, Enum.valueOf(naming, strategy));
            }
            env.fromSource(source, WatermarkStrategy.noWatermarks(), "in").uid("in-" + strategy)
                .map(new Throttle(Long.parseLong(args[4]))).uid("throttle-" + strategy).sinkTo(sink.build()).uid("out-" + strategy);
        }
        env.execute("copy");
    }
}
