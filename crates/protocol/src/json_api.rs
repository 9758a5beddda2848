//! The form of Ottla's private APIs whose bodies are JSON documents: an operation and a body in the request, and an error or a body in the
//! response. Such an API has only version 0, and grows by operations and by fields of the bodies.

use bytes::Bytes;
use model::ApiError;

use crate::request::Request;

/// An error message is cut to this length, because it may quote the request.
pub(crate) const MESSAGE_CHARS_MAX: usize = 4_000;

/// The request of such an API.
pub trait JsonRequest: Request {
    fn new(operation: i8, body: Bytes) -> Self;

    /// Builds the response with this body or error.
    fn response(result: Result<Bytes, ApiError>) -> Self::Response;

    /// Returns the body of a response.
    ///
    /// # Errors
    /// The response has an error.
    fn result(response: Self::Response) -> Result<Bytes, ApiError>;
}

/// Defines the request and response of such an API. The module must have the constants of its operations in `operation`.
macro_rules! json_api {
    ($request:ident, $response:ident, $api_key:tt) => {
        /// The only version of the API.
        pub const VERSION: i16 = 0;

        #[derive(protocol_derive::Wire, Clone, Debug, PartialEq)]
        #[kafka(api_key = $api_key, versions = "0", flexible = "0+")]
        pub struct $request {
            /// One of [`operation`].
            pub operation: i8,
            pub body: bytes::Bytes,
            pub unknown_tags: crate::UnknownTags,
        }

        #[derive(protocol_derive::Wire, Clone, Debug, PartialEq)]
        #[kafka(api_key = $api_key, versions = "0", flexible = "0+")]
        pub struct $response {
            pub error_code: i16,
            #[kafka(nullable = "0+")]
            pub error_message: Option<crate::Str>,
            /// Empty after an error.
            pub body: bytes::Bytes,
            pub unknown_tags: crate::UnknownTags,
        }

        impl crate::Request for $request {
            type Response = $response;
        }

        impl crate::JsonRequest for $request {
            fn new(operation: i8, body: bytes::Bytes) -> Self {
                Self { operation, body, ..Self::default() }
            }

            fn response(result: Result<bytes::Bytes, model::ApiError>) -> $response {
                let cut =
                    |text: String| text.chars().take(crate::json_api::MESSAGE_CHARS_MAX).collect::<String>();
                match result {
                    Ok(body) => $response { body, ..$response::default() },
                    Err(error) => $response {
                        error_code: error.code.code(),
                        error_message: error.message.map(|text| cut(text).into()),
                        ..$response::default()
                    },
                }
            }

            fn result(response: $response) -> Result<bytes::Bytes, model::ApiError> {
                match model::ErrorCode::from_code(response.error_code) {
                    model::ErrorCode::None => Ok(response.body),
                    code => Err(model::ApiError {
                        code,
                        message: response.error_message.as_deref().map(str::to_owned),
                    }),
                }
            }
        }
    };
}
pub(crate) use json_api;
