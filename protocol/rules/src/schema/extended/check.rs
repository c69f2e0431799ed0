//! Applies the parts of a schema to a record, each part to each value at most once. A *part* is one
//! compiled subschema.

use std::collections::BTreeMap;

use super::{
    assertion::Assertion,
    datum::Datum,
    decimal_texts::DecimalTexts,
    fault::{Alternatives, Cause, Faults},
    part::{Applicator, Members, Part, PartId},
};

/// Returns the faults of a record, or only of the members listed in `only`. Empty if the record
/// fits. Without `decimals`, `format: decimal` is an annotation.
pub fn faults<'a>(
    parts: &'a [Part],
    has_unevaluated: bool,
    record: &'a Datum<'a>,
    only: Option<&[&str]>,
    decimals: Option<&'a DecimalTexts>,
) -> Faults<'a> {
    let mut check = Check {
        parts,
        has_unevaluated,
        decimals,
        known: BTreeMap::new(),
        repeats: BTreeMap::new(),
    };
    match only {
        None => check.part(0, record).faults,
        Some(names) => check.fields(0, (record, names), &mut BTreeMap::new()),
    }
}

/// The check of one record. Its maps name values by their address, and are never iterated over.
struct Check<'a> {
    parts: &'a [Part],
    has_unevaluated: bool,
    decimals: Option<&'a DecimalTexts>,
    /// The cached outcomes of parts that are used in several places.
    known: BTreeMap<(usize, PartId), Outcome<'a>>,
    /// For each list that was checked for `uniqueItems`, the positions of two equal items, if any.
    repeats: BTreeMap<usize, Option<(usize, usize)>>,
}

/// What a part found in a value.
#[derive(Clone, Default)]
struct Outcome<'a> {
    faults: Faults<'a>,
    /// A bit for each member or item that was evaluated. Empty unless the schema uses
    /// `unevaluatedProperties` or `unevaluatedItems`.
    evaluated: Vec<u64>,
}

impl Outcome<'_> {
    fn fits(&self) -> bool {
        self.faults.is_empty()
    }

    /// Adds what another part found in the same value.
    fn merge(&mut self, other: Self) {
        self.faults.append(other.faults);
        self.evaluated.resize(self.evaluated.len().max(other.evaluated.len()), 0);
        self.evaluated.iter_mut().zip(other.evaluated).for_each(|(own, other)| *own |= other);
    }

    fn has_evaluated(&self, position: usize) -> bool {
        self.evaluated.get(position / 64).is_some_and(|bits| bits >> (position % 64) & 1 == 1)
    }
}

impl<'a> Check<'a> {
    /// Applies a part to a value. The recursion is bounded by [`super::cost::MAX_NESTED_SCHEMAS`].
    fn part(&mut self, id: PartId, value: &'a Datum<'a>) -> Outcome<'a> {
        let part = &self.parts[id];
        let key = (value.address(), id);
        if let Some(known) = part.is_shared.then(|| self.known.get(&key)).flatten() {
            return known.clone();
        }

        let mut outcome = Outcome::default();
        if self.assert(part, value, &mut outcome.faults) {
            for applicator in &part.applicators {
                self.apply(applicator, value, &mut outcome);
            }
        }
        if let Some(told) = &part.told {
            outcome.faults.tell(value, told);
        }

