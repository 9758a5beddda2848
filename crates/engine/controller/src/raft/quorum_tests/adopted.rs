//! Tests with controllers that ran Apache Kafka, each starting from the log that Kafka left it.

use metadata::FeatureLevels;

use super::*;
use crate::adoption::FormerKafkaNode;
use crate::adoption::written_by_kafka::{KafkaDirectory, broker, metadata_version, topic};
use crate::raft::voter_directory;

/// Writes the part of a controller's Kafka log that follows the common prefix.
type Tail = fn(&mut KafkaDirectory<'_>);

const IDS: [i32; 3] = [1, 2, 3];

fn disk_of(id: i32, tail: Tail) -> SimFs {
    let fs = SimFs::new();
    let directory = Uuid([id.unsigned_abs() as u8; 16]);
    let mut kafka = KafkaDirectory::new(&fs, Path::new("/data"), (id, directory));
    kafka.elect(&IDS);
    kafka.write(&[metadata_version()]);
    kafka.write(&[broker(2)]);
    kafka.write(&topic("everywhere"));
    tail(&mut kafka);
    kafka.stop(0);
    let node = FormerKafkaNode {
        node_id: BrokerId(id),
        static_voters: IDS.map(BrokerId).to_vec(),
        feature_levels: FeatureLevels::Final,
        log_dirs: Vec::new(),
    };
    let disk: Arc<dyn Fs> = Arc::new(fs.clone());
    node.adopt(&disk, Path::new("/data")).unwrap().unwrap();
    fs
}

async fn start_adopted(world: &World, id: i32, disk: &SimFs) -> RaftNode {
    let port = id.unsigned_abs() as u16;
    let origin = QuorumOrigin::Voters(IDS.map(|id| (BrokerId(id), "host".to_owned(), id as u16)).to_vec());
    let mut options = options(world, &voter(id, id.unsigned_abs() as u8, port), origin, disk);
    options.directory_id = voter_directory(disk, Path::new("/data")).unwrap().unwrap();
    run(world, options).await
}

fn topics(node: &RaftNode) -> Vec<String> {
    let image = node.state_machine.state().map(|state| state.snapshot.image);
    image.iter().flat_map(|image| image.topics().map(|topic| topic.name.to_string())).collect()
}

#[tokio::test]
async fn adopted_controllers_keep_majority_entries_despite_divergent_tails() {
    // Controller 1 led, wrote an entry that was never replicated, and was partitioned. The others continued
    // without it.
    let cut_off: Tail = |kafka| kafka.write(&topic("nowhere"));
    let ahead: Tail = |kafka| {
        kafka.elect(&[2, 1, 3]);
        kafka.write(&topic("committed"));
    };
    let further: Tail = |kafka| {
        kafka.elect(&[2, 1, 3]);
        kafka.write(&topic("committed"));
        kafka.write(&topic("perhaps"));
    };
    for tails in [[cut_off, ahead, ahead], [cut_off, ahead, further], [ahead, further, cut_off]] {
        let world = World::default();
        let mut nodes = Vec::new();
        for (id, tail) in IDS.into_iter().zip(tails) {
            nodes.push(start_adopted(&world, id, &disk_of(id, tail)).await);
        }
        until("one leads", || nodes.iter().any(|node| node.term().is_ok())).await;
        let leader = nodes.iter().find(|node| node.term().is_ok()).unwrap();
        assert!(leader.term().unwrap().0 > 2, "no epoch of Kafka's is used again");
        let written = write(leader).await;
        until("all have everything", || {
            let last = |node: &RaftNode| node.state_machine.state().and_then(|state| state.meta.last_log_id);
            nodes.iter().all(|node| last(node).is_some_and(|last| last.index() as i64 >= written.0))
        })
        .await;
        let found = topics(&nodes[0]);
        assert!(found.iter().any(|name| name == "committed"), "{found:?}");
        assert!(!found.iter().any(|name| name == "nowhere"), "{found:?}");
        assert!(nodes.iter().all(|node| topics(node) == found));
    }
}
