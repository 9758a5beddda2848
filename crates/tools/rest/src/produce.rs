//! The routes that write records. Each parses its body into drafts, has them encoded, and stores them.

mod embedded;
mod encoding;
mod plain;
mod storing;
mod v2;
mod v3;

use crate::call::Route;

pub(crate) const OPENAPI: &str = include_str!("produce/openapi.json");

pub(crate) const ROUTES: &[Route] = &[
    Route::post("/records/{topic}", "produce", |call| Box::pin(plain::produce(call))).with_opaque_body(),
    Route::post("/topics/{topic}", "produce_v2", |call| Box::pin(v2::produce(call))),
    Route::post("/topics/{topic}/partitions/{partition}", "produce_v2", |call| Box::pin(v2::produce(call))),
    Route::post("/v3/clusters/{cluster}/topics/{topic}/records", "produce_v3", |call| {
        Box::pin(v3::produce(call))
    }),
    Route::post("/v3/clusters/{cluster}/topics/{topic}/records:batch", "produce_v3", |call| {
        Box::pin(v3::produce_batch(call))
    }),
];
