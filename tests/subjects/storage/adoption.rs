//! Directories that Apache Kafka has written are taken over. `adoption/` has three, which `make.sh` there has made.

use std::path::Path;

use tests::broker_process::{BrokerProcess, binary};
use tests::tool::Tool;

/// The data that clients read from Apache Kafka.
pub(crate) const HELD: &str = include_str!("adoption/held.txt");
/// Expected output when the clients resume after the adoption.
const EXPECTED_AFTER_RESUME: &str = "\
readers reads on at [4]
newer-readers reads on at [4]
- committed(9)
- writer go(14)
- left-open(17)
new: 0 - first(5)
";

pub(crate) fn unpack(written_by: &str, dir: &Path) {
    let packed = tests::dir().join(format!("subjects/storage/adoption/kafka-{written_by}.tar.gz"));
    Tool::new("tar").arg("-xzf").arg(packed).arg("-C").arg(dir).succeeds();
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn clients_resume_when_ottla_starts_on_a_kafka_data_directory() {
    for written_by in ["4.4.0-stopped", "4.3.1-killed"] {
        let dir = tempfile::tempdir().unwrap();
        unpack(written_by, dir.path());
        let log_dirs = format!("log.dirs={}", dir.path().display());
        let info = Tool::new(binary()).args(["storage", "info", "--override", &log_dirs]).stdout();
        assert!(info.contains("10 topics, 21 partitions\n  1 user, 1 ACL, 1 client quota"), "{info}");
        assert_eq!(info.contains("Not stopped cleanly"), written_by.ends_with("killed"), "{info}");
        assert!(info.ends_with("The next start takes over this data.\n"), "{info}");

        let broker = BrokerProcess::start_on(
            dir.path(),
            &[
                "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users=User:ANONYMOUS",
                // Keep the offsets of idle groups from expiring.
                "offsets.retention.minutes=2147483647",
            ],
        );
        let clients = |broker: &BrokerProcess, what: &str| {
            Tool::python("cluster.py").args([what, &broker.address().to_string()]).stdout()
        };
        assert_eq!(clients(&broker, "read"), HELD, "{written_by}");
        assert_eq!(clients(&broker, "go-on"), EXPECTED_AFTER_RESUME, "{written_by}");
        let address = broker.address().to_string();
        let rest = Tool::kafka("kafka-console-share-consumer")
            .args(["--bootstrap-server", &address, "--topic", "codec-zstd", "--group", "sharers"])
            .args(["--max-messages", "7", "--timeout-ms", "30000"]);
        assert_eq!(rest.stdout().lines().count(), 7, "five of the twelve were read from Kafka");

        let broker = broker.stop_and_restart();
        let read = clients(&broker, "read");
        let topics =
            "topics: codec-gzip codec-lz4 codec-none codec-snappy codec-zstd compacted new transacted";
        assert!(read.contains(topics) && read.contains("readers: 5 so far"), "{read}");
    }
}
