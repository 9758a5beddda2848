//! Batches lookups of the end offsets of `__remote_log_metadata` partitions.
//!
//! All partitions that this broker leads need an end offset at the same time, and a leader accepts only a
//! limited number of concurrent requests. So each leader gets one request at a time, and callers that arrive
//! meanwhile share the next one.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

use model::{BrokerId, ErrorCode, Offset};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// End offsets by partition index.
pub(super) type Ends = BTreeMap<i32, Result<Offset, ErrorCode>>;

#[derive(Debug, Default)]
pub(super) struct AskedTogether(Mutex<HashMap<Option<BrokerId>, Arc<Questions>>>);

/// The pending lookups for one leader.
#[derive(Debug)]
struct Questions {
    turn: Semaphore,
    next: Mutex<Arc<Question>>,
}

#[derive(Debug, Default)]
struct Question {
    indexes: Mutex<BTreeSet<i32>>,
    answer: OnceLock<Ends>,
}

impl AskedTogether {
    /// Returns the end offset of partition `index`, as of this call or later. One of the waiting callers runs
    /// `ask` for all of them.
    pub(super) async fn end<F: Future<Output = Ends>>(
        &self,
        leader: Option<BrokerId>,
        index: i32,
        ask: impl FnOnce(BTreeSet<i32>) -> F,
    ) -> Result<Offset, ErrorCode> {
        let questions = Arc::clone(self.0.lock().entry(leader).or_default());
        let question = questions.join(index);
        // The semaphore is never closed.
        let _turn = questions.turn.acquire().await;
        let answer = match question.answer.get() {
            Some(answer) => answer,
            None => {
                let answer = ask(questions.close(&question)).await;
                question.answer.get_or_init(|| answer)
            }
        };
        answer.get(&index).copied().unwrap_or(Err(ErrorCode::UnknownTopicOrPartition))
    }
}

impl Default for Questions {
    fn default() -> Self {
        Self { turn: Semaphore::new(1), next: Mutex::default() }
    }
}

impl Questions {
    fn join(&self, index: i32) -> Arc<Question> {
        let next = self.next.lock();
        next.indexes.lock().insert(index);
        Arc::clone(&next)
    }

    /// Closes the request and returns its partitions. Later callers join the next request.
    fn close(&self, question: &Arc<Question>) -> BTreeSet<i32> {
        let mut next = self.next.lock();
        if Arc::ptr_eq(&next, question) {
            *next = Arc::default();
        }
        question.indexes.lock().clone()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;

    use super::*;

    #[tokio::test]
    async fn a_thousand_who_ask_at_once_have_two_questions_between_them() {
        let (asked, questions) = (AskedTogether::default(), Mutex::new(Vec::new()));
        let ask = |indexes: BTreeSet<i32>| {
            questions.lock().push(indexes.len());
            async move {
                tokio::task::yield_now().await;
                indexes.into_iter().map(|index| (index, Ok(Offset(index.into())))).collect()
            }
        };
        let ends = join_all((0..1_000).map(|number| asked.end(None, number % 50, ask))).await;
        assert!((0..1_000).zip(ends).all(|(number, end)| end == Ok(Offset(number % 50))));
        assert_eq!(*questions.lock(), [1, 50], "the first one is alone");
    }
}
