//! Reads and checks the keywords of one subschema. Unknown keywords, and those of later drafts, are ignored.

use std::collections::BTreeSet;

use super::assertions::{Assertion, Measure, Relation};
use super::formats;
use super::graph::{
    Applicators, ArrayKeywords, BOUNDS, Bound, Contains, NodeId, ObjectKeywords, Type, path_segment,
};
use super::loader::{Loader, Subschema};
use super::number::{self, Decimal};
use super::pattern::PatternId;
use super::pattern_syntax;
use super::resolver::Draft;
use crate::json::Json;

/// A keyword and its value.
type Member<'a> = (&'a str, &'a Json);

fn first_draft(keyword: &str) -> Draft {
    match keyword {
        "const" | "contains" | "propertyNames" => Draft::V6,
        "if" | "then" | "else" => Draft::V7,
        "$recursiveRef" | "dependentRequired" | "dependentSchemas" | "minContains" | "maxContains" => {
            Draft::V2019
        }
        "unevaluatedItems" | "unevaluatedProperties" => Draft::V2019,
        "$dynamicRef" | "prefixItems" => Draft::V2020,
        _ => Draft::V4,
    }
}

fn implied_type(keyword: &str) -> Option<Type> {
    match keyword {
        "multipleOf" => Some(Type::Number),
        "pattern" | "format" => Some(Type::String),
        "items" | "prefixItems" | "additionalItems" | "uniqueItems" | "contains" => Some(Type::Array),
        "properties" | "patternProperties" | "additionalProperties" | "propertyNames" => Some(Type::Object),
        "required" | "dependencies" | "dependentRequired" | "dependentSchemas" => Some(Type::Object),
        _ => BOUNDS.iter().find(|bound| bound.keyword == keyword).map(|bound| bound.applies_to),
    }
}

impl<'a> Loader<'a> {
    pub(super) fn read_keywords(&mut self, at: Subschema<'a>) {
        let members = match at.json {
            Json::Object(members) => members,
            Json::Bool(accepts) => return self.node(at).is_false = !accepts,
            other => return self.invalid(at, "the schema", other, "an object, true or false"),
        };
        // Before draft 2019-09, `$ref` replaces the other keywords.
        let is_replaced =
            at.draft < Draft::V2019 && at.json.get("$ref").is_some_and(|it| it.as_str().is_some());
        for (keyword, value) in members {
            let member = (keyword.as_str(), value);
            self.read_annotation(at, member);
            if at.draft < first_draft(keyword) || (is_replaced && keyword != "$ref") {
                continue;
            }
            if let Some(implied) =
                implied_type(keyword).filter(|it| !self.node(at).implied_types.contains(it))
            {
                self.node(at).implied_types.push(implied);
            }
            self.read_assertion(at, member);
            self.read_applicator(at, member);
            self.read_object_keyword(at, member);
            self.read_array_keyword(at, member);
        }
    }

    fn read_annotation(&mut self, at: Subschema<'a>, member: Member<'a>) {
        match member.0 {
            "default" => self.node(at).has_default = true,
            "title" => self.node(at).connect = self.text(at, member).and_then(crate::connect::Logical::named),
            "description" | "$schema" | "$id" => _ = self.text(at, member),
            // Unused definitions are loaded only to check them.
            "definitions" | "$defs" if at.is_checked => drop(self.named_schemas(at, member)),
            _ => {}
        }
    }

    fn read_assertion(&mut self, at: Subschema<'a>, member: Member<'a>) {
        let (keyword, value) = member;
        match keyword {
            "type" => self.read_type(at, value),
            "enum" => {
                let Some(values) = self.expect(at, member, value.as_array(), "an array") else { return };
                self.node(at).values = Some(values.iter().map(number::canonical_text).collect());
                self.assert(at, Assertion::one_of(values));
            }
            "const" => {
                self.node(at).constant = Some(number::canonical_text(value));
                self.assert(at, Assertion::one_of(std::slice::from_ref(value)));
            }
            "multipleOf" => {
                let divisor = Decimal::new(value).filter(Decimal::is_positive);
                let Some(divisor) = self.expect(at, member, divisor, "a number above 0") else { return };
                self.assert(at, Assertion::multiple_of(&divisor));
                self.node(at).multiple_of = Some(divisor);
            }
            "pattern" => self.node(at).pattern = self.text(at, member).map(|it| self.checked_pattern(at, it)),
            // Since draft 2019-09 a format is only an annotation.
            "format" => {
                if let Some(format) = self.text(at, member).and_then(formats::find)
                    && at.draft < Draft::V2019
                {
                    self.assert(at, Assertion::Format(format));
                }
            }
            _ => {
                if let Some(bound) = BOUNDS.iter().find(|bound| bound.keyword == keyword) {
                    self.read_bound(at, bound, value);
                }
            }
        }
    }

