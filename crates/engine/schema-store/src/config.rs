//! The config and the mode of a subject or context.

use schema_formats::Policy;

use crate::content::{Metadata, RuleSet, merged};
use crate::error::{Error, Quoted, code};
use crate::json::{Members, Object};

/// The settings of a scope. `None` means the server's default, and not the value of an enclosing scope.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Config {
    pub(crate) level: Option<Level>,
    pub(crate) policy: Option<Policy>,
    /// A metadata property. Only versions with the same value of it are compared.
    pub(crate) group: Option<String>,
    /// The subject that this one stands for.
    pub(crate) alias: Option<String>,
    pub(crate) normalize: Option<bool>,
    /// Stored for Confluent's server, and without effect here.
    validate_fields: Option<bool>,
    pub(crate) validate_new_schemas: Option<bool>,
    pub(crate) validate_rules: Option<bool>,
    default_metadata: Option<Metadata>,
    override_metadata: Option<Metadata>,
    default_rule_set: Option<RuleSet>,
    override_rule_set: Option<RuleSet>,
}

impl Config {
    /// Reads a request's body or a record's value. They differ in the name of the level.
    pub(crate) fn read(members: &Members<'_>) -> Result<Self, Error> {
        let level = members.text("compatibility")?.or(members.text("compatibilityLevel")?);
        let policy = members.text("compatibilityPolicy")?;
        let policies = [Policy::Strict, Policy::Lenient];
        let invalid = |message| Error::new(code::INVALID_LEVEL, message);
        let level = level.map(|name| by_name("compatibility level", &name, &Level::ALL, Level::name));
        let policy = policy.map(|name| by_name("compatibility policy", &name, &policies, policy_name));
        Ok(Self {
            level: level.transpose().map_err(invalid)?,
            policy: policy.transpose().map_err(invalid)?,
            group: members.text("compatibilityGroup")?,
            alias: members.text("alias")?,
            normalize: members.flag("normalize")?,
            validate_fields: members.flag("validateFields")?,
            validate_new_schemas: members.flag("validateNewSchemas")?,
            validate_rules: members.flag("validateRules")?,
            default_metadata: members.object("defaultMetadata", Metadata::read)?,
            override_metadata: members.object("overrideMetadata", Metadata::read)?,
            default_rule_set: members.object("defaultRuleSet", RuleSet::read)?,
            override_rule_set: members.object("overrideRuleSet", RuleSet::read)?,
        })
    }

    /// Adds the members that are set, with the level under the name `level_member`.
    pub(crate) fn write(&self, object: Object, level_member: &str) -> Object {
        object
            .optional("alias", self.alias.as_ref())
            .optional("normalize", self.normalize.as_ref())
            .optional("validateFields", self.validate_fields.as_ref())
            .optional("validateNewSchemas", self.validate_new_schemas.as_ref())
            .optional("validateRules", self.validate_rules.as_ref())
            .optional(level_member, self.level.map(Level::name))
            .optional("compatibilityPolicy", self.policy.map(policy_name))
            .optional("compatibilityGroup", self.group.as_ref())
            .optional("defaultMetadata", self.default_metadata.as_ref())
            .optional("overrideMetadata", self.override_metadata.as_ref())
            .optional("defaultRuleSet", self.default_rule_set.as_ref())
            .optional("overrideRuleSet", self.override_rule_set.as_ref())
    }

    /// Returns this config without the members that a request's body sets to `null`.
    pub(crate) fn without_nulls_of(self, body: &Members<'_>) -> Self {
        let stays = |name| !body.is_null(name);
        Self {
            level: self.level.filter(|_| stays("compatibility")),
            policy: self.policy.filter(|_| stays("compatibilityPolicy")),
            group: self.group.filter(|_| stays("compatibilityGroup")),
            alias: self.alias.filter(|_| stays("alias")),
            normalize: self.normalize.filter(|_| stays("normalize")),
            validate_fields: self.validate_fields.filter(|_| stays("validateFields")),
            validate_new_schemas: self.validate_new_schemas.filter(|_| stays("validateNewSchemas")),
            validate_rules: self.validate_rules.filter(|_| stays("validateRules")),
            default_metadata: self.default_metadata.filter(|_| stays("defaultMetadata")),
            override_metadata: self.override_metadata.filter(|_| stays("overrideMetadata")),
            default_rule_set: self.default_rule_set.filter(|_| stays("defaultRuleSet")),
            override_rule_set: self.override_rule_set.filter(|_| stays("overrideRuleSet")),
        }
    }