        if part.is_shared {
            self.known.insert(
                key,
                Outcome { faults: outcome.faults.first(), evaluated: outcome.evaluated.clone() },
            );
        }
        outcome
    }

    /// Applies what a part says about some members of a record. Conditions see the whole record.
    fn fields(
        &mut self,
        id: PartId,
        scope @ (record, names): (&'a Datum<'a>, &[&str]),
        known: &mut BTreeMap<PartId, Faults<'a>>,
    ) -> Faults<'a> {
        if let Some(faults) = known.get(&id) {
            return faults.clone();
        }

        let part = &self.parts[id];
        let mut outcome = Outcome::default();
        let mut next = Vec::<PartId>::new();
        let missing = part.assertions.iter().flat_map(|assertion| assertion.missing(record));
        missing
            .filter(|name| names.contains(name))
            .for_each(|name| outcome.faults.add(record, Cause::Missing(name)));

        for applicator in &part.applicators {
            match applicator {
                Applicator::Members(members) => {
                    self.members(members, record, Some(names), &mut outcome)
                }
                Applicator::Reference(part) => next.push(*part),
                Applicator::Dependent(name, part) if record.has(name) => next.push(*part),
                Applicator::AllOf(parts) => next.extend(parts),
                Applicator::AnyOf(parts) | Applicator::OneOf(parts) => {
                    next.extend(
                        parts
                            .iter()
                            .find(|part| self.fields(**part, scope, known).is_empty())
                            .or(parts.first()),
                    );
                }
                Applicator::If { condition, then, otherwise } => {
                    next.extend(if self.part(*condition, record).fits() {
                        then
                    } else {
                        otherwise
                    });
                }
                _ => {}
            }
        }

        next.into_iter().for_each(|part| outcome.faults.append(self.fields(part, scope, known)));
        known.insert(id, outcome.faults.first());
        outcome.faults
    }

    /// Checks the assertions of a part, and adds their faults. Returns whether the value has the
    /// right type.
    fn assert(&mut self, part: &'a Part, value: &'a Datum<'a>, faults: &mut Faults<'a>) -> bool {
        for assertion in part.assertions.iter().filter(|assertion| !assertion.holds(value)) {
            faults.add(value, Cause::Assertion(part, assertion));
            if matches!(assertion, Assertion::Type(_)) {
                return false;
            }
        }

        if part.is_decimal && self.decimals.is_some_and(|decimals| !decimals.allows(value)) {
            faults.add(value, Cause::Decimal);
        }

        if part.has_unique_items
            && value.items().len() > 1
            && let Some((first, second)) =
                self.repeats.entry(value.address()).or_insert_with(|| repeat(value.items()))
        {
            faults.add(value, Cause::Repeated(*first, *second));
        }
        true
    }

    /// Applies one keyword that has subschemas, and adds the result to `outcome`.
    fn apply(
        &mut self,
        applicator: &'a Applicator,
        value: &'a Datum<'a>,
        outcome: &mut Outcome<'a>,
    ) {
        match applicator {
            Applicator::Reference(part) => self.in_place(*part, value, outcome),
            Applicator::Dependent(name, part) if value.has(name) => {
                self.in_place(*part, value, outcome)
            }
            Applicator::AllOf(parts) => {
                parts.iter().for_each(|part| self.in_place(*part, value, outcome))
            }
            Applicator::AnyOf(parts) => self.choose(parts, false, value, outcome),
            Applicator::OneOf(parts) => self.choose(parts, true, value, outcome),
            Applicator::Not(part) if self.part(*part, value).fits() => {
                outcome.faults.add(value, Cause::Not)
            }
            Applicator::If { condition, then, otherwise } => {
                let found = self.part(*condition, value);
                let next = if found.fits() { then } else { otherwise };
                if found.fits() {
                    outcome.merge(found);
                }
                next.iter().for_each(|part| self.in_place(*part, value, outcome));
            }
            Applicator::Members(members) => self.members(members, value, None, outcome),
            Applicator::Names(part) => {
                value
                    .members()
                    .iter()
                    .for_each(|(name, _)| outcome.faults.append(self.part(*part, name).faults));
            }
            Applicator::Items { first, others } => {
                for (position, (item, part)) in
                    value.items().iter().zip(first.iter().chain(others.iter().cycle())).enumerate()
                {
                    self.below(*part, position, item, outcome);
                }
            }
            Applicator::Contains(part, range) if matches!(value, Datum::List(_)) => {
                let count = self.count(*part, value.items(), outcome);
                if !range.contains(count) {
                    outcome.faults.add(value, Cause::Contains(range, count));
                }
            }
            Applicator::UnevaluatedMembers(part) => {
                self.unevaluated(*part, value.members().iter().map(|(_, member)| member), outcome);
            }
            Applicator::UnevaluatedItems(part) => {
                self.unevaluated(*part, value.items().iter(), outcome)
            }
            Applicator::Dependent(..) | Applicator::Not(_) | Applicator::Contains(..) => {}
        }
    }

    fn in_place(&mut self, part: PartId, value: &'a Datum<'a>, outcome: &mut Outcome<'a>) {
        outcome.merge(self.part(part, value));
    }

    /// Applies a part to the member or item at this position.
    fn below(
        &mut self,
        part: PartId,
        position: usize,
        value: &'a Datum<'a>,
        outcome: &mut Outcome<'a>,
    ) {
        outcome.faults.append(self.part(part, value).faults);
        self.mark(position, outcome);
    }

    fn mark(&self, position: usize, outcome: &mut Outcome<'a>) {
        if self.has_unevaluated {
            outcome.evaluated.resize(outcome.evaluated.len().max(position / 64 + 1), 0);
            outcome.evaluated[position / 64] |= 1 << (position % 64);
        }
    }

    /// Applies `oneOf` if `only_one` is set, and otherwise `anyOf`.
    fn choose(
        &mut self,
        parts: &[PartId],
        only_one: bool,
        value: &'a Datum<'a>,
        outcome: &mut Outcome<'a>,
    ) {
        let mut chosen = None;
        let mut failed = Alternatives::default();
        for (position, part) in parts.iter().enumerate() {
            let found = self.part(*part, value);
            match chosen {
                _ if !found.fits() => failed.add(value, &found.faults),
                Some(first) if only_one => {
                    return outcome.faults.add(value, Cause::Ambiguous(first, position));
                }
                _ if !only_one && !self.has_unevaluated => return,
                _ => {
                    chosen = Some(position);
                    outcome.merge(found);
                }
            }
        }

        if chosen.is_none() {
            outcome.faults.add(value, failed.cause(if only_one { "oneOf" } else { "anyOf" }));
        }
    }

    /// Applies `properties`, `patternProperties` and `additionalProperties`.
    fn members(
        &mut self,
        Members { named, matched, others }: &Members,
        value: &'a Datum<'a>,
        only: Option<&[&str]>,
        outcome: &mut Outcome<'a>,
    ) {
        for (position, (name, member)) in value.members().iter().enumerate() {
            if only.is_some_and(|names| !names.contains(&name.text())) {
                continue;
            }

            let by_pattern = matched
                .iter()
                .filter(|(pattern, _)| pattern.matches(name.text()))
                .map(|(_, part)| part);
            let mut rest = *others;
            for part in named.get(name.text()).into_iter().chain(by_pattern) {
                self.below(*part, position, member, outcome);
                rest = None;
            }
            if let Some(part) = rest {
                self.below(part, position, member, outcome);
            }
        }
    }

    /// How many items fit a part.
    fn count(&mut self, part: PartId, items: &'a [Datum<'a>], outcome: &mut Outcome<'a>) -> usize {
        let mut count = 0;
        for (position, item) in items.iter().enumerate() {
            if self.part(part, item).fits() {
                self.mark(position, outcome);
                count += 1;
            }
        }
        count
    }

    fn unevaluated(
        &mut self,
        part: PartId,
        values: impl Iterator<Item = &'a Datum<'a>>,
        outcome: &mut Outcome<'a>,
    ) {
        // After a fault, members would be called unknown only because their schema failed.
        if outcome.fits() {
            for (position, value) in values.enumerate() {
                if !outcome.has_evaluated(position) {
                    self.below(part, position, value, outcome);
                }
            }
        }
    }
}

/// The positions of two equal items.
fn repeat(items: &[Datum<'_>]) -> Option<(usize, usize)> {
    let mut order: Vec<usize> = (0..items.len()).collect();
    order.sort_by_key(|position| &items[*position]);
    order
        .windows(2)
        .map(|pair| (pair[0], pair[1]))
        .find(|(first, second)| items[*first] == items[*second])
}
