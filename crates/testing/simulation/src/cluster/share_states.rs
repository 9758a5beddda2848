//! Requests to the share coordinators, and their responses.

use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use coordinator::share::{ShareRequest, ShareResponse};
use model::ErrorCode;

use super::chance::clocks;
use super::coordinators::outcome;
use super::wire::{Message, StateAsker};
use super::{Event, Place, World};

/// A request that is not answered yet.
pub(super) struct AskedState {
    from: Place,
    asker: StateAsker,
    number: u64,
    answer: Pin<Box<dyn Future<Output = Result<ShareResponse, ErrorCode>>>>,
}

impl World {
    pub(super) fn ask_share_state(
        &mut self,
        to: Place,
        from: Place,
        request: ShareRequest,
        (asker, number): (StateAsker, u64),
    ) {
        if matches!(asker, StateAsker::Group) && !self.share_group.waits_for(number) {
            return;
        }
        let process = self.process(to.0);
        let answer = Box::pin(outcome(process.share_states.submit(0, clocks(), request)));
        process.asked_states.push(AskedState { from, asker, number, answer });
    }

    /// Sends the responses that are ready.
    pub(super) fn settle_share_states(&mut self, place: Place) {
        let mut context = Context::from_waker(Waker::noop());
        let mut answers = Vec::new();
        {
            let _entered = self.runtime.enter();
            let process = self.nodes[place.0].process.as_mut().unwrap();
            process.asked_states.retain_mut(|asked| match asked.answer.as_mut().poll(&mut context) {
                Poll::Pending => true,
                Poll::Ready(answer) => {
                    answers.push((asked.from, asked.asker, asked.number, answer));
                    false
                }
            });
        }
        for (from, asker, number, answer) in answers {
            match asker {
                StateAsker::Leader => self.send(place, from, Message::ShareStateAnswer { number, answer }),
                StateAsker::Group => {
                    let delay = self.chance.between(1, 5);
                    self.after(delay, Event::ShareInitialized { number, answer });
                }
            }
        }
    }
}
