//! The life cycle of everything that a mirror copies: which cluster owns it, and what follows from that. Pure.
//!
//! A topic's phase decides for all that belongs to the topic: its records, its settings, the ACLs that name it, and the groups' offsets in
//! it. Everything else belongs to the mirror as a whole, and follows the source for as long as any topic does.
//!
//! | | while the source owns it | promotion | failover | it returns to the source (failback, switchover, revert) |
//! |---|---|---|---|---|
//! | records | copied | must be complete | end where they are | the surplus is saved and truncated |
//! | group offsets | copied up to the recovery point | must be final | end at the recovery point | lowered to the log's end, then copied |
//! | group members | wait until the source has none | none may be behind in the source | may join | are removed |
//! | schema ids | issued by the source | continue | skip a gap | are the source's again |
//! | access rules, group settings | copied; see [`crate::objects`] | must be complete | stay as they are | adopted by the returning mirror |

use std::collections::BTreeSet;
use std::ops::Bound;

use metadata::{MetadataImage, Mirror, MirrorPhase, MirrorTopic};
use node::topics::SCHEMAS;
use security::acl::{PatternType, Permission, ResourceType};
use tenancy::DEAD_LETTER_PREFIX;

use crate::objects::{Content, Local, Object, Objects};
use crate::settings::MirrorSettings;

/// Limit for the ACLs that replace the source's patterns.
pub(crate) const NARROWED_MAX: usize = 100_000;

/// Returns whether the source owns the topic, so that this cluster follows it, or will once it is aligned or resumed.
pub(crate) fn follows(state: &MirrorTopic) -> bool {
    !state.is_excluded && (state.is_copying() || state.phase == MirrorPhase::Aligning)
}

/// Returns whether the topic is the registry's, and is failing over. The source may have issued schema ids that were not copied.
pub(crate) fn needs_id_gap(name: &str, state: &MirrorTopic) -> bool {
    name == SCHEMAS && state.phase == MirrorPhase::Stopping { is_planned: false }
}

/// Returns whether the local topic stopped mirroring after its counterpart in the source did. If each has been a copy of the other, only
/// the later stop says how much the logs have in common. For example, B stopped copying A at offset 100. A then copied B, and stopped at
/// offset 250. The logs agree up to 250.
pub(crate) fn has_stopped_later(here: &MirrorTopic, there: &MirrorTopic) -> bool {
    let since_ms = |state: &MirrorTopic| match state.phase {
        MirrorPhase::Stopped { since_ms, .. } => Some(since_ms),
        _ => None,
    };
    // The clocks decide only if neither knew of the other: for a topic from before format 5, or when both failed back at once.
    since_ms(here).is_some()
        && there.source_generation != here.generation
        && (here.source_generation == there.generation || since_ms(here) > since_ms(there))
}

/// Decides about access rules and group settings for one mirror.
pub(crate) struct Ownership<'a> {
    pub(crate) image: &'a MetadataImage,
    pub(crate) name: &'a str,
    pub(crate) mirror: &'a Mirror,
    pub(crate) settings: &'a MirrorSettings,
    /// The source mirrors this cluster in turn, as after a switchover of only some topics.
    pub(crate) is_mutual: bool,
}

impl<'a> Ownership<'a> {
    /// Returns whether the objects that belong to no topic follow the source. In a mutual pair they do not, because each cluster would
    /// restore what is deleted in the other.
    pub(crate) fn follows_as_a_whole(&self) -> bool {
        !self.mirror.is_ended && !self.is_mutual
    }

    /// Returns whether the source owns the object. The mirror leaves any other alone.
    pub(crate) fn follows(&self, object: &Object) -> bool {
        let state =
            topic_pattern(object).filter(|(_, is_prefix)| !is_prefix).and_then(|(name, _)| self.state(name));
        match object {
            _ if !self.settings.copies(object.kind()) => false,
            Object::GroupSetting { group, .. } if !self.settings.selects_group(group) => false,
            _ => state.map_or_else(|| self.follows_as_a_whole(), follows),
        }
    }

