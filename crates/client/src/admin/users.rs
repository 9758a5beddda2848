//! SCRAM users.

use bytes::Bytes;
use model::ErrorCode;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResult, UserName,
};
use security::scram::ScramMechanism;

use super::Answers;
use crate::{ClientError, Cluster};

/// A salted password, in the form that is sent to the cluster.
#[derive(Clone, Debug)]
pub struct ScramCredential {
    pub user: String,
    pub mechanism: ScramMechanism,
    pub iterations: i32,
    pub salt: Vec<u8>,
    pub salted_password: Vec<u8>,
}

impl ScramCredential {
    /// Default iteration count, which sets the cost of guessing a password.
    pub const ITERATIONS: i32 = 8192;

    /// Derives a credential from `password` with a fresh salt. This is slow: it computes thousands of hashes.
    #[must_use]
    pub fn new(user: &str, mechanism: ScramMechanism, password: &str, iterations: i32) -> Self {
        const SALT_BYTES: usize = 16;
        let salt = rand::random::<[u8; SALT_BYTES]>().to_vec();
        let salted_password = mechanism.salt_password(password, &salt, iterations);
        Self { user: user.to_owned(), mechanism, iterations, salt, salted_password }
    }
}

/// Lists every user that has a credential, with its mechanisms.
///
/// # Errors
/// The cluster rejects the request.
pub async fn describe(cluster: &Cluster) -> Result<Vec<DescribeUserScramCredentialsResult>, ClientError> {
    match describe_named(cluster, None).await {
        Err(error) if error.code() == Some(ErrorCode::ResourceNotFound) => Ok(Vec::new()),
        described => described,
    }
}

/// Describes the credentials of `users`, or of all users for `None`. Each result has an error code of its own.
///
/// # Errors
/// The cluster rejects the request.
pub async fn describe_named(
    cluster: &Cluster,
    users: Option<&[String]>,
) -> Result<Vec<DescribeUserScramCredentialsResult>, ClientError> {
    let name = |user: &String| UserName { name: user.as_str().into(), ..UserName::default() };
    let users = users.map(|users| users.iter().map(name).collect());
    let request =
        DescribeUserScramCredentialsRequest { users, ..DescribeUserScramCredentialsRequest::default() };
    let response = cluster.send_to_controller(&request).await?;
    ClientError::check(response.error_code, response.error_message.as_deref(), || "users".to_owned())?;
    Ok(response.results)
}

/// Sets and deletes credentials.
///
/// # Errors
/// The controller does not respond.
pub async fn alter(
    cluster: &Cluster,
    set: &[ScramCredential],
    deleted: &[(String, ScramMechanism)],
) -> Result<Answers<()>, ClientError> {
    let upsertion = |credential: &ScramCredential| ScramCredentialUpsertion {
        name: credential.user.as_str().into(),
        mechanism: credential.mechanism.id(),
        iterations: credential.iterations,
        salt: Bytes::copy_from_slice(&credential.salt),
        salted_password: Bytes::copy_from_slice(&credential.salted_password),
        ..ScramCredentialUpsertion::default()
    };
    let deletion = |(user, mechanism): &(String, ScramMechanism)| ScramCredentialDeletion {
        name: user.as_str().into(),
        mechanism: mechanism.id(),
        ..ScramCredentialDeletion::default()
    };
    let request = AlterUserScramCredentialsRequest {
        deletions: deleted.iter().map(deletion).collect(),
        upsertions: set.iter().map(upsertion).collect(),
        ..AlterUserScramCredentialsRequest::default()
    };
    let response = cluster.send_to_controller(&request).await?;
    let answers = response.results.iter().map(|result| {
        let name = result.user.to_string();
        let answer =
            ClientError::check(result.error_code, result.error_message.as_deref(), || format!("user {name}"));
        (name, answer)
    });
    Ok(answers.collect())
}
