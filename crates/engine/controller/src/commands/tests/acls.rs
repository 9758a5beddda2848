//! ACLs are created once, found by filters, and removed on deletion.

use metadata::{METADATA_VERSION, MetadataImage};
use model::{ApiError, ErrorCode, Offset};
use protocol::records::metadata::access_control_entry_record::AccessControlEntryRecord;
use protocol::records::metadata::feature_level_record::FeatureLevelRecord;
use security::acl::AclFilter;

use crate::commands::{create_acls, delete_acls};

fn acl(name: &str, host: &str) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        resource_type: 2,
        resource_name: name.into(),
        pattern_type: 3,
        principal: "User:a".into(),
        host: host.into(),
        operation: 3,
        permission_type: 3,
        ..AccessControlEntryRecord::default()
    }
}

fn random() -> u128 {
    use std::sync::atomic::{AtomicU64, Ordering};
    static NEXT: AtomicU64 = AtomicU64::new(1);
    (0x12 << 120) + u128::from(NEXT.fetch_add(1, Ordering::Relaxed))
}

fn create(image: &mut MetadataImage, wanted: &[AccessControlEntryRecord]) -> Vec<Result<(), ApiError>> {
    let decision = create_acls::decide(image, wanted, None, random);
    image.apply(&decision.records, Offset(1)).unwrap();
    decision.answer.unwrap()
}

#[test]
fn acl_is_stored_once_until_a_filter_deletes_it() {
    let mut image = MetadataImage::default();
    let all_well = vec![Ok(()); 3];
    assert_eq!(create(&mut image, &[acl("t", "*"), acl("t", "*"), acl("u", "h")]), all_well);
    assert_eq!(create(&mut image, &[acl("t", "*"), acl("u", "h"), acl("u", "h")]), all_well);
    assert_eq!(image.acls().len(), 2);
    let filter = |name| AclFilter::new((1, name, 1), (None, None, 1, 1));
    let decision = delete_acls::decide(&image, &[filter(Some("t")), filter(None), filter(Some("x"))], None);
    let deleted = decision.answer.unwrap().into_iter().map(|deleted| deleted.unwrap().len());
    assert_eq!(deleted.collect::<Vec<_>>(), [1, 2, 0]);
    image.apply(&decision.records, Offset(2)).unwrap();
    assert!(image.acls().is_empty() && decision.records.len() == 2);
}

#[test]
fn invalid_acls_get_kafkas_error_messages() {
    let mut image = MetadataImage::default();
    let wrong = [
        AccessControlEntryRecord { resource_type: 1, ..acl("t", "*") },
        AccessControlEntryRecord { pattern_type: 2, ..acl("t", "*") },
        AccessControlEntryRecord { operation: 99, ..acl("t", "*") },
        AccessControlEntryRecord { permission_type: 1, ..acl("t", "*") },
        AccessControlEntryRecord { principal: "a".into(), ..acl("t", "*") },
        acl("", "*"),
        acl("t", ""),
        acl("t", "10.0.0.0/8"),
    ];
    let text = |image: &mut MetadataImage| {
        let errors = create(image, &wrong).into_iter().map(Result::unwrap_err);
        errors.map(|error| (error.code, error.message.unwrap())).collect::<Vec<_>>()
    };
    let mut expected: Vec<_> = [
        "Invalid resourceType ANY",
        "Invalid patternType MATCH",
        "Invalid operation UNKNOWN",
        "Invalid permissionType ANY",
        "Could not parse principal from `a` (no colon is present separating the principal type from the principal \
         name)",
        "Resource name should not be empty",
        "Host pattern cannot be null or empty",
    ]
    .map(|message| (ErrorCode::InvalidRequest, message.to_owned()))
    .into();
    let message = "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher.";
    expected.push((ErrorCode::UnsupportedVersion, message.to_owned()));
    assert_eq!(text(&mut image), expected);
    let newest =
        FeatureLevelRecord { name: METADATA_VERSION.into(), feature_level: 32, ..Default::default() };
    image.apply(&[newest.into()], Offset(0)).unwrap();
    let wrong = [acl("t", "10.0.0.0/8"), acl("t", "10.0.0/8")];
    let answers = create(&mut image, &wrong);
    assert_eq!(answers[0], Ok(()));
    let message = answers[1].as_ref().unwrap_err().message.as_ref().unwrap();
    assert_eq!(&**message, "Invalid CIDR notation '10.0.0/8': Could not parse [10.0.0/8]");
}
