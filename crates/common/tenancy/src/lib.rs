//! Tenants: a prefix of names, its owners, and the rules for its topics.
//!
//! Pure. The metadata image holds the [`Tenants`], and the controller's commands ask each topic's [`Policy`].

pub mod api;
mod index;
mod policy;
mod rule;
mod tenant;

pub use index::{Tenants, as_table_name};
pub use policy::Policy;
pub use rule::{DEFAULT_PREFIX, PARTITIONS, PARTITIONS_TOTAL, REPLICAS, Rule, is_setting, show_rule};
pub use tenant::{DEAD_LETTER_PREFIX, DEFAULT_TENANT, Tenant, check_name, parse_member};
