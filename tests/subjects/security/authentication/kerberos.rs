//! SASL GSSAPI against MIT's KDC: real clients, our own tools, and nodes among themselves.

mod tokens;

use std::fs;

use tests::broker_process::{BrokerProcess, binary};
use tests::cluster::Cluster;
use tests::fake_clock::FakeClocks;
use tests::kdc::{Kdc, REALM};
use tests::ports::free_ports;
use tests::tool::Tool;
use tests::wait::until;

const SERVICE: &str = "kafka/localhost";
const JAAS_KEY: &str = "listener.name.sasl_plaintext.gssapi.sasl.jaas.config";
const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const REJECTED: &str = "invalid credentials with SASL mechanism GSSAPI";

/// Starts a broker that accepts only Kerberos, which is the default mechanism.
fn start(kdc: &Kdc, environment: &[(String, String)], more: &[&str]) -> BrokerProcess {
    let port = free_ports(1);
    let own = [
        &*format!("listeners=SASL_PLAINTEXT://127.0.0.1:{port}"),
        &format!("advertised.listeners=SASL_PLAINTEXT://localhost:{port}"),
        &format!("{JAAS_KEY}={}", kdc.jaas(SERVICE)),
    ];
    let environment = [environment, &[("KAFKA_OPTS".to_owned(), kdc.java_option())]].concat();
    BrokerProcess::start_with_environment(&environment, &[&own, more].concat())
}

fn bootstrap(broker: &BrokerProcess) -> String {
    format!("localhost:{}", broker.address().port())
}

/// Returns an `ottla` command that uses the default ticket cache, unless more properties follow.
fn ottla(kdc: &Kdc, brokers: &str, args: &[&str]) -> Tool {
    let tool = kdc.configure(Tool::ottla(brokers, args));
    tool.args(["-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=GSSAPI"])
}

fn ottla_as(kdc: &Kdc, principal: &str, brokers: &str, args: &[&str]) -> Tool {
    ottla(kdc, brokers, args).args(["-X", &format!("sasl.jaas.config={}", kdc.jaas(principal))])
}

#[track_caller]
fn assert_fails_with(tool: Tool, expected: &str) {
    let failed = tool.fails();
    assert!(failed.stderr.contains(expected), "expected {expected:?} in {failed}");
}

fn await_log(broker: &BrokerProcess, expected: &str) {
    until(expected, || broker.log().iter().any(|line| line.contains(expected)));
}

#[test]
#[ignore = "tier 2: needs java, kcat, kerberos"]
fn java_and_kcat_authenticate_and_acls_apply_to_the_mapped_name() {
    let kdc = Kdc::start(&[SERVICE, "admin", "Orders/app1", "bob", "stranger/host"]);
    kdc.administer(&["modprinc +requires_preauth Orders/app1".to_owned()]);
    let rules =
        "sasl.kerberos.principal.to.local.rules=RULE:[2:$1@$2](.*@app\\d)s/@.*/-service/L,RULE:[1:$1]";
    let broker = start(&kdc, &[], &[rules, AUTHORIZER, "super.users=User:admin"]);
    let brokers = bootstrap(&broker);
    let grant = ["acl", "create", "--principal", "User:orders-service", "--operation", "All"];
    ottla_as(&kdc, "admin", &brokers, &grant).args(["--resource", "topic:secured"]).succeeds();

    // Java does not ask for mutual authentication. It cannot do the pre-authentication that enlarges tickets,
    // so it takes its ticket from kinit.
    let large = kdc.kinit("Orders/app1");
    assert!(fs::metadata(&large).expect("a cache").len() > 60_000);
    let module = "com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true";
    let java = Tool::java("Secured.java").env("JAVA_TOOL_OPTIONS", &kdc.java_option()).arg("1").args([
        &*format!("bootstrap.servers={brokers}"),
        "security.protocol=SASL_PLAINTEXT",
        "sasl.kerberos.service.name=kafka",
        &format!("sasl.jaas.config={module} ticketCache=\"{large}\";"),
    ]);
    let done = java.stdout();
    assert!(done.ends_with("round 0\n"), "{done}");

    let kcat = |cache: &str| {
        let properties = ["security.protocol=SASL_PLAINTEXT", "sasl.kerberos.min.time.before.relogin=0"];
        let tool = kdc.tool("kcat").env("KRB5CCNAME", cache).args(["-b", &brokers, "-t", "secured"]);
        tool.args(properties.into_iter().flat_map(|property| ["-X", property]))
    };
    kcat(&large).arg("-P").stdin("from kcat\n").succeeds();
    assert_eq!(kcat(&large).args(["-C", "-o", "1", "-c", "1"]).stdout(), "from kcat\n");
    let bob = kdc.kinit("bob");
    assert_fails_with(kcat(&bob).args(["-C", "-c", "1"]), "Topic authorization failed");

    // The authorization ID is ignored, so bob does not become the super user.
    let bare =
        Tool::java("BareKerberos.java").env("JAVA_TOOL_OPTIONS", &kdc.java_option()).env("KRB5CCNAME", &bob);
    assert_eq!(bare.args([&*broker.address().port().to_string(), "admin", "secured"]).stdout(), "29\n29\n");

    assert_fails_with(ottla_as(&kdc, "stranger/host", &brokers, &["topic", "list"]), REJECTED);
    await_log(&broker, "no rule in sasl.kerberos.principal.to.local.rules");
    await_log(&broker, &format!("stranger/host@{REALM}"));
}

