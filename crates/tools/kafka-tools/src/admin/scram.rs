//! SCRAM credentials.

use client::admin::users::{self, ScramCredential};
use security::scram::ScramMechanism;

use super::{Admin, all_ok};
use crate::throwable::{Throwable, check};

/// A new password and its iteration count.
#[derive(Clone, Debug)]
pub(crate) struct NewCredential {
    pub(crate) mechanism: ScramMechanism,
    pub(crate) iterations: i32,
    pub(crate) password: String,
}

/// The mechanism and iteration count of each of a user's credentials.
pub(crate) type ScramCredentials = Vec<(String, i32)>;

impl Admin {
    /// Describes the credentials of `users`, or of all users if it is empty. Users without any are omitted.
    pub(crate) async fn passwords(
        &self,
        users: &[String],
    ) -> Result<Vec<(String, Result<ScramCredentials, Throwable>)>, Throwable> {
        let mut passwords = Vec::new();
        for result in users::describe_named(&self.cluster, (!users.is_empty()).then_some(users)).await? {
            let infos = result.credential_infos.iter().map(|info| {
                let mechanism =
                    ScramMechanism::from_id(info.mechanism).map_or("UNKNOWN", ScramMechanism::name);
                (mechanism.to_owned(), info.iterations)
            });
            match check(result.error_code, result.error_message.as_deref()) {
                Err(error) if error.is("ResourceNotFoundException") => {}
                checked => passwords.push((result.user.to_string(), checked.map(|()| infos.collect()))),
            }
        }
        Ok(passwords)
    }

    /// Sets a user's passwords and removes those of the `removed` mechanisms. The broker never sees a
    /// plaintext password.
    pub(crate) async fn alter_scram_credentials(
        &self,
        user: &str,
        new: &[NewCredential],
        removed: &[ScramMechanism],
    ) -> Result<(), Throwable> {
        let credential =
            |new: &NewCredential| ScramCredential::new(user, new.mechanism, &new.password, new.iterations);
        let set: Vec<_> = new.iter().map(credential).collect();
        let deleted: Vec<_> = removed.iter().map(|mechanism| (user.to_owned(), *mechanism)).collect();
        Ok(all_ok(users::alter(&self.cluster, &set, &deleted).await?)?)
    }
}
