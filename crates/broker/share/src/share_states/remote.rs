//! Sends share state requests to coordinators on other brokers.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use coordinator::share::SharePartitionKey;
use futures_util::future::join_all;
use metadata::MetadataImage;
use model::{ApiError, BrokerId, ErrorCode, Uuid};
use network::peer::{PeerClient, PeerPool};
use node::live_configs::LiveConfigs;
use node::request_batcher::RequestBatcher;
use parking_lot::Mutex;
use protocol::Str;
use protocol::messages::delete_share_group_state::DeleteShareGroupStateRequest;
use protocol::messages::initialize_share_group_state::InitializeShareGroupStateRequest;
use protocol::messages::read_share_group_state::ReadShareGroupStateRequest;
use protocol::messages::read_share_group_state_summary::ReadShareGroupStateSummaryRequest;
use protocol::messages::write_share_group_state::WriteShareGroupStateRequest;

use super::api::{Answer, PartitionResponse, StateApi};

/// A share state API that is sent to other brokers. Concurrent calls are batched.
pub(super) trait RemoteApi: StateApi {
    fn outbox(remote: &Remote) -> &Outbox<Self>;
}

macro_rules! outboxes {
    ($($field:ident: $request:ty;)*) => {
        #[derive(Debug)]
        pub(super) struct Remote {
            clients: PeerPool,
            $($field: Outbox<$request>,)*
        }

        impl Remote {
            /// `timeout` is the request timeout.
            pub(super) fn new(live: &LiveConfigs, timeout: Duration) -> Self {
                let clients = live.broker_pool("share-state", timeout);
                Self { clients, $($field: Outbox::default(),)* }
            }
        }

        $(impl RemoteApi for $request {
            fn outbox(remote: &Remote) -> &Outbox<Self> {
                &remote.$field
            }
        })*
    };
}

outboxes! {
    initialize: InitializeShareGroupStateRequest;
    read: ReadShareGroupStateRequest;
    write: WriteShareGroupStateRequest;
    delete: DeleteShareGroupStateRequest;
    read_summary: ReadShareGroupStateSummaryRequest;
}

type PartitionItem<Q> = (SharePartitionKey, <Q as StateApi>::Partition);

type ItemBatcher<Q> = Arc<RequestBatcher<PartitionItem<Q>, Answer>>;

/// One request batcher per destination broker.
#[derive(Debug)]
pub(super) struct Outbox<Q: StateApi>(Mutex<HashMap<BrokerId, ItemBatcher<Q>>>);

impl<Q: StateApi> Default for Outbox<Q> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl Remote {
    pub(super) async fn ask<Q: RemoteApi>(
        &self,
        image: &MetadataImage,
        coordinator: BrokerId,
        item: PartitionItem<Q>,
    ) -> Answer {
        let unreachable = || ApiError::from(ErrorCode::NetworkException);
        let client = self.clients.broker(image, coordinator).ok_or_else(unreachable)?;
        let gathered = Arc::clone(Q::outbox(self).0.lock().entry(coordinator).or_default());
        let send = move |batch| send::<Q>(Arc::clone(&client), batch);
        gathered.ask(item, send).await.unwrap_or_else(|| Err(unreachable()))
    }
}

/// Sends a batch and returns one result per item, in order.
async fn send<Q: StateApi>(client: Arc<PeerClient>, batch: Vec<PartitionItem<Q>>) -> Vec<Answer> {
    // A request can cover only one group.
    let mut groups: Vec<(Arc<str>, Vec<usize>)> = Vec::new();
    for (position, (key, _)) in batch.iter().enumerate() {
        match groups.iter_mut().find(|(group_id, _)| *group_id == key.group_id) {
            Some((_, positions)) => positions.push(position),
            None => groups.push((Arc::clone(&key.group_id), vec![position])),
        }
    }
    let requests = groups.into_iter().map(|(group_id, positions)| {
        let items: Vec<PartitionItem<Q>> =
            positions.iter().map(|position| batch[*position].clone()).collect();
        let client = Arc::clone(&client);
        async move { (positions, ask::<Q>(&client, &group_id, items).await) }
    });
    let mut answers = vec![Err(ErrorCode::NetworkException.into()); batch.len()];
    for (positions, answered) in join_all(requests).await {
        for (position, answer) in positions.into_iter().zip(answered) {
            answers[position] = answer;
        }
    }
    answers
}

