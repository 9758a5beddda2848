import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.SecurityDisabledException;
import org.apache.kafka.common.quota.ClientQuotaFilter;

/** Sends the requests behind kafka-ui's pages (brokers, topics, one topic, groups, ACLs), and prints what it would show. */
public class Console {
    public static void main(String[] args) throws Exception {
        String topic = args[1], group = args[2];
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            var cluster = admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true));
            var nodes = cluster.nodes().get();
            String id = nodes.iterator().next().idString();
            System.out.println("brokers " + nodes.size() + ", controller " + cluster.controller().get().idString());
            var broker = new ConfigResource(ConfigResource.Type.BROKER, id);
            var configs = admin.describeConfigs(List.of(broker),
                new DescribeConfigsOptions().includeSynonyms(true).includeDocumentation(true)).all().get();
            check("configuration of the broker", configs.get(broker).entries().size() > 100);
            check("log directories", !admin.describeLogDirs(List.of(Integer.valueOf(id))).allDescriptions().get().isEmpty());
            check("topics", admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get().contains(topic));
            var described = admin.describeTopics(List.of(topic),
                new DescribeTopicsOptions().includeAuthorizedOperations(true)).allTopicNames().get().get(topic);
            var partition = new TopicPartition(topic, 0);
            long end = admin.listOffsets(Map.of(partition, OffsetSpec.latest())).partitionResult(partition).get().offset();
            System.out.println("topic " + described.partitions().size() + " partitions, ends at " + end);
            check("groups", admin.listGroups().all().get().stream().anyMatch(listed -> listed.groupId().equals(group)));
            var members = admin.describeConsumerGroups(List.of(group)).all().get().get(group);
            long committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().get(partition).offset();
            System.out.println("group " + members.groupState() + ", lag " + (end - committed));
            check("quotas", admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().isEmpty());
            check("reassignments", admin.listPartitionReassignments().reassignments().get().isEmpty());
            try {
                admin.describeAcls(AclBindingFilter.ANY).values().get();
            } catch (ExecutionException refused) {
                // This error tells kafka-ui that there is nothing to show.
                check("ACLs", refused.getCause() instanceof SecurityDisabledException);
            }
        }
    }

    private static void check(String what, boolean isRight) {
        if (!isRight) throw new AssertionError(what);
    }
}
