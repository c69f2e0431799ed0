//! The highest cost of checking one value, from the schema alone. It is the smaller of two bounds:
//!
//! - **All ways.** The parts on all ways that lead to a value, at the depth where this is most.
//!   Records have a limited depth, so it is finite for trees, too. It grows exponentially where
//!   ways part and meet again.
//! - **All parts.** Each part once, because a check remembers what a shared part found.
//!
//! A part also steps through the members or items of its value. Their own cost covers that: all
//! values pay the same.

use super::{
    assertion::Assertion,
    flaws::Flaws,
    part::{Edges, Part, PartId},
};
use crate::schema::cost::ValidationCost;
use minidlt_core::codec::MAX_DEPTH;

/// Limit: most schemas that apply within each other, through `$ref` and down to the deepest value
/// of a record. Each takes room on the stack.
pub const MAX_NESTED_SCHEMAS: usize = 256;

/// The looks for remembering what a shared part found.
const SHARED: u64 = 2;
/// What `uniqueItems` adds to each value. A list is sorted at most once, however many parts ask for
/// it.
const SORTING: ValidationCost = ValidationCost { checks: 8, patterns: 1 };

/// `None` if there is no bound; then there is a flaw. `places` are those of the parts.
pub fn of(parts: &[Part], places: &[String], flaws: &mut Flaws) -> Option<ValidationCost> {
    let edges: Vec<Edges> = parts.iter().map(Part::edges).collect();
    let too_deep = format!("more than {MAX_NESTED_SCHEMAS} schemas can apply within each other");
    let mut sorter = Sorter {
        edges: &edges,
        marks: vec![Mark::New; parts.len()],
        order: vec![],
        circles: vec![],
    };
    if !(0..parts.len()).all(|id| sorter.visit(id, 1)) {
        flaws.add("", &too_deep);
        return None;
    }
    for id in &sorter.circles {
        flaws.add(
            &places[*id],
            "it refers to itself without end: a $ref may lead back only from a member or an item",
        );
    }
    if parts.is_empty() || !sorter.circles.is_empty() {
        return None;
    }
    if nesting(&edges, &sorter.order) > MAX_NESTED_SCHEMAS {
        flaws.add("", &too_deep);
        return None;
    }
    let own: Vec<ValidationCost> = parts.iter().map(own).collect();
    let ways = all_ways(&own, &edges, &sorter.order);
    let meetings =
        edges.iter().flat_map(Edges::all).filter(|id| parts[*id].is_shared).count() as u64;
    let all = own
        .into_iter()
        .fold(ValidationCost { checks: SHARED * meetings, patterns: 0 }, ValidationCost::and);
    let cost = ValidationCost {
        checks: ways.checks.min(all.checks),
        patterns: ways.patterns.min(all.patterns),
    };
    Some(if parts.iter().any(|part| part.has_unique_items) { cost.and(SORTING) } else { cost })
}

/// The cost of a part without those that it applies.
fn own(part: &Part) -> ValidationCost {
    let patterns = part
        .members()
        .iter()
        .flat_map(|members| &members.matched)
        .map(|(pattern, _)| pattern.reads())
        .sum();
    let itself =
        ValidationCost { checks: 1 + patterns + if part.is_shared { SHARED } else { 0 }, patterns };
    part.assertions.iter().map(Assertion::cost).fold(itself, ValidationCost::and)
}

fn all_ways(own: &[ValidationCost], edges: &[Edges], order: &[PartId]) -> ValidationCost {
    // For each part, the cost of a value that lies `depth` below the one to which the part applies.
    let mut costs = own.to_vec();
    let mut most = ValidationCost::default();
    for depth in 0..=MAX_DEPTH {
        let before = costs.clone();
        for &id in order {
            let Edges { in_place, exclusive, further } = &edges[id];
            let one = exclusive
                .iter()
                .map(|id| before[*id])
                .fold(ValidationCost::default(), ValidationCost::or);
            let below = further.iter().map(|id| before[*id]).fold(one, ValidationCost::and);
            let start = if depth == 0 { own[id] } else { below };
            costs[id] = in_place.iter().map(|id| costs[*id]).fold(start, ValidationCost::and);
        }
        most = most.or(costs[0]);
    }
    most
}

/// The longest chain of parts that a record can lead through.
fn nesting(edges: &[Edges], order: &[PartId]) -> usize {
    let mut chains = vec![0; edges.len()];
    for _ in 0..=MAX_DEPTH {
        let before = chains.clone();
        for &id in order {
            let Edges { in_place, exclusive, further } = &edges[id];
            let below = exclusive.iter().chain(further).map(|id| before[*id]);
            chains[id] = 1 + in_place.iter().map(|id| chains[*id]).chain(below).max().unwrap_or(0);
        }
    }
    chains[0]
}

#[derive(Clone, Copy)]
enum Mark {
    New,
    Open,
    Done,
}

/// Puts each part after those that it applies to the same value.
struct Sorter<'a> {
    edges: &'a [Edges],
    marks: Vec<Mark>,
    order: Vec<PartId>,
    /// The parts that close a circle.
    circles: Vec<PartId>,
}

impl Sorter<'_> {
    /// Returns whether it stayed within [`MAX_NESTED_SCHEMAS`].
    fn visit(&mut self, id: PartId, depth: usize) -> bool {
        if !matches!(self.marks[id], Mark::New) {
            return true;
        }
        self.marks[id] = Mark::Open;
        for &next in &self.edges[id].in_place {
            if matches!(self.marks[next], Mark::Open) {
                self.circles.push(id);
            } else if depth >= MAX_NESTED_SCHEMAS || !self.visit(next, depth + 1) {
                return false;
            }
        }
        self.marks[id] = Mark::Done;
        self.order.push(id);
        true
    }
}
