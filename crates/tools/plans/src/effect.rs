//! Checks the effect of a change. A broker can answer from metadata that does not have the change yet.

use std::time::Duration;

use client::ClientError;

const PAUSE: Duration = Duration::from_millis(100);
const READS_MAX: u32 = 50;

/// Repeats `read` for a few seconds, until `shows_change` accepts its result. Returns the last result.
pub async fn observe<T, F: Future<Output = Result<T, ClientError>>>(
    read: impl Fn() -> F,
    shows_change: impl Fn(&T) -> bool,
) -> Result<T, ClientError> {
    for _ in 1..READS_MAX {
        let state = read().await?;
        if shows_change(&state) {
            return Ok(state);
        }
        tokio::time::sleep(PAUSE).await;
    }
    read().await
}

/// Fails unless `check` soon finds the `effect` of a change that the brokers have accepted.
pub(crate) async fn confirm<F: Future<Output = Result<bool, ClientError>>>(
    effect: &str,
    check: impl Fn() -> F,
) -> Result<(), ClientError> {
    let cause = match observe(check, |is_shown| *is_shown).await {
        Ok(true) => return Ok(()),
        Ok(false) => "the brokers do not show that yet".to_owned(),
        Err(error) => error.to_string(),
    };
    Err(ClientError::Invalid(format!(
        "the change was accepted, but failed to confirm that {effect}: {cause}"
    )))
}
