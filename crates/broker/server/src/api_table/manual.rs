//! Checks the table of permissions in the manual against the code.

use std::fmt::Write as _;
use std::path::Path;

use node::api::ApiId;
use node::authorization::OnDenial::{Hidden, Other, PerResource, Refused};
use node::authorization::{Permission, permissions};

use crate::start::test_node::is_served;

const HEADING: &str = "## What each API needs\n\n";

/// Renders the table for the manual. APIs with the same permissions share a row.
fn table() -> String {
    let mut rows: Vec<(Vec<&str>, &[Permission])> = Vec::new();
    for api in ApiId::all().filter(|api| is_served(*api)) {
        let name = match api {
            ApiId::SchemaRegistry => "Schema registry calls",
            ApiId::Balancing => "Maintenance, decommission and self-balancing",
            ApiId::Governance => "Roles and tenants",
            // The manual's footnote has the exception for the owners of tenants.
            _ => match api.name() {
                "DescribeAcls" => "DescribeAcls¹",
                "CreateAcls" => "CreateAcls¹",
                "DeleteAcls" => "DeleteAcls¹",
                name => name,
            },
        };
        match rows.iter_mut().find(|(_, known)| *known == permissions(api)) {
            Some((names, _)) => names.push(name),
            None => rows.push((vec![name], permissions(api))),
        }
    }
    let mut table =
        "| API | refused without | error at the resource without | resource not shown without |\n\
                         |---|---|---|---|\n"
            .to_owned();
    for (names, permissions) in rows {
        let [refused, marked, hidden] = cells(permissions);
        writeln!(table, "| {} | {refused} | {marked} | {hidden} |", names.join(", ")).unwrap();
    }
    table
}

fn cells(permissions: &[Permission]) -> [String; 3] {
    let (mut cells, mut column) = ([const { String::new() }; 3], 0);
    for permission in permissions {
        column = match permission.on_denial {
            Refused => 0,
            PerResource => 1,
            Hidden => 2,
            Other => column,
        };
        let cell = &mut cells[column];
        let between = match permission.on_denial {
            _ if permission.condition.starts_with("alternatively") => " or ",
            Other => " or ",
            _ if cell.is_empty() => "",
            _ => "; ",
        };
        write!(cell, "{between}{} {}", permission.operation.title(), permission.resource_type.title())
            .unwrap();
        if !["", "alternatively"].contains(&permission.condition) {
            write!(cell, " ({})", permission.condition.trim_start_matches("alternatively, ")).unwrap();
        }
    }
    cells
}

/// Run with `UPDATE=1` to regenerate the table.
#[test]
fn manual_matches_the_permission_table() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/permissions.md");
    let page = std::fs::read_to_string(&path).unwrap();
    let (before, shown) = page.split_once(HEADING).unwrap();
    let end = shown.find("\n\n").map_or(shown.len(), |end| end + 1);
    let table = table();
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&path, [before, HEADING, &table, &shown[end..]].concat()).unwrap();
        return;
    }
    assert_eq!(&shown[..end], table, "UPDATE=1 rewrites it");
}
