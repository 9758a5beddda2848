//! Principals, authentication, authorization and quotas.
//!
//! Pure: no socket and no clock.

pub mod acl;
pub mod certificate;
pub mod jaas;
pub mod kerberos;
pub mod pem;
pub mod principal;
pub mod principal_mapping;
pub mod quota;
pub mod refusal;
pub mod sasl;
pub mod scram;
pub mod token;

pub use certificate::{Certificate, crl_next_update};
pub use jaas::LoginModule;
pub use pem::PemBlock;
pub use principal::Principal;
pub use principal_mapping::PrincipalMapping;
pub use refusal::{Refusal, Refused};
pub use sasl::Mechanism;
