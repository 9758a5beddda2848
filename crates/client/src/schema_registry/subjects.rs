//! Calls that read, register, check and delete schemas. Each fails as [`SchemaRegistry::call`] does.

use serde_json::Value;
use transport::web::encoded;

use super::SchemaRegistry;
use super::error::RegistryError;
use super::id::SchemaId;
use super::types::{Definition, Registration, StoredSchema, Verdict, Version, list, number, segment, text};

const SUBJECT_NOT_FOUND: i64 = 40401;
const VERSION_NOT_FOUND: i64 = 40402;
const SCHEMA_NOT_FOUND: i64 = 40403;

impl SchemaRegistry {
    /// Lists the subjects that the caller may see, in all contexts. `deleted` includes soft-deleted ones.
    pub async fn subjects(&self, deleted: bool) -> Result<Vec<String>, RegistryError> {
        let response = self.call("GET", &target("/subjects", &[("deleted", deleted)]), None).await?;
        list(&response, "a list of subjects", text)
    }

    /// Lists a subject's version numbers. `deleted` includes soft-deleted ones.
    pub async fn versions(&self, subject: &str, deleted: bool) -> Result<Vec<i32>, RegistryError> {
        let path = format!("/subjects/{}/versions", segment(subject)?);
        list(
            &self.call("GET", &target(&path, &[("deleted", deleted)]), None).await?,
            "a list of versions",
            number,
        )
    }

    /// Returns one version of a subject. `deleted` also finds a soft-deleted one.
    pub async fn version(
        &self,
        subject: &str,
        version: Version,
        deleted: bool,
    ) -> Result<StoredSchema, RegistryError> {
        let path = format!("/subjects/{}/versions/{version}", segment(subject)?);
        StoredSchema::from_json(&self.call("GET", &target(&path, &[("deleted", deleted)]), None).await?)
    }

    /// Returns a schema by its id or GUID. Ids are counted per context, and `subject` helps to choose the context.
    pub async fn by_id(&self, id: SchemaId, subject: Option<&str>) -> Result<StoredSchema, RegistryError> {
        let target = match (id, subject) {
            (SchemaId::Guid(_), _) => format!("/schemas/guids/{id}"),
            (SchemaId::Number(_), None) => format!("/schemas/ids/{id}"),
            (SchemaId::Number(_), Some(subject)) => format!("/schemas/ids/{id}?subject={}", encoded(subject)),
        };
        let mut stored = StoredSchema::from_json(&self.call("GET", &target, None).await?)?;
        match id {
            SchemaId::Number(number) => stored.id = Some(number),
            SchemaId::Guid(_) => stored.guid = Some(id.to_string()),
        }
        Ok(stored)
    }

    /// Returns the ids of the schemas that refer to a version.
    pub async fn referenced_by(&self, subject: &str, version: Version) -> Result<Vec<i32>, RegistryError> {
        let path = format!("/subjects/{}/versions/{version}/referencedby", segment(subject)?);
        list(&self.call("GET", &path, None).await?, "a list of ids", number)
    }

    /// Adds a version to a subject, unless the subject has this schema already. An incompatible schema is refused
    /// with status 409.
    pub async fn register(
        &self,
        subject: &str,
        schema: &Definition,
        normalize: bool,
    ) -> Result<Registration, RegistryError> {
        self.add_version(subject, &schema.to_json(), normalize).await
    }

    /// Registers a schema with a given id and, optionally, version. The subject must be in `IMPORT` mode.
    pub async fn import(
        &self,
        subject: &str,
        schema: &Definition,
        normalize: bool,
        id: i32,
        version: Option<i32>,
    ) -> Result<Registration, RegistryError> {
        let mut body = schema.to_json();
        body["id"] = id.into();
        if let Some(version) = version {
            body["version"] = version.into();
        }
        self.add_version(subject, &body, normalize).await
    }

