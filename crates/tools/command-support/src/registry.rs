//! The choice of schema registry, and the failures of its calls.

use clap::Args;
use client::schema_registry::RegistryError;
use client::{ClientError, Properties, SchemaRegistry};

use super::common::Session;
use super::connection::CONNECTION_HEADING;
pub use super::connection::REGISTRY_URL as URL;
use super::ui::{Failure, INCOMPATIBLE_SCHEMA};

#[derive(Args, Clone, Debug, Default)]
pub struct RegistryArgs {
    /// The schema registry, short for -X schema.registry.url=URL [default: the one built into the brokers]
    #[arg(long, value_name = "URL,…", help_heading = CONNECTION_HEADING)]
    registry: Option<String>,
}

impl RegistryArgs {
    pub fn properties(&self, session: &Session) -> Result<Properties, Failure> {
        let url = self.registry.as_deref();
        // An unset shell variable must not send a change to another registry.
        if url.is_some_and(|url| url.trim_matches([' ', ',']).is_empty()) {
            return Err(Failure::usage("--registry is empty: expected http://HOST:PORT".to_owned()));
        }
        session.common.connection.settings()?.for_registry(url)
    }

    /// Returns the registry's client, which does not connect yet.
    pub fn open(&self, session: &Session) -> Result<SchemaRegistry, Failure> {
        let registry = SchemaRegistry::new(&self.properties(session)?, &session.cluster);
        registry.map_err(|error| Failure::usage(error.to_string()))
    }
}

impl From<RegistryError> for Failure {
    fn from(error: RegistryError) -> Self {
        match error {
            RegistryError::Absent(reason) => Self::new("NO_REGISTRY", reason)
                .with_hint("pass the URL of your schema registry: --registry http://HOST:PORT"),
            RegistryError::Refused { status, code, message, .. } => {
                let (name, hint) = describe(status, code);
                Self { code: name.to_owned(), message: format!("{message} (error {code})"), hint }
            }
            RegistryError::Unreachable { .. } => {
                let message = error.to_string();
                let code = Self::from(ClientError::from(error)).code;
                let hint = match &*code {
                    "UNREACHABLE" => "check --registry or schema.registry.url",
                    "TLS" => {
                        "the registry's TLS settings start with schema.registry.ssl, such as schema.registry.ssl.truststore.location"
                    }
                    _ => "check the bearer.auth settings",
                };
                Self { code, message, hint: Some(hint) }
            }
            other => ClientError::from(other).into(),
        }
    }
}

/// Returns the name and the hint of a registry's error code.
fn describe(status: u16, code: i64) -> (&'static str, Option<&'static str>) {
    match (status, code) {
        (_, 40401) => ("SUBJECT_NOT_FOUND", Some("ottla schema list shows the subjects")),
        (_, 40402) => ("VERSION_NOT_FOUND", Some("ottla schema list SUBJECT shows the versions")),
        (_, 40403) => ("SCHEMA_NOT_FOUND", None),
        (_, 40404 | 40406) => ("ALREADY_DELETED", Some("--permanent removes it for good")),
        (_, 42201) => ("INVALID_SCHEMA", None),
        (_, 42205) => ("OPERATION_NOT_PERMITTED", Some("ottla schema mode SUBJECT shows the mode")),
        (_, 42206) => ("REFERENCE_EXISTS", Some("delete the schemas that refer to it first")),
        (401, _) => (
            "REGISTRY_AUTHENTICATION_FAILED",
            Some(
                "set basic.auth.user.info=USER:PASSWORD or bearer.auth.token with -X, --config or a profile",
            ),
        ),
        (403, _) => ("REGISTRY_AUTHORIZATION_FAILED", None),
        (409, _) => (INCOMPATIBLE_SCHEMA, None),
        (404, 404) => ("REGISTRY_ERROR", Some("check that the URL is that of a schema registry")),
        _ => ("REGISTRY_ERROR", None),
    }
}
