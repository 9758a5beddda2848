//! Translates the parts of Java's regular expressions that `regex` lacks or reads differently.

/// Java's `\p{…}` names of ASCII classes. In lower case, they are the POSIX names.
const ASCII_CLASSES: [&str; 13] = [
    "Lower", "Upper", "ASCII", "Alpha", "Digit", "Alnum", "Punct", "Graph", "Print", "Blank", "Cntrl",
    "XDigit", "Space",
];

/// Expands `\Q…\E`, and restricts `\w`, `\d`, `\s` and the POSIX classes to ASCII.
pub(super) fn translate(pattern: &str) -> String {
    let mut translated = String::new();
    let mut rest = pattern;
    while let Some((before, escaped)) = rest.split_once('\\') {
        translated.push_str(before);
        let mut characters = escaped.chars();
        let Some(letter) = characters.next() else { return translated + "\\" };
        rest = characters.as_str();
        let class = |name: &str| format!("[[:{}{name}:]]", if letter.is_uppercase() { "^" } else { "" });
        let braced = rest.strip_prefix('{').and_then(|rest| rest.split_once('}'));
        translated += &match (letter, braced) {
            ('Q', _) => {
                let (literal, after) = rest.split_once("\\E").unwrap_or((rest, ""));
                rest = after;
                regex::escape(literal)
            }
            ('p' | 'P', Some((name, after))) if ASCII_CLASSES.contains(&name) => {
                rest = after;
                class(&name.to_lowercase())
            }
            ('w' | 'W', _) => class("word"),
            ('d' | 'D', _) => class("digit"),
            ('s' | 'S', _) => class("space"),
            // These are word boundaries in `regex`.
            ('<' | '>', _) => letter.to_string(),
            _ => format!("\\{letter}"),
        };
    }
    translated + rest
}
