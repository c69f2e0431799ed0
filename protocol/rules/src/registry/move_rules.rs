//! Which moves a type may have, and what of them never changes. A balance is the sum over existing
//! records, so up to rules 4, where they follow the current definition, no change of a type may
//! alter what one of them moves.

use std::collections::BTreeSet;

use super::{
    Book, DefinitionError, KeyRules, MAX_FIELD_BYTES, MAX_TYPE_MOVES, Move, Policy, RecordType,
    Registry, SignerRole, States, Step,
    moves::{organisation_of, pointer_steps, points_into},
};
use minidlt_core::{codec::clip, decimal::Decimal, types::Name};

impl RecordType {
    /// Its `terms` if it replaces `before` under rules 4. The schema gives the values in checks
    /// their types.
    pub fn terms_after(&self, before: &Self) -> u64 {
        let are_same = (&self.policy, &self.keyed, &self.checks)
            == (&before.policy, &before.keyed, &before.checks)
            && (self.schema == before.schema || !self.has_checks());
        before.terms + u64::from(!are_same && !self.moves().is_empty())
    }

    pub(super) fn check_moves(
        &self,
        name: &Name,
        rules: &KeyRules,
        registry: &Registry,
    ) -> Result<(), DefinitionError> {
        let before = registry.record_types.get(name).and_then(|it| it.keyed.as_ref());
        let count = rules.moves.len();
        if before.is_some_and(|before| !may_follow(name, before, rules, registry)) {
            return Err(DefinitionError::OtherMoves);
        }
        match &rules.states {
            _ if count == 0 && rules.uses_books() => Err(DefinitionError::NoMoves),
            _ if count == 0 => Ok(()),
            _ if count > MAX_TYPE_MOVES => {
                Err(DefinitionError::Count { list: "moves", count, least: 0, most: MAX_TYPE_MOVES })
            }
            _ if rules.match_steps().next().is_some() && !rules.common => {
                Err(DefinitionError::MatchKey)
            }
            Some(states) if states.posted.is_empty() => Err(DefinitionError::NothingPosted),
            _ => {
                rules.moves.iter().try_for_each(|one| self.check_move(one, (name, rules), registry))
            }
        }
    }

    fn check_move(
        &self,
        one: &Move,
        (name, rules): (&Name, &KeyRules),
        registry: &Registry,
    ) -> Result<(), DefinitionError> {
        let book = registry
            .books
            .get(&one.book)
            .ok_or_else(|| DefinitionError::UnknownBook(one.book.clone()))?;
        check_values(one, book, registry)?;
        self.check_options(one, book, registry.rules)?;
        check_keeper((&one.book, book), rules, registry)?;
        if (one.from.is_none() && one.to.is_none())
            || rules.states.iter().any(|states| one.reads(&states.field))
        {
            return Err(DefinitionError::MoveForm);
        }
        let refers = |asset: &str| {
            one.fields(asset)
                .iter()
                .any(|field| rules.references.get(field) == book.assets.as_ref())
        };
        match (&book.assets, &one.asset) {
            _ if one.control.is_some() => Ok(()),
            (None, Some(_)) => Ok(()),
            (Some(_), Some(asset)) if one.from.is_some() && refers(asset) => Ok(()),
            (Some(assets), Some(_)) => Err(DefinitionError::RecordAsset(assets.clone())),
            (Some(assets), None) if assets == name => {
                let is_limited =
                    one.from.is_some() || book.issue.is_some() || self.limits_issue(one, rules);
                if is_limited { Ok(()) } else { Err(DefinitionError::OpenAmount) }
            }
            (_, None) => Err(DefinitionError::NoAsset(one.book.clone())),
        }
    }

