//! Batches requests to one other broker. Items that arrive while a request is in flight go into the next one,
//! so many small items need few requests and a single item is not delayed.

use std::future::Future;
use std::sync::Arc;

use parking_lot::Mutex;
use supervisor::spawn_restarting;
use tokio::sync::oneshot;

/// Most items per request.
const BATCH_MAX: usize = 500;

#[derive(Debug)]
pub struct RequestBatcher<Item, Answer> {
    state: Mutex<State<Item, Answer>>,
}

#[derive(Debug)]
struct State<Item, Answer> {
    /// Bounded by the number of waiting callers, each of which has one item.
    waiting: Vec<(Item, oneshot::Sender<Answer>)>,
    /// Whether a task is draining `waiting`.
    is_sending: bool,
}

impl<Item, Answer> Default for RequestBatcher<Item, Answer> {
    fn default() -> Self {
        Self { state: Mutex::new(State { waiting: Vec::new(), is_sending: false }) }
    }
}

impl<Item: Send + 'static, Answer: Send + 'static> RequestBatcher<Item, Answer> {
    /// Sends `item` in a batch and returns its response. `send` must return one response per item, in order;
    /// the result is `None` if it returned too few.
    pub async fn ask<F>(
        self: &Arc<Self>,
        item: Item,
        send: impl Fn(Vec<Item>) -> F + Clone + Send + 'static,
    ) -> Option<Answer>
    where
        F: Future<Output = Vec<Answer>> + Send + 'static,
    {
        let (sender, receiver) = oneshot::channel();
        let is_sending = {
            let mut state = self.state.lock();
            state.waiting.push((item, sender));
            std::mem::replace(&mut state.is_sending, true)
        };
        if !is_sending {
            spawn_restarting("request-batcher", (Arc::clone(self), send), |(this, send)| this.run(send));
        }
        receiver.await.ok()
    }

    async fn run<F>(self: Arc<Self>, send: impl Fn(Vec<Item>) -> F)
    where
        F: Future<Output = Vec<Answer>>,
    {
        while let Some(batch) = self.take() {
            let (items, senders): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
            for (sender, answer) in senders.into_iter().zip(send(items).await) {
                // The caller may have stopped waiting.
                drop(sender.send(answer));
            }
        }
    }

    fn take(&self) -> Option<Vec<(Item, oneshot::Sender<Answer>)>> {
        let mut state = self.state.lock();
        if state.waiting.is_empty() {
            state.is_sending = false;
            return None;
        }
        let count = state.waiting.len().min(BATCH_MAX);
        Some(state.waiting.drain(..count).collect())
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use tokio::sync::Notify;

    use super::*;

    #[tokio::test]
    async fn items_added_during_a_request_go_into_the_next_batch() {
        let gathered = Arc::new(RequestBatcher::<i32, i32>::default());
        let batches = Arc::new(Mutex::new(Vec::new()));
        let go_on = Arc::new(Notify::new());
        let ask = |item| {
            let (gathered, batches, go_on) =
                (Arc::clone(&gathered), Arc::clone(&batches), Arc::clone(&go_on));
            tokio::spawn(async move {
                let send = move |items: Vec<i32>| {
                    let (batches, go_on) = (Arc::clone(&batches), Arc::clone(&go_on));
                    async move {
                        batches.lock().push(items.clone());
                        go_on.notified().await;
                        items.into_iter().map(|item| item * 10).collect()
                    }
                };
                gathered.ask(item, send).await
            })
        };
        let mut requested = vec![ask(1)];
        // On a single thread, a task runs until it awaits.
        tokio::task::yield_now().await;
        tokio::task::yield_now().await;
        requested.extend((2..=4).map(ask));
        tokio::task::yield_now().await;
        go_on.notify_one();
        tokio::task::yield_now().await;
        go_on.notify_one();
        let answers: Vec<_> = join_all(requested).await.into_iter().map(Result::unwrap).collect();
        assert_eq!(answers, [Some(10), Some(20), Some(30), Some(40)]);
        assert_eq!(*batches.lock(), [vec![1], vec![2, 3, 4]]);
        assert!(!gathered.state.lock().is_sending);
    }
}
