//! Authorization, on a node with the super user `admin` and the ordinary user `user`.

/// Builds a message with defaults for the fields that are not given.
macro_rules! new {
    ($type:path { $($field:ident $(: $value:expr)?),* $(,)? }) => {{
        type Message = $type;
        Message { $($field $(: $value)?,)* ..Default::default() }
    }};
}

mod balancing;
mod case;
mod cases;
mod denials;
mod fixture;
mod history;
mod on_behalf;
mod queues;
mod restrictions;
mod schema_registry;
mod secured;
mod table;