    fn read_type(&mut self, at: Subschema<'a>, value: &'a Json) {
        const EXPECTED: &str = "null, boolean, integer, number, string, array or object, or a list of these";
        let names = value.as_array().filter(|names| !names.is_empty()).unwrap_or(std::slice::from_ref(value));
        for name in names {
            let known = Type::ALL.into_iter().find(|known| Some(known.name()) == name.as_str());
            let known = self.expect(at, ("type", name), known, EXPECTED);
            let types = &mut self.node(at).types;
            types.extend(known.filter(|known| !types.contains(known)));
        }
    }

    fn read_bound(&mut self, at: Subschema<'a>, bound: &'static Bound, value: &'a Json) {
        let (mut member, is_exclusive) = ((bound.keyword, value), bound.keyword.starts_with("exclusive"));
        if at.draft == Draft::V4 && is_exclusive {
            let is_set = self.expect(at, member, value.as_bool(), "true or false in draft 4");
            match at.json.get(if bound.is_upper { "maximum" } else { "minimum" }) {
                Some(limit) if is_set == Some(true) => member.1 = limit,
                _ => return,
            }
        }
        let limit = match bound.applies_to {
            Type::Number => self.expect(at, member, Decimal::new(member.1), "a number"),
            _ => self.count(at, member),
        };
        let Some(limit) = limit else { return };
        let measure = match bound.applies_to {
            Type::String => Measure::Characters,
            Type::Array => Measure::Items,
            Type::Object => Measure::Properties,
            _ => Measure::Number,
        };
        let relation = match (bound.is_upper, is_exclusive) {
            (true, true) => Relation::Below,
            (true, false) => Relation::AtMost,
            (false, false) => Relation::AtLeast,
            (false, true) => Relation::Above,
        };
        self.assert(at, Assertion::limit(measure, relation, &limit));
        self.node(at).bounds.push((bound, limit));
    }

    fn read_applicator(&mut self, at: Subschema<'a>, member: Member<'a>) {
        match member.0 {
            "$ref" | "$dynamicRef" | "$recursiveRef" => {
                let reference = self.text(at, member).and_then(|text| self.reference(at, member.0, text));
                self.applicators(at).references.extend(reference);
            }
            "allOf" => self.applicators(at).all_of = self.schemas(at, member),
            "anyOf" => self.applicators(at).any_of = self.schemas(at, member),
            "oneOf" => self.applicators(at).one_of = self.schemas(at, member),
            "not" => self.applicators(at).not = self.schema(at, member),
            "if" => self.applicators(at).condition = self.schema(at, member),
            "then" | "else" if at.json.get("if").is_none() => {}
            "then" => self.applicators(at).then = self.schema(at, member),
            "else" => self.applicators(at).otherwise = self.schema(at, member),
            _ => {}
        }
    }

    fn read_object_keyword(&mut self, at: Subschema<'a>, member: Member<'a>) {
        match member.0 {
            "properties" => {
                let properties = self.named_schemas(at, member).into_iter();
                self.object(at).properties = properties.map(|(name, id)| (name.to_owned(), id)).collect();
            }
            "patternProperties" => {
                for (source, id) in self.named_schemas(at, member) {
                    let pattern = self.checked_pattern(at, source);
                    self.object(at).pattern_properties.push((pattern, id));
                }
            }
            "additionalProperties" => self.object(at).additional = self.schema(at, member),
            "unevaluatedProperties" => self.object(at).unevaluated = self.schema(at, member),
            "propertyNames" => self.object(at).names = self.schema(at, member),
            "required" => self.object(at).required = self.names(at, member),
            keyword @ ("dependencies" | "dependentRequired" | "dependentSchemas") => {
                for (name, value) in self.expect(at, member, member.1.as_object(), "an object").unwrap_or(&[])
                {
                    let entry = (&*format!("{keyword}/{}", path_segment(name)), value);
                    if keyword == "dependentRequired"
                        || (keyword == "dependencies" && value.as_array().is_some())
                    {
                        let names = self.names(at, entry);
                        self.object(at).dependent_required.entry(name.clone()).or_default().extend(names);
                    } else {
                        let id = self.child(at, entry.0.to_owned(), value);
                        self.object(at).dependent_schemas.insert(name.clone(), id);
                    }
                }
            }
            _ => {}
        }
    }