    pub(crate) fn local(&self) -> Local {
        Local::new(self.image, self.name, |own| self.narrow(own).unwrap_or_default())
    }

    fn state(&self, topic: &str) -> Option<&MirrorTopic> {
        let state = self.image.mirror_topic(self.image.topic(topic)?.id)?;
        (state.mirror == self.name).then_some(state)
    }

    /// Restricts the ACLs that allow access to topics to the mirrored ones, so that they do not open this cluster's own. A pattern that
    /// matches other names too is replaced by one ACL for each mirrored topic. An ACL that denies stays as it is.
    ///
    /// # Errors
    /// That takes too many ACLs.
    pub(crate) fn narrow(&self, objects: Objects) -> Result<Objects, String> {
        self.narrow_to(&self.topics(), objects)
    }

    /// Returns the names of the mirror's topics.
    pub(crate) fn topics(&self) -> BTreeSet<&'a str> {
        self.image.topics_of_mirror(self.name).map(|(topic, _)| &*topic.name).collect()
    }

    /// Returns the dead-letter prefixes of the tenants that are mirrored as a whole. An owner needs its ACL on that prefix to be an owner.
    fn dead_letter_prefixes(&self, objects: &Objects) -> BTreeSet<String> {
        let listed = objects
            .keys()
            .filter_map(|it| if let Object::Tenant { prefix, .. } = it { Some(prefix) } else { None });
        let all = listed.chain(self.image.tenants().iter().map(|tenant| &tenant.prefix));
        all.filter(|prefix| self.settings.selects_all_topics(prefix))
            .map(|prefix| format!("{DEAD_LETTER_PREFIX}{prefix}"))
            .collect()
    }

    /// Like [`Self::narrow`], for topics that need not exist yet.
    pub(crate) fn narrow_to(&self, topics: &BTreeSet<&str>, objects: Objects) -> Result<Objects, String> {
        if self.settings.selects_all_topics("") {
            return Ok(objects);
        }
        let dead_letters = self.dead_letter_prefixes(&objects);
        let (mut narrowed, limit) = (Objects::new(), objects.len() + NARROWED_MAX);
        for (object, content) in objects {
            // The owners of a tenant can grant access to every topic with its prefix. `screening` adds it again without them.
            if matches!(&object, Object::Tenant { prefix, .. } if !self.settings.selects_all_topics(prefix)) {
                continue;
            }
            let allows = object.principal(Permission::Allow).is_some();
            match topic_pattern(&object).filter(|_| allows) {
                Some((name, false)) if !topics.contains(name) && !self.settings.selects_topic(name) => {}
                Some((prefix, true))
                    if !self.settings.selects_all_topics(prefix) && !dead_letters.contains(prefix) =>
                {
                    let matching = with_prefix(topics, prefix);
                    narrowed.extend(matching.map(|topic| (for_topic(&object, topic), Content::Acl)));
                }
                _ => drop(narrowed.insert(object, content)),
            }
            if narrowed.len() > limit {
                return Err(format!(
                    "ACLs are not copied, because restricting their patterns to the mirrored topics takes over {NARROWED_MAX}; \
                     select the topics by prefix, as in topics=orders.*"
                ));
            }
        }
        Ok(narrowed)
    }
}

pub(crate) fn with_prefix<'a>(topics: &'a BTreeSet<&str>, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    let later = topics.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
    later.copied().take_while(move |topic| topic.starts_with(prefix))
}

/// Returns the [pattern](Object::pattern) of an ACL on topics.
pub(crate) fn topic_pattern(object: &Object) -> Option<(&str, bool)> {
    let Object::Acl { resource_type, .. } = object else { return None };
    object.pattern().filter(|_| *resource_type == ResourceType::Topic.code())
}

