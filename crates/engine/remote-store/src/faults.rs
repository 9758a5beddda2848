//! An object store for tests that injects faults, reproducibly from a seed.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use model::SeededRandom;
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, GetResultPayload, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result, UploadPart,
};
use parking_lot::Mutex;

/// Fault rates, in percent of requests.
#[derive(Clone, Copy, Debug, Default)]
pub struct Faults {
    /// The response is 503 Slow Down. The request may or may not have been carried out.
    pub errors: u8,
    /// The connection is lost in the middle of the response.
    pub cuts: u8,
    /// The response is silently truncated.
    pub truncations: u8,
    /// The request is delayed by `delay` before it is carried out.
    pub delays: u8,
    pub delay: Duration,
}

/// Wraps another store and injects faults, which can be changed at any time.
pub struct FaultyStore {
    inner: Arc<dyn ObjectStore>,
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
struct State {
    faults: Faults,
    random: SeededRandom,
    requests: u64,
}

impl FaultyStore {
    /// Creates the wrapper, initially without faults.
    #[must_use]
    pub fn new(inner: Arc<dyn ObjectStore>, seed: u64) -> Self {
        let state = State { faults: Faults::default(), random: SeededRandom::new(seed), requests: 0 };
        Self { inner, state: Arc::new(Mutex::new(state)) }
    }

    /// Wraps an in-memory store.
    #[must_use]
    pub fn in_memory(seed: u64) -> Self {
        Self::new(Arc::new(InMemory::new()), seed)
    }

    pub fn set(&self, faults: Faults) {
        self.state.lock().faults = faults;
    }

    /// Fails every request until [`FaultyStore::set`] is called again.
    pub fn fail_all(&self) {
        self.set(Faults { errors: 100, ..Faults::default() });
    }

    /// Returns the number of requests so far.
    #[must_use]
    pub fn requests(&self) -> u64 {
        self.state.lock().requests
    }
}

impl State {
    /// Returns true with a probability of `percent` percent.
    fn happens(&mut self, percent: u8) -> bool {
        self.random.below(100) < percent
    }
}

fn fault(what: &'static str) -> Error {
    Error::Generic { store: "faulty", source: what.into() }
}

/// Runs `request`, injecting the faults that apply to every kind of request.
async fn attempt<T>(state: &Mutex<State>, request: impl Future<Output = Result<T>> + Send) -> Result<T> {
    let (delay, error_before, error_behind) = {
        let mut state = state.lock();
        state.requests += 1;
        let Faults { errors, delays, delay, .. } = state.faults;
        let delay = state.happens(delays).then_some(delay);
        let is_error = state.happens(errors);
        let is_done = state.happens(50);
        (delay, is_error && !is_done, is_error && is_done)
    };
    if let Some(delay) = delay {
        tokio::time::sleep(delay).await;
    }
    if error_before {
        return Err(fault("503 Slow Down"));
    }
    let answer = request.await;
    if error_behind { Err(fault("503 Slow Down, though it was done")) } else { answer }
}

#[async_trait]
impl ObjectStore for FaultyStore {
    async fn put_opts(&self, location: &Path, payload: PutPayload, opts: PutOptions) -> Result<PutResult> {
        attempt(&self.state, self.inner.put_opts(location, payload, opts)).await
    }

    async fn put_multipart_opts(
        &self,
        location: &Path,
        opts: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        let inner = attempt(&self.state, self.inner.put_multipart_opts(location, opts)).await?;
        Ok(Box::new(FaultyUpload { inner, state: Arc::clone(&self.state) }))
    }

    async fn get_opts(&self, location: &Path, options: GetOptions) -> Result<GetResult> {
        let found = attempt(&self.state, self.inner.get_opts(location, options)).await?;
        let (is_cut, is_short) = {
            let mut state = self.state.lock();
            let Faults { cuts, truncations, .. } = state.faults;
            (state.happens(cuts), state.happens(truncations))
        };
        if !(is_cut || is_short) {
            return Ok(found);
        }
        let (meta, range, attributes, extensions) =
            (found.meta.clone(), found.range.clone(), found.attributes.clone(), found.extensions.clone());
        let whole = found.bytes().await?;
        let half = Ok(whole.slice(..whole.len() / 2));
        let parts: Vec<Result<Bytes>> =
            if is_cut { vec![half, Err(fault("connection reset by peer"))] } else { vec![half] };
        let payload = GetResultPayload::Stream(stream::iter(parts).boxed());
        Ok(GetResult { payload, meta, range, attributes, extensions })
    }

    fn delete_stream(&self, locations: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        let (inner, state) = (Arc::clone(&self.inner), Arc::clone(&self.state));
        let delete = move |location: Path| {
            let (inner, state) = (Arc::clone(&inner), Arc::clone(&state));
            async move {
                let one = stream::once(std::future::ready(Ok(location.clone()))).boxed();
                attempt(&state, inner.delete_stream(one).try_for_each(|_| std::future::ready(Ok(()))))
                    .await?;
                Ok(location)
            }
        };
        locations.and_then(delete).boxed()
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let (listed, state) = (self.inner.list(prefix), Arc::clone(&self.state));
        let begin = async move { attempt(&state, std::future::ready(Ok(listed))).await };
        stream::once(begin).try_flatten().boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        attempt(&self.state, self.inner.list_with_delimiter(prefix)).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        attempt(&self.state, self.inner.copy_opts(from, to, options)).await
    }
}

#[derive(Debug)]
struct FaultyUpload {
    inner: Box<dyn MultipartUpload>,
    state: Arc<Mutex<State>>,
}

#[async_trait]
impl MultipartUpload for FaultyUpload {
    fn put_part(&mut self, data: PutPayload) -> UploadPart {
        let (part, state) = (self.inner.put_part(data), Arc::clone(&self.state));
        Box::pin(async move { attempt(&state, part).await })
    }

    async fn complete(&mut self) -> Result<PutResult> {
        attempt(&self.state, self.inner.complete()).await
    }

    async fn abort(&mut self) -> Result<()> {
        attempt(&self.state, self.inner.abort()).await
    }
}

impl fmt::Debug for FaultyStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl fmt::Display for FaultyStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "faulty {}", self.inner)
    }
}
