//! Options of `kafka-acls.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

const PATTERN_TYPES: &[&str] = &["UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"];

crate::options! {
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "server to connect to",
        "Brokers to contact first, as host:port,...");
    BOOTSTRAP_CONTROLLER = Opt::with_argument("bootstrap-controller", "controller to connect to",
        "Controllers to contact instead of brokers, as host:port,...");
    COMMAND_CONFIG = Opt::with_argument("command-config", "command-config",
        "File of client settings, such as TLS and SASL.").optional();
    TOPIC = Opt::with_argument("topic", "topic",
        "Select this topic; '*' means every topic.");
    CLUSTER = Opt::flag("cluster",
        "Select the cluster resource.");
    GROUP = Opt::with_argument("group", "group",
        "Select this group; '*' means every group.");
    TRANSACTIONAL_ID = Opt::with_argument("transactional-id", "transactional-id",
        "Select this transactional ID; '*' means every ID.");
    IDEMPOTENT = Opt::flag("idempotent",
        "With --producer, also cover IdempotentWrite on the cluster.");
    DELEGATION_TOKEN = Opt::with_argument("delegation-token", "delegation-token",
        "Select this delegation token; '*' means every token.");
    RESOURCE_PATTERN_TYPE = Opt::with_argument("resource-pattern-type", "",
        "How resource names match: 'literal' or 'prefixed'. --list and --remove also accept 'any' (this \
         exact name, of either type) and 'match' (every ACL that applies to the name, so --remove also \
         deletes wildcard and prefix ACLs).")
        .one_of(PATTERN_TYPES, "ANY|MATCH|LITERAL|PREFIXED").or("LITERAL");
    ADD = Opt::flag("add",
        "Create ACLs.");
    REMOVE = Opt::flag("remove",
        "Delete ACLs.");
    LIST = Opt::flag("list",
        "Print the ACLs of the selected resources, or all ACLs.");
    OPERATION = Opt::with_argument("operation", "",
        "Operation that the ACL covers. Repeatable. One of:\n\tRead\n\tDescribeConfigs\n\tTwoPhaseCommit\
         \n\tCreate\n\tAlterConfigs\n\tDelete\n\tDescribe\n\tAll\n\tWrite\n\tDescribeTokens\n\tCreateTokens\
         \n\tAlter\n\tClusterAction\n\tIdempotentWrite\n").or("All");
    ALLOW_PRINCIPAL = Opt::with_argument("allow-principal", "allow-principal",
        "Principal to allow, such as User:alice. User:'*' means everyone.");
    DENY_PRINCIPAL = Opt::with_argument("deny-principal", "deny-principal",
        "Principal to deny, such as User:bob. A deny overrides any allow.");
    PRINCIPAL = Opt::with_argument("principal", "principal",
        "With --list, print only this principal's ACLs. Repeatable.").optional();
    ALLOW_HOST = Opt::with_argument("allow-host", "allow-host",
        "Limit --allow-principal to this client address. Any address if omitted.");
    DENY_HOST = Opt::with_argument("deny-host", "deny-host",
        "Limit --deny-principal to this client address. Any address if omitted.");
    PRODUCER = Opt::flag("producer",
        "Shorthand for Write, Describe and Create on the topic.");
    CONSUMER = Opt::flag("consumer",
        "Shorthand for Read and Describe on the topic, and Read on the group.");
    FORCE = Opt::flag("force",
        "Skip confirmation prompts.");
    USER_PRINCIPAL = Opt::with_argument("user-principal", "user-principal",
        "Select this user as the resource, for CreateTokens and DescribeTokens.");
}
