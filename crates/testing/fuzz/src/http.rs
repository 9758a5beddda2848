//! The HTTP API. It runs in this process, as a client of an ephemeral broker from `OTTLA_BIN`.
//!
//! Input: a line `METHOD TARGET [CONTENT-TYPE [ACCEPT]]`, and then the body. `CLUSTER` in the target stands for the cluster's id.

use std::io::{BufRead as _, BufReader};
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use client::ClientOptions;
use rest::{Api, Bootstrap, Caller, Host, RESPONSE_TYPES, Request, Response};
use security::Principal;
use serde_json::Value;
use serde_json::value::RawValue;
use tokio::runtime::{Builder, Runtime};

/// Ends a long poll, as a caller that disconnects would.
const PATIENCE: Duration = Duration::from_millis(50);
const MEMORY_BYTES: usize = 64 << 20;

static SERVICE: LazyLock<Service> = LazyLock::new(Service::start);

struct Service {
    runtime: Runtime,
    api: Api,
    cluster_id: String,
}

struct Broker {
    port: u16,
}

pub fn run(input: &[u8]) {
    let mut parts = input.splitn(2, |byte| *byte == b'\n');
    let Ok(line) = str::from_utf8(parts.next().unwrap_or_default()) else { return };
    let line = line.replace("CLUSTER", &SERVICE.cluster_id);
    let Some(response) = SERVICE.call(&line, parts.next().unwrap_or_default(), PATIENCE) else { return };
    let text = str::from_utf8(&response.body).unwrap();
    assert_ne!(response.status, 500, "{text}");
    // The v3 API has a document for each record.
    for document in serde_json::Deserializer::from_str(text).into_iter::<&RawValue>() {
        document.unwrap_or_else(|error| panic!("{error}: {text}"));
    }
    assert!(response.headers.iter().all(|(_, value)| !value.contains(char::is_control)), "{response:?}");
}

impl Service {
    fn start() -> Self {
        let mut command = Command::new(std::env::var_os("OTTLA_BIN").expect("OTTLA_BIN"));
        command.args(["serve", "--ephemeral", "--topic=t:2", "--override=auto.create.topics.enable=false"]);
        #[allow(clippy::zombie_processes, reason = "it ends with this process")]
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let banner = BufReader::new(child.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let banner: Value = serde_json::from_str(&banner).unwrap();
        let port = banner["kafka"].as_str().unwrap().rsplit_once(':').unwrap().1.parse().unwrap();
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let mut service =
            Self { runtime, api: Api::new(Arc::new(Broker { port })), cluster_id: String::new() };
        let clusters = service.call("GET /v3/clusters", &[], Duration::from_secs(60)).unwrap();
        let clusters: Value = serde_json::from_slice(&clusters.body).unwrap();
        service.cluster_id = clusters["data"][0]["cluster_id"].as_str().unwrap().to_owned();
        service
    }

    fn call(&self, line: &str, body: &[u8], patience: Duration) -> Option<Response> {
        let mut words = line.split(' ');
        let [method, target, content_type, accept] = [(); 4].map(|()| words.next().unwrap_or_default());
        let principal = Principal::anonymous();
        let request = Request {
            caller: Caller { principal: &principal, address: Ipv4Addr::LOCALHOST.into(), login: None },
            method,
            target,
            content_type,
            accept: RESPONSE_TYPES.iter().copied().find(|known| *known == accept),
            body: Bytes::copy_from_slice(body),
        };
        self.runtime.block_on(async { tokio::time::timeout(patience, self.api.respond(request)).await.ok() })
    }
}

impl Host for Broker {
    fn bootstrap(&self, _: &Caller<'_>) -> Result<Bootstrap, String> {
        let host = Ipv4Addr::LOCALHOST.to_string();
        Ok(Bootstrap { options: ClientOptions::new(&host, self.port), advertised: (host, self.port) })
    }

    fn needs_addresses(&self) -> bool {
        false
    }

    fn memory_bytes_max(&self) -> usize {
        MEMORY_BYTES
    }

    fn count_memory(&self, _: usize) -> Box<dyn Send + Sync> {
        Box::new(())
    }
}
