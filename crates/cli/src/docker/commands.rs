//! Bitnami's `…_COMMAND` variables, which compute a node's ID or the voters, typically from the host name.

use std::process::{Command, Stdio};

use config::ImageVariables;

/// Runs each command, and assigns its output to the variable that it stands for.
///
/// # Errors
/// A command fails, or the image has no shell. Continuing would start the node under another ID.
pub(super) fn assign_outputs(
    variables: &ImageVariables,
    environment: &mut Vec<(String, String)>,
) -> Result<(), String> {
    for (name, command, target) in variables.commands() {
        let mut shell = Command::new("bash");
        shell.args(["-c", command]).envs(environment.iter().cloned()).stderr(Stdio::inherit());
        let output = shell.output().map_err(|error| {
            format!(
                "failed to run {name} with bash: {error}; set {target} instead, or use the image with a shell"
            )
        })?;
        let value = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        if !output.status.success() || value.is_empty() {
            return Err(format!(
                "{name} produced no value ({}); correct it, or set {target} instead",
                output.status
            ));
        }
        environment.retain(|(known, _)| known.replacen("KAFKA_CFG_", "KAFKA_", 1) != target);
        environment.push((target.to_owned(), value));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_replaces_the_variable_and_failure_is_an_error() {
        let node_id = |command: &str| {
            let mut environment =
                [("POD", "kafka-2"), ("KAFKA_CFG_NODE_ID", "0"), ("KAFKA_NODE_ID_COMMAND", command)]
                    .map(|(name, value)| (name.to_owned(), value.to_owned()))
                    .to_vec();
            assign_outputs(&ImageVariables::read(&environment).unwrap(), &mut environment)?;
            Ok::<_, String>(
                ImageVariables::read(&environment).unwrap().get("KAFKA_NODE_ID").unwrap().to_owned(),
            )
        };
        assert_eq!(node_id("echo ${POD##*-}").unwrap(), "2");
        assert!(node_id("echo 1; false").unwrap_err().contains("set KAFKA_NODE_ID"));
    }
}
