//! Calls for the configuration and the mode. `subject` is a subject, a context such as `:.prod:`, or `None` for the
//! global setting. Each call fails as [`SchemaRegistry::call`] does.

use serde_json::{Map, Value, json};

use super::SchemaRegistry;
use super::error::RegistryError;
use super::types::{segment, text};

impl SchemaRegistry {
    /// Returns the configuration that is set for exactly this scope. The level is always named `compatibility`.
    pub async fn own_config(
        &self,
        subject: Option<&str>,
    ) -> Result<Option<Map<String, Value>>, RegistryError> {
        self.own_setting("config", subject).await?.map(config_of).transpose()
    }

    /// Returns the configuration that applies, whether it is the scope's own or inherited.
    pub async fn effective_config(&self, subject: Option<&str>) -> Result<Map<String, Value>, RegistryError> {
        config_of(self.effective_setting("config", subject).await?)
    }

    /// Merges members, such as `compatibility` and `normalize`, into the scope's configuration, and leaves the others in effect.
    ///
    /// A registry replaces the inherited configuration as a whole once a scope has its own, so the first change copies it.
    pub async fn set_config(
        &self,
        subject: Option<&str>,
        members: Map<String, Value>,
    ) -> Result<(), RegistryError> {
        // A registry does not say whether the default context has its own configuration.
        let inherits = subject.is_none() || self.own_config(subject).await?.is_none();
        let mut merged = if inherits { self.effective_config(subject).await? } else { Map::new() };
        merged.remove("alias");
        merged.extend(members);
        self.call("PUT", &path("config", subject)?, Some(&merged.into())).await.map(drop)
    }

    /// Removes the scope's own configuration.
    pub async fn delete_config(&self, subject: Option<&str>) -> Result<(), RegistryError> {
        self.call("DELETE", &path("config", subject)?, None).await.map(drop)
    }

    /// Returns the mode that is set for exactly this scope.
    pub async fn own_mode(&self, subject: Option<&str>) -> Result<Option<String>, RegistryError> {
        self.own_setting("mode", subject).await?.as_ref().map(mode_of).transpose()
    }

    /// Returns the mode that applies, whether it is the scope's own or inherited.
    pub async fn effective_mode(&self, subject: Option<&str>) -> Result<String, RegistryError> {
        mode_of(&self.effective_setting("mode", subject).await?)
    }

    /// Sets `READWRITE`, `READONLY` or `IMPORT`. `force` allows `IMPORT` although the scope has schemas.
    pub async fn set_mode(
        &self,
        subject: Option<&str>,
        mode: &str,
        force: bool,
    ) -> Result<(), RegistryError> {
        let target = path("mode", subject)? + if force { "?force=true" } else { "" };
        self.call("PUT", &target, Some(&json!({ "mode": mode }))).await.map(drop)
    }

    /// Removes the scope's own mode.
    pub async fn delete_mode(&self, subject: Option<&str>) -> Result<(), RegistryError> {
        self.call("DELETE", &path("mode", subject)?, None).await.map(drop)
    }

    async fn own_setting(&self, route: &str, subject: Option<&str>) -> Result<Option<Value>, RegistryError> {
        match self.call("GET", &path(route, subject)?, None).await {
            // Older registries answer 40401 instead of 40408 and 40409.
            Err(error) if subject.is_some() && matches!(error.code(), Some(40401 | 40408 | 40409)) => {
                Ok(None)
            }
            response => response.map(Some),
        }
    }

    async fn effective_setting(&self, route: &str, subject: Option<&str>) -> Result<Value, RegistryError> {
        match self.call("GET", &format!("{}?defaultToGlobal=true", path(route, subject)?), None).await {
            // Older registries ignore the parameter.
            Err(error) if subject.is_some() && error.status() == Some(404) => {
                self.call("GET", &path(route, None)?, None).await
            }
            response => response,
        }
    }
}

fn path(route: &str, subject: Option<&str>) -> Result<String, RegistryError> {
    Ok(match subject {
        Some(subject) => format!("/{route}/{}", segment(subject)?),
        None => format!("/{route}"),
    })
}

fn config_of(response: Value) -> Result<Map<String, Value>, RegistryError> {
    let Value::Object(mut members) = response else {
        return Err(RegistryError::unexpected("a configuration"));
    };
    members.retain(|_, value| !value.is_null());
    if let Some(level) = members.remove("compatibilityLevel") {
        members.insert("compatibility".to_owned(), level);
    }
    Ok(members)
}

fn mode_of(response: &Value) -> Result<String, RegistryError> {
    text(&response["mode"]).ok_or_else(|| RegistryError::unexpected("a mode"))
}
