package ottla.kafkatests;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.record.internal.FileRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.server.log.remote.metadata.storage.serialization.RemoteLogMetadataSerde;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorage;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorageEvent;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorageEvent.EventType;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorageHistory;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorageListener;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorageTraverser;
import org.apache.kafka.server.log.remote.storage.RemoteLogMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentFileset;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentFileset.RemoteLogSegmentFileType;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentId;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadataUpdate;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentState;
import org.apache.kafka.server.log.remote.storage.RemotePartitionDeleteMetadata;
import org.apache.kafka.server.log.remote.storage.RemotePartitionDeleteState;

/**
 * Observes a cluster's remote storage from outside. Kafka's tests query LocalTieredStorage, a plug-in inside each broker. This class
 * uses instead:
 * - the topic __remote_log_metadata, for which broker copied or deleted which segment,
 * - the files in remote storage, whatever their directory layout,
 * - each broker's HTTP port, for its number of remote reads.
 */
final class RemoteStorage implements AutoCloseable {
    private static final String TOPIC = "__remote_log_metadata";
    static final String READS = "kafka_server_brokertopicmetrics_remotefetchrequests_total ";
    private static final Pattern LOG = Pattern.compile("\\d{20}-([\\w-]{22})\\.log");

    private final ExternalCluster cluster;
    private final File dir;
    private final Map<Uuid, RemoteLogSegmentMetadata> known = new ConcurrentHashMap<>();
    private final Set<Uuid> copied = ConcurrentHashMap.newKeySet();
    private final Map<Integer, List<LocalTieredStorageListener>> listeners = new ConcurrentHashMap<>();
    private final Set<Map.Entry<Integer, TopicPartition>> alreadyRead = ConcurrentHashMap.newKeySet();
    private final AtomicInteger time = new AtomicInteger();
    private volatile boolean closed;

    RemoteStorage(ExternalCluster cluster, File dir) {
        this.cluster = cluster;
        this.dir = dir;
        Thread thread = new Thread(this::follow, "junit-remote-storage");
        thread.setDaemon(true);
        thread.start();
    }

    /** The plug-in of one broker. */
    LocalTieredStorage plugin(int broker) {
        return StandIns.make(LocalTieredStorage.class, new Plugin(broker));
    }

    @Override
    public void close() {
        closed = true;
    }

