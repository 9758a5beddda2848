//! The schema registry. No id is given out twice, and no broker denies a schema that has been registered.

use std::collections::BTreeMap;
use std::rc::Rc;

use client::schema_registry::Definition;
use client::{ClientError, SchemaId, SchemaRegistry};

use super::{FinalCheck, Workload};
use crate::random::{pause, pick};
use crate::world::{World, eventually};

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    world.registers_schemas.set(true);
    Box::pin(async move {
        let (client, mut registered) = (world.client(), BTreeMap::new());
        while world.is_active() || registered.is_empty() {
            let name = format!("Schema{}x", world.new_id());
            let schema =
                Definition::new("AVRO", format!(r#"{{"type":"record","name":"{name}","fields":[]}}"#));
            match SchemaRegistry::of_cluster(client.cluster()).register(&name, &schema, false).await {
                Ok(registration) => {
                    let other = registered.insert(registration.id, name.clone());
                    assert!(other.is_none(), "{name} has the id of {other:?}");
                    drop(look_up(&world, registration.id, &name).await);
                }
                Err(error) => client.recover("a registration", &error.into()).await,
            }
            pause(100..=1_500).await;
        }
        Box::pin(async move {
            for (id, name) in registered {
                eventually(&name, async || {
                    look_up(&world, id, &name).await.map_err(|error| error.to_string())
                })
                .await;
            }
        }) as FinalCheck
    })
}

/// Asks any broker. It may fail to answer, but must not answer wrongly.
async fn look_up(world: &World, id: i32, name: &str) -> Result<(), ClientError> {
    let broker = pick(&world.plan.brokers);
    let registry = SchemaRegistry::of_cluster(crate::clients::Client::new(&[broker]).cluster());
    let found = registry.by_id(SchemaId::Number(id), None).await;
    match &found {
        Ok(stored) => {
            assert!(stored.definition.text.contains(name), "schema {id} is not {name} on broker {broker}");
        }
        Err(error) => assert_ne!(error.status(), Some(404), "broker {broker} denies schema {id}"),
    }
    Ok(found.map(drop)?)
}
