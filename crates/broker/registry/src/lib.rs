//! The schema registry service.
