//! Limits on regular expressions from requests. Compiling one recurses, and cannot be interrupted.

use regex::{Regex, RegexBuilder};

const BYTES_MAX: usize = 64 << 10;
/// Limits the cost of a pattern, which is matched against every topic or transactional id.
const COMPILED_BYTES_MAX: usize = 1 << 20;
/// The `regex` crate's default of 250 overflows a stack of 2 MiB in a debug build.
const NESTING_MAX: u32 = 50;
/// Case folding visits every character of a class, and a class can have a million.
const FOLDED_CLASSES_MAX: usize = 32;

/// Compiles a pattern in the syntax of the `regex` crate, unless that would be too expensive.
///
/// # Errors
/// The reason why the pattern is invalid or refused.
pub fn compile_within_limits(pattern: &str) -> Result<Regex, String> {
    if pattern.len() > BYTES_MAX {
        return Err(format!("the pattern is longer than {BYTES_MAX} bytes"));
    }
    if may_ignore_case(pattern) && class_count(pattern) > FOLDED_CLASSES_MAX {
        return Err(format!("a pattern that ignores case may have {FOLDED_CLASSES_MAX} character classes"));
    }
    let compiled = RegexBuilder::new(pattern).nest_limit(NESTING_MAX).size_limit(COMPILED_BYTES_MAX).build();
    compiled.map_err(|error| {
        let text = error.to_string();
        text.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned()
    })
}

/// Returns whether the pattern sets the flag `i`, or the flag `x`, whose white space and comments could hide it.
fn may_ignore_case(pattern: &str) -> bool {
    pattern.split("(?").skip(1).any(|group| {
        group.chars().take_while(char::is_ascii_alphabetic).any(|flag| matches!(flag, 'i' | 'x'))
    })
}

/// Returns an upper bound on the classes that case folding visits.
fn class_count(pattern: &str) -> usize {
    ["[", "\\p", "\\P", "&&", "--", "~~"].iter().map(|start| pattern.matches(start).count()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expensive_patterns_are_refused_before_they_are_compiled() {
        let nested = |depth| format!("{}a{}", "(".repeat(depth), "){2,}".repeat(depth));
        let classes = "[a-z]".repeat(FOLDED_CLASSES_MAX + 1);
        for (pattern, reason) in [
            (nested(120), "nested"),
            (format!("a{}", "{1,}".repeat(240)), "nested"),
            ("a".repeat(BYTES_MAX + 1), "longer"),
            (format!("(?si:{classes})"), "ignores case"),
            (format!("(?x)(? i){classes}"), "ignores case"),
        ] {
            assert!(compile_within_limits(&pattern).unwrap_err().contains(reason), "{reason}");
        }
        for pattern in [&nested(5), &classes, "(?i)[a-z]+-[0-9]+", &format!("(?P<id>{classes})")] {
            assert!(compile_within_limits(pattern).is_ok(), "{pattern}");
        }
    }
}
