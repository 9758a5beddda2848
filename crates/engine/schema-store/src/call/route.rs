//! The table of routes.

use schema_formats::framing::SchemaId;

use crate::error::{Error, Quoted, code};
use crate::subject::{DEFAULT_CONTEXT, Subject, context_name};

#[derive(Clone, Debug)]
pub(crate) enum Route {
    Static(StaticRoute),
    ListSchemas,
    Schema {
        id: SchemaId,
        is_bare: bool,
    },
    SubjectsOfId(SchemaId),
    VersionsOfId(SchemaId),
    IdsOfGuid(SchemaId),
    ListSubjects,
    ListContexts,
    DeleteContext(Subject),
    /// If the subject is an alias, the call applies to its target.
    Subject(Subject, SubjectRoute),
    Setting(Subject, SettingRoute),
}

/// A route that needs neither the state nor a permission.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StaticRoute {
    Root,
    Types,
    ClusterId,
    ServerVersion,
    Deployment,
    Associations,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum SubjectRoute {
    LookUp,
    Delete,
    ByMetadata,
    ListVersions,
    Register,
    GetVersion { selector: Selector, is_bare: bool },
    ReferencedBy(Selector),
    DeleteVersion(Selector),
    Check(Option<Selector>),
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum SettingRoute {
    GetConfig,
    PutConfig,
    DeleteConfig,
    GetMode,
    PutMode,
    DeleteMode,
}

/// A version in a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Selector {
    Latest,
    Number(i32),
}

impl Route {
    /// Returns `None` if the method and the path match no route.
    pub(super) fn parse(method: &str, path: &[&str], context: &str) -> Result<Option<Self>, Error> {
        let method = if method == "HEAD" { "GET" } else { method };
        let subject = |name| Subject::parse(name, context);
        Ok(Some(match (method, path) {
            ("GET", ["schemas", "ids", id]) => Self::Schema { id: parse_id(id)?, is_bare: false },
            ("GET", ["schemas", "ids", id, "schema"]) => Self::Schema { id: parse_id(id)?, is_bare: true },
            ("GET", ["schemas", "ids", id, "subjects"]) => Self::SubjectsOfId(parse_id(id)?),
            ("GET", ["schemas", "ids", id, "versions"]) => Self::VersionsOfId(parse_id(id)?),
            ("GET", ["schemas", "guids", guid]) => Self::Schema { id: parse_guid(guid)?, is_bare: false },
            ("GET", ["schemas", "guids", guid, "ids"]) => Self::IdsOfGuid(parse_guid(guid)?),
            ("GET", ["schemas", "types"]) => Self::Static(StaticRoute::Types),
            ("GET", ["schemas"]) => Self::ListSchemas,
            ("GET" | "POST", [""]) => Self::Static(StaticRoute::Root),
            ("GET", ["v1", "metadata", "id"]) => Self::Static(StaticRoute::ClusterId),
            ("GET", ["v1", "metadata", "version"]) => Self::Static(StaticRoute::ServerVersion),
            ("GET", ["v1", "metadata", "deployment"]) => Self::Static(StaticRoute::Deployment),
            ("GET", ["associations", "resources", _, _] | ["associations", "resources" | "subjects", _]) => {
                Self::Static(StaticRoute::Associations)
            }
            ("GET", ["contexts"]) => Self::ListContexts,
            ("DELETE", ["contexts", name]) => Self::DeleteContext(Subject::new(&context_name(name), "")),
            ("GET", ["subjects"]) => Self::ListSubjects,
            (_, ["subjects", name, rest @ ..]) => {
                return Ok(
                    SubjectRoute::parse(method, rest)?.map(|route| Self::Subject(subject(name), route))
                );
            }
            ("POST", ["compatibility", "subjects", name, "versions", version @ ..]) if version.len() < 2 => {
                let selector = version.first().copied().map(Selector::parse).transpose()?;
                Self::Subject(subject(name), SubjectRoute::Check(selector))
            }
            (_, [setting, name @ ..]) if name.len() < 2 => {
                let scope = subject(name.first().unwrap_or(&""));
                return Ok(SettingRoute::parse(method, setting).map(|route| Self::Setting(scope, route)));
            }
            _ => return Ok(None),
        }))
    }

