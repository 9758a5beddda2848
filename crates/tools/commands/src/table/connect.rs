//! `ottla table connect`. It prints placeholders for the credentials that the built-in catalog needs.

use clap::ValueEnum;
use client::Properties;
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

/// The credentials of the built-in catalog, which are those of a Kafka client.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Authentication {
    None,
    Basic,
    Bearer,
}

impl Authentication {
    fn of(properties: &Properties) -> Self {
        let setting = |keys| properties.first(keys).unwrap_or_default().to_ascii_uppercase();
        match &*setting(&["sasl.mechanism", "sasl.mechanisms"]) {
            _ if !setting(&["security.protocol"]).starts_with("SASL") => Self::None,
            "OAUTHBEARER" => Self::Bearer,
            _ => Self::Basic,
        }
    }

    fn advice(self, engine: Engine) -> Option<&'static str> {
        match (self, engine) {
            (Self::None, _) => None,
            (Self::Basic, Engine::Trino) => {
                Some("The catalog needs HTTP Basic credentials, for which Trino has no setting.")
            }
            (Self::Basic, _) => {
                Some("Replace USER and PASSWORD with those of a Kafka user who may read the topics.")
            }
            (Self::Bearer, _) => Some(
                "Replace ACCESS_TOKEN with the token of a Kafka user who may read the topics. `ottla login --print-token` prints yours.",
            ),
        }
    }
}

/// A catalog and its store.
struct Target<'a> {
    url: &'a str,
    warehouse: Option<&'a str>,
    /// The scheme of the tables' locations.
    scheme: &'a str,
    authentication: Authentication,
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
    let mut schemes = tables.iter().filter_map(|it| Some(it.location.split_once("://")?.0));
    let authentication = if table.is_external {
        Authentication::None
    } else {
        Authentication::of(&session.common.properties()?)
    };
    let target = Target {
        url,
        warehouse,
        scheme: schemes.find(|scheme| *scheme != "file").unwrap_or("file"),
        authentication,
        access: &access,
    };
    let lines = match engine {
        Engine::Duckdb => target.duckdb(),
        Engine::Pyiceberg => target.pyiceberg(),
        Engine::Spark => target.spark(),
        Engine::Trino => target.trino(),
    };
    let text = lines.iter().map(|line| escape(line) + "\n").collect::<Vec<_>>().concat();
    let mut outcome = Outcome::table(COLUMNS, vec![json!({ "url": url, "text": text })]).text(text);
    authentication.advice(engine).into_iter().for_each(|advice| outcome.note(advice));
    Ok(outcome)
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
        let region =
            self.access.s3_region.as_deref().map_or_default(|region| format!(", REGION {}", quoted(region)));
        let secret =
            self.access.s3_endpoint.as_deref().and_then(|url| url.split_once("://")).map(|(scheme, host)| {
                format!(
                    "CREATE SECRET (TYPE s3, ENDPOINT {}, URL_STYLE 'path', USE_SSL {}{region});",
                    quoted(host),
                    scheme == "https"
                )
            });
        let (warehouse, url) = (quoted(self.warehouse.unwrap_or("ottla")), quoted(self.url));
        let basic = (self.authentication == Authentication::Basic).then(|| {
            format!(
                "CREATE SECRET lake (TYPE http, SCOPE {url}, EXTRA_HTTP_HEADERS MAP {{'Authorization': 'Basic ' || base64(encode('USER:PASSWORD'))}});"
            )
        });
        let authorization = if self.authentication == Authentication::Bearer {
            "TOKEN 'ACCESS_TOKEN'"
        } else {
            "AUTHORIZATION_TYPE 'none'"
        };
        let attach = format!("ATTACH {warehouse} AS lake (TYPE iceberg, ENDPOINT {url}, {authorization});");
        secret.into_iter().chain(basic).chain([attach]).collect()
    }

    fn pyiceberg(&self) -> Vec<String> {
        let settings = self.settings(["uri", "warehouse", "s3.endpoint", "", "s3.region"]);
        let mut settings: Vec<String> =
            settings.map(|(name, value)| format!("{}: {}", json!(name), json!(value))).collect();
        settings.extend(match self.authentication {
            Authentication::None => None,
            Authentication::Basic => Some(
                r#""auth": {"type": "basic", "basic": {"username": "USER", "password": "PASSWORD"}}"#
                    .to_owned(),
            ),
            Authentication::Bearer => Some(r#""token": "ACCESS_TOKEN""#.to_owned()),
        });
        vec![
            "from pyiceberg.catalog import load_catalog".to_owned(),
            format!(r#"lake = load_catalog("lake", **{{{}}})"#, settings.join(", ")),
        ]
    }

    fn spark(&self) -> Vec<String> {
        let credentials: &[_] = match self.authentication {
            Authentication::None => &[],
            Authentication::Basic => &[
                ("rest.auth.type", "basic"),
                ("rest.auth.basic.username", "USER"),
                ("rest.auth.basic.password", "PASSWORD"),
            ],
            Authentication::Bearer => &[("rest.auth.type", "oauth2"), ("token", "ACCESS_TOKEN")],
        };
        let fixed = [("type", "rest")].into_iter().chain(credentials.iter().copied()).chain(
            self.scheme.starts_with("s3").then_some(("io-impl", "org.apache.iceberg.aws.s3.S3FileIO")),
        );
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
        let files = match self.scheme {
            "s3" | "s3a" => "fs.native-s3.enabled",
            "abfss" => "fs.native-azure.enabled",
            "gs" => "fs.native-gcs.enabled",
            _ => "fs.hadoop.enabled",
        };
        let token = [
            ("iceberg.rest-catalog.security", "OAUTH2"),
            ("iceberg.rest-catalog.oauth2.token", "ACCESS_TOKEN"),
        ];
        let token = token.into_iter().filter(|_| self.authentication == Authentication::Bearer);
        let fixed = [("connector.name", "iceberg"), ("iceberg.catalog.type", "rest"), (files, "true")];
        let names = [
            "iceberg.rest-catalog.uri",
            "iceberg.rest-catalog.warehouse",
            "s3.endpoint",
            "s3.path-style-access",
            "s3.region",
        ];
        fixed
            .into_iter()
            .chain(token)
            .chain(self.settings(names))
            .map(|(name, value)| format!("{name}={value}"))
            .collect()
    }
}
