//! Warns of a distant source whose socket send buffer limits the copy.

use std::time::Duration;

use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::mirrors;
use client::{ClientError, Cluster, Topics};
use config::ConfigSource;
use tokio::time::Instant;

const KEY: &str = "socket.send.buffer.bytes";
/// A source that responds sooner counts as near.
const ROUND_TRIP_MIN: Duration = Duration::from_millis(20);
/// The fastest of this many requests gives the round trip.
const SAMPLES: usize = 5;
/// A higher limit for one connection is not worth a warning.
const MEGABYTES_PER_SECOND_MAX: f64 = 20.0;

/// Returns `None` also if the source does not reveal the setting.
pub(crate) async fn warning(source: &Cluster) -> Option<String> {
    let (mut round_trip, mut broker) = (Duration::MAX, None);
    for _ in 0..SAMPLES {
        let started = Instant::now();
        broker = source.metadata(Topics::None).await.ok()?.brokers.first().map(|broker| broker.id);
        round_trip = round_trip.min(started.elapsed());
        if round_trip < ROUND_TRIP_MIN {
            return None;
        }
    }
    let is_kafka =
        matches!(mirrors::describe(source, None).await, Err(ClientError::UnsupportedVersion { .. }));
    let resources = [Resource::new(ResourceKind::Broker, &broker?.to_string())];
    let settings = configs::describe(source, &resources, false).await.pop()?.1.ok()?;
    // Ottla lists Kafka's default, but does not apply it.
    let setting = settings
        .iter()
        .find(|it| &*it.name == KEY && (is_kafka || it.config_source != ConfigSource::Default as i8))?;
    describe_limit(setting.value.as_deref()?, round_trip)
}

fn describe_limit(value: &str, round_trip: Duration) -> Option<String> {
    // Linux doubles the requested size.
    let rate = 2.0 * f64::from(value.parse::<u32>().ok()?) / round_trip.as_secs_f64() / 1e6;
    (rate < MEGABYTES_PER_SECOND_MAX).then(|| {
        format!(
            "the source is {} ms away, so its {KEY}={value} limits each partition to about {rate:.1} MB/s; set it to -1 on its brokers",
            round_trip.as_millis()
        )
    })
}

#[test]
fn only_a_small_fixed_buffer_is_reported() {
    let limit = |value| describe_limit(value, Duration::from_millis(70));
    assert!(limit("102400").unwrap().contains("=102400 limits each partition to about 2.9 MB/s"));
    assert_eq!(["-1", "4194304"].map(limit), [None, None]);
}
