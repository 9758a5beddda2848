//! Reads a user's groups from a token. A group that is overlooked could hide a deny, so anything unclear is an error.

use serde_json::Value;

use super::TokenFault;
use super::json::Object;

const GROUPS_MAX: usize = 1_000;

/// `claim` is a claim's name, or a JSON pointer (RFC 6901). Providers omit the claim for a user without groups.
pub(super) fn read<'a>(claims: &'a Object, claim: &str) -> Result<Vec<&'a str>, TokenFault> {
    let path: Vec<String> = match claim.strip_prefix('/') {
        Some(pointer) => pointer.split('/').map(|name| name.replace("~1", "/").replace("~0", "~")).collect(),
        None => vec![claim.to_owned()],
    };
    let Some((first, rest)) = path.split_first() else { return Ok(Vec::new()) };
    // Distributed claims (OpenID Connect Core, 5.6.2), and Entra ID's shorter form of them.
    let is_distributed = claims.get("_claim_names").is_some_and(|names| names.get(first).is_some());
    if is_distributed || (first == "groups" && claims.get("hasgroups").is_some()) {
        return Err(TokenFault::GroupsElsewhere);
    }
    let mut found = claims.get(first);
    for name in rest {
        found = match found {
            None | Some(Value::Null) => None,
            Some(Value::Object(members)) => members.get(name),
            Some(_) => return Err(TokenFault::GroupsType),
        };
    }
    match found {
        None | Some(Value::Null) => Ok(Vec::new()),
        Some(Value::String(name)) => Ok(vec![name]),
        Some(Value::Array(names)) if names.len() > GROUPS_MAX => Err(TokenFault::TooManyGroups),
        Some(Value::Array(names)) => {
            names.iter().map(|name| name.as_str().ok_or(TokenFault::GroupsType)).collect()
        }
        Some(_) => Err(TokenFault::GroupsType),
    }
}
