//! Limits for regular expressions that users supply. Neither compiling nor matching can be interrupted.

/// Limit on the depth of groups and repetitions. The compiler recurses, and in a debug build 100 levels of
/// `{2,}` overflow a stack of 2 MiB. The `regex` crate's default is 250.
pub const NESTING_MAX: u32 = 50;

/// A lower bound on the compiled size of one state.
const STATE_BYTES: usize = 16;

/// Returns an upper bound on the states that matching may visit for each byte of text. It is about the length of
/// the pattern with its counted repetitions written out. `size_limit` is the one that it was compiled with.
pub fn steps_per_byte(pattern: &str, size_limit: usize) -> usize {
    let (mut steps, mut previous) = (0usize, ' ');
    for (at, c) in pattern.char_indices() {
        steps = steps.saturating_add(c.len_utf8());
        if c == '{' {
            let count = repetitions(&pattern[at + 1..]);
            // A group is at most as long as everything before it. White space can hide one, with the flag `x`.
            let may_be_group = matches!(previous, ')' | '}' | '*' | '+' | '?') || previous.is_whitespace();
            steps = if may_be_group { steps.saturating_mul(count) } else { steps.saturating_add(count) };
        }
        previous = c;
    }
    steps.min(size_limit / STATE_BYTES)
}

/// Returns the greatest count in the text after a `{`, or 1 if there is none.
fn repetitions(text: &str) -> usize {
    let (mut greatest, mut count) = (1, 0usize);
    for c in text.chars().filter(|c| !c.is_whitespace()) {
        count = match (c, c.to_digit(10)) {
            (_, Some(digit)) => count.saturating_mul(10).saturating_add(digit as usize),
            (',', _) => 0,
            // With the flag `x`, digits may follow a comment.
            ('#', _) => return usize::MAX,
            _ => break,
        };
        greatest = greatest.max(count);
    }
    greatest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counted_repetitions_are_written_out() {
        for (pattern, expected) in [
            (r"order-\d+", 9..20),
            (r#"\{"id":5000\}"#, 13..20),
            ("[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{12}", 26..70),
            ("a.{1,900}b", 900..920),
            ("(a.{30}){30}", 900..1300),
            ("a{30}{30}", 900..1300),
            ("(?x)(a.{3 0}) {3 0}", 900..1500),
            ("(?x).{9#\n00}", 900..4097),
            ("((a{99}){99}){99}", 4096..4097),
        ] {
            let steps = steps_per_byte(pattern, 64 << 10);
            assert!(expected.contains(&steps), "{pattern}: {steps}");
        }
    }
}
