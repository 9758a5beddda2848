//! Kafka's codes and names for the components of an ACL. The codes 0 (unknown) and 1 (any) occur only in
//! filters.

use std::fmt;

macro_rules! codes {
    ($(#[$doc:meta])* $name:ident { $($variant:ident = $code:literal, $constant:literal;)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        #[repr(i8)]
        pub enum $name { $($variant = $code,)+ }

        impl $name {
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            #[must_use]
            pub const fn from_code(code: i8) -> Option<Self> {
                match code {
                    $($code => Some(Self::$variant),)+
                    _ => None,
                }
            }

            /// Returns Kafka's code, as used on the wire and in records.
            #[must_use]
            pub const fn code(self) -> i8 {
                self as i8
            }

            /// Returns the name as `kafka-acls.sh` accepts it, such as `DescribeConfigs`.
            #[must_use]
            pub const fn title(self) -> &'static str {
                match self { $(Self::$variant => stringify!($variant),)+ }
            }

            /// Parses any of the spellings `DescribeConfigs`, `DESCRIBE_CONFIGS` and `describe-configs`.
            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                let name = name.replace(['_', '-'], "");
                Self::ALL.iter().copied().find(|one| one.title().eq_ignore_ascii_case(&name))
            }
        }

        /// Formats the name as `kafka-acls.sh` prints it, such as `DESCRIBE_CONFIGS`.
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(match self { $(Self::$variant => $constant,)+ })
            }
        }
    };
}

codes! {
    /// The type of resource that an ACL protects.
    ResourceType {
        Topic = 2, "TOPIC";
        Group = 3, "GROUP";
        Cluster = 4, "CLUSTER";
        TransactionalId = 5, "TRANSACTIONAL_ID";
        DelegationToken = 6, "DELEGATION_TOKEN";
        User = 7, "USER";
    }
}

codes! {
    /// How an ACL's resource name is matched.
    PatternType {
        Literal = 3, "LITERAL";
        Prefixed = 4, "PREFIXED";
    }
}

codes! {
    Permission {
        Deny = 2, "DENY";
        Allow = 3, "ALLOW";
    }
}

codes! {
    Operation {
        All = 2, "ALL";
        Read = 3, "READ";
        Write = 4, "WRITE";
        Create = 5, "CREATE";
        Delete = 6, "DELETE";
        Alter = 7, "ALTER";
        Describe = 8, "DESCRIBE";
        ClusterAction = 9, "CLUSTER_ACTION";
        DescribeConfigs = 10, "DESCRIBE_CONFIGS";
        AlterConfigs = 11, "ALTER_CONFIGS";
        IdempotentWrite = 12, "IDEMPOTENT_WRITE";
        CreateTokens = 13, "CREATE_TOKENS";
        DescribeTokens = 14, "DESCRIBE_TOKENS";
        TwoPhaseCommit = 15, "TWO_PHASE_COMMIT";
    }
}

impl Operation {
    /// Returns whether an ACL that allows `self` also allows `wanted`. A DENY ACL does not extend to implied
    /// operations, except for `All`.
    #[must_use]
    pub const fn implies(self, wanted: Self) -> bool {
        self as i8 == wanted as i8
            || matches!(
                (self, wanted),
                (Self::All, _)
                    | (Self::Read | Self::Write | Self::Delete | Self::Alter, Self::Describe)
                    | (Self::AlterConfigs, Self::DescribeConfigs)
            )
    }
}

impl ResourceType {
    /// Returns the operations that apply to this resource type. Responses that report a client's authorized
    /// operations check each of them.
    #[must_use]
    pub const fn operations(self) -> &'static [Operation] {
        use Operation as Op;
        match self {
            Self::Topic => &[
                Op::Read,
                Op::Write,
                Op::Create,
                Op::Describe,
                Op::Delete,
                Op::Alter,
                Op::DescribeConfigs,
                Op::AlterConfigs,
            ],
            Self::Group => &[Op::Read, Op::Describe, Op::Delete, Op::DescribeConfigs, Op::AlterConfigs],
            Self::Cluster => &[
                Op::Create,
                Op::ClusterAction,
                Op::DescribeConfigs,
                Op::AlterConfigs,
                Op::IdempotentWrite,
                Op::Alter,
                Op::Describe,
            ],
            Self::TransactionalId => &[Op::Describe, Op::Write, Op::TwoPhaseCommit],
            Self::DelegationToken => &[Op::Describe],
            Self::User => &[Op::CreateTokens, Op::DescribeTokens],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_understood_in_the_spellings_of_kafkas_tools() {
        for operation in Operation::ALL {
            assert_eq!(Operation::from_name(operation.title()), Some(*operation));
            assert_eq!(Operation::from_name(&operation.to_string()), Some(*operation));
            assert_eq!(Operation::from_code(operation.code()), Some(*operation));
        }
        assert_eq!(ResourceType::from_name("transactional-id"), Some(ResourceType::TransactionalId));
        assert_eq!((Operation::from_name("any"), Operation::from_code(1)), (None, None));
    }
}
