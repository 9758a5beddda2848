//! Access control around the handlers of all services.
//!
//! Dispatch passes each request through [`gate`], which authorizes it as a whole, and [`changes`], which records in
//! the audit log what it changed. The ACLs and the table of permissions are in [`node::authorization`].

pub mod changes;
pub mod gate;
