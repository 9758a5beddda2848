//! Generates `differences.md` from the list of intentional differences.

use std::fmt::Write as _;

use super::differences::INTENTIONAL;

const HEAD: &str = "\
# Responses that differ from Apache Kafka 4.4.0

These differences are intentional. `tests/comparison/compare` sends the same valid and invalid requests, in every version, to Apache Kafka
and to Ottla, and fails on any other difference. The versions that Kafka 4 has removed are compared with Kafka 3.9.1.
To regenerate this page: `UPDATE=1 cargo test --test all differences_page`.
";

#[test]
fn differences_page_is_up_to_date() {
    let path = tests::dir().join("comparison/compare/differences.md");
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&path, page()).expect("differences.md");
    }
    assert_eq!(std::fs::read_to_string(&path).expect("differences.md"), page());
}

fn page() -> String {
    let mut page = HEAD.to_owned();
    for (api, case, path, reason) in INTENTIONAL {
        if *reason != "as above" {
            let mut letters = reason.chars();
            let first = letters.next().map(|letter| letter.to_uppercase().to_string());
            write!(page, "\n{}{}.\n\n", first.unwrap_or_default(), letters.as_str()).expect("a string");
        }
        let case = if case.is_empty() { String::new() } else { format!(", “{}”", case.trim()) };
        let path = if path.is_empty() { String::new() } else { format!(": `{path}`") };
        writeln!(page, "- {api}{case}{path}").expect("a string");
    }
    page
}
