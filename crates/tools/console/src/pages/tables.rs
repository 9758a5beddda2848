//! The list of Iceberg tables.

use client::admin::tables;
use serde_json::json;

use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::user::User;

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let reports = tables::describe(&user.cluster, None).await?.tables;
    Ok(Page::new(json!({ "tables": reports }), user.ottla_command("table list"), Missing::default()))
}
