//! A broker names itself as a leader only once it leads.

use model::ErrorCode;
use testkit::RawClient;
use testkit::requests::{self, CREATE_TOPICS_VERSION, EARLIEST, LIST_OFFSETS_VERSION, METADATA_VERSION};
use tests::broker_process::BrokerProcess;

/// Enough that taking on a topic's partitions lasts longer than a request.
const PARTITIONS: i32 = 2000;

#[test]
fn a_partition_is_led_as_soon_as_metadata_names_its_leader() {
    let broker = BrokerProcess::start(&[]);
    let (mut creator, mut observer) = (RawClient::open(broker.address()), RawClient::open(broker.address()));
    for name in ["a", "b", "c", "d", "e"] {
        let create = requests::create_topics([requests::topic(name, PARTITIONS, 1)]);
        std::thread::scope(|scope| {
            let created = scope.spawn(|| creator.answer(&create, CREATE_TOPICS_VERSION).topics[0].error_code);
            // No pause and no retry: the point is the first moment at which the topic is visible.
            loop {
                let was_created = created.is_finished();
                if observer.answer(&requests::metadata(name), METADATA_VERSION).topics[0].error_code == 0 {
                    break;
                }
                assert!(!was_created, "topic {name} is unknown after CreateTopics was answered");
            }
            let request = requests::list_offsets(name, &[PARTITIONS - 1], EARLIEST);
            let response = observer.answer(&request, LIST_OFFSETS_VERSION);
            assert_eq!(ErrorCode::from_code(response.topics[0].partitions[0].error_code), ErrorCode::None);
            assert_eq!(created.join().unwrap(), 0);
        });
    }
}
