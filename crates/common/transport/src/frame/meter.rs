//! The interface between a frame reader and a memory budget.

use std::fmt::Debug;
use std::sync::Arc;

/// A memory budget that large frames count against.
pub trait Meter: Debug {
    type Reservation: Reservation;

    /// Returns an empty reservation.
    fn reserve(self: &Arc<Self>) -> Self::Reservation;

    /// Returns whether `bytes` may be reserved for a frame before they have arrived.
    fn is_plentiful(&self, bytes: usize) -> bool;
}

/// Memory that is taken from a budget until this is dropped.
pub trait Reservation: Debug {
    fn bytes(&self) -> usize;

    /// Grows the reservation to `bytes`, waiting until the budget has room for `final_bytes`. Must be cancel-safe.
    fn grow(&mut self, bytes: usize, final_bytes: usize) -> impl Future<Output = ()> + Send;

    /// Like [`Self::grow`], but returns `false` instead of waiting.
    fn try_grow(&mut self, bytes: usize, final_bytes: usize) -> bool;
}

/// The meter type of a reader without a budget. It has no values.
#[derive(Debug)]
pub enum Unmetered {}

impl Meter for Unmetered {
    type Reservation = Self;

    fn reserve(self: &Arc<Self>) -> Self {
        match **self {}
    }

    fn is_plentiful(&self, _bytes: usize) -> bool {
        match *self {}
    }
}

impl Reservation for Unmetered {
    fn bytes(&self) -> usize {
        match *self {}
    }

    async fn grow(&mut self, _bytes: usize, _final_bytes: usize) {
        match *self {}
    }

    fn try_grow(&mut self, _bytes: usize, _final_bytes: usize) -> bool {
        match *self {}
    }
}