    /// Whether each field that decides the amount is fixed, or changes only with a
    /// countersignature.
    fn limits_issue(&self, one: &Move, rules: &KeyRules) -> bool {
        // An organisation that `policy` names may be the owner.
        let by_default = self
            .policy
            .as_ref()
            .map_or(1, |it| parties(it, 1) + usize::from(it.looks_into_records()));
        let to_amend = rules.amend.as_ref().map_or(by_default, |amend| parties(amend, 2));
        (to_amend > 1 || unfixed_amounts(one, rules).next().is_none())
            && open_step(one, rules).is_none()
    }

    /// Says what is wrong with the `when` of one of its moves.
    pub fn check_condition(&self, stated: &Move) -> Result<(), String> {
        let Some(when) = stated.when.as_ref() else { return Ok(()) };
        let shape = self
            .schema
            .shape()
            .unformatted_at(pointer_steps(stated.each.as_deref().unwrap_or_default()));
        let reason = |reason: String| reason.replace("give the field a format, or ", "");
        when.check(&shape)
            .map_err(|error| format!("the 'when' {:?}: {}", clip(when.as_str()), reason(error)))
    }

    fn explain_move_form(&self) -> Option<String> {
        for (stated, number) in self.moves().iter().take(MAX_TYPE_MOVES).zip(1..) {
            if stated.from.is_none() && stated.to.is_none() {
                return Some(format!(
                    "move {number} names no account; give it 'from', 'to' or both"
                ));
            }
            if let Some(states) = self.states()
                && stated.reads(&states.field)
            {
                return Some(format!(
                    "move {number} reads '{}', the field of its states; to say in which states it \
                     counts, list them as 'pending' or 'posted'",
                    clip(&states.field)
                ));
            }
        }
        None
    }

    /// The text of an error of its definition, with its exact cause. The error itself is hashed,
    /// and lacks that.
    pub fn explain(&self, error: &DefinitionError) -> String {
        let mut moves = self.moves().iter().take(MAX_TYPE_MOVES);
        if let Err(reason) = moves.try_for_each(|stated| self.check_condition(stated)) {
            return reason;
        }
        if *error == DefinitionError::MoveForm
            && let Some(reason) = self.explain_move_form()
        {
            return reason;
        }

        let rules = self.keyed.as_ref().filter(|_| *error == DefinitionError::OpenAmount);
        let mut issues =
            self.moves().iter().filter(|issue| issue.from.is_none() && issue.asset.is_none());
        let Some((step, pointer)) = issues.find_map(|issue| open_step(issue, rules?)) else {
            return error.to_string();
        };
        format!(
            "with the step {}, an owner could raise the amount that its record issues ({pointer}); \
             remove that from the step's 'fields', or require a person of another party in the \
             step's 'policy'",
            step.name()
        )
    }
}

/// The pointers to the fields that decide a move's amount, and are not fixed.
fn unfixed_amounts<'a>(issue: &'a Move, rules: &'a KeyRules) -> impl Iterator<Item = &'a String> {
    issue
        .each
        .iter()
        .chain([&issue.amount])
        .filter(|value| value.starts_with('/') && !is_among(value, &rules.fixed))
}

/// A step that changes one of them without a countersignature, and that pointer.
fn open_step<'a>(issue: &'a Move, rules: &'a KeyRules) -> Option<(&'a Step, &'a String)> {
    let is_open = |step: &Step| {
        step.policy.as_ref().map_or(step.is_match(), |policy| parties(policy, 2) <= 1)
    };
    unfixed_amounts(issue, rules).find_map(|pointer| {
        let step = rules.steps().find(|step| is_among(pointer, &step.fields) && is_open(step))?;
        Some((step, pointer))
    })
}

fn is_among(pointer: &str, fields: &[String]) -> bool {
    fields.iter().any(|field| points_into(pointer, field))
}

/// The fewest parties whose people meet a policy. An organisation that the record cannot choose
/// counts as `named`.
fn parties(policy: &Policy, named: usize) -> usize {
    match policy.role() {
        Some(SignerRole::Node(_)) => 0,
        Some(SignerRole::User(_)) if policy.looks_into_records() => 1,
        Some(SignerRole::User(_)) => named,
        None => {
            let mut parts: Vec<usize> =
                policy.parts().iter().map(|part| parties(part, named)).collect();
            parts.sort_unstable();
            parts.iter().take(policy.least()).sum()
        }
    }
}

