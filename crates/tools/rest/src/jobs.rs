//! Takes jobs from a share group and acknowledges them, without being a member.
//!
//! ```text
//! receive ──▶ receiver: one task for each group and set of topics ──▶ fetch ──stateless ShareFetch──▶ leaders
//!               └─ dispatch decides whom to ask, and who gets what
//! acknowledge ──▶ acknowledger: one request at a time for each group and leader ──ShareAcknowledge──▶ leaders
//! ```
//!
//! The concurrent requests of one credential share their Kafka requests. A receipt has all that another broker needs to acknowledge its job.

mod acknowledge;
mod acknowledger;
mod dispatch;
mod fetch;
mod receipt;
mod receive;
mod receiver;

use crate::call::Route;

pub(crate) const OPENAPI: &str = include_str!("jobs/openapi.json");

pub(crate) const ROUTES: &[Route] = &[
    Route::post("/queues/{group}/receive", "receive", |call| Box::pin(receive::receive(call))),
    Route::post("/queues/{group}/acknowledge", "acknowledge", |call| {
        Box::pin(acknowledge::acknowledge(call))
    }),
];
