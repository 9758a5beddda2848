//! Lets a table take its topic's records before a request deletes them, or disables the table.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::BoxFuture;
use metadata::TopicImage;
use node::table_topics::{self, Finisher, Unfinished};
use tokio::time::{Instant, sleep, timeout_at};

use crate::directory::owner_of;
use crate::host::is_waiting;
use crate::{Tables, source};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The owner is asked again after this many polls, in case it has changed.
const POLLS_PER_FLUSH: usize = 20;

/// By partition, the offset that the table must reach.
type Ends = BTreeMap<i32, i64>;

impl Finisher for Tables {
    fn finish<'a>(
        &'a self,
        topic: &'a str,
        ends: Option<Ends>,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<(), Unfinished>> {
        Box::pin(async move {
            timeout_at(deadline, self.catch_up(topic, ends)).await.unwrap_or(Err(Unfinished::Behind))
        })
    }
}

impl Tables {
    async fn catch_up(&self, topic: &str, mut ends: Option<Ends>) -> Result<(), Unfinished> {
        let node = &self.host.node;
        for polls in 0.. {
            let image = node.image();
            let Some((topic, settings)) =
                image.topic(topic).zip(table_topics::settings(&node.config, &image, topic))
            else {
                break;
            };
            let state = image.table(&settings.name);
            if state.as_ref().is_some_and(|state| *state.topic != *topic.name) {
                break;
            } else if ends.is_none() {
                ends = Box::pin(self.ends_of_records(topic)).await;
            }
            let own = state.as_ref().filter(|state| state.topic_id == topic.id.to_string());
            let has = |(partition, end): (&i32, &i64)| {
                own.and_then(|state| state.offsets.get(usize::try_from(*partition).ok()?)) >= Some(end)
            };
            if ends.as_ref().is_some_and(|ends| ends.iter().all(has)) {
                break;
            }
            let owner = owner_of(&image, &settings.name, state.as_ref());
            if state
                .is_some_and(|it| it.stop.is_some() || owner.is_some_and(|id| is_waiting(&image, id, &it)))
            {
                return Err(Unfinished::Stopped);
            } else if let Some(owner) = owner.filter(|_| polls % POLLS_PER_FLUSH == 0) {
                Box::pin(self.wake_owner(owner, &settings.name)).await;
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Returns the high watermarks of the partitions that have records, or `None` if a leader has not responded. The last stable offset
    /// would leave out the records of other producers behind an open transaction.
    async fn ends_of_records(&self, topic: &TopicImage) -> Option<Ends> {
        let mut wanted = Ends::new();
        for (partition, range) in (0..).zip(source::ranges(&self.host.node, topic).await) {
            let range = range.ok()?;
            wanted.extend((!range.is_empty()).then_some((partition, range.end.0)));
        }
        Some(wanted)
    }
}