/// Sends one group's items. May return fewer results than there are items.
async fn ask<Q: StateApi>(client: &PeerClient, group_id: &str, items: Vec<PartitionItem<Q>>) -> Vec<Answer> {
    let requested: Vec<(Uuid, i32)> = items.iter().map(|(key, _)| (key.topic_id, key.partition)).collect();
    // A topic may be listed more than once: results come back in request order.
    let topics = items.into_iter().map(|(key, partition)| (key.topic_id, vec![partition])).collect();
    match client.send(Q::VERSION, &Q::new(Str::from(group_id), topics)).await {
        Ok(response) => {
            let results = Q::results(response).into_iter();
            let results = results
                .flat_map(|(topic_id, results)| results.into_iter().map(move |result| (topic_id, result)));
            let is_meant = |(requested, (topic_id, result)): &((Uuid, i32), (Uuid, Q::Result))| {
                *requested == (*topic_id, result.index())
            };
            requested
                .into_iter()
                .zip(results)
                .take_while(is_meant)
                .map(|(_, (_, result))| result.answer())
                .collect()
        }
        Err(error) => {
            tracing::info!(%error, partitions = requested.len(), "failed to reach a share coordinator");
            let error = ApiError::new(ErrorCode::NetworkException, error.to_string());
            vec![Err(error); requested.len()]
        }
    }
}

#[cfg(test)]
mod tests {
    use coordinator::share::{
        DeliveryState, Edit, EditKind, Edits, FailureCause, ShareRequest, StateBatch, StateSummary,
        WriteState,
    };
    use model::{LeaderEpoch, Millis, Offset};
    use protocol::RequestPrefix;
    use protocol::header::{encode_response_of, read_request_of};
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;
    use crate::share_states::api::{PartitionRequest as _, StateReply};
    use crate::share_states::partitions::write_of;
    use network::peer::PeerOptions;

    fn key(group_id: &str, topic: u128, partition: i32) -> SharePartitionKey {
        SharePartitionKey { group_id: group_id.into(), topic_id: Uuid::from_u128(topic), partition }
    }

    /// A mock coordinator that returns each partition's group id as its state epoch. It omits partition 9.
    async fn coordinator(listener: TcpListener) -> Option<()> {
        type Api = ReadShareGroupStateSummaryRequest;
        let (mut stream, _) = listener.accept().await.ok()?;
        loop {
            let mut frame = vec![0; usize::try_from(stream.read_i32().await.ok()?).ok()?];
            stream.read_exact(&mut frame).await.ok()?;
            let prefix = RequestPrefix::peek(&frame)?;
            let (group_id, topics) = read_request_of::<Api>(frame.into()).unwrap().into_parts();
            let reply = |index| {
                let summary = StateSummary {
                    state_epoch: group_id.parse().unwrap(),
                    leader_epoch: LeaderEpoch(index),
                    start_offset: None,
                    delivery_complete_count: -1,
                    progress: None,
                };
                <Api as StateApi>::Result::of(index, Ok(StateReply::Summary(summary)))
            };
            let results = topics.into_iter().map(|(topic_id, partitions)| {
                let requested = partitions.iter().map(|partition| partition.index());
                (topic_id, requested.filter(|index| *index != 9).map(reply).collect())
            });
            let response = Api::response(results.collect());
            let bytes = encode_response_of::<Api>(&response, Api::VERSION, prefix.correlation_id).unwrap();
            stream.write_all(&bytes).await.ok()?;
        }
    }

    #[tokio::test]
    async fn batched_requests_of_many_groups_get_their_own_results() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(coordinator(listener));
        let client = Arc::new(PeerClient::new(PeerOptions::new("127.0.0.1", port, "test")));
        let keys = [key("1", 5, 0), key("2", 5, 1), key("1", 6, 2), key("1", 5, 3), key("2", 6, 9)];
        let requested = keys.map(|key| {
            let partition = protocol::messages::read_share_group_state_summary::PartitionData {
                partition: key.partition,
                ..Default::default()
            };
            (key, partition)
        });
        let answers = send::<ReadShareGroupStateSummaryRequest>(client, requested.into()).await;
        let epochs = answers.into_iter().map(|answer| match answer {
            Ok(StateReply::Summary(summary)) => (summary.state_epoch, summary.leader_epoch.0),
            Ok(other) => panic!("{other:?}"),
            Err(error) => (0, i32::from(error.code.code())),
        });
        let unanswered = i32::from(ErrorCode::NetworkException.code());
        assert_eq!(epochs.collect::<Vec<_>>(), [(1, 0), (2, 1), (1, 2), (1, 3), (0, unanswered)]);
    }

    #[test]
    fn write_request_round_trips() {
        let write = WriteState {
            state_epoch: 3,
            leader_epoch: LeaderEpoch(4),
            start_offset: Some(Offset(10)),
            delivery_complete_count: 2,
            batches: vec![StateBatch {
                first_offset: Offset(11),
                last_offset: Offset(12),
                state: DeliveryState::Archiving,
                delivery_count: 5,
            }],
            edits: Some(Edits {
                load_id: u64::MAX,
                sequence: 1,
                at: Millis(9),
                list: vec![Edit { offsets: 11..13, kind: EditKind::Failed(FailureCause::DeliveryLimit) }],
            }),
        };
        let key = key("g", 1, 7);
        assert_eq!(write_of(7, &write).request(key.clone()), Ok(ShareRequest::Write { key, write }));
    }
}