#[test]
#[ignore = "tier 2: needs faketime, kerberos"]
fn keytabs_rotate_without_a_restart_and_failures_are_logged_with_their_fix() {
    let kdc = Kdc::start(&[SERVICE, "other/localhost", "alice"]);
    let clocks = FakeClocks::new(1);
    let environment =
        clocks.environment().into_iter().map(|(name, value)| (name, value.replace("{id}", "1")));
    let broker = start(&kdc, &environment.collect::<Vec<_>>(), &[]);
    let brokers = bootstrap(&broker);
    let with_new_ticket = || ottla_as(&kdc, "alice", &brokers, &["topic", "list"]);
    let cache = kdc.kinit("alice");
    let with_first_ticket = || ottla(&kdc, &brokers, &["topic", "list"]).env("KRB5CCNAME", &cache);
    let is_refused_for = |tool: Tool, reason: &str| {
        assert_fails_with(tool, REJECTED);
        await_log(&broker, reason);
    };
    with_first_ticket().succeeds();

    // The keytab has the right key under the wrong version, which Java accepts too.
    kdc.administer(&[format!("modprinc -kvno 7 {SERVICE}")]);
    with_new_ticket().succeeds();
    kdc.administer(&[format!("cpw -randkey {SERVICE}")]);
    is_refused_for(with_new_ticket(), "install the current keytab");
    await_log(&broker, "kvno 8");
    kdc.administer(&[format!("modprinc -kvno 1 {SERVICE}")]);
    is_refused_for(with_new_ticket(), "export the keytab from the KDC again");

    let keytab = kdc.keytab(SERVICE);
    kdc.administer(&[format!("ktadd -k {keytab} {SERVICE}"), format!("ktadd -k {keytab} other/localhost")]);
    with_new_ticket().succeeds();
    with_first_ticket().succeeds();
    // Another service's key is in the keytab, but does not belong to the listener.
    let for_other = with_new_ticket().args(["-X", "sasl.kerberos.service.name=other"]);
    is_refused_for(for_other, "the ticket is for another service or host name");

    fs::rename(&keytab, kdc.path("moved")).expect("rename");
    assert_fails_with(with_first_ticket(), "closed the connection");
    await_log(&broker, "failed to read the keytab");
    fs::rename(kdc.path("moved"), &keytab).expect("rename");
    with_first_ticket().succeeds();

    clocks.set_offset(1, 3600);
    is_refused_for(with_first_ticket(), "synchronize the client, the broker and the KDC");
}

