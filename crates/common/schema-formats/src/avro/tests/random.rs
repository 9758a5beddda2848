//! Random schemas, in families of near relatives.
//!
//! Each decision is a hash of the family and of its place in the schema. A variant changes a few decisions and keeps
//! the rest. The generator is our own, because recorded results depend on its exact output.

use std::collections::HashSet;

use super::array;

/// A variant changes one decision in this many.
const MUTATION_INTERVAL: u64 = 32;
/// Number of named types in a family.
const SLOTS: u64 = 4;
const NAMES: [&str; 5] = ["A", "B", "C", "D", "map"];
const NAMESPACES: [&str; 5] = ["", "n", "n", "n", "m.x"];
const FIELDS: [&str; 4] = ["a", "b", "c", "d"];
const NUMBERS: [&str; 12] = [
    "1",
    "-0",
    "-0.0",
    "1.50",
    "1e2",
    "0.001",
    "0.00099",
    "9999999.5",
    "1e7",
    "-1.25E-10",
    "12345678.9",
    "5e300",
];

/// Combines two numbers into a pseudo-random one, with the finalizer of SplitMix64.
pub(super) fn mix(seed: u64, number: u64) -> u64 {
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(number).wrapping_add(1);
    state = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    state = (state ^ (state >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    state ^ (state >> 31)
}

pub(super) fn hash(seed: u64, text: &str) -> u64 {
    text.bytes().fold(seed, |state, byte| mix(state, byte.into()))
}

pub(super) fn schema(family: u64, variant: u64) -> String {
    let mut generator = Generator { family, variant, defined: HashSet::new() };
    let root = if generator.number(family, "root", 4) == 0 {
        generator.any(family, "", 0).0
    } else {
        generator.named(0, "").0
    };
    root.replace("},", "}, ")
}

/// The text of a type, and a valid default for it.
type Generated = (String, Option<&'static str>);

struct Generator {
    family: u64,
    variant: u64,
    defined: HashSet<String>,
}

impl Generator {
    fn number(&self, place: u64, decision: &str, below: u64) -> u64 {
        let common = hash(place, decision);
        let own = mix(common, self.variant);
        mix(if own.is_multiple_of(MUTATION_INTERVAL) { own } else { common }, below) % below
    }

    fn pick<T: Copy>(&self, place: u64, decision: &str, options: &[T]) -> T {
        options[self.number(place, decision, options.len() as u64) as usize]
    }

    /// Returns the members in one case of three.
    fn maybe(&self, place: u64, decision: &str, members: String) -> String {
        if self.number(place, decision, 3) == 0 { members } else { String::new() }
    }

    fn attributes(&self, place: u64) -> String {
        let number = self.pick(place, "number", &NUMBERS);
        self.maybe(place, "attribute", format!(r#","z":{{"y":[{number}],"x":null}},"é":"\u001f\/\n""#))
            + &self.maybe(place, "doc", r#","doc":"\"d\"""#.to_owned())
    }

    fn any(&mut self, place: u64, namespace: &str, depth: usize) -> Generated {
        if self.number(place, "union", 3) != 0 {
            return self.branch(place, namespace, depth, &mut HashSet::new()).unwrap();
        }
        let (mut taken, mut branches, mut default) = (HashSet::new(), Vec::new(), None);
        for number in 0..4 {
            if self.number(mix(place, number), "absent", 3) != 0
                && let Some((text, value)) = self.branch(mix(place, number), namespace, depth, &mut taken)
            {
                branches.push(text);
                // Java fails to check an object against a branch that is an enclosing record.
                default = value.filter(|value| *value != "{}").or(default);
            }
        }
        (array(branches), default)
    }

    /// Returns a type other than a union, unless its name is `taken`.
    fn branch(
        &mut self,
        place: u64,
        namespace: &str,
        depth: usize,
        taken: &mut HashSet<String>,
    ) -> Option<Generated> {
        let slot = self.number(place, "slot", SLOTS);
        let (own_namespace, name) = self.name(slot);
        // From inside a namespace, there is no reliable way to refer to a type that has none.
        let is_reachable = !own_namespace.is_empty() || namespace.is_empty() || !self.defined.contains(&name);
        match self.number(place, "kind", 8) {
            0..3 if is_reachable => taken.insert(name).then(|| self.named(slot, namespace)),
            3 if depth < 2 => {
                let (kind, member, default) =
                    self.pick(place, "container", &[("array", "items", "[]"), ("map", "values", "{}")]);
                taken.insert(kind.to_owned()).then(|| {
                    let inner = self.any(mix(place, 9), namespace, depth + 1).0;
                    (
                        format!(r#"{{"{member}":{inner}{},"type":"{kind}"}}"#, self.attributes(place)),
                        Some(default),
                    )
                })
            }
            _ => {
                let real = self.pick(place, "real", &[self.pick(place, "number", &NUMBERS), "2.5"]);
                let primitives = [
                    ("null", "null"),
                    ("boolean", "true"),
                    ("int", "-1"),
                    ("long", "9007199254740993"),
                    ("float", real),
                    ("double", real),
                    ("bytes", r#""\u00ff""#),
                    ("string", r#""""#),
                ];
                let (kind, default) = self.pick(place, "primitive", &primitives);
                let object = format!(r#"{{"type":"{kind}"{}}}"#, self.attributes(place));
                let text =
                    if self.number(place, "spelling", 3) == 0 { object } else { format!("\"{kind}\"") };
                taken.insert(kind.to_owned()).then_some((text, Some(default)))
            }
        }
    }

    /// Returns the namespace and the full name of a slot.
    fn name(&self, slot: u64) -> (&'static str, String) {
        let place = mix(self.family, slot + 100);
        let (namespace, name) =
            (self.pick(place, "namespace", &NAMESPACES), self.pick(place, "name", &NAMES));
        (
            namespace,
            if namespace.is_empty() { name.replace("map", "M") } else { format!("{namespace}.{name}") },
        )
    }

    fn named(&mut self, slot: u64, enclosing: &str) -> Generated {
        let place = mix(self.family, slot + 100);
        let (namespace, full_name) = self.name(slot);
        let simple = full_name.rsplit('.').next().unwrap();
        // Inside a record, Java resolves the record's own simple name to a namesake without a namespace.
        let is_ambiguous = simple == "map" || self.defined.contains(simple);
        let is_short = namespace == enclosing && !is_ambiguous && self.number(place, "short", 2) == 0;
        if !self.defined.insert(full_name.clone()) {
            return (format!("\"{}\"", if is_short { simple } else { &full_name }), None);
        }
        let name = match self.number(place, "qualified", 2) {
            _ if is_short => format!(r#""name":"{simple}""#),
            0 if !namespace.is_empty() => format!(r#""name":"{full_name}","namespace":"ignored""#),
            _ => format!(r#""namespace":"{namespace}","name":"{simple}""#),
        };
        let aliases = NAMES.iter().filter(|name| self.number(place, name, 2) == 0).map(|name| {
            format!("\"{}{name}\"", self.pick(hash(place, name), "prefix", &["", "", "n.", "m.x.", "."]))
        });
        let aliases = self.maybe(place, "aliases", format!(r#","aliases":{}"#, array(aliases)));
        let (body, default) = self.body(place, namespace, slot == 0);
        (format!("{{{name}{aliases}{},{body}}}", self.attributes(place)), default)
    }

    fn body(&mut self, place: u64, namespace: &str, is_record: bool) -> Generated {
        match self.number(place, "body", 5) {
            0 if !is_record => {
                let size = self.pick(place, "size", &[1, 2]);
                (
                    format!(r#""type":"fixed","size":{size}"#),
                    Some(if size == 1 { r#""x""# } else { r#""xx""# }),
                )
            }
            1 if !is_record => {
                let symbols = ["S", "T", "U", "V", "W"].into_iter();
                let symbols = symbols.filter(|symbol| *symbol == "U" || self.number(place, symbol, 2) == 0);
                let symbols = array(symbols.map(|symbol| format!("\"{symbol}\"")));
                let default = self.maybe(place, "default", r#","default":"U""#.to_owned());
                (format!(r#""type":"enum"{default},"symbols":{symbols}"#), Some(r#""U""#))
            }
            _ => {
                let fields: Vec<_> =
                    FIELDS.iter().filter_map(|name| self.field(hash(place, name), name, namespace)).collect();
                let keyword = self.pick(place, "keyword", &["record", "record", "record", "error"]);
                (format!(r#""fields":{},"type":"{keyword}""#, array(fields)), None)
            }
        }
    }

    fn field(&mut self, place: u64, name: &str, namespace: &str) -> Option<String> {
        let (name, alias) = match self.number(place, "field", 6) {
            0 | 1 => return None,
            2 => (format!("{name}2"), format!(r#","aliases":["z","{name}"]"#)),
            _ => (name.to_owned(), String::new()),
        };
        let (of, default) = self.any(mix(place, 0), namespace, 0);
        let default = default.filter(|_| self.number(place, "default", 2) == 0);
        let default = default.map_or(String::new(), |default| format!(r#","default":{default}"#));
        let order = self.pick(place, "order", &["ascending", "DESCENDING", "ignore"]);
        let order = self.maybe(place, "ordered", format!(r#","order":"{order}""#));
        Some(format!(r#"{{"type":{of}{}{alias}{order}{default},"name":"{name}"}}"#, self.attributes(place)))
    }
}
