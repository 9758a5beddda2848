//! The rules for names.

use super::lexer::is_word_byte;

/// Maximum length of a name, of the full name of a type, and of an import path.
pub(super) const NAME_BYTES_MAX: usize = 512;
/// Maximum number of components of a package or of the full name of a type. Resolving a name searches each of them.
const COMPONENTS_MAX: usize = 64;

/// Checks that a name is within the limits, and that it is read back as it is printed.
pub(super) fn check(name: &str) -> Result<&str, String> {
    if name.len() > NAME_BYTES_MAX {
        Err(format!("the name {name:.100} is longer than {NAME_BYTES_MAX} bytes: shorten it"))
    } else if name.is_empty()
        || name.starts_with('.')
        || name.ends_with('.')
        || !name.bytes().all(is_word_byte)
    {
        Err(format!("the name \"{name:.100}\" is invalid: use letters, digits and underscores"))
    } else if name.split('.').count() > COMPONENTS_MAX {
        Err(format!("the name {name:.100} has more than {COMPONENTS_MAX} components: shorten it"))
    } else {
        Ok(name)
    }
}

/// Checks the name by which a declaration refers to a type. It starts with a dot if it is a full name.
pub(super) fn check_reference(name: &str) -> Result<&str, String> {
    check(name.strip_prefix('.').unwrap_or(name)).map(|_| name)
}

/// Returns the full name of a declaration in `scope`, which may be empty.
pub(super) fn qualify(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.to_owned() } else { format!("{scope}.{name}") }
}

/// Returns the full names that `name` can stand for in `scope`, from the innermost scope outwards.
pub(super) fn candidates(scope: &str, name: &str) -> impl Iterator<Item = String> {
    let (scope, name) = name.strip_prefix('.').map_or((scope, name), |name| ("", name));
    let scopes = std::iter::successors(Some(scope), |scope| {
        (!scope.is_empty()).then(|| scope.rsplit_once('.').map_or("", |(outer, _)| outer))
    });
    scopes.map(move |scope| qualify(scope, name))
}

/// Returns the name of the entry message that a map field implies.
pub(super) fn map_entry_name(field: &str) -> String {
    camel_case(&format!("_{field}")) + "Entry"
}

/// Removes underscores and capitalizes the letter after each, as for a field's default JSON name.
pub(super) fn camel_case(name: &str) -> String {
    let mut result = String::with_capacity(name.len());
    let mut capitalize = false;
    for character in name.chars() {
        if character != '_' {
            result.push(if capitalize { character.to_ascii_uppercase() } else { character });
        }
        capitalize = character == '_';
    }
    result
}