    private void follow() {
        Map<String, Object> config = Map.of("bootstrap.servers", cluster.addresses(), "allow.auto.create.topics", false,
                "enable.auto.commit", false, "auto.offset.reset", "earliest", "reconnect.backoff.max.ms", 100);
        RemoteLogMetadataSerde serde = new RemoteLogMetadataSerde();
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            while (!closed) {
                if (consumer.assignment().isEmpty()) {
                    consumer.assign(partitions(consumer));
                    ExternalCluster.pause(20);
                    continue;
                }
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(50))) replay(serde.deserialize(record.value()));
            }
        }
    }

    /** Empty until a broker has created the topic. */
    private static List<TopicPartition> partitions(KafkaConsumer<byte[], byte[]> consumer) {
        List<TopicPartition> partitions = new ArrayList<>();
        try {
            List<PartitionInfo> found = consumer.partitionsFor(TOPIC, Duration.ofSeconds(1));
            if (found != null) found.forEach(info -> partitions.add(new TopicPartition(TOPIC, info.partition())));
        } catch (TimeoutException e) {
            // Retried.
        }
        return partitions;
    }

    private void replay(RemoteLogMetadata record) {
        if (record instanceof RemoteLogSegmentMetadata) {
            RemoteLogSegmentMetadata segment = (RemoteLogSegmentMetadata) record;
            known.put(segment.remoteLogSegmentId().id(), segment);
        } else if (record instanceof RemoteLogSegmentMetadataUpdate) {
            RemoteLogSegmentMetadataUpdate update = (RemoteLogSegmentMetadataUpdate) record;
            Uuid id = update.remoteLogSegmentId().id();
            if (update.state() == RemoteLogSegmentState.COPY_SEGMENT_FINISHED && copied.add(id)) tell(EventType.COPY_SEGMENT, update.brokerId(), id);
            if (update.state() == RemoteLogSegmentState.DELETE_SEGMENT_FINISHED && copied.remove(id)) tell(EventType.DELETE_SEGMENT, update.brokerId(), id);
        } else if (((RemotePartitionDeleteMetadata) record).state() == RemotePartitionDeleteState.DELETE_PARTITION_FINISHED) {
            // Deleting a topic deletes all its segments. Any broker may do that, so attribute it to the one that copied the segment.
            for (Uuid id : Set.copyOf(copied)) {
                RemoteLogSegmentMetadata segment = known.get(id);
                if (segment.topicIdPartition().equals(record.topicIdPartition()) && copied.remove(id)) {
                    tell(EventType.DELETE_SEGMENT, segment.brokerId(), id);
                }
            }
        }
    }

    private void tell(EventType type, int broker, Uuid id) {
        RemoteLogSegmentMetadata segment = known.get(id);
        LocalTieredStorageEvent event = LocalTieredStorageEvent.newBuilder(broker, type, time.incrementAndGet(), segment.remoteLogSegmentId())
                .withMetadata(segment).build();
        listeners.getOrDefault(broker, List.of()).forEach(listener -> listener.onStorageEvent(event));
    }

    private static void find(File folder, List<File> found) {
        File[] files = folder.listFiles();
        if (files == null) return;
        for (File file : files) {
            if (file.isDirectory()) find(file, found);
            else if (LOG.matcher(file.getName()).matches()) found.add(file);
        }
    }

    private long reads(int broker) {
        try (var in = URI.create("http://localhost:" + cluster.port(broker, ExternalCluster.METRICS) + "/metrics").toURL().openStream()) {
            String text = new String(in.readAllBytes(), StandardCharsets.UTF_8);
            return text.lines().filter(line -> line.startsWith(READS)).mapToLong(line -> (long) Double.parseDouble(line.substring(READS.length()))).sum();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private final class Plugin {
        private final int broker;

        Plugin(int broker) {
            this.broker = broker;
        }

        int brokerId() {
            return broker;
        }

        void addListener(LocalTieredStorageListener listener) {
            listeners.computeIfAbsent(broker, any -> new CopyOnWriteArrayList<>()).add(listener);
        }

        void traverse(LocalTieredStorageTraverser traverser) {
            List<File> files = new ArrayList<>();
            find(dir, files);
            Set<TopicIdPartition> visited = new HashSet<>();
            for (File file : files) {
                Matcher name = LOG.matcher(file.getName());
                RemoteLogSegmentMetadata segment = name.matches() ? known.get(Uuid.fromString(name.group(1))) : null;
                if (segment == null) continue;
                if (visited.add(segment.topicIdPartition())) traverser.visitTopicIdPartition(segment.topicIdPartition());
                traverser.visitSegment(StandIns.make(RemoteLogSegmentFileset.class, new Fileset(segment.remoteLogSegmentId(), file)));
            }
        }

        LocalTieredStorageHistory getHistory() {
            return StandIns.make(LocalTieredStorageHistory.class, new History(broker));
        }
    }

    private static final class Fileset {
        private final RemoteLogSegmentId id;
        private final File log;

        Fileset(RemoteLogSegmentId id, File log) {
            this.id = id;
            this.log = log;
        }

        RemoteLogSegmentId getRemoteLogSegmentId() {
            return id;
        }

        File getFile(RemoteLogSegmentFileType type) {
            if (type != RemoteLogSegmentFileType.SEGMENT) throw new NeedsInProcess("files of remote storage but those of records");
            return log;
        }

        List<Record> getRecords() throws IOException {
            List<Record> records = new ArrayList<>();
            try (FileRecords file = FileRecords.open(log, false)) {
                file.records().forEach(records::add);
            }
            return records;
        }
    }

    /** How long a broker may serve remote data from its cache without reading it again. */
    private static final long KEPT_MS = 15_000;
    /** A reader that returns after that pause counts as slow, and its records stay cached for four times its absence. */
    private static final long KEPT_FOR_SLOW_READER_MS = 80_000;

    /**
     * Counts a broker's remote reads, excluding indexes. The broker does not report the partition, so all reads are attributed to the
     * only partition that the test reads.
     */
    private final class History {
        private final int broker;
        private final List<LocalTieredStorageEvent> events = new ArrayList<>();

        History(int broker) {
            this.broker = broker;
        }

        List<LocalTieredStorageEvent> getEvents(EventType type, TopicPartition partition) {
            if (type != EventType.FETCH_SEGMENT) return List.of();
            RemoteLogSegmentId any = new RemoteLogSegmentId(new TopicIdPartition(Uuid.ZERO_UUID, partition), Uuid.ZERO_UUID);
            for (long reads = reads(broker); events.size() < reads; ) {
                events.add(LocalTieredStorageEvent.newBuilder(broker, type, time.incrementAndGet(), any).build());
            }
            return List.copyOf(events);
        }

        /** Requested before the test reads, and counts from that point. */
        Optional<LocalTieredStorageEvent> latestEvent(EventType type, TopicPartition partition) {
            if (type == EventType.FETCH_SEGMENT) {
                boolean isFirstRead = alreadyRead.add(Map.entry(broker, partition));
                ExternalCluster.pause(isFirstRead ? KEPT_MS : KEPT_FOR_SLOW_READER_MS);
            }
            return getEvents(type, partition).stream().max(Comparator.naturalOrder());
        }
    }
}
