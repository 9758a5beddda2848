//! TLS: this node's keys, its trusted certificates, and encrypted streams.
//!
//! Built on rustls with a single crypto provider, which is always passed explicitly.

mod contents;
mod describe;
mod encryption;
mod end_entity;
#[cfg(test)]
mod handshake_tests;
mod identity;
mod io;
mod jks;
#[cfg(test)]
mod keystore_tests;
mod material;
mod pem_file;
mod pkcs12;
mod rejection;
mod renewal;
mod settings;
mod stream;
mod trust;
mod verifier;

pub use describe::describe;
pub(crate) use describe::describe_wrapped;
pub use material::{Material, TlsError};
pub use renewal::{ClientTls, ServerTls, Tls};
/// The rustls errors for invalid certificates and failed handshakes.
pub use rustls::{CertificateError, Error as TlsFailure};
pub use stream::{HandshakeError, TlsStream};
