//! Requests to the share coordinators, and their responses.

use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use coordinator::share::{ShareRequest, ShareResponse};
use model::ErrorCode;

use super::coordinators::outcome;
use super::rng::clocks;
use super::wire::{Message, StateAsker};
use super::{Event, ProcessId, World};

/// A request that is not answered yet.
pub(super) struct PendingStateRequest {
    from: ProcessId,
    asker: StateAsker,
    number: u64,
    answer: Pin<Box<dyn Future<Output = Result<ShareResponse, ErrorCode>>>>,
}

impl World {
    pub(super) fn ask_share_state(
        &mut self,
        to: ProcessId,
        from: ProcessId,
        request: ShareRequest,
        (asker, number): (StateAsker, u64),
    ) {
        if matches!(asker, StateAsker::Group) && !self.share_group.waits_for(number) {
            return;
        }
        let process = self.process(to.0);
        let answer = Box::pin(outcome(process.share_states.submit(0, clocks(), request)));
        process.pending_state_requests.push(PendingStateRequest { from, asker, number, answer });
    }

    /// Sends the responses that are ready.
    pub(super) fn settle_share_states(&mut self, process_id: ProcessId) {
        let mut context = Context::from_waker(Waker::noop());
        let mut answers = Vec::new();
        {
            let _entered = self.runtime.enter();
            let process = self.nodes[process_id.0].process.as_mut().unwrap();
            process.pending_state_requests.retain_mut(|asked| {
                match asked.answer.as_mut().poll(&mut context) {
                    Poll::Pending => true,
                    Poll::Ready(answer) => {
                        answers.push((asked.from, asked.asker, asked.number, answer));
                        false
                    }
                }
            });
        }
        for (from, asker, number, answer) in answers {
            match asker {
                StateAsker::Leader => {
                    self.send(process_id, from, Message::ShareStateAnswer { number, answer });
                }
                StateAsker::Group => {
                    let delay = self.rng.between(1, 5);
                    self.after(delay, Event::ShareInitialized { number, answer });
                }
            }
        }
    }
}
