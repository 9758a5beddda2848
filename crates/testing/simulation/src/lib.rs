//! Randomized single-threaded simulations of whole clusters. This crate contains only tests; see
//! `cluster.rs`.

#[cfg(test)]
mod cluster;
