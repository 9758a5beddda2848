//! Compatibility of bounds, strings, numbers, `enum` and `const`.

use super::comparer::Comparer;
use super::graph::Type;
use super::shape::View;

impl<'a> Comparer<'a> {
    /// Compares two subschemas whose types agree.
    pub(super) fn compare_type(&mut self, common: Type, reader: View<'a>, writer: View<'a>) {
        self.compare_bounds(common, reader, writer);
        match common {
            Type::Null | Type::Boolean => {}
            Type::Integer | Type::Number => self.compare_divisors(reader, writer),
            Type::String => self.compare_patterns(reader, writer),
            Type::Array => self.compare_arrays(reader, writer),
            Type::Object => self.compare_objects(reader, writer),
        }
    }

    fn compare_bounds(&mut self, common: Type, reader: View<'a>, writer: View<'a>) {
        for (bound, limit) in
            reader.node().bounds.iter().filter(|(bound, _)| bound.applies_to.includes(common))
        {
            let keyword = bound.keyword;
            let Some(written) = writer.node().bound(keyword) else {
                let description = format_args!("the reader has {keyword} {limit}, and the writer has none");
                self.refuse(
                    bound.added,
                    reader,
                    description,
                    format_args!("remove {keyword} from the reader"),
                );
                continue;
            };
            self.charge((limit.digit_count() + written.digit_count()) / 16);
            let order = limit.compare(written);
            if if bound.is_upper { order.is_lt() } else { order.is_gt() } {
                let direction = if bound.is_upper { "at least" } else { "at most" };
                self.refuse(
                    bound.tightened,
                    reader,
                    format_args!("the reader has {keyword} {limit}, and the writer has {written}"),
                    format_args!("set the reader's {keyword} to {direction} {written}"),
                );
            }
        }
    }

    fn compare_divisors(&mut self, reader: View<'a>, writer: View<'a>) {
        let Some(divisor) = &reader.node().multiple_of else { return };
        let Some(written) = &writer.node().multiple_of else {
            let description = format_args!("the reader has multipleOf {divisor}, and the writer has none");
            let remedy = format_args!("remove multipleOf from the reader");
            return self.refuse("MULTIPLE_OF_ADDED", reader, description, remedy);
        };
        if self.charge(4 + (divisor.digit_count() + written.digit_count()) / 4)
            && !written.is_multiple_of(divisor)
        {
            self.refuse(
                "MULTIPLE_OF_CHANGED",
                reader,
                format_args!("the reader has multipleOf {divisor}, and the writer has {written}"),
                format_args!("give the reader a divisor of {written}"),
            );
        }
    }

    fn compare_patterns(&mut self, reader: View<'a>, writer: View<'a>) {
        let source = |view: View<'a>| view.node().pattern.map(|id| view.graph.patterns.source(id));
        let Some(pattern) = source(reader).filter(|pattern| self.charge_text(pattern)) else { return };
        match source(writer) {
            Some(written) if written == pattern => {}
            Some(written) => self.refuse(
                "PATTERN_CHANGED",
                reader,
                format_args!(
                    "the reader has the pattern \"{pattern:.100}\", and the writer \"{written:.100}\""
                ),
                format_args!("keep the pattern, or remove it from the reader"),
            ),
            None => self.refuse(
                "PATTERN_ADDED",
                reader,
                format_args!("the reader has the pattern \"{pattern:.100}\", and the writer has none"),
                format_args!("remove the pattern from the reader"),
            ),
        }
    }

    pub(super) fn compare_enums(&mut self, reader: View<'a>, writer: View<'a>) {
        let (Some(accepted), Some(written)) = (&reader.node().values, &writer.node().values) else { return };
        for value in written {
            if !self.charge_text(value) {
                return;
            }
            if !accepted.contains(value) {
                self.refuse(
                    "ENUM_ARRAY_NARROWED",
                    reader,
                    format_args!("the reader's enum lacks the writer's value {value:.100}"),
                    format_args!("keep the value in the reader's enum"),
                );
            }
        }
    }

    pub(super) fn compare_constants(&mut self, reader: View<'a>, writer: View<'a>) {
        let (Some(accepted), Some(written)) = (&reader.node().constant, &writer.node().constant) else {
            return;
        };
        if self.charge_text(written) && accepted != written {
            self.refuse(
                "CONST_CHANGED",
                reader,
                format_args!("the reader's const is {accepted:.100}, and the writer's is {written:.100}"),
                format_args!("keep the value, or let the reader accept both with anyOf"),
            );
        }
    }
}