fn may_follow(name: &Name, before: &KeyRules, after: &KeyRules, registry: &Registry) -> bool {
    if !registry.rules.has_type_versions() {
        return before.moves == after.moves
            && (after.moves.is_empty() || keeps_meaning(before, after));
    }
    // An unknown book has an error of its own.
    let keeper = |rules: &KeyRules| Some(&registry.books.get(&rules.moves.first()?.book)?.keeper);
    // A keeper learns of an asset only when its record is created.
    let is_asset_in = |book: &Name| {
        registry.books.get(book).is_some_and(|book| book.assets.as_ref() == Some(name))
    };
    let asset_books = |rules: &KeyRules| {
        rules.moves.iter().map(|one| one.book.clone()).filter(is_asset_in).collect::<BTreeSet<_>>()
    };
    before.moves.is_empty() == after.moves.is_empty()
        && keeper(after).is_none_or(|new| Some(new) == keeper(before))
        && asset_books(before) == asset_books(after)
}

/// No state may be dropped, or a second change could bring it back with another meaning.
fn keeps_meaning(before: &KeyRules, after: &KeyRules) -> bool {
    let keeps_states = |old: &States, new: &States| {
        old.field == new.field
            && old.names().all(|state| {
                new.names().any(|it| it == state) && new.phase(state) == old.phase(state)
            })
    };
    let mut assets =
        before.moves.iter().flat_map(|one| one.fields(one.asset.as_deref().unwrap_or_default()));
    assets.all(|field| before.references.get(&field) == after.references.get(&field))
        && match (&before.states, &after.states) {
            (Some(old), Some(new)) => keeps_states(old, new),
            (old, new) => old == new,
        }
}

fn check_keeper(
    (name, book): (&Name, &Book),
    rules: &KeyRules,
    registry: &Registry,
) -> Result<(), DefinitionError> {
    let first = rules.moves.first().and_then(|first| registry.books.get(&first.book));
    match (&book.keeper, &rules.private) {
        (None, None) => Ok(()),
        (None, Some(_)) => Err(DefinitionError::PrivateMoves(name.clone())),
        (Some(_), None) => Err(DefinitionError::PublicMoves(name.clone())),
        _ if first.is_some_and(|first| first.keeper != book.keeper) => {
            Err(DefinitionError::OtherKeeper(name.clone()))
        }
        (Some(keeper), Some(privacy))
            if privacy.holders.iter().any(|holder| holder == keeper.as_str()) =>
        {
            Ok(())
        }
        (Some(keeper), Some(_)) => Err(DefinitionError::KeeperNoHolder(keeper.clone())),
    }
}

fn check_values(one: &Move, book: &Book, registry: &Registry) -> Result<(), DefinitionError> {
    let is_valid = |list: &str, value: &str| match list {
        _ if !(1..=MAX_FIELD_BYTES).contains(&value.len()) || value.contains(char::is_control) => {
            false
        }
        _ if value.starts_with('/') => true,
        "from" | "to" => {
            organisation_of(value).is_some_and(|name| registry.organisations.contains_key(&name))
        }
        "amount" => {
            value.parse().is_ok_and(|amount: Decimal| amount > Decimal::ZERO && book.holds(amount))
        }
        _ => list == "asset",
    };
    let values = ["asset", "from", "to", "amount"]
        .into_iter()
        .zip(one.values())
        .chain([("each", one.each.as_deref())]);
    let invalid = values
        .filter_map(|(list, value)| Some((list, value?)))
        .find(|(list, value)| !is_valid(list, value));
    invalid.map_or(Ok(()), |(list, value)| {
        Err(DefinitionError::MoveValue { list, entry: clip(value) })
    })
}
