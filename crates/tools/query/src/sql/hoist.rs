//! Makes what does not depend on an array's element be computed once, and not for each element.

use crate::expr::{Expr, Op};

/// Numbers the expressions that are computed once.
#[derive(Default)]
pub(super) struct Hoisting {
    slots: usize,
}

impl Hoisting {
    /// `is_repeated` says whether the expression is evaluated for each element of an array.
    pub(super) fn apply(&mut self, expr: &mut Expr, is_repeated: bool) {
        let is_hoisted =
            is_repeated && matches!(expr, Expr::Call(..)) && !has_element_below(expr, usize::MAX);
        if let Expr::Call(op, operands) = expr {
            let is_lambda = matches!(op, Op::Filter(_) | Op::Transform(_));
            for (index, operand) in operands.iter_mut().enumerate() {
                self.apply(operand, (is_repeated && !is_hoisted) || (is_lambda && index == 1));
            }
        }
        if is_hoisted {
            *expr = Expr::Call(Op::Once(self.slots), vec![std::mem::replace(expr, Expr::Column(0))]);
            self.slots += 1;
        }
    }
}

/// Returns whether the expression uses an element below `level_end` that none of its own lambdas supplies.
fn has_element_below(expr: &Expr, level_end: usize) -> bool {
    match expr {
        Expr::Element(level) => *level < level_end,
        Expr::Call(Op::Filter(level) | Op::Transform(level), operands) => {
            has_element_below(&operands[0], level_end)
                || has_element_below(&operands[1], level_end.min(*level))
        }
        Expr::Call(_, operands) => operands.iter().any(|operand| has_element_below(operand, level_end)),
        _ => false,
    }
}