    fn read_array_keyword(&mut self, at: Subschema<'a>, member: Member<'a>) {
        let is_2020 = at.draft == Draft::V2020;
        let is_list = |keyword| at.json.get(keyword).is_some_and(|value| value.as_array().is_some());
        match member.0 {
            "items" if is_list("items") => {
                if is_2020 {
                    self.invalid(at, "items", member.1, "one schema in draft 2020-12; use prefixItems");
                }
                if member.1.as_array() != Some(&[]) {
                    self.array(at).tuple = self.schemas(at, member);
                }
            }
            "items" if is_2020 && is_list("prefixItems") => {
                self.array(at).additional = self.schema(at, member);
            }
            "items" => self.array(at).items = self.schema(at, member),
            "prefixItems" => self.array(at).tuple = self.schemas(at, member),
            "additionalItems" if is_list("items") => self.array(at).additional = self.schema(at, member),
            "unevaluatedItems" => self.array(at).unevaluated = self.schema(at, member),
            "uniqueItems" => {
                self.array(at).is_unique =
                    self.expect(at, member, member.1.as_bool(), "true or false") == Some(true);
            }
            "minContains" | "maxContains" => drop(self.count(at, member)),
            "contains" => {
                let count = |keyword| {
                    Some(at.json.get(keyword).filter(|_| at.draft >= Draft::V2019)?.as_f64()? as usize)
                };
                self.array(at).contains = self.schema(at, member).map(|schema| Contains {
                    schema,
                    count_min: count("minContains").unwrap_or(1),
                    count_max: count("maxContains").unwrap_or(usize::MAX),
                    evaluates: is_2020,
                });
            }
            _ => {}
        }
    }

    /// Returns `parsed`, and reports the member as invalid if that is `None`.
    fn expect<T>(
        &mut self,
        at: Subschema<'a>,
        member: Member<'_>,
        parsed: Option<T>,
        expected: &str,
    ) -> Option<T> {
        if parsed.is_none() {
            self.invalid(at, member.0, member.1, expected);
        }
        parsed
    }

    fn text(&mut self, at: Subschema<'a>, member: Member<'a>) -> Option<&'a str> {
        self.expect(at, member, member.1.as_str(), "a string")
    }

    fn count(&mut self, at: Subschema<'a>, member: Member<'a>) -> Option<Decimal> {
        self.expect(at, member, Decimal::new(member.1).filter(Decimal::is_count), "an integer of at least 0")
    }

    fn names(&mut self, at: Subschema<'a>, member: Member<'_>) -> BTreeSet<String> {
        let text = |name: &Json| name.as_str().map(str::to_owned);
        let names = member.1.as_array().and_then(|names| names.iter().map(text).collect());
        self.expect(at, member, names, "an array of property names").unwrap_or_default()
    }

    fn checked_pattern(&mut self, at: Subschema<'a>, source: &'a str) -> PatternId {
        if at.is_checked
            && let Err(reason) = pattern_syntax::scan(source)
        {
            self.fail(
                at,
                format_args!("the pattern \"{source:.100}\" is not a regular expression: {reason}"),
            );
        }
        self.pattern(source)
    }

    fn schema(&mut self, at: Subschema<'a>, (keyword, value): Member<'a>) -> Option<NodeId> {
        Some(self.child(at, keyword.to_owned(), value))
    }

    fn schemas(&mut self, at: Subschema<'a>, member: Member<'a>) -> Vec<NodeId> {
        let list = member.1.as_array().filter(|list| !list.is_empty());
        let list = self.expect(at, member, list, "an array of at least one schema").unwrap_or(&[]);
        list.iter()
            .enumerate()
            .map(|(index, json)| self.child(at, format!("{}/{index}", member.0), json))
            .collect()
    }

    fn named_schemas(&mut self, at: Subschema<'a>, member: Member<'a>) -> Vec<(&'a str, NodeId)> {
        let map = self.expect(at, member, member.1.as_object(), "an object").unwrap_or(&[]);
        let segment = |name| format!("{}/{}", member.0, path_segment(name));
        map.iter().map(|(name, json)| (name.as_str(), self.child(at, segment(name), json))).collect()
    }

    fn assert(&mut self, at: Subschema<'a>, assertion: Assertion) {
        let assertions = &mut self.node(at).assertions;
        assertions.reserve_exact(1);
        assertions.push(assertion);
    }

    fn applicators(&mut self, at: Subschema<'a>) -> &mut Applicators {
        self.node(at).applicators.get_or_insert_default()
    }

    fn object(&mut self, at: Subschema<'a>) -> &mut ObjectKeywords {
        self.node(at).object.get_or_insert_default()
    }

    fn array(&mut self, at: Subschema<'a>) -> &mut ArrayKeywords {
        self.node(at).array.get_or_insert_default()
    }
}