fn for_topic(acl: &Object, topic: &str) -> Object {
    let mut acl = acl.clone();
    if let Object::Acl { name, pattern_type, .. } = &mut acl {
        (*name, *pattern_type) = (topic.to_owned(), PatternType::Literal.code());
    }
    acl
}

#[cfg(test)]
mod tests {
    use metadata::MirrorKey;
    use model::{Offset, Uuid};
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;

    fn stopped(generation: i64, source_generation: i64, since_ms: i64) -> MirrorTopic {
        let phase = MirrorPhase::Stopped { is_planned: false, since_ms };
        MirrorTopic { generation, source_generation, phase, ..MirrorTopic::default() }
    }

    /// A name that ends in `+` is a prefix.
    fn acl(name: &str, permission: Permission) -> Object {
        let pattern = if name.ends_with('+') { PatternType::Prefixed } else { PatternType::Literal };
        Object::Acl {
            resource_type: ResourceType::Topic.code(),
            name: name.trim_end_matches('+').to_owned(),
            pattern_type: pattern.code(),
            principal: "User:a".to_owned(),
            host: "*".to_owned(),
            operation: 3,
            permission: permission.code(),
        }
    }

    /// The mirror copies `orders`, and has promoted `pay-eu`.
    fn with_ownership(pairs: &[(&str, &str)], test: impl FnOnce(Ownership<'_>)) {
        let mut image = MetadataImage::new("here");
        for (id, name, state) in [(1, "orders", MirrorTopic::default()), (2, "pay-eu", stopped(1, 0, 0))] {
            let topic_id = Uuid::from_u128(id << 64);
            let topic = TopicRecord { name: name.into(), topic_id, ..Default::default() };
            image.apply(&[topic.into(), MirrorKey::Topic(topic_id).set(&state)], Offset(0)).unwrap();
        }
        let stored = pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let (settings, mirror) = (&MirrorSettings::parse(&stored).unwrap(), &Mirror::default());
        test(Ownership { image: &image, name: "", mirror, settings, is_mutual: false });
    }

    #[test]
    fn generations_decide_the_later_stop_whatever_the_clocks_say() {
        let (first, second) = (stopped(5, 0, 900), stopped(8, 5, 100));
        assert!(has_stopped_later(&second, &first) && !has_stopped_later(&first, &second));
        assert!(has_stopped_later(&first, &stopped(8, 0, 100)));
    }

    #[test]
    fn an_acl_moves_with_its_topic() {
        with_ownership(&[], |ownership| {
            let names = ["orders", "pay-eu", "*"];
            assert_eq!(names.map(|it| ownership.follows(&acl(it, Permission::Allow))), [true, false, true]);
            let mutual = Ownership { is_mutual: true, ..ownership };
            assert_eq!(names.map(|it| mutual.follows(&acl(it, Permission::Allow))), [true, false, false]);
        });
    }

    #[test]
    fn an_acl_allows_only_mirrored_topics_and_denies_all_that_it_did() {
        let check = |pairs: &[(&str, &str)], name, permission, expected: &[&str]| {
            with_ownership(pairs, |ownership| {
                let narrowed = ownership.narrow([(acl(name, permission), Content::Acl)].into()).unwrap();
                let expected: Vec<_> = expected.iter().map(|name| acl(name, permission)).collect();
                assert_eq!(narrowed.into_keys().collect::<Vec<_>>(), expected, "{pairs:?} {name}");
            });
        };
        let (some, allow) = ([("topics", "orders,pay.*")], Permission::Allow);
        check(&[], "*", allow, &["*"]);
        check(&some, "*", allow, &["orders", "pay-eu"]);
        check(&some, "*", Permission::Deny, &["*"]);
        check(&some, "or+", allow, &["orders"]);
        check(&some, "pay-+", allow, &["pay-+"]);
        check(&some, "own", allow, &[]);
        check(&[("topics.exclude", "own")], "pay+", allow, &["pay+"]);
        check(&[("topics.exclude", ".*-test")], "pay+", allow, &["pay-eu"]);
    }
}
