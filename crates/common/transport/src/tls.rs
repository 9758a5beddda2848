//! TLS: this node's keys, its trusted certificates, and encrypted streams.
//!
//! Built on rustls with a single crypto provider, which is always passed explicitly.

mod any_name;
mod contents;
mod encryption;
mod io;
mod jks;
#[cfg(test)]
mod keystore_tests;
mod material;
mod pkcs12;
mod renewal;
mod settings;
mod stream;

pub use material::{Material, TlsError};
pub use renewal::{ClientTls, ServerTls, Tls};
/// The rustls errors for invalid certificates and failed handshakes.
pub use rustls::{CertificateError, Error as TlsFailure};
pub use stream::{HandshakeError, TlsStream};