#[test]
#[ignore = "tier 2: needs kerberos"]
fn tools_use_a_keytab_or_a_ticket_cache_and_explain_failures() {
    let mut kdc = Kdc::start(&[SERVICE, "alice"]);
    let broker = start(&kdc, &[], &[AUTHORIZER, "super.users=User:alice"]);
    let brokers = bootstrap(&broker);
    let keytab = format!("sasl.kerberos.keytab={}", kdc.keytab("alice"));
    ottla(&kdc, &brokers, &["topic", "create", "orders", "-X", &keytab]).succeeds();

    // As with Apache Kafka's tools, the properties name neither the mechanism nor the credentials.
    let [script, properties, jaas] =
        ["kafka-topics.sh", "client.properties", "jaas.conf"].map(|name| kdc.path(name));
    std::os::unix::fs::symlink(binary(), &script).expect("a link");
    fs::write(&properties, "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka")
        .expect("write");
    fs::write(&jaas, format!("KafkaClient {{ {} }};", kdc.jaas("alice"))).expect("write");
    let options = format!("{} -Djava.security.auth.login.config={jaas}", kdc.java_option());
    let topics = kdc.tool(&script).env("KRB5_CONFIG", "/nonexistent").env("KAFKA_OPTS", &options);
    let topics = topics.args(["--bootstrap-server", &brokers, "--command-config", &properties, "--list"]);
    assert_eq!(topics.stdout(), "orders\n");

    // The library canonicalizes the host to a name that has no principal.
    let configuration = fs::read_to_string(kdc.path("krb5.conf")).expect("read");
    fs::write(kdc.path("qualified.conf"), configuration.replace("= \"\"", "= invalid")).expect("write");
    let list = |kdc: &Kdc| ottla(kdc, &brokers, &["topic", "list"]);
    list(&kdc).args(["-X", &keytab]).env("KRB5_CONFIG", &kdc.path("qualified.conf")).succeeds();

    assert_fails_with(list(&kdc), "run kinit");
    assert_fails_with(list(&kdc).args(["-X", "sasl.kerberos.keytab=/nonexistent"]), "keytab /nonexistent");
    assert_fails_with(
        list(&kdc).args(["-X", &keytab, "-X", "sasl.kerberos.principal=bob"]),
        "the keytab has no key",
    );
    let unknown = list(&kdc).args(["-X", &keytab, "-X", "sasl.kerberos.service.name=unknown"]);
    assert_fails_with(unknown, "check sasl.kerberos.service.name");
    kdc.stop();
    assert_fails_with(list(&kdc).args(["-X", &keytab]), "check the realm's kdc");
}

#[test]
#[ignore = "tier 2: needs kerberos"]
fn brokers_and_controllers_authenticate_to_each_other() {
    const NODE: &str = "kafka/127.0.0.1";
    let kdc = Kdc::start(&[NODE]);
    let jaas = kdc.path("jaas.conf");
    fs::write(&jaas, format!("KafkaServer {{ {} }};", kdc.jaas(NODE))).expect("write");
    let options = format!("{} -Djava.security.auth.login.config={jaas}", kdc.java_option());
    let settings = [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "inter.broker.listener.name=PLAINTEXT",
        AUTHORIZER,
        "super.users=User:kafka",
    ];
    let cluster = Cluster::start_with_environment(3, &settings, vec![("KAFKA_OPTS".to_owned(), options)]);
    let run = |args: &[&str]| ottla_as(&kdc, NODE, &cluster.bootstrap(), args);
    // A record commits only when a follower has fetched it.
    run(&["topic", "create", "orders", "-n", "1", "-r", "3", "--set", "min.insync.replicas=2"]).succeeds();
    run(&["produce", "orders"]).stdin("replicated\n").succeeds();
}

fn serve(dir: &str, jaas: &str) -> Tool {
    let settings = [
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "ottla.metrics.listener=",
        "ottla.console.listener=none",
        "ottla.registry.listener=none",
        &format!("{JAAS_KEY}={jaas}"),
    ];
    let serve = Tool::new(binary()).args(["serve", "--data-dir", dir]);
    serve.args(settings.into_iter().flat_map(|setting| ["--override", setting]))
}

#[test]
#[ignore = "tier 2: needs kerberos"]
fn broker_does_not_start_without_its_key() {
    let kdc = Kdc::start(&[SERVICE]);
    let serve = |jaas: &str| kdc.configure(serve(&kdc.path("data"), jaas));
    let jaas = kdc.jaas(SERVICE);
    assert_fails_with(serve(&jaas.replace(".keytab", ".missing")), ".missing: No such file");
    assert_fails_with(serve(&jaas.replace(SERVICE, "kafka/other")), "failed to load the key of kafka/other");
    let missing = serve(&jaas).env("KAFKA_OPTS", "-Djava.security.krb5.conf=/nonexistent");
    assert_fails_with(missing, "failed to read /nonexistent");
}

#[test]
fn only_gssapi_needs_the_kerberos_library() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().display().to_string();
    fs::write(dir.path().join("libgssapi_krb5.so.2"), "").expect("an unusable library");
    let jaas =
        "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal=\"kafka/a@R\";";
    let broken = serve(&format!("{path}/data"), jaas).env("LD_LIBRARY_PATH", &path);
    assert_fails_with(broken, "libgssapi-krb5-2");
    drop(BrokerProcess::start_with_environment(&[("LD_LIBRARY_PATH".to_owned(), path)], &[]));
}
