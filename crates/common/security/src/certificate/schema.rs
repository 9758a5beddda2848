//! The ASN.1 structure of a certificate (RFC 5280, section 4.1).
//!
//! `x509_cert::Certificate` is too strict for certificates that Java and rustls accept: it rejects long serial
//! numbers and object identifiers with large arcs, such as UUIDs. It also sorts the attributes of a name,
//! which would change a principal. Those fields are left undecoded here.

use der::asn1::{BitStringRef, OctetStringRef};
use der::{AnyRef, Sequence};

#[derive(Clone, Debug, Sequence)]
pub(super) struct SignedCertificate<'a> {
    pub(super) fields: Fields<'a>,
    signature_algorithm: AnyRef<'a>,
    signature: AnyRef<'a>,
}

/// `TBSCertificate`
#[derive(Clone, Debug, Sequence)]
pub(super) struct Fields<'a> {
    /// Absent in version 1.
    #[asn1(context_specific = "0", optional = "true")]
    pub(super) version: Option<u8>,
    serial_number: AnyRef<'a>,
    signature_algorithm: AnyRef<'a>,
    /// One `SET OF Attribute` for each relative distinguished name.
    pub(super) issuer: Vec<AnyRef<'a>>,
    pub(super) validity: AnyRef<'a>,
    pub(super) subject: Vec<AnyRef<'a>>,
    pub(super) public_key: AnyRef<'a>,
    #[asn1(context_specific = "1", tag_mode = "IMPLICIT", optional = "true")]
    pub(super) issuer_unique_id: Option<BitStringRef<'a>>,
    #[asn1(context_specific = "2", tag_mode = "IMPLICIT", optional = "true")]
    pub(super) subject_unique_id: Option<BitStringRef<'a>>,
    #[asn1(context_specific = "3", optional = "true")]
    pub(super) extensions: Option<Vec<Extension<'a>>>,
}

#[derive(Clone, Debug, Sequence)]
pub(super) struct Extension<'a> {
    pub(super) id: AnyRef<'a>,
    pub(super) critical: Option<bool>,
    pub(super) value: OctetStringRef<'a>,
}

#[derive(Sequence)]
pub(super) struct BasicConstraints {
    pub(super) is_ca: Option<bool>,
    path_len_max: Option<u64>,
}
