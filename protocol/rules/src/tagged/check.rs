//! What a holder checks of a content before it endorses. That is no rule of blocks, because only holders can do it.
//! A keeper repeats it when it decides, and its auditors do so after the commit.

use std::{collections::BTreeMap, ops::RangeInclusive};

use super::{
    endorsers::names_due_endorsers,
    holdings::{HeldRecord, Holdings, HoldingsError, Occasion},
    kept_targets::KeptTargets,
    needs::needs,
    parties::{holders_after, privacy_of},
    table::{Scope, TagEntry},
    targets::Referrer,
};
use crate::{
    keyed::{
        Candidate, Demand, Edit, EditRefusal, EditVersions, RecordId, Targets, TypeVersion, are_same,
        books::ExtractSizes, check_joining, check_size, json, keyed_type, needs_ledger, references,
        required_signatures,
    },
    private::{PrivateEdit, PrivateRecord, PrivateRefused},
    registry::{KeyRules, MAX_CHECK_FUEL, Policy, VERSIONS_SINCE, without_values},
    schema::SchemaMismatch,
};
use minidlt_core::{
    private::PrivateContent,
    types::{Hash, Name, RulesVersion, Timestamp},
};
use minidlt_state::StateReader;

const OTHER_KEY: PrivateRefused = PrivateRefused::Claim("its tag is not that of its key");

/// A root does not fix the width of floats, so the keeper's copy of a content may be so many times larger or smaller than
/// an auditor's. An audit therefore has more fuel, and ignores the limit of size.
const FLOAT_GROWTH: u64 = 3;

type Row<'a> = (&'a PrivateRecord, &'a PrivateContent);
/// The record of a row, its edit, and what that amends.
type Revised = (RecordId, Edit, Option<HeldRecord>);

/// What a check has found, short of a refusal.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct CheckReport {
    /// In an audit: the signatures that each private record needs, by its position.
    pub demands: Vec<(usize, Demand)>,
    /// In an audit: whether the `needs` of one say something else.
    pub has_other_needs: bool,
    /// Whether a part was skipped, because this organisation does not get what that needs.
    pub is_partial: bool,
}

