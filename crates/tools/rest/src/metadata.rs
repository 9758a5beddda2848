//! The topics, partitions and brokers that the caller may describe, in the forms of Confluent's APIs.

use std::sync::OnceLock;

use client::admin::configs::{self, Details, Resource, ResourceKind};
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{Partition, Topic, Topics};
use model::ErrorCode;
use serde_json::{Map, Value, json};

use crate::call::{Call, Route};
use crate::failure::Failure;
use crate::message::Response;
use crate::writer::describe;

pub(crate) const OPENAPI: &str = include_str!("metadata/openapi.json");

pub(crate) const ROUTES: &[Route] = &[
    Route::get("/topics", "metadata", |call| Box::pin(topics(call))),
    Route::get("/topics/{topic}", "metadata", |call| Box::pin(topic(call))),
    Route::get("/topics/{topic}/partitions", "metadata", |call| Box::pin(partitions(call))),
    Route::get("/topics/{topic}/partitions/{partition}", "metadata", |call| Box::pin(partition(call))),
    Route::get("/topics/{topic}/partitions/{partition}/offsets", "offsets", |call| {
        Box::pin(partition_offsets(call))
    }),
    Route::get("/brokers", "metadata", |call| Box::pin(brokers(call))),
    Route::get("/v3/clusters", "metadata", |call| Box::pin(clusters(call))),
    Route::get("/v3/clusters/{cluster}", "metadata", |call| Box::pin(cluster(call))),
];

/// Estimated memory for the metadata of all topics, and for the description of one.
const ALL_TOPICS_BYTES: usize = 8 << 20;
const TOPIC_BYTES: usize = 256 << 10;

/// The cluster's ID, which never changes.
#[derive(Default)]
struct ClusterId(OnceLock<String>);

async fn topics(call: Call<'_>) -> Result<Response, Failure> {
    let _memory = call.client.resources.reserve(ALL_TOPICS_BYTES).await?;
    let metadata = call.client.cluster.metadata(Topics::All).await?;
    let names: Vec<&str> =
        metadata.topics.iter().filter(|topic| !topic.is_internal).map(|topic| &*topic.name).collect();
    Ok(Response::ok(&names).of_v2(call.accept))
}

/// The settings are left out if the caller may not describe them.
async fn topic(call: Call<'_>) -> Result<Response, Failure> {
    let _memory = call.client.resources.reserve(TOPIC_BYTES).await?;
    let name = call.parameter("topic");
    let topic = describe(&call.client.cluster, name).await?;
    let resources = [Resource::new(ResourceKind::Topic, name)];
    let described = configs::describe_with(&call.client.cluster, &resources, Details::default()).await.pop();
    let settings = match described.map(|(_, settings)| settings).transpose() {
        Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => None,
        other => other?,
    };
    let settings: Map<String, Value> =
        settings.iter().flatten().map(|it| (it.name.to_string(), it.value.as_deref().into())).collect();
    let body = json!({ "name": name, "configs": settings, "partitions": show_partitions(&topic) });
    Ok(Response::ok(&body).of_v2(call.accept))
}

async fn partitions(call: Call<'_>) -> Result<Response, Failure> {
    let _memory = call.client.resources.reserve(TOPIC_BYTES).await?;
    let topic = describe(&call.client.cluster, call.parameter("topic")).await?;
    Ok(Response::ok(&show_partitions(&topic)).of_v2(call.accept))
}

async fn partition(call: Call<'_>) -> Result<Response, Failure> {
    Ok(Response::ok(&show_partition(&find_partition(&call).await?)).of_v2(call.accept))
}

async fn partition_offsets(call: Call<'_>) -> Result<Response, Failure> {
    let index = find_partition(&call).await?.index;
    let wanted = [OffsetSpec::Earliest, OffsetSpec::Latest]
        .map(|spec| Wanted::new(call.parameter("topic"), index, spec));
    let mut body = Map::new();
    for (name, wanted) in ["beginning_offset", "end_offset"].into_iter().zip(wanted) {
        for (_, listed) in offsets::list(&call.client.cluster, &[wanted], false).await? {
            body.insert(name.to_owned(), listed?.offset.into());
        }
    }
    Ok(Response::ok(&body).of_v2(call.accept))
}

/// Returns the current metadata of the partition that the path names.
pub(crate) async fn find_partition(call: &Call<'_>) -> Result<Partition, Failure> {
    let index = call.partition()?;
    let topic = describe(&call.client.cluster, call.parameter("topic")).await?;
    topic.partition(index).cloned().ok_or_else(|| Failure::no_partition(&topic, index))
}

fn show_partitions(topic: &Topic) -> Value {
    topic.partitions.iter().map(show_partition).collect()
}

fn show_partition(partition: &Partition) -> Value {
    let replicas = partition.replicas.iter().map(|id| {
        json!({ "broker": id.0, "leader": partition.leader == Some(*id), "in_sync": partition.isr.contains(id) })
    });
    let leader = partition.leader.map_or(-1, |id| id.0);
    json!({ "partition": partition.index, "leader": leader, "replicas": replicas.collect::<Value>() })
}

async fn brokers(call: Call<'_>) -> Result<Response, Failure> {
    let metadata = call.client.cluster.metadata(Topics::None).await?;
    let ids: Vec<i32> = metadata.brokers.iter().map(|broker| broker.id.0).collect();
    Ok(Response::ok(&json!({ "brokers": ids })).of_v2(call.accept))
}

async fn clusters(call: Call<'_>) -> Result<Response, Failure> {
    let cluster = show_cluster(&cluster_id(&call).await?);
    let metadata = json!({ "self": "/v3/clusters", "next": null });
    Ok(Response::ok(&json!({ "kind": "KafkaClusterList", "metadata": metadata, "data": [cluster] })))
}

async fn cluster(call: Call<'_>) -> Result<Response, Failure> {
    check_cluster(&call).await?;
    Ok(Response::ok(&show_cluster(call.parameter("cluster"))))
}

/// Checks that the path names this cluster.
pub(crate) async fn check_cluster(call: &Call<'_>) -> Result<(), Failure> {
    let id = cluster_id(call).await?;
    if id == call.parameter("cluster") {
        return Ok(());
    }
    Err(Failure::of_status(404, format!("there is no such cluster: this one has the id {id}")))
}

async fn cluster_id(call: &Call<'_>) -> Result<String, Failure> {
    let known = call.client.extension::<ClusterId>();
    if let Some(id) = known.0.get() {
        return Ok(id.clone());
    }
    let metadata = Box::pin(call.client.cluster.metadata(Topics::None)).await?;
    Ok(known.0.get_or_init(|| metadata.cluster_id.unwrap_or_default().to_string()).clone())
}

/// Generated clients require the links, although their targets are not served.
fn show_cluster(id: &str) -> Value {
    let path = format!("/v3/clusters/{id}");
    let link = |name: &str| json!({ "related": format!("{path}/{name}") });
    json!({
        "kind": "KafkaCluster",
        "metadata": { "self": path, "resource_name": format!("crn:///kafka={id}") },
        "cluster_id": id,
        "acls": link("acls"),
        "brokers": link("brokers"),
        "broker_configs": link("broker-configs"),
        "consumer_groups": link("consumer-groups"),
        "topics": link("topics"),
        "partition_reassignments": link("topics/-/partitions/-/reassignment"),
    })
}
