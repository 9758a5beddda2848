//! A call to the registry: who makes it, and what it returns.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use security::Principal;

/// The user who makes a call, for authorization and the audit log.
#[derive(Clone, Debug)]
pub struct Caller {
    pub principal: Arc<Principal>,
    pub address: IpAddr,
    /// The Kafka client id or the HTTP user agent. May be empty.
    pub client_id: Arc<str>,
    /// Name of the listener on which the call arrived.
    pub listener: Arc<str>,
}

/// An HTTP status and a JSON body. An error has Confluent's format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    pub status: u16,
    pub body: Bytes,
}
