//! A compiled schema is a list of parts, one for each schema in it. Parts name each other by their
//! position.

use std::collections::BTreeMap;

use super::{
    assertion::{Assertion, Range},
    pattern::Pattern,
};

/// The position of a part.
pub type PartId = usize;

#[derive(Default)]
pub struct Part {
    pub assertions: Vec<Assertion>,
    /// Those for unevaluated members and items come last.
    pub applicators: Vec<Applicator>,
    pub has_unique_items: bool,
    /// Whether it has `format: decimal`. That is no assertion, because it depends on the rules.
    pub is_decimal: bool,
    /// Its title and description.
    pub told: Option<String>,
    /// Whether several ways lead to it, so that it may meet a value twice.
    pub is_shared: bool,
}

/// Keywords that apply other parts.
pub enum Applicator {
    Reference(PartId),
    AllOf(Vec<PartId>),
    AnyOf(Vec<PartId>),
    OneOf(Vec<PartId>),
    Not(PartId),
    If {
        condition: PartId,
        then: Option<PartId>,
        otherwise: Option<PartId>,
    },
    /// Applies to an object that has this member.
    Dependent(String, PartId),
    Members(Members),
    Names(PartId),
    Items {
        first: Vec<PartId>,
        others: Option<PartId>,
    },
    Contains(PartId, Range),
    UnevaluatedMembers(PartId),
    UnevaluatedItems(PartId),
}

/// `properties`, `patternProperties` and `additionalProperties`.
pub struct Members {
    pub named: BTreeMap<String, PartId>,
    pub matched: Vec<(Pattern, PartId)>,
    pub others: Option<PartId>,
}

/// The parts that a part applies.
#[derive(Default)]
pub struct Edges {
    /// To the value itself.
    pub in_place: Vec<PartId>,
    /// To members or items, of which each gets at most one of these.
    pub exclusive: Vec<PartId>,
    /// To members or items, of which each may get all of these.
    pub further: Vec<PartId>,
}

impl Edges {
    pub fn all(&self) -> impl Iterator<Item = PartId> {
        self.in_place.iter().chain(&self.exclusive).chain(&self.further).copied()
    }
}

impl Part {
    pub fn edges(&self) -> Edges {
        use Applicator::*;
        let mut edges = Edges::default();
        for applicator in &self.applicators {
            match applicator {
                Reference(part) | Not(part) | Dependent(_, part) => edges.in_place.push(*part),
                AllOf(parts) | AnyOf(parts) | OneOf(parts) => edges.in_place.extend(parts),
                If { condition, then, otherwise } => {
                    edges.in_place.extend(then.iter().chain(otherwise).chain([condition]))
                }
                Members(members) => {
                    edges.exclusive.extend(members.named.values().chain(&members.others));
                    edges.further.extend(members.matched.iter().map(|(_, part)| part));
                }
                Items { first, others } => edges.exclusive.extend(first.iter().chain(others)),
                Names(part)
                | Contains(part, _)
                | UnevaluatedMembers(part)
                | UnevaluatedItems(part) => {
                    edges.further.push(*part);
                }
            }
        }
        edges
    }

    pub fn members(&self) -> Option<&Members> {
        self.applicators.iter().find_map(|one| {
            if let Applicator::Members(members) = one { Some(members) } else { None }
        })
    }

    /// The part that its `$ref` names.
    pub fn target(&self) -> Option<PartId> {
        if let Some(Applicator::Reference(target)) = self.applicators.first() {
            Some(*target)
        } else {
            None
        }
    }

    pub fn has_unevaluated(&self) -> bool {
        matches!(
            self.applicators.last(),
            Some(Applicator::UnevaluatedMembers(_) | Applicator::UnevaluatedItems(_))
        )
    }
}
