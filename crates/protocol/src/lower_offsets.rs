//! Ottla's private API with which the leader of restored logs has the coordinators lower the offsets that lie beyond their ends. Its body
//! is a JSON document, which the `admin` crate defines.

/// The API key of [`LowerOffsetsRequest`], far above the keys that Kafka uses.
pub const LOWER_OFFSETS_API_KEY: i16 = 20_007;

/// The values of [`LowerOffsetsRequest::operation`].
pub mod operation {
    /// A broker calls another broker of its cluster.
    pub const NODE: i8 = 0;
}

crate::json_api::json_api!(LowerOffsetsRequest, LowerOffsetsResponse, 20007);
