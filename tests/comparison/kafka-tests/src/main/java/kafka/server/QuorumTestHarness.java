package kafka.server;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.stream.Stream;
import kafka.utils.Logging;
import kafka.utils.TestInfoUtils;
import org.apache.kafka.clients.consumer.GroupProtocol;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.common.MetadataVersion;
import org.apache.kafka.server.common.TransactionVersion;
import org.apache.kafka.test.TestUtils;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.params.provider.Arguments;
import ottla.kafkatests.ExternalCluster;
import ottla.kafkatests.StandIns;
import scala.Option;
import scala.collection.Seq;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Shadows Kafka's class of the same name, the base of tests that start brokers one by one. The controller and the brokers run in
 * separate processes.
 */
public abstract class QuorumTestHarness implements Logging {
    private static final int CONTROLLER_ID = 1000;
    private static final String CONTROLLER = "CONTROLLER";
    private String logIdent;
    private TestInfo testInfo;
    private ExternalCluster cluster;
    private StandIns standIns;

    public static Stream<Arguments> getTestGroupProtocolParametersAll() {
        return Stream.of(GroupProtocol.values()).map(QuorumTestHarness::arguments);
    }

    public static Stream<Arguments> getTestGroupProtocolParametersClassicGroupProtocolOnly() {
        return Stream.of(arguments(GroupProtocol.CLASSIC));
    }

    public static Stream<Arguments> getTestGroupProtocolParametersConsumerGroupProtocolOnly() {
        return Stream.of(arguments(GroupProtocol.CONSUMER));
    }

    private static Arguments arguments(GroupProtocol protocol) {
        return Arguments.of(protocol.name().toLowerCase(Locale.ROOT));
    }

    @BeforeEach
    public void setUp(TestInfo testInfo) {
        this.testInfo = testInfo;
        cluster = new ExternalCluster(TestUtils.tempDirectory().toPath());
        standIns = new StandIns(cluster);
        Map<String, String> settings = texts(CollectionConverters.asJava(kraftControllerConfigs(testInfo)).get(0));
        settings.put("process.roles", "controller");
        settings.put("node.id", String.valueOf(CONTROLLER_ID));
        settings.put("listeners", CONTROLLER + "://localhost:0");
        settings.put("controller.listener.names", CONTROLLER);
        settings.put("listener.security.protocol.map", CONTROLLER + ":" + controllerListenerSecurityProtocol());
        settings.put("controller.quorum.voters", CONTROLLER_ID + "@localhost:0");
        settings.put("unstable.feature.versions.enable", "true");
        settings.put("log.segment.delete.delay.ms", "1000");
        cluster.put(CONTROLLER_ID, true, settings, format());
        cluster.start(CONTROLLER_ID);
    }

    @AfterEach
    public void tearDown() {
        if (standIns != null) standIns.close();
        if (cluster != null) cluster.close();
    }

    public KafkaBroker createBroker(KafkaConfig config, Time time, boolean startup, Option<String> threadNamePrefix) {
        Map<String, String> settings = texts(config.originals());
        settings.put("controller.quorum.voters", CONTROLLER_ID + "@localhost:" + cluster.port(CONTROLLER_ID, CONTROLLER));
        cluster.put(config.brokerId(), false, settings, format());
        if (startup) cluster.start(config.brokerId());
        return standIns.broker(config.brokerId());
    }

    public Time createBroker$default$2() {
        return Time.SYSTEM;
    }

    public boolean createBroker$default$3() {
        return true;
    }

    public Option<String> createBroker$default$4() {
        return Option.empty();
    }

    private static Map<String, String> texts(Map<?, ?> settings) {
        Map<String, String> texts = new TreeMap<>();
        settings.forEach((key, value) -> {
            if (value != null) texts.put(key.toString(), ExternalCluster.text(value));
        });
        return texts;
    }

    private Map<String, String> format() {
        List<String> levels = new ArrayList<>();
        for (Feature feature : Feature.PRODUCTION_FEATURES) {
            String name = feature.featureName();
            if (List.of(MetadataVersion.FEATURE_NAME, "kraft.version", TransactionVersion.FEATURE_NAME).contains(name)) continue;
            levels.add(name + "=" + feature.defaultLevel(metadataVersion()));
        }
        TransactionVersion transactions = TestInfoUtils.isTransactionV2Enabled(testInfo) ? TransactionVersion.TV_2 : TransactionVersion.TV_1;
        levels.add(TransactionVersion.FEATURE_NAME + "=" + transactions.featureLevel());
        return Map.of(ExternalCluster.RELEASE, metadataVersion().version(), ExternalCluster.FEATURES, String.join(",", levels));
    }

    public Seq<Properties> kraftControllerConfigs(TestInfo testInfo) {
        return CollectionConverters.asScala(List.of(new Properties())).toSeq();
    }

    public SecurityProtocol controllerListenerSecurityProtocol() {
        return SecurityProtocol.PLAINTEXT;
    }

    public MetadataVersion metadataVersion() {
        return MetadataVersion.latestTesting();
    }

    public Option<GroupProtocol> maybeGroupProtocolSpecified() {
        return TestInfoUtils.maybeGroupProtocolSpecified(testInfo);
    }

    public GroupProtocol groupProtocolFromTestParameters() {
        return maybeGroupProtocolSpecified().get();
    }

    public ControllerServer controllerServer() {
        return standIns.controllers().get(CONTROLLER_ID);
    }

    public Seq<ControllerServer> controllerServers() {
        return CollectionConverters.asScala(List.of(controllerServer())).toSeq();
    }

    @Override
    public String logIdent() {
        return logIdent;
    }

    @Override
    public void logIdent_$eq(String ident) {
        logIdent = ident;
    }
}
