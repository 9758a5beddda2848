//! Finds line break opportunities as `java.text.BreakIterator` does for English text.
//!
//! ```text
//! word = opening* core (dashes | closing*) spaces
//! core = characters | a number with . and , in it
//! ```

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// Nothing yet, or only opening characters: `(`, `"`, `$`.
    Opening,
    /// Leading dashes, which are a sign if a digit follows.
    Sign,
    Core,
    /// A core of only digits, which may continue with a point or comma.
    Number,
    /// A number with a point or comma in it.
    Fraction,
    Dashes,
    Closing,
    Spaces,
    /// After a tab there is always a break.
    Tab,
}

/// Splits a line at its break opportunities. Each part includes its trailing spaces.
pub(super) fn words(line: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let (mut start, mut state) = (0, State::Opening);
    for (index, character) in line.char_indices() {
        let follows = &line[index + character.len_utf8()..];
        state = match next(state, character, follows) {
            Some(state) => state,
            None => {
                words.push(&line[start..index]);
                start = index;
                next(State::Opening, character, follows).unwrap_or(State::Core)
            }
        };
    }
    if start < line.len() {
        words.push(&line[start..]);
    }
    words
}

/// Returns the state after `character`, or `None` if the line may break before it.
fn next(state: State, character: char, follows: &str) -> Option<State> {
    use State as S;
    if state == S::Tab {
        return None;
    }
    let is_digit = |character: char| character.is_ascii_digit();
    let is_open = state == S::Opening;
    let ends = matches!(state, S::Dashes | S::Closing | S::Spaces);
    match character {
        '\t' => Some(S::Tab),
        ' ' => Some(S::Spaces),
        _ if state == S::Spaces => None,
        '\'' | '$' => {
            Some(if matches!(state, S::Core | S::Number | S::Fraction) { S::Core } else { S::Opening })
        }
        // The number after a sign may be in brackets.
        '(' | '[' | '{' if state == S::Sign => {
            follows.trim_start_matches(['(', '[', '{']).starts_with(is_digit).then_some(S::Sign)
        }
        '(' | '[' | '{' => is_open.then_some(S::Opening),
        '"' if is_open => Some(S::Opening),
        '-' => match state {
            S::Opening | S::Sign => Some(S::Sign),
            S::Closing => None,
            _ => Some(S::Dashes),
        },
        '.' | ',' if follows.starts_with(is_digit) && matches!(state, S::Number | S::Fraction) => {
            Some(S::Fraction)
        }
        '!' | '"' | '%' | ')' | ',' | '.' | ':' | ';' | '?' | ']' | '}' => {
            (!matches!(state, S::Dashes | S::Sign)).then_some(S::Closing)
        }
        _ if ends => None,
        // Text after a signed number starts a new word.
        '0'..='9' if state == S::Sign => Some(S::Fraction),
        '0'..='9' if state == S::Opening => Some(S::Number),
        '0'..='9' => Some(state),
        _ => (!matches!(state, S::Sign | S::Fraction)).then_some(S::Core),
    }
}

#[test]
fn lines_break_where_java_breaks_them() {
    for line in [
        "k1=v1,|k2=|[v1,|v2],|k3",
        "localhost:|9092 |--|describe",
        "1,2 |3.4 |a1,|2 |-3.5 |0-|3",
        "(\"a\") |'b' |\"c\",\"|d\" |don't-|do",
        "\t|[{\"topic\":\"|foo\"},|{\"topic\":|1}]",
        "(bytes/sec). |5-|,|x |a_b",
        "topic4:|5-|,|topic5:|-3|>",
        "a)|-([0-|9]) |a)|-|(b",
    ] {
        let whole = line.replace('|', "");
        assert_eq!(words(&whole).join("|"), line);
    }
}