    /// Returns this config with the members that `update` sets. An empty alias or group removes it.
    pub(crate) fn updated(self, update: Self) -> Self {
        Self {
            level: update.level.or(self.level),
            policy: update.policy.or(self.policy),
            group: update.group.or(self.group).filter(|group| !group.is_empty()),
            alias: update.alias.or(self.alias).filter(|alias| !alias.is_empty()),
            normalize: update.normalize.or(self.normalize),
            validate_fields: update.validate_fields.or(self.validate_fields),
            validate_new_schemas: update.validate_new_schemas.or(self.validate_new_schemas),
            validate_rules: update.validate_rules.or(self.validate_rules),
            default_metadata: update.default_metadata.or(self.default_metadata),
            override_metadata: update.override_metadata.or(self.override_metadata),
            default_rule_set: update.default_rule_set.or(self.default_rule_set),
            override_rule_set: update.override_rule_set.or(self.override_rule_set),
        }
    }

    pub(crate) fn validate_rule_sets(&self) -> Result<(), Error> {
        self.default_rule_set.iter().chain(&self.override_rule_set).try_for_each(RuleSet::validate)
    }

    /// Returns the metadata that is stored for a schema that has `own`.
    pub(crate) fn metadata_for(&self, own: Option<&Metadata>) -> Option<Metadata> {
        merged([self.default_metadata.as_ref(), own, self.override_metadata.as_ref()], Metadata::merge)
    }

    /// Returns the rule set that is stored for a schema that has `own`.
    pub(crate) fn rule_set_for(&self, own: Option<&RuleSet>) -> Option<RuleSet> {
        merged([self.default_rule_set.as_ref(), own, self.override_rule_set.as_ref()], RuleSet::merge)
    }
}

/// A compatibility level.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Level {
    None,
    #[default]
    Backward,
    BackwardTransitive,
    Forward,
    ForwardTransitive,
    Full,
    FullTransitive,
}

impl Level {
    const ALL: [Self; 7] = [
        Self::None,
        Self::Backward,
        Self::BackwardTransitive,
        Self::Forward,
        Self::ForwardTransitive,
        Self::Full,
        Self::FullTransitive,
    ];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::None => "NONE",
            Self::Backward => "BACKWARD",
            Self::BackwardTransitive => "BACKWARD_TRANSITIVE",
            Self::Forward => "FORWARD",
            Self::ForwardTransitive => "FORWARD_TRANSITIVE",
            Self::Full => "FULL",
            Self::FullTransitive => "FULL_TRANSITIVE",
        }
    }

    /// Returns whether the new schema must read old data.
    pub(crate) fn is_backward(self) -> bool {
        !matches!(self, Self::None | Self::Forward | Self::ForwardTransitive)
    }

    /// Returns whether old schemas must read new data.
    pub(crate) fn is_forward(self) -> bool {
        !matches!(self, Self::None | Self::Backward | Self::BackwardTransitive)
    }

    pub(crate) fn is_transitive(self) -> bool {
        matches!(self, Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Mode {
    #[default]
    ReadWrite,
    ReadOnly,
    /// Read-only, even for enclosed scopes that have a mode of their own.
    ReadOnlyOverride,
    Import,
    /// Behaves like `Import`. Only Confluent's server sets it.
    Forward,
}

impl Mode {
    pub(crate) const SETTABLE: &[Self] =
        &[Self::ReadWrite, Self::ReadOnly, Self::ReadOnlyOverride, Self::Import];
    pub(crate) const ALL: &[Self] =
        &[Self::ReadWrite, Self::ReadOnly, Self::ReadOnlyOverride, Self::Import, Self::Forward];

    pub(crate) fn read(members: &Members<'_>, choices: &[Self]) -> Result<Self, Error> {
        let name = members.text("mode")?.unwrap_or_default();
        by_name("mode", &name, choices, Self::name).map_err(|message| Error::new(code::INVALID_MODE, message))
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::ReadWrite => "READWRITE",
            Self::ReadOnly => "READONLY",
            Self::ReadOnlyOverride => "READONLY_OVERRIDE",
            Self::Import => "IMPORT",
            Self::Forward => "FORWARD",
        }
    }

    pub(crate) fn is_read_only(self) -> bool {
        matches!(self, Self::ReadOnly | Self::ReadOnlyOverride)
    }

    pub(crate) fn is_import(self) -> bool {
        matches!(self, Self::Import | Self::Forward)
    }
}

fn policy_name(policy: Policy) -> &'static str {
    match policy {
        Policy::Strict => "STRICT",
        Policy::Lenient => "LENIENT",
    }
}

fn by_name<T: Copy>(what: &str, text: &str, choices: &[T], name: fn(T) -> &'static str) -> Result<T, String> {
    choices.iter().copied().find(|choice| name(*choice).eq_ignore_ascii_case(text)).ok_or_else(|| {
        let names: Vec<_> = choices.iter().copied().map(name).collect();
        format!("Invalid {what} {}: use one of {}", Quoted(text), names.join(", "))
    })
}
