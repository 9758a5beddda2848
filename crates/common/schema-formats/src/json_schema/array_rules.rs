//! Compatibility of arrays. The policy does not affect them.

use std::sync::LazyLock;

use super::comparer::Comparer;
use super::graph::ArrayKeywords;
use super::object_rules::Extra;
use super::shape::{Facet, View};

fn keywords(view: View<'_>) -> &ArrayKeywords {
    static NONE: LazyLock<ArrayKeywords> = LazyLock::new(ArrayKeywords::default);
    view.node().array.as_deref().unwrap_or(&NONE)
}

impl<'a> Comparer<'a> {
    pub(super) fn compare_arrays(&mut self, reader: View<'a>, writer: View<'a>) {
        let (r, w) = (keywords(reader), keywords(writer));
        if r.is_unique && !w.is_unique {
            let remedy = format_args!("remove uniqueItems from the reader");
            self.refuse(
                "UNIQUE_ITEMS_ADDED",
                reader,
                format_args!("only the reader requires unique items"),
                remedy,
            );
        }
        match (r.items, w.items) {
            (Some(items), Some(written)) => self.require(reader.at(items), writer.at(written)),
            (Some(items), None) if self.simplify(reader.at(items)).facet != Facet::Anything => self.refuse(
                "ITEMS_ADDED",
                reader.at(items),
                format_args!("only the reader has one schema for all items"),
                format_args!("remove `items` from the reader"),
            ),
            _ => {}
        }
        self.compare_tuples(reader, writer);
        if r.contains.is_some() && w.contains.is_none() {
            self.warn("CONTAINS_ADDED", reader, format_args!("has `contains`"));
        }
        if r.unevaluated.is_some() && w.unevaluated.is_none() {
            self.warn("UNEVALUATED_ITEMS_ADDED", reader, format_args!("has unevaluatedItems"));
        }
    }

    fn compare_tuples(&mut self, reader: View<'a>, writer: View<'a>) {
        let (r, w) = (keywords(reader), keywords(writer));
        let (accepted, written) = (self.extra(reader, r.additional), self.extra(writer, w.additional));
        match (accepted, written) {
            (Extra::Open, _) | (_, Extra::Closed) => {}
            (Extra::Schema(accepted), Extra::Schema(written)) => self.require(accepted, written),
            _ => self.refuse(
                "ADDITIONAL_ITEMS_NARROWED",
                reader,
                format_args!("the reader restricts the items after the tuple more than the writer does"),
                format_args!("allow the same additional items in the reader"),
            ),
        }
        for index in 0..r.tuple.len().max(w.tuple.len()) {
            if !self.charge(1) {
                return;
            }
            let item = r.tuple.get(index).map_or(accepted, |&id| Extra::Schema(reader.at(id)));
            match (item, w.tuple.get(index).map_or(written, |&id| Extra::Schema(writer.at(id)))) {
                (Extra::Schema(item), Extra::Schema(written)) => self.require(item, written),
                (Extra::Schema(item), Extra::Open) if self.simplify(item).facet != Facet::Anything => self
                    .refuse(
                        "ITEM_ADDED_TO_OPEN_CONTENT_MODEL",
                        item,
                        format_args!(
                            "the reader has a schema for position {index}, which the writer leaves open"
                        ),
                        format_args!("remove the position from the reader, or close the writer's tuple"),
                    ),
                (Extra::Closed, Extra::Schema(written)) if self.simplify(written).facet != Facet::Nothing => {
                    self.refuse(
                        "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                        written,
                        format_args!("the reader lacks position {index}, and allows no additional items"),
                        format_args!("keep the position in the reader, or allow additional items"),
                    );
                }
                _ => {}
            }
        }
    }
}
