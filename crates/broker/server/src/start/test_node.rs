//! The APIs of a real node, for tests that check something for each of them.

use std::sync::{Arc, LazyLock};

use config::Config;
use node::api::{ApiId, ApiSpec};

use super::mode::Mode;
use super::runtimes::Runtimes;
use super::{CLOSE_TIMEOUT, bind_all, join, open};

/// Assembles a node in a temporary directory, without accepting connections, and reads its dispatch table.
pub(crate) static APIS: LazyLock<Vec<ApiSpec>> = LazyLock::new(|| {
    let dir = tempfile::tempdir().unwrap();
    let pairs = [("log.dirs", dir.path().to_str().unwrap()), ("listeners", "PLAINTEXT://127.0.0.1:0")];
    let config = Arc::new(Config::from_pairs(&pairs).unwrap());
    let runtimes = Runtimes::new(&config).unwrap();
    let broker = runtimes.serving.block_on(async {
        let listeners = bind_all(&config).await.unwrap();
        let components = open(
            &config,
            &listeners,
            runtimes.control.handle(),
            &tokio_util::task::TaskTracker::new(),
            Mode::Standalone,
        )
        .await
        .unwrap();
        let broker = join(components, &listeners).await.unwrap();
        broker.node.controller.shutdown().await;
        broker
    });
    runtimes.shut_down(CLOSE_TIMEOUT);
    let spec = |key: ApiId| broker.apis.spec(key, false).or_else(|| broker.apis.spec(key, true));
    ApiId::all().filter_map(spec).cloned().collect()
});

pub(crate) fn is_served(key: impl Into<ApiId>) -> bool {
    let key: ApiId = key.into();
    APIS.iter().any(|api| api.key == key)
}
