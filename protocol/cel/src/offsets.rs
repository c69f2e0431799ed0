//! Finds a call of `addMonths` that may be given a time with an offset. It counts in UTC, where the
//! day can be another than the one that was written. This never makes a rule invalid.

use std::collections::BTreeSet;

use crate::{
    ambiguity::Term,
    functions::Function::{AddMonths, Index},
    shape::{TEXT, TIME},
    syntax::{Loop, Node, Op},
    value::Value,
};

#[derive(Default)]
pub struct OffsetFinder {
    /// The first and last bytes of the parts whose values may come from such a time.
    parts: BTreeSet<[usize; 2]>,
    pub is_found: bool,
}

impl OffsetFinder {
    /// Takes each part after its operands. A list stands for its items.
    pub fn visit(&mut self, term: Term) {
        let node = term.node;
        let may_have_offset = match (&node.op, &node.arguments[..]) {
            (Op::Call(Index) | Op::Variable(_), _) => {
                let is_date = term.place.field().is_some_and(|field| field.is_date);
                term.kinds & (TIME | TEXT) != 0 && !is_date
            }
            (Op::Literal(Value::Time(_)), _) => true,
            (Op::Conditional, [_, results @ ..]) => results.iter().any(|part| self.has(part)),
            (Op::Loop(Loop::Map), [.., result]) => self.has(result),
            (Op::Loop(_), [list, ..]) => self.has(list),
            (Op::Call(AddMonths), [start, _]) => {
                self.is_found |= self.has(start);
                self.has(start)
            }
            (_, operands) => operands.iter().any(|part| self.has(part)),
        };

        if may_have_offset {
            self.parts.insert([node.span.start, node.span.end]);
        }
    }

    fn has(&self, node: &Node) -> bool {
        self.parts.contains(&[node.span.start, node.span.end])
    }
}
