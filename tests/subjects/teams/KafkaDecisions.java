import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;

/**
 * Asks Apache Kafka's authorizer about topics. Reads lines of two kinds, and answers each of the second with ALLOWED or DENIED:
 *
 * <pre>
 * acl NAME PATTERN_TYPE PRINCIPAL HOST OPERATION PERMISSION
 * ask NAME USER OPERATION
 * </pre>
 */
public class KafkaDecisions {
    public static void main(String[] args) throws Exception {
        try (var authorizer = new StandardAuthorizer(); var metrics = new Metrics()) {
            authorizer.configure(Map.of("allow.everyone.if.no.acl.found", args[0]));
            authorizer.withPluginMetrics(new PluginMetricsImpl(metrics, Map.of()));
            authorizer.completeInitialLoad();
            var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
            for (String line; (line = input.readLine()) != null; ) {
                String[] words = line.split(" ");
                if (words[0].equals("acl")) {
                    authorizer.addAcl(Uuid.randomUuid(), new StandardAcl(ResourceType.TOPIC, words[1], PatternType.valueOf(words[2]), words[3], words[4],
                        AclOperation.valueOf(words[5]), AclPermissionType.valueOf(words[6])));
                } else {
                    var context = new RequestContext(new RequestHeader(ApiKeys.METADATA, (short) 0, "", 0), "", InetAddress.getLoopbackAddress(),
                        new KafkaPrincipal(KafkaPrincipal.USER_TYPE, words[2]), null, null, null, false);
                    var topic = new ResourcePattern(ResourceType.TOPIC, words[1], PatternType.LITERAL);
                    System.out.println(authorizer.authorize(context, List.of(new Action(AclOperation.valueOf(words[3]), topic, 1, false, false))).get(0));
                }
            }
        }
    }
}