    /// Returns the error for a request that matches no route.
    pub(super) fn unknown(method: &str, path: &str, segments: &[&str]) -> Error {
        let exists = |method: &&str| !matches!(Self::parse(method, segments, DEFAULT_CONTEXT), Ok(None));
        let methods: Vec<_> = ["GET", "POST", "PUT", "DELETE"].into_iter().filter(exists).collect();
        if methods.is_empty() {
            return Error::new(
                code::UNKNOWN_ROUTE,
                format!("the schema registry has no route {}", Quoted(path)),
            );
        }
        let (method, path) = (Quoted(method), Quoted(path));
        Error::method_not_allowed(format!(
            "the method {method} does not apply to {path}: use {}",
            methods.join(" or ")
        ))
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Static(StaticRoute::Associations) => "list_associations",
            Self::Static(_) => "get_server_info",
            Self::ListSchemas => "list_schemas",
            Self::Schema { .. } => "get_schema",
            Self::SubjectsOfId(_) | Self::VersionsOfId(_) | Self::IdsOfGuid(_) => "list_schema_uses",
            Self::ListSubjects => "list_subjects",
            Self::ListContexts => "list_contexts",
            Self::DeleteContext(_) => "delete_context",
            Self::Subject(_, SubjectRoute::LookUp) => "look_up",
            Self::Subject(_, SubjectRoute::Delete) => "delete_subject",
            Self::Subject(_, SubjectRoute::ByMetadata | SubjectRoute::GetVersion { .. }) => "get_version",
            Self::Subject(_, SubjectRoute::ListVersions) => "list_versions",
            Self::Subject(_, SubjectRoute::Register) => "register",
            Self::Subject(_, SubjectRoute::ReferencedBy(_)) => "list_referrers",
            Self::Subject(_, SubjectRoute::DeleteVersion(_)) => "delete_version",
            Self::Subject(_, SubjectRoute::Check(_)) => "check_compatibility",
            Self::Setting(_, SettingRoute::GetConfig) => "get_config",
            Self::Setting(_, SettingRoute::PutConfig) => "set_config",
            Self::Setting(_, SettingRoute::DeleteConfig) => "delete_config",
            Self::Setting(_, SettingRoute::GetMode) => "get_mode",
            Self::Setting(_, SettingRoute::PutMode) => "set_mode",
            Self::Setting(_, SettingRoute::DeleteMode) => "delete_mode",
        }
    }
}

impl SubjectRoute {
    /// Parses the part of a path that follows `/subjects/NAME`.
    fn parse(method: &str, path: &[&str]) -> Result<Option<Self>, Error> {
        let get = |version, is_bare| {
            Ok::<_, Error>(Self::GetVersion { selector: Selector::parse(version)?, is_bare })
        };
        Ok(Some(match (method, path) {
            ("POST", []) => Self::LookUp,
            ("DELETE", []) => Self::Delete,
            ("GET", ["metadata"]) => Self::ByMetadata,
            ("GET", ["versions"]) => Self::ListVersions,
            ("POST", ["versions"]) => Self::Register,
            ("GET", ["versions", version]) => get(version, false)?,
            ("GET", ["versions", version, "schema"]) => get(version, true)?,
            ("GET", ["versions", version, "referencedby"]) => Self::ReferencedBy(Selector::parse(version)?),
            ("DELETE", ["versions", version]) => Self::DeleteVersion(Selector::parse(version)?),
            _ => return Ok(None),
        }))
    }
}

impl SettingRoute {
    fn parse(method: &str, setting: &str) -> Option<Self> {
        Some(match (method, setting) {
            ("GET", "config") => Self::GetConfig,
            ("PUT", "config") => Self::PutConfig,
            ("DELETE", "config") => Self::DeleteConfig,
            ("GET", "mode") => Self::GetMode,
            ("PUT", "mode") => Self::PutMode,
            ("DELETE", "mode") => Self::DeleteMode,
            _ => return None,
        })
    }
}

impl Selector {
    fn parse(text: &str) -> Result<Self, Error> {
        match text.parse() {
            Ok(number @ 1..) => Ok(Self::Number(number)),
            Ok(-1) => Ok(Self::Latest),
            _ if text.eq_ignore_ascii_case("latest") => Ok(Self::Latest),
            _ => Err(Error::invalid_version(text, "use a number from 1 to 2147483647, or latest")),
        }
    }
}

fn parse_id(text: &str) -> Result<SchemaId, Error> {
    let invalid = |_| {
        Error::new(code::SCHEMA_NOT_FOUND, format!("Schema {} not found: an id is a number", Quoted(text)))
    };
    text.parse().map(SchemaId::Number).map_err(invalid)
}

fn parse_guid(text: &str) -> Result<SchemaId, Error> {
    let digits = text.replace('-', "");
    let is_valid = digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    let guid = u128::from_str_radix(&digits, 16).ok().filter(|_| is_valid);
    guid.map(SchemaId::Guid).ok_or_else(|| {
        Error::new(
            code::SCHEMA_NOT_FOUND,
            format!("Schema {} not found: a GUID has 32 hexadecimal digits", Quoted(text)),
        )
    })
}
