//! Groups, roles, tenants and single sign-on. `docs/development/testing.md` lists the runs on demand.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs python"]
fn groups_roles_and_tenants_hold_on_every_surface_with_a_dedicated_controller() {
    Tool::teams("access").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn applying_files_from_git_disturbs_nothing_that_they_omit() {
    Tool::teams("from_git").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn sign_on_works_on_any_broker_and_ends_with_the_account() {
    Tool::teams("sign_on").succeeds();
}

#[test]
#[ignore = "tier 2: needs chromium, python"]
fn sign_on_in_a_browser_returns_to_its_page_and_ends_with_the_account() {
    Tool::teams("sign_on_in_browser").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn sign_on_works_with_a_mock_of_each_hosted_provider() {
    Tool::teams("hosted").succeeds();
}
