//! The keywords of objects and arrays.

use std::collections::HashMap;

use serde_json::{Map, Value};

use super::{At, Evaluated, Match, Outcome, Walk};
use crate::json_schema::assertions;
use crate::json_schema::failure::Reason;
use crate::json_schema::graph::{ArrayKeywords, NodeId, ObjectKeywords};

/// Returns the cost of finding a name in a map.
fn lookup_steps(name: &str) -> usize {
    1 + name.len() / 64
}

fn mark(evaluated: &mut Evaluated<'_>, index: usize) {
    if let Some(evaluated) = evaluated {
        evaluated[index] = true;
    }
}

impl<'a> Walk<'a> {
    pub(super) fn check_object(
        &mut self,
        at: At<'a>,
        keywords: &'a ObjectKeywords,
        members: &'a Map<String, Value>,
        mut evaluated: Evaluated<'_>,
    ) -> Outcome {
        self.check_names(at, keywords, members)?;
        for (index, (name, value)) in members.iter().enumerate() {
            self.charge(lookup_steps(name))?;
            let (mut schemas, may_match) = self.matching_patterns(keywords, name)?;
            if may_match {
                mark(&mut evaluated, index);
            }
            let declared = keywords.properties.get(name).copied();
            let first = declared.or_else(|| schemas.pop()).or(keywords.additional.filter(|_| !may_match));
            for schema in first.into_iter().chain(schemas) {
                self.apply(at.child(schema, value), None)?;
                mark(&mut evaluated, index);
            }
        }
        for (name, &schema) in &keywords.dependent_schemas {
            if self.has(members, name)? {
                self.apply(at.with(schema), evaluated.as_deref_mut())?;
            }
        }
        Ok(())
    }

    fn has(&mut self, members: &Map<String, Value>, name: &str) -> Outcome<bool> {
        self.charge(lookup_steps(name)).map(|()| members.contains_key(name))
    }

    /// Returns the subschemas whose patterns match a name, and whether an unsupported pattern may match it too.
    fn matching_patterns(&mut self, keywords: &ObjectKeywords, name: &str) -> Outcome<(Vec<NodeId>, bool)> {
        let (mut schemas, mut may_match) = (Vec::new(), false);
        for &(pattern, schema) in &keywords.pattern_properties {
            match self.search(pattern, name)? {
                Match::Yes => schemas.push(schema),
                Match::Maybe => may_match = true,
                Match::No => {}
            }
        }
        Ok((schemas, may_match))
    }

    fn check_names(
        &mut self,
        at: At<'a>,
        keywords: &'a ObjectKeywords,
        members: &'a Map<String, Value>,
    ) -> Outcome {
        for name in &keywords.required {
            if !self.has(members, name)? {
                return self.fail(at, Reason::Missing(name));
            }
        }
        for (because_of, names) in &keywords.dependent_required {
            if self.has(members, because_of)? {
                for name in names {
                    if !self.has(members, name)? {
                        return self.fail(at, Reason::MissingDependent { name, because_of });
                    }
                }
            }
        }
        let Some(schema) = keywords.names else { return Ok(()) };
        for name in members.keys() {
            if !self.accepts_name(schema, name)? {
                return self.fail(at.with(schema), Reason::PropertyName(name));
            }
        }
        Ok(())
    }

    /// Validates a name in a separate walk, because the cache must not keep the address of a temporary value.
    fn accepts_name(&mut self, node: NodeId, name: &str) -> Outcome<bool> {
        self.charge(2 + lookup_steps(name) + self.scope.len() / 64)?;
        let value = &Value::from(name);
        let mut walk = Walk::new(self.graph, self.steps_left, self.scope.clone());
        let outcome = walk.attempt(At { node, value, level: 0 }, None);
        self.steps_left = walk.steps_left;
        self.is_uncertain |= walk.is_uncertain;
        outcome.map(|found| found != Match::No).map_err(|_| self.give_up(walk.obstacle))
    }

    pub(super) fn check_array(
        &mut self,
        at: At<'a>,
        keywords: &ArrayKeywords,
        items: &'a [Value],
        mut evaluated: Evaluated<'_>,
    ) -> Outcome {
        for (index, item) in items.iter().enumerate() {
            let schema = keywords.tuple.get(index).copied().or(keywords.items).or(keywords.additional);
            let Some(schema) = schema else { break };
            self.apply(at.child(schema, item), None)?;
            mark(&mut evaluated, index);
        }
        if let Some(contains) = &keywords.contains {
            let (mut count, mut possible_count) = (0, 0);
            for (index, item) in items.iter().enumerate() {
                let found = self.attempt(at.child(contains.schema, item), None)?;
                count += usize::from(found == Match::Yes);
                possible_count += usize::from(found != Match::No);
                if found != Match::No && contains.evaluates {
                    mark(&mut evaluated, index);
                }
            }
            if possible_count < contains.count_min || count > contains.count_max {
                return self.fail(at, Reason::Contains(count));
            }
        }
        if keywords.is_unique { self.check_unique(at, items) } else { Ok(()) }
    }

    /// Checks `uniqueItems` in linear time.
    fn check_unique(&mut self, at: At<'a>, items: &[Value]) -> Outcome {
        let mut seen = HashMap::new();
        for (index, item) in items.iter().enumerate() {
            let key = assertions::key(item, usize::MAX).unwrap_or_default();
            self.charge(2 + key.len() / 16)?;
            if let Some(first) = seen.insert(key, index) {
                return self.fail(at, Reason::Duplicate(first, index));
            }
        }
        Ok(())
    }

    /// Applies a subschema, then `unevaluated` to the members or items that none of its keywords evaluated.
    pub(super) fn apply_with_unevaluated(
        &mut self,
        at: At<'a>,
        unevaluated: NodeId,
        outer: Evaluated<'_>,
    ) -> Outcome {
        let (members, items) = (at.value.as_object(), at.value.as_array());
        let count = members.map_or(0, Map::len) + items.map_or(0, Vec::len);
        self.charge(1 + count / 8)?;
        let mut evaluated = vec![false; count];
        self.apply_subschemas(at, Some(&mut evaluated))?;
        let children = members.into_iter().flat_map(Map::values).chain(items.into_iter().flatten());
        for (child, is_evaluated) in children.zip(evaluated) {
            if !is_evaluated {
                self.apply(at.child(unevaluated, child), None)?;
            }
        }
        if let Some(outer) = outer {
            outer.fill(true);
        }
        Ok(())
    }
}