    async fn add_version(
        &self,
        subject: &str,
        body: &Value,
        normalize: bool,
    ) -> Result<Registration, RegistryError> {
        let path = format!("/subjects/{}/versions", segment(subject)?);
        let response = self.call("POST", &target(&path, &[("normalize", normalize)]), Some(body)).await?;
        let id = number(&response["id"]).ok_or_else(|| RegistryError::unexpected("a schema id"))?;
        let warnings = response["warnings"].as_array().into_iter().flatten().filter_map(text).collect();
        Ok(Registration {
            id,
            version: number(&response["version"]),
            guid: text(&response["guid"]),
            warnings,
        })
    }

    /// Returns the live version of a subject that has this schema, if there is one.
    pub async fn look_up(
        &self,
        subject: &str,
        schema: &Definition,
        normalize: bool,
    ) -> Result<Option<StoredSchema>, RegistryError> {
        let path = format!("/subjects/{}", segment(subject)?);
        match self.post(&target(&path, &[("normalize", normalize)]), schema).await {
            Ok(response) => StoredSchema::from_json(&response).map(Some),
            Err(error) if matches!(error.code(), Some(SUBJECT_NOT_FOUND | SCHEMA_NOT_FOUND)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Checks a schema against one version, or without `version` as registering it would. An invalid schema is an
    /// error.
    pub async fn check(
        &self,
        subject: &str,
        version: Option<Version>,
        schema: &Definition,
        normalize: bool,
    ) -> Result<Verdict, RegistryError> {
        let versions = format!("/compatibility/subjects/{}/versions", segment(subject)?);
        let mut path = version.map_or_else(|| versions.clone(), |version| format!("{versions}/{version}"));
        let flags = [("verbose", true), ("normalize", normalize)];
        let mut response = self.post(&target(&path, &flags), schema).await;
        if version.is_none() {
            // Older registries have only the route with a version.
            if response.as_ref().is_err_and(|error| matches!(error.code(), Some(404 | 405))) {
                path = format!("{versions}/latest");
                response = self.post(&target(&path, &flags), schema).await;
            }
            // They also report a subject without versions as an error.
            if response
                .as_ref()
                .is_err_and(|error| matches!(error.code(), Some(SUBJECT_NOT_FOUND | VERSION_NOT_FOUND)))
            {
                return Ok(Verdict { is_compatible: true, messages: Vec::new() });
            }
        }
        let response = response?;
        let is_compatible =
            response["is_compatible"].as_bool().ok_or_else(|| RegistryError::unexpected("is_compatible"))?;
        // With `verbose`, an invalid schema is reported as incompatible.
        if !is_compatible
            && let Err(error) = self.post(&target(&path, &[("normalize", normalize)]), schema).await
            && error.status() == Some(422)
        {
            return Err(error);
        }
        let messages = response["messages"].as_array().into_iter().flatten().filter_map(text).collect();
        Ok(Verdict { is_compatible, messages })
    }

    /// Soft-deletes all versions of a subject, and returns their numbers. `permanent` removes a soft-deleted subject.
    pub async fn delete_subject(&self, subject: &str, permanent: bool) -> Result<Vec<i32>, RegistryError> {
        let path = format!("/subjects/{}", segment(subject)?);
        let response = self.call("DELETE", &target(&path, &[("permanent", permanent)]), None).await?;
        list(&response, "a list of versions", number)
    }

    /// Soft-deletes a version, and returns its number. `permanent` removes a soft-deleted version.
    pub async fn delete_version(
        &self,
        subject: &str,
        version: Version,
        permanent: bool,
    ) -> Result<i32, RegistryError> {
        let path = format!("/subjects/{}/versions/{version}", segment(subject)?);
        let response = self.call("DELETE", &target(&path, &[("permanent", permanent)]), None).await?;
        number(&response).ok_or_else(|| RegistryError::unexpected("a version"))
    }

    async fn post(&self, target: &str, schema: &Definition) -> Result<Value, RegistryError> {
        self.call("POST", target, Some(&schema.to_json())).await
    }
}

/// Appends the flags that are set.
fn target(path: &str, flags: &[(&str, bool)]) -> String {
    let set: Vec<String> =
        flags.iter().filter(|(_, is_set)| *is_set).map(|(name, _)| format!("{name}=true")).collect();
    if set.is_empty() { path.to_owned() } else { format!("{path}?{}", set.join("&")) }
}
