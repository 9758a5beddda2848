//! A schema's rules. They run in clients; the registry only stores them.

use std::collections::{BTreeMap, BTreeSet};

use md5::{Digest as _, Md5};

use crate::error::{Error, Quoted, code};
use crate::json::{Members, Object, ToJson};

/// The name of each list of rules, and the modes that its rules may have.
const LISTS: [(&str, [&str; 3]); 3] = [
    ("migrationRules", ["UPGRADE", "DOWNGRADE", "UPDOWN"]),
    ("domainRules", ["WRITE", "READ", "WRITEREAD"]),
    ("encodingRules", ["WRITE", "READ", "WRITEREAD"]),
];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RuleSet {
    /// In the order of [`LISTS`].
    lists: [Vec<Rule>; 3],
    enable_at: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Rule {
    name: String,
    doc: Option<String>,
    kind: String,
    mode: String,
    /// The member `type`, which selects the client's executor.
    executor: Option<String>,
    tags: BTreeSet<String>,
    params: BTreeMap<String, String>,
    expr: Option<String>,
    on_success: Option<String>,
    on_failure: Option<String>,
    disabled: bool,
}

impl RuleSet {
    pub(crate) fn read(members: &Members<'_>) -> Result<Self, Error> {
        let [migration, domain, encoding] = LISTS.map(|(name, _)| members.objects(name, Rule::read));
        Ok(Self { lists: [migration?, domain?, encoding?], enable_at: members.text("enableAt")? })
    }

    /// Checks a rule set from a request.
    pub(crate) fn validate(&self) -> Result<(), Error> {
        for ((list, modes), rules) in LISTS.iter().zip(&self.lists) {
            let mut names = BTreeSet::new();
            for rule in rules {
                let problem = if rule.name.is_empty() {
                    "has no name".to_owned()
                } else if !names.insert(&rule.name) {
                    "appears twice: give each rule its own name".to_owned()
                } else if rule.executor.as_deref().is_none_or(str::is_empty) {
                    "has no type: set one, such as CEL".to_owned()
                } else if !matches!(rule.kind.as_str(), "TRANSFORM" | "CONDITION") {
                    format!("has the kind {}: use TRANSFORM or CONDITION", Quoted(&rule.kind))
                } else if !modes.contains(&rule.mode.as_str()) {
                    format!("has the mode {}: use one of {}", Quoted(&rule.mode), modes.join(", "))
                } else {
                    continue;
                };
                let message = format!("the rule {} in {list} {problem}", Quoted(&rule.name));
                return Err(Error::new(code::INVALID_RULE_SET, message));
            }
        }
        Ok(())
    }

    /// Appends the rules of `other`. They replace rules of the same name.
    pub(crate) fn merge(&mut self, other: &Self) {
        for (rules, added) in self.lists.iter_mut().zip(&other.lists) {
            let names: BTreeSet<_> = added.iter().map(|rule| &rule.name).collect();
            rules.retain(|rule| !names.contains(&rule.name));
            rules.extend_from_slice(added);
        }
        self.enable_at = other.enable_at.clone().or(self.enable_at.take());
    }

    pub(crate) fn has_type(&self, name: &str) -> bool {
        self.lists.iter().flatten().any(|rule| rule.executor.as_deref() == Some(name))
    }

    pub(super) fn hash(&self, hash: &mut Md5) {
        for rule in self.lists.iter().flatten() {
            let head = [
                Some(&rule.name),
                rule.doc.as_ref(),
                Some(&rule.kind),
                Some(&rule.mode),
                rule.executor.as_ref(),
            ];
            let params = rule.params.iter().flat_map(|(name, value)| [name, value]);
            let tail = [&rule.expr, &rule.on_success, &rule.on_failure].into_iter().flatten();
            head.into_iter()
                .flatten()
                .chain(&rule.tags)
                .chain(params)
                .chain(tail)
                .for_each(|text| hash.update(text));
            if rule.disabled {
                hash.update([1]);
            }
        }
        hash.update(self.enable_at.as_deref().unwrap_or_default());
    }
}

impl ToJson for RuleSet {
    fn write_json(&self, out: &mut Vec<u8>) {
        let lists = LISTS.iter().zip(&self.lists);
        let object = lists.fold(Object::new(), |object, ((name, _), rules)| object.non_empty(name, rules));
        object.optional("enableAt", self.enable_at.as_ref()).write_json(out);
    }
}

impl Rule {
    fn read(members: &Members<'_>) -> Result<Self, Error> {
        Ok(Self {
            name: members.text("name")?.unwrap_or_default(),
            doc: members.text("doc")?,
            kind: members.text("kind")?.unwrap_or_else(|| "TRANSFORM".to_owned()),
            mode: members.text("mode")?.unwrap_or_else(|| "WRITEREAD".to_owned()),
            executor: members.text("type")?,
            tags: members.text_set("tags")?,
            params: members.text_map("params")?,
            expr: members.text("expr")?,
            on_success: members.text("onSuccess")?,
            on_failure: members.text("onFailure")?,
            disabled: members.flag("disabled")?.unwrap_or(false),
        })
    }
}

impl ToJson for Rule {
    fn write_json(&self, out: &mut Vec<u8>) {
        Object::new()
            .with("name", &self.name)
            .optional("doc", self.doc.as_ref())
            .with("kind", &self.kind)
            .with("mode", &self.mode)
            .optional("type", self.executor.as_ref())
            .non_empty("tags", &self.tags)
            .non_empty("params", &self.params)
            .optional("expr", self.expr.as_ref())
            .optional("onSuccess", self.on_success.as_ref())
            .optional("onFailure", self.on_failure.as_ref())
            .with("disabled", &self.disabled)
            .write_json(out);
    }
}
