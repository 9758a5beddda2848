//! `ottla table connect`. What it prints has no credentials.

use clap::ValueEnum;
use client::admin::tables::{self, Access};
use serde_json::json;

use crate::common::Session;
use crate::ui::{Column, Failure, Outcome, col, escape};

const COLUMNS: &[Column] = &[col("URL", "url")];

#[derive(ValueEnum, Clone, Copy, Debug)]
pub(super) enum Engine {
    Duckdb,
    Pyiceberg,
    Spark,
    Trino,
}

/// A catalog and its store.
struct Target<'a> {
    url: &'a str,
    warehouse: Option<&'a str>,
    is_s3: bool,
    access: &'a Access,
}

pub(super) async fn connect(session: &Session, engine: Engine) -> Result<Outcome, Failure> {
    let tables::Overview { tables, access } = tables::describe(&session.cluster, None).await?;
    let table = tables.iter().max_by_key(|table| table.is_external).ok_or_else(|| {
        Failure::new("RESOURCE_NOT_FOUND", "there is no table".to_owned())
            .with_hint("`ottla table enable TOPIC` creates one")
    })?;
    let url = if table.is_external { &access.external_url } else { &access.url };
    let url = url.as_deref().ok_or_else(|| {
        Failure::new(
            "RESOURCE_NOT_FOUND",
            format!("the broker serves no catalog: {}", access.error.as_deref().unwrap_or_default()),
        )
    })?;
    let warehouse = access.warehouse.as_deref().filter(|_| table.is_external);
    let target = Target {
        url,
        warehouse,
        is_s3: tables.iter().any(|it| it.location.starts_with("s3")),
        access: &access,
    };
    let lines = match engine {
        Engine::Duckdb => target.duckdb(),
        Engine::Pyiceberg => target.pyiceberg(),
        Engine::Spark => target.spark(),
        Engine::Trino => target.trino(),
    };
    let text = lines.iter().map(|line| escape(line) + "\n").collect::<Vec<_>>().concat();
    Ok(Outcome::table(COLUMNS, vec![json!({ "url": url, "text": text })]).text(text))
}

impl Target<'_> {
    /// Returns the settings that have a value, by these names: the URL, the warehouse, the endpoint, the path style and the region.
    fn settings<'a>(&'a self, names: [&'a str; 5]) -> impl Iterator<Item = (&'a str, &'a str)> {
        let (endpoint, region) = (self.access.s3_endpoint.as_deref(), self.access.s3_region.as_deref());
        let values = [Some(self.url), self.warehouse, endpoint, endpoint.map(|_| "true"), region];
        names
            .into_iter()
            .zip(values)
            .filter_map(|(name, value)| Some((name, value.filter(|_| !name.is_empty())?)))
    }

    fn duckdb(&self) -> Vec<String> {
        let quoted = |text: &str| format!("'{}'", text.replace('\'', "''"));
        let region = self
            .access
            .s3_region
            .as_deref()
            .map(|region| format!(", REGION {}", quoted(region)))
            .unwrap_or_default();
        let secret =
            self.access.s3_endpoint.as_deref().and_then(|url| url.split_once("://")).map(|(scheme, host)| {
                format!(
                    "CREATE SECRET (TYPE s3, ENDPOINT {}, URL_STYLE 'path', USE_SSL {}{region});",
                    quoted(host),
                    scheme == "https"
                )
            });
        let (warehouse, url) = (quoted(self.warehouse.unwrap_or("ottla")), quoted(self.url));
        secret
            .into_iter()
            .chain([format!(
                "ATTACH {warehouse} AS lake (TYPE iceberg, ENDPOINT {url}, AUTHORIZATION_TYPE 'none');"
            )])
            .collect()
    }

    fn pyiceberg(&self) -> Vec<String> {
        let settings = self.settings(["uri", "warehouse", "s3.endpoint", "", "s3.region"]);
        let settings: Vec<String> =
            settings.map(|(name, value)| format!("{}: {}", json!(name), json!(value))).collect();
        vec![
            "from pyiceberg.catalog import load_catalog".to_owned(),
            format!(r#"lake = load_catalog("lake", **{{{}}})"#, settings.join(", ")),
        ]
    }

    fn spark(&self) -> Vec<String> {
        let fixed = [("type", "rest")]
            .into_iter()
            .chain(self.is_s3.then_some(("io-impl", "org.apache.iceberg.aws.s3.S3FileIO")));
        let settings = fixed.chain(self.settings([
            "uri",
            "warehouse",
            "s3.endpoint",
            "s3.path-style-access",
            "client.region",
        ]));
        let lines = settings.map(|(name, value)| format!("spark.sql.catalog.lake.{name}={value}"));
        ["spark.sql.catalog.lake=org.apache.iceberg.spark.SparkCatalog".to_owned()]
            .into_iter()
            .chain(lines)
            .collect()
    }

    fn trino(&self) -> Vec<String> {
        let files = if self.is_s3 { "fs.native-s3.enabled" } else { "fs.hadoop.enabled" };
        let fixed = [("connector.name", "iceberg"), ("iceberg.catalog.type", "rest"), (files, "true")];
        let names = [
            "iceberg.rest-catalog.uri",
            "iceberg.rest-catalog.warehouse",
            "s3.endpoint",
            "s3.path-style-access",
            "s3.region",
        ];
        fixed.into_iter().chain(self.settings(names)).map(|(name, value)| format!("{name}={value}")).collect()
    }
}
