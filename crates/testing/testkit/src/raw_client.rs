//! A blocking client with one connection and one request at a time. It can also send arbitrary bytes.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use bytes::Bytes;
use model::ErrorCode;
use protocol::header::end_frame;
use protocol::messages::fetch::{FetchRequest, PartitionData};
use protocol::messages::produce::ProduceRequest;
use protocol::{ApiKey, Decoder, Encoder, Message, Request, RequestHeader, ResponseHeader, Str};

use crate::requests;
use crate::wait::DEADLINE;

/// The outcome of a request.
#[derive(Debug)]
pub enum Outcome<R> {
    Answer(R),
    /// The broker closed the connection without responding.
    Closed,
    /// No response arrived within the timeout.
    Silence,
    /// The response could not be decoded.
    Unreadable(protocol::Error),
    /// The request cannot be encoded in this version.
    NotSent,
}

/// A connection to a broker.
#[derive(Debug)]
pub struct RawClient {
    stream: TcpStream,
    correlation_id: i32,
    client_id: String,
}

impl RawClient {
    /// # Errors
    /// When the broker does not accept the connection.
    pub fn connect(address: SocketAddr, client_id: &str, timeout: Duration) -> io::Result<Self> {
        let stream = TcpStream::connect_timeout(&address, timeout)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(timeout))?;
        stream.set_write_timeout(Some(timeout))?;
        Ok(Self { stream, correlation_id: 0, client_id: client_id.to_owned() })
    }

    /// Connects with a default client ID and a timeout that a loaded machine meets.
    ///
    /// # Panics
    /// When the broker does not accept the connection.
    pub fn open(address: SocketAddr) -> Self {
        Self::open_as(address, "test")
    }

    /// Like [`Self::open`], with this client ID.
    #[expect(clippy::panic, reason = "fails the calling test")]
    pub fn open_as(address: SocketAddr, client_id: &str) -> Self {
        Self::connect(address, client_id, DEADLINE)
            .unwrap_or_else(|error| panic!("failed to connect to {address}: {error}"))
    }

    /// Sends a request and waits for its response.
    pub fn ask<Q: Request>(&mut self, request: &Q, version: i16) -> Outcome<Q::Response> {
        self.correlation_id += 1;
        let Ok(frame) = encode_request(request, version, self.correlation_id, &self.client_id) else {
            return Outcome::NotSent;
        };
        // Ignore write errors: a broker that rejects the request may close before reading all of it, and its
        // response is what matters.
        drop(self.stream.write_all(&frame));
        match self.receive() {
            Ok(Some(frame)) => match decode_response(&frame, Q::API_KEY, version) {
                Ok(response) => Outcome::Answer(response),
                Err(error) => Outcome::Unreadable(error),
            },
            Ok(None) => Outcome::Closed,
            Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut) => {
                Outcome::Silence
            }
            Err(_) => Outcome::Closed,
        }
    }

    /// Sends a request that must get a response, and returns that response.
    ///
    /// # Panics
    /// On any other outcome.
    #[expect(clippy::panic, reason = "fails the calling test")]
    pub fn answer<Q: Request>(&mut self, request: &Q, version: i16) -> Q::Response {
        match self.ask(request, version) {
            Outcome::Answer(response) => response,
            other => panic!("{}: {other:?}", Q::NAME),
        }
    }

    /// Sends a produce request for one partition, once, and returns the base offset.
    ///
    /// # Errors
    /// Returns the partition's error code.
    pub fn produce(&mut self, request: &ProduceRequest) -> Result<i64, ErrorCode> {
        let response = self.answer(request, requests::PRODUCE_VERSION);
        let result = &response.responses[0].partition_responses[0];
        match ErrorCode::from_code(result.error_code) {
            ErrorCode::None => Ok(result.base_offset),
            error => Err(error),
        }
    }

    /// Sends a fetch for one partition, once, and returns that partition's part of the response.
    pub fn fetch(&mut self, request: &FetchRequest) -> PartitionData {
        let mut response = self.answer(request, requests::FETCH_VERSION);
        if response.responses.is_empty() && response.throttle_time_ms > 0 {
            return PartitionData {
                error_code: model::ErrorCode::ThrottlingQuotaExceeded.code(),
                ..PartitionData::default()
            };
        }
        response.responses.remove(0).partitions.remove(0)
    }

    /// Sends raw bytes, without adding a size prefix.
    ///
    /// # Errors
    /// When the connection is closed.
    pub fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.stream.write_all(bytes)
    }

    /// Reads the next frame and strips its size prefix. Returns `None` if the broker closed the connection.
    ///
    /// # Errors
    /// When the read times out or the connection breaks.
    pub fn receive(&mut self) -> io::Result<Option<Bytes>> {
        let mut size = [0; 4];
        let mut length = 0;
        while let Some(rest) = size.get_mut(length..).filter(|rest| !rest.is_empty()) {
            match self.stream.read(rest)? {
                0 => return Ok(None),
                n => length += n,
            }
        }
        let size = u64::try_from(i32::from_be_bytes(size)).map_err(io::Error::other)?;
        let mut frame = Vec::new();
        Read::take(&mut self.stream, size).read_to_end(&mut frame)?;
        Ok(Some(frame.into()))
    }

    pub fn stream(&self) -> &TcpStream {
        &self.stream
    }
}

/// Encodes a complete request frame: size, header and body.
///
/// # Errors
/// When a field is set that `version` cannot carry.
pub fn encode_request<Q: Message>(
    request: &Q,
    version: i16,
    correlation_id: i32,
    client_id: &str,
) -> protocol::wire::Result<Bytes> {
    let mut out = Encoder::default();
    out.put(&[0; 4]);
    let header = RequestHeader {
        request_api_key: Q::API_KEY,
        request_api_version: version,
        correlation_id,
        client_id: Some(Str::from(client_id)),
        ..RequestHeader::default()
    };
    header.write(&mut out, if version >= Q::FLEXIBLE_FROM { 2 } else { 1 })?;
    request.write(&mut out, version)?;
    end_frame(&mut out)?;
    Ok(out.into_bytes())
}

fn decode_response<R: Message>(frame: &Bytes, api_key: i16, version: i16) -> protocol::wire::Result<R> {
    let mut input = Decoder::new(frame.clone());
    let of_private_api = i16::from(protocol::FeatureLevel::of_api(api_key).is_some());
    let header_version =
        ApiKey::from_code(api_key).map_or(of_private_api, |key| key.response_header_version(version));
    ResponseHeader::read(&mut input, header_version)?;
    // A broker that does not know the version of an ApiVersions request answers in version 0.
    let is_refusal = api_key == ApiKey::ApiVersions.code() && frame.get(4..6) == Some(&[0, 35]);
    let response = R::read(&mut input, if is_refusal { 0 } else { version })?;
    input.finish()?;
    Ok(response)
}