impl<R: StateReader + ?Sized> Holdings<'_, R> {
    /// Checks what the private records of a transaction say of their contents: tags, holders, and the signatures that
    /// they need. `edits` are its public ones, and `author` is an organisation. The checks of their types must hold
    /// throughout its `lifetime`.
    pub fn check(
        &self,
        edits: &[Edit],
        rows: &[Row<'_>],
        author: &Name,
        lifetime: &RangeInclusive<Timestamp>,
    ) -> Result<(), HoldingsError> {
        self.report(edits, rows, author, lifetime).map(drop)
    }

    /// The same, with what an auditor needs to know.
    pub fn report(
        &self,
        edits: &[Edit],
        rows: &[Row<'_>],
        author: &Name,
        lifetime: &RangeInclusive<Timestamp>,
    ) -> Result<CheckReport, HoldingsError> {
        let mut report = CheckReport::default();
        let in_row = |at: usize, error| match error {
            HoldingsError::Refused(refused) => {
                refused.in_row((edits.len() + rows.len() > 1).then_some(edits.len() + at)).into()
            }
            other => other,
        };
        let (mut batch, mut revised, mut fuel) = (BTreeMap::new(), Vec::new(), MAX_CHECK_FUEL);
        let mut sizes = ExtractSizes::default();
        for (at, row) in rows.iter().enumerate() {
            let checked = self.check_row(*row, author, lifetime).map_err(|error| in_row(at, error))?;
            let Some((id, edit, held)) = checked else { continue };
            self.check_signers((at, *row), (&id, &edit), author, &mut report).map_err(|error| in_row(at, error))?;
            self.check_moves(row.0, (&id, &edit), &mut sizes).map_err(|refused| in_row(at, refused.into()))?;
            revised.push((at, id, edit, held));
        }
        let counts = |edit: &Edit| edit.content.is_some() || self.registry.rules >= VERSIONS_SINCE;
        for (at, id, edit, _) in &revised {
            if counts(edit) && batch.insert(id.clone(), edit).is_some() {
                return Err(in_row(*at, PrivateRefused::Duplicate.into()));
            }
        }
        let rules_of = |edit: &Edit| keyed_type(&edit.record_type, self.registry).ok().map(|(_, rules)| rules);
        let public = edits.iter().filter(|edit| counts(edit));
        batch.extend(public.filter_map(|edit| Some((edit.id(rules_of(edit)?, author).ok()?, edit))));
        // References come last, so the order of the rows does not matter.
        revised.iter().try_for_each(|(at, _, edit, held)| {
            let (held, holders) = (held.as_ref(), &rows[*at].0.holders);
            let implied = edit.implied_cancellation(self.registry);
            [edit].into_iter().chain(&implied).try_for_each(|edit| {
                let from = Referrer {
                    edit,
                    held,
                    author,
                    holders,
                    batch: &batch,
                    moment: self.moment,
                    sources: Default::default(),
                };
                self.check_content(rows[*at].0, &from, lifetime, &mut fuel, &mut report)
                    .map_err(|error| in_row(*at, error))
            })
        })?;
        Ok(report)
    }

    /// Checks that a revision's `needs` are the signatures that it requires.
    fn check_signers(
        &self,
        (at, row): (usize, Row<'_>),
        (id, edit): (&RecordId, &Edit),
        author: &Name,
        report: &mut CheckReport,
    ) -> Result<(), HoldingsError> {
        if row.0.joining.contains(self.own) {
            report.is_partial = true;
            return Ok(());
        }
        let demands = required_signatures(edit, id, author, self.registry)?;
        let checked = if names_due_endorsers(row.0, edit, &demands, author, self.registry) {
            Ok(())
        } else {
            check_needs(row, &id.record_type, demands.iter().map(|demand| demand.policy.clone()), author)
        };
        if self.occasion != Occasion::Audit {
            return Ok(checked?);
        }
        report.is_partial |= !self.is_isolated
            && edit.before.is_none()
            && self.reads_as_keeper(&id.record_type)
            && self.sees_duplicate(id, author)?;
        report.has_other_needs |= checked.is_err();
        report.demands.extend(demands.into_iter().map(|demand| (at, demand)));
        Ok(())
    }

    /// Checks what a row's moves need because they are private.
    fn check_moves(
        &self,
        private: &PrivateRecord,
        (id, edit): (&RecordId, &Edit),
        sizes: &mut ExtractSizes,
    ) -> Result<(), PrivateRefused> {
        let Some(consent) = &private.consent else {
            return Ok(());
        };
        let [before, after] = EditVersions::of(edit, self.registry)?.moves(id, edit)?;
        after.check_private(id, &private.holders_after(), self.registry)?;
        if private.joining.contains(self.own) {
            check_joining(self.own, &after, (consent, private.needs.as_ref()), self.registry)?;
        }
        sizes.add(&after.since(&before)?).then_some(()).ok_or(PrivateRefused::ManyMoves)
    }

    /// Checks the references of a revision, and runs its type's checks on fuel from the `pool`.
    fn check_content(
        &self,
        private: &PrivateRecord,
        from: &Referrer<'_>,
        lifetime: &RangeInclusive<Timestamp>,
        pool: &mut u64,
        report: &mut CheckReport,
    ) -> Result<(), HoldingsError> {
        let TypeVersion { record_type: of, rules, .. } = EditVersions::of(from.edit, self.registry)?.after;
        let record = from.edit.content.as_ref().or(from.edit.before.as_ref()).ok_or(EditRefusal::Nothing)?;
        let (is_joining, now) = (private.joining.contains(self.own), *lifetime.start());
        let candidate = match is_joining {
            true => Some(Candidate::joining(of, record)),
            false => Candidate::of_edit(from.edit, from.author, self.registry)?,
        };
        let Some(candidate) = candidate else { return Ok(()) };
        if from.edit.content.is_some() && private.may_be_step(of, self.registry.rules) {
            candidate.check_schema().map_err(EditRefusal::Schema)?;
        }
        let allowance = if self.occasion == Occasion::Audit { FLOAT_GROWTH } else { 1 };
        let mut fuel = (candidate.fuel() * allowance).min(*pool);
        *pool -= fuel;
        if is_joining {
            // It cannot tell which references are new, or which fields have changed.
            candidate
                .run(|uses| !needs_ledger(uses), &Targets::default(), now, &mut fuel)
                .map_err(EditRefusal::Schema)?;
        } else if !self.is_isolated && self.reads_as_keeper(&from.edit.record_type) {
            self.check_targets(&Vec::from_iter(references(rules, record)?), from)??;
            let named = candidate.named(rules);
            let KeptTargets { targets, has_hidden } = self.kept_targets(&named, from, &mut fuel)?;
            let held = candidate.run(|_| true, &targets, now, &mut fuel);
            check_lifetime(if has_hidden { held.map_err(without_values) } else { held }, lifetime)?;
            match targets.require(&named) {
                Err(_) if self.occasion == Occasion::Audit => report.is_partial = true,
                found => found?,
            }
        } else if self.occasion == Occasion::Audit {
            // Up to rules 4, nothing tells when the holders have read the targets.
            check_lifetime(candidate.run(|uses| uses.refs.is_empty(), &Targets::default(), now, &mut fuel), lifetime)?;
            report.is_partial |= !candidate.named(rules).is_empty();
        } else {
            self.check_targets(&Vec::from_iter(references(rules, record)?), from)??;
            let named = candidate.named(rules);
            let targets = self.targets(&named, from, &mut fuel)?;
            check_lifetime(candidate.run(|_| true, &targets, now, &mut fuel), lifetime)?;
            if self.own == from.author {
                targets.require(&named)?;
            }
        }
        *pool += fuel;
        Ok(())
    }

    /// Returns a revision, whose signers, moves and content are still to be checked. Other rows are checked in full.
    fn check_row(
        &self,
        row @ (private, content): Row<'_>,
        author: &Name,
        lifetime: &RangeInclusive<Timestamp>,
    ) -> Result<Option<Revised>, HoldingsError> {
        let types = &self.registry.record_types;
        let Some((name, record_type)) = private.record_type.as_ref().and_then(|it| types.get_key_value(it)) else {
            return Ok(None);
        };
        let record_type = private.definition(self.registry).unwrap_or(record_type);
        let tag = private.keyed.as_ref().and_then(PrivateEdit::tag);
        match (Scope::of(private).zip(tag), &record_type.keyed) {
            (Some((scope, tag)), Some(rules)) => {
                return self.check_revision(row, (scope, *tag), rules, author).map(Some);
            }
            _ if !private.is_secret() => {
                let candidate = Candidate::new(record_type, None, &content.record, self.registry.rules);
                let held = candidate.run(|_| true, &Targets::default(), *lifetime.start(), &mut candidate.fuel());
                check_lifetime(held, lifetime)?;
                check_needs(row, name, record_type.policy_for_private(&content.record), author)?
            }
            _ if content.attachments.is_empty() => check_needs(row, name, None, author)?,
            _ => return Err(PrivateRefused::Claim("a secret has no attachments").into()),
        }
        Ok(None)
    }

    fn check_revision(
        &self,
        row @ (private, content): Row<'_>,
        (scope, tag): (Scope, Hash),
        rules: &KeyRules,
        author: &Name,
    ) -> Result<Revised, HoldingsError> {
        let (registry, before, replaced) = (self.registry, private.holders_before(), self.replaced(private, &scope)?);
        let owner = replaced.as_ref().map(|entry| entry.owner.clone());
        let mut edit = Edit { owner, ..Edit::create(scope.record_type.clone(), content.record.clone()) };
        edit.state_consent(
            replaced.as_ref().and_then(|entry| entry.consent.as_ref()),
            private.consent.clone(),
            registry,
        );
        let id = edit.id(rules, author)?;
        let privacy = privacy_of(&id.record_type, rules, registry);
        let privacy = privacy.as_deref();
        if self.occasion != Occasion::Audit {
            check_size(&content.record)?;
        }
        if private.joining.contains(self.own) {
            // It has neither the secret nor the old content, and relies on the other holders for the rest.
            let named = privacy.map(|privacy| privacy.named(&json(&content.record), &before, registry));
            if named.is_none_or(|named| !named.contains(self.own)) {
                return Err(PrivateRefused::OtherHolders.into());
            }
            return self.check_unique(&id, &scope, Some(&tag), author).map(|()| (id, edit, None));
        }
        if registry.rules >= RulesVersion::FOURTH {
            edit.documents.clone_from(&content.attachments);
        }
        let held = replaced.map(|last| HeldRecord { id: id.clone(), scope: scope.clone(), tag, last });
        match &held {
            Some(held) => self.add_replaced(&mut edit, row, held)?,
            None if !self.is_isolated && self.has_other_tag(&scope, &id, &tag)? => return Err(OTHER_KEY.into()),
            None if privacy.is_some() => self.check_new_key(&id, private, author)?,
            None => {}
        }
        // This is now the key of the replaced content.
        if edit.id(rules, author)? != id {
            return Err(OTHER_KEY.into());
        }
        if let Some(privacy) = privacy {
            let (old, new) = (edit.before.as_ref().map(json), json(&content.record));
            let before = old.as_ref().map(|old| (&before[..], old));
            if holders_after(privacy, before, &new, author, registry)? != private.holders_after() {
                return Err(PrivateRefused::OtherHolders.into());
            }
        }
        Ok((id, edit, held))
    }

    /// After the endorsement, a tag counts as right without its secret, which readers never get.
    fn has_other_tag(&self, scope: &Scope, id: &RecordId, tag: &Hash) -> Result<bool, HoldingsError> {
        match self.tag(scope, id) {
            Ok(None) | Err(HoldingsError::Refused(_)) if self.occasion != Occasion::Endorsement => Ok(false),
            own => Ok(own?.ok_or(PrivateRefused::NotHere)? != *tag),
        }
    }

    /// The entry that a revision replaces. Its holders are checked before any content is read, or others could test
    /// guesses against that.
    fn replaced(&self, private: &PrivateRecord, scope: &Scope) -> Result<Option<TagEntry>, HoldingsError> {
        let Some((keyed, revision)) = private.keyed.and_then(|it| Some((it, it.replaces()?))) else { return Ok(None) };
        let entry = self.table().get(scope, keyed.tag(), revision)?.ok_or(PrivateRefused::NotHere)?;
        if entry.holders_in(scope) != private.holders_before() {
            return Err(EditRefusal::OtherHolders.into());
        }
        Ok(Some(entry))
    }

    /// Turns a creation into the edit that replaces the last revision of `held`.
    fn add_replaced(
        &self,
        edit: &mut Edit,
        (private, content): Row<'_>,
        held: &HeldRecord,
    ) -> Result<(), HoldingsError> {
        let (entry, before) = self.revision(held, held.last.revision)?.ok_or(PrivateRefused::NotHere)?;
        if matches!(private.keyed, Some(PrivateEdit::Cancel { .. })) {
            if !are_same(&before.record, &content.record) {
                return Err(PrivateRefused::Claim("a cancellation repeats the content that it replaces").into());
            }
            edit.content = None;
        }
        if !private.joining.is_empty() && self.is_isolated {
            // Each file may be a repeated one.
            edit.documents.clear();
        } else if !private.joining.is_empty() {
            let repeated = self.attachments(held, &json(&content.record))?;
            if !repeated.iter().all(|file| content.attachments.iter().any(|given| given.name == file.name)) {
                return Err(PrivateRefused::Claim("a revision with a joining holder repeats the attachments").into());
            }
            edit.documents.retain(|file| !repeated.contains(file));
        }
        (edit.replaces, edit.before) = (Some(entry.revision), Some(before.record));
        Ok(())
    }
}

fn check_lifetime(
    held: Result<Timestamp, SchemaMismatch>,
    lifetime: &RangeInclusive<Timestamp>,
) -> Result<(), PrivateRefused> {
    if held.map_err(EditRefusal::Schema)? < *lifetime.end() { Err(PrivateRefused::Lifetime) } else { Ok(()) }
}

fn check_needs(
    (private, content): Row<'_>,
    record_type: &Name,
    policies: impl IntoIterator<Item = Policy>,
    author: &Name,
) -> Result<(), PrivateRefused> {
    if needs(record_type, policies, &private.holders, author)? == private.needs {
        return Ok(());
    }
    Err(PrivateRefused::Claim(if content.attachments.is_empty() {
        "its `needs` are not the signatures that its type asks for"
    } else {
        "its `needs` are not the signatures that its type asks for; attach files to a step only if that has `documents: true`"
    }))
}
