//! Parses the address of the remote store: `s3://bucket/prefix?region=…`, `az://container/prefix?account=…`, `gs://bucket/prefix` or `file:///dir`.

use std::fmt;
use std::path::PathBuf;

use object_store::path::Path;
use url::Url;

/// The reason an address is invalid, with the expected form.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    #[error("not a valid URL ({0}): expected s3://bucket/prefix or file:///dir")]
    Url(String),
    #[error("unsupported scheme `{0}:`: expected s3://, az://, gs:// or file:///")]
    Scheme(String),
    #[error(
        "the URL must not contain a user name or password: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the variables of your cloud"
    )]
    Credentials,
    #[error("the URL has no bucket: expected s3://bucket/prefix")]
    Bucket,
    #[error(
        "parameter `account` is missing or invalid: expected az://container/prefix?account=name, with letters and digits"
    )]
    Account,
    #[error("invalid prefix `{0}`")]
    Prefix(String),
    #[error("the URL is not a local directory: expected file:///dir, with three slashes")]
    Folder,
    #[error("unknown parameter `{name}`: {known}")]
    Parameter { name: String, known: &'static str },
    #[error("parameter `{name}` is `{value}`: expected true or false")]
    Boolean { name: &'static str, value: String },
    #[error("parameter `endpoint` is `{0}`: expected http://host:port or https://host:port")]
    Endpoint(String),
    #[error("parameter `endpoint` is not encrypted: add allow_http=true if that is intended")]
    NotEncrypted,
}

const S3_PARAMETERS: &str = "expected region, endpoint, allow_http, virtual_hosted_style or read_only";
const AZURE_PARAMETERS: &str = "expected account, endpoint, allow_http or read_only";
const GOOGLE_PARAMETERS: &str = "expected endpoint, allow_http or read_only";
const FOLDER_PARAMETERS: &str = "a file:// URL accepts only read_only";
const READ_ONLY: &str = "read_only";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Address {
    Bucket(BucketAddress),
    Folder(PathBuf),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Cloud {
    #[default]
    S3,
    Azure,
    Google,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct BucketAddress {
    pub(crate) cloud: Cloud,
    /// Azure's storage account. Empty for other clouds.
    pub(crate) account: String,
    /// In Azure, the container.
    pub(crate) bucket: String,
    pub(crate) prefix: Path,
    pub(crate) region: Option<String>,
    /// The endpoint of a compatible store or an emulator.
    pub(crate) endpoint: Option<String>,
    pub(crate) allow_http: Option<bool>,
    /// The bucket is part of the endpoint's host, not of the path.
    pub(crate) virtual_hosted_style: Option<bool>,
}

impl Address {
    pub(crate) fn parse(text: &str) -> Result<Self, AddressError> {
        let url = Url::parse(text).map_err(|error| AddressError::Url(error.to_string()))?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err(AddressError::Credentials);
        }
        for (_, value) in url.query_pairs().filter(|(name, _)| name == READ_ONLY) {
            boolean(READ_ONLY, &value)?;
        }
        match url.scheme() {
            "s3" => BucketAddress::parse(&url, Cloud::S3, S3_PARAMETERS).map(Self::Bucket),
            "az" => BucketAddress::parse(&url, Cloud::Azure, AZURE_PARAMETERS).map(Self::Bucket),
            "gs" => BucketAddress::parse(&url, Cloud::Google, GOOGLE_PARAMETERS).map(Self::Bucket),
            "file" => {
                if let Some((name, _)) = url.query_pairs().find(|(name, _)| name != READ_ONLY) {
                    return Err(AddressError::Parameter {
                        name: name.into_owned(),
                        known: FOLDER_PARAMETERS,
                    });
                }
                url.to_file_path().map(Self::Folder).map_err(|()| AddressError::Folder)
            }
            other => Err(AddressError::Scheme(other.to_owned())),
        }
    }

    /// Returns whether a valid address has `read_only=true`.
    pub(crate) fn is_read_only(text: &str) -> bool {
        Url::parse(text)
            .is_ok_and(|url| url.query_pairs().any(|(name, value)| name == READ_ONLY && value == "true"))
    }
}

impl BucketAddress {
    fn parse(url: &Url, cloud: Cloud, known: &'static str) -> Result<Self, AddressError> {
        let bucket = url.host_str().filter(|bucket| !bucket.is_empty()).ok_or(AddressError::Bucket)?;
        let prefix =
            Path::from_url_path(url.path()).map_err(|_| AddressError::Prefix(url.path().to_owned()))?;
        let mut address = Self { cloud, bucket: bucket.to_owned(), prefix, ..Self::default() };
        for (name, value) in url.query_pairs() {
            match &*name {
                "account" if cloud == Cloud::Azure => address.account = value.into_owned(),
                "region" if cloud == Cloud::S3 => address.region = Some(value.into_owned()),
                "endpoint" => address.endpoint = Some(endpoint(&value)?),
                "allow_http" => address.allow_http = Some(boolean("allow_http", &value)?),
                "virtual_hosted_style" if cloud == Cloud::S3 => {
                    address.virtual_hosted_style = Some(boolean("virtual_hosted_style", &value)?);
                }
                READ_ONLY => {}
                _ => {
                    return Err(AddressError::Parameter { name: name.into_owned(), known });
                }
            }
        }
        // The account becomes part of a host name.
        let is_account =
            !address.account.is_empty() && address.account.bytes().all(|it| it.is_ascii_alphanumeric());
        if cloud == Cloud::Azure && !is_account {
            return Err(AddressError::Account);
        }
        let is_plain = address.endpoint.as_ref().is_some_and(|endpoint| endpoint.starts_with("http:"));
        if is_plain && address.allow_http != Some(true) {
            return Err(AddressError::NotEncrypted);
        }
        Ok(address)
    }
}

fn boolean(name: &'static str, value: &str) -> Result<bool, AddressError> {
    value.parse().map_err(|_| AddressError::Boolean { name, value: value.to_owned() })
}

fn endpoint(value: &str) -> Result<String, AddressError> {
    // Checked before parsing, because errors show the endpoint. A query could only be a signature or a token.
    if value.contains(['@', '?']) {
        return Err(AddressError::Credentials);
    }
    let bad = || AddressError::Endpoint(value.to_owned());
    let url = Url::parse(value).map_err(|_| bad())?;
    let is_server = matches!(url.scheme(), "http" | "https") && url.has_host();
    if is_server { Ok(value.trim_end_matches('/').to_owned()) } else { Err(bad()) }
}

/// Displays the address as query engines spell it, without its query parameters.
impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bucket(BucketAddress { cloud, account, bucket, prefix, .. }) => {
                match cloud {
                    Cloud::S3 => write!(f, "s3://{bucket}"),
                    Cloud::Azure => write!(f, "abfss://{bucket}@{account}.dfs.core.windows.net"),
                    Cloud::Google => write!(f, "gs://{bucket}"),
                }?;
                if prefix.is_root() { Ok(()) } else { write!(f, "/{prefix}") }
            }
            Self::Folder(path) => write!(f, "file://{}", path.display()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_a_prefix_and_parameters_are_read() {
        let text = "s3://logs/ottla/a%20b?region=eu-west-1&endpoint=http://127.0.0.1:9000/&allow_http=true";
        let address = Address::parse(text).unwrap();
        assert_eq!(address.to_string(), "s3://logs/ottla/a b");
        let expected = BucketAddress {
            bucket: "logs".into(),
            prefix: Path::parse("ottla/a b").unwrap(),
            region: Some("eu-west-1".into()),
            endpoint: Some("http://127.0.0.1:9000".into()),
            allow_http: Some(true),
            ..BucketAddress::default()
        };
        assert_eq!(address, Address::Bucket(expected));
        let shown =
            ["az://logs/a?account=acme", "gs://logs/a"].map(|it| Address::parse(it).unwrap().to_string());
        assert_eq!(shown, ["abfss://logs@acme.dfs.core.windows.net/a", "gs://logs/a"]);
        assert_eq!(Address::parse("file:///var/tier").unwrap(), Address::Folder("/var/tier".into()));
    }

    #[test]
    fn invalid_address_error_names_the_expected_form() {
        let refused = |text| Address::parse(text).unwrap_err().to_string();
        for (text, says) in [
            ("", "expected s3://bucket/prefix or file:///dir"),
            ("ftp://logs", "unsupported scheme `ftp:`"),
            ("az://logs", "`account` is missing"),
            ("az://logs?account=a.example.org/", "`account` is missing or invalid"),
            ("gs://logs?region=x", "unknown parameter `region`: expected endpoint"),
            ("s3:///prefix", "has no bucket"),
            ("file://dir", "three slashes"),
            ("file:///dir?region=x", "accepts only read_only"),
            ("s3://logs?regoin=x", "unknown parameter `regoin`: expected region, endpoint"),
            ("file:///dir?read_only=1", "expected true or false"),
            ("s3://logs?readonly=true", "unknown parameter `readonly`"),
            ("s3://logs?allow_http=yes", "expected true or false"),
            ("s3://logs?endpoint=localhost", "expected http://host:port"),
            ("s3://logs?endpoint=http://localhost", "add allow_http=true"),
        ] {
            assert!(refused(text).contains(says), "{text}: {}", refused(text));
        }
        for text in [
            "s3://key:geheim@logs",
            "s3://logs?endpoint=https://key:geheim@host",
            "s3://logs?endpoint=key:geheim@host",
            "s3://logs?endpoint=https://host?sig=geheim",
        ] {
            assert!(!refused(text).contains("geheim"), "{}", refused(text));
        }
    }
}
