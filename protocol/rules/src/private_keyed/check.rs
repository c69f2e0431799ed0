//! What a holder checks of a content before it endorses. That is no rule of blocks, because only
//! holders can do it. A keeper repeats it when it decides, and its auditors do so after the commit.

use std::{collections::BTreeMap, ops::RangeInclusive};

use super::{
    content_checks::{ContentChecks, check_lifetime},
    endorsers::names_due_endorsers,
    holdings::{HeldRecord, Holdings, HoldingsError, Occasion},
    move_checks::{check_cancellable, check_joining_dates},
    needs::needs,
    parties::{holders_after, privacy_of},
    table::{Scope, TagEntry},
    targets::Referrer,
};
use crate::{
    books::ExtractSizes,
    edits::{Candidate, Demand, Derivation, Targets, check_joining},
    keyed::{Edit, EditRefusal, RecordId, TypeVersion, are_same, check_size, json, keyed_type},
    private::{PrivateEdit, PrivateRecord, PrivateRefused},
    registry::{KeyRules, MAX_CHECK_FUEL, Policy, VERSIONS_SINCE},
};
use minidlt_core::{
    private::PrivateContent,
    types::{Hash, Name, RulesVersion, Timestamp},
};
use minidlt_state::StateReader;

const OTHER_KEY: PrivateRefused = PrivateRefused::Claim("its tag is not that of its key");

type Row<'a> = (&'a PrivateRecord, &'a PrivateContent);

/// A private record with a key, as the edit that it makes.
struct RowEdit<'a> {
    /// Among the private records.
    position: usize,
    row: Row<'a>,
    id: RecordId,
    edit: Edit,
    /// The record that it amends.
    held: Option<HeldRecord>,
}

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
    /// Checks what the private records of a transaction say of their contents: tags, holders, and
    /// the signatures that they need. `edits` are its public ones, and `author` is an organisation.
    /// The checks of their types must hold throughout its `lifetime`.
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
        let mut revisions = Vec::with_capacity(rows.len());
        let reading = rows.iter().enumerate().try_for_each(|(position, row)| {
            let revision = self.check_row(position, *row, author, lifetime);
            revision
                .map(|revision| revisions.extend(revision))
                .map_err(|error| in_row(position, error))
        });

        let mut sizes = ExtractSizes::default();
        let mut candidates = Vec::with_capacity(revisions.len());
        for revision in &revisions {
            let checked =
                self.check_terms(revision, author, *lifetime.start(), &mut sizes, &mut report);
            candidates.push(checked.map_err(|error| in_row(revision.position, error))?);
        }
        // A missing content must not hide what is wrong with an earlier row.
        reading?;

        // References come last, so the order of the rows does not matter.
        let batch = self
            .batch(edits, &revisions, author)
            .map_err(|position| in_row(position, PrivateRefused::Duplicate.into()))?;
        let mut checks =
            ContentChecks { holdings: self, lifetime, pool: MAX_CHECK_FUEL, is_partial: false };
        for (RowEdit { position, row: (private, _), id, edit, held }, candidate) in
            revisions.iter().zip(candidates)
        {
            let from = Referrer {
                edit,
                held: held.as_ref(),
                author,
                holders: &private.holders,
                batch: &batch,
                moment: self.moment,
                sources: Default::default(),
            };
            checks.run(private, id, &from, candidate).map_err(|error| in_row(*position, error))?;
        }
        report.is_partial |= checks.is_partial;
        Ok(report)
    }

    /// The edits of a transaction that its references can name, or the position of a row whose
    /// record comes twice.
    fn batch<'e>(
        &self,
        public: &'e [Edit],
        private: &'e [RowEdit<'_>],
        author: &Name,
    ) -> Result<BTreeMap<RecordId, &'e Edit>, usize> {
        let counts = |edit: &Edit| edit.content.is_some() || self.registry.rules >= VERSIONS_SINCE;
        let mut batch = BTreeMap::new();
        for RowEdit { position, id, edit, .. } in private {
            if counts(edit) && batch.insert(id.clone(), edit).is_some() {
                return Err(*position);
            }
        }
        let rules_of =
            |edit: &Edit| keyed_type(&edit.record_type, self.registry).ok().map(|(_, rules)| rules);
        let public = public.iter().filter(|edit| counts(edit));
        batch
            .extend(public.filter_map(|edit| Some((edit.id(rules_of(edit)?, author).ok()?, edit))));
        Ok(batch)
    }

    /// Checks a revision's holders, signers and moves. Returns its content, unless no check
    /// concerns that.
    fn check_terms<'e>(
        &'e self,
        revision: &'e RowEdit<'_>,
        author: &'e Name,
        created: Timestamp,
        sizes: &mut ExtractSizes,
        report: &mut CheckReport,
    ) -> Result<Option<Candidate<'e>>, HoldingsError> {
        let (private, content) = revision.row;
        let derivation = Derivation::new(&revision.edit, &revision.id, author, self.registry)?;
        let TypeVersion { name, record_type, rules } = derivation.versions.after;
        if private.joining.contains(self.own) {
            report.is_partial = true;
            check_joining_dates(self.own, &derivation, created)?;
            self.check_moves(private, &derivation, sizes)?;
            return Ok(Some(Candidate::joining(record_type, &content.record)));
        }
        if let Some(privacy) = privacy_of(name, rules, self.registry)
            && holders_after(&privacy, &derivation, &private.holders_before())?
                != private.holders_after()
        {
            return Err(PrivateRefused::OtherHolders.into());
        }
        self.check_signers(revision, &derivation, report)?;
        derivation.check_dates(created)?;
        self.check_moves(private, &derivation, sizes)?;
        Ok(Candidate::of_edit(&derivation))
    }

    /// Checks that a revision's `needs` are the signatures that it requires.
    fn check_signers(
        &self,
        &RowEdit { position, row, .. }: &RowEdit<'_>,
        derivation: &Derivation<'_>,
        report: &mut CheckReport,
    ) -> Result<(), HoldingsError> {
        let Derivation { edit, id, author, .. } = *derivation;
        let demands = derivation.signatures()?;
        let checked = if names_due_endorsers(row.0, derivation, &demands) {
            Ok(())
        } else {
            check_needs(
                row,
                &id.record_type,
                demands.iter().map(|demand| demand.policy.clone()),
                author,
            )
        };
        if self.occasion != Occasion::Audit {
            return Ok(checked?);
        }
        report.is_partial |= !self.is_isolated
            && edit.before.is_none()
            && self.reads_as_keeper(&id.record_type)
            && self.sees_duplicate(id, author)?;
        report.has_other_needs |= checked.is_err();
        report.demands.extend(demands.into_iter().map(|demand| (position, demand)));
        Ok(())
    }

    /// Checks what a row's moves need because they are private.
    fn check_moves(
        &self,
        private: &PrivateRecord,
        derivation: &Derivation<'_>,
        sizes: &mut ExtractSizes,
    ) -> Result<(), PrivateRefused> {
        let Some(consent) = &private.consent else {
            return Ok(());
        };
        let [_, after] = derivation.moves()?;
        after.check_private(derivation.id, &private.holders_after(), self.registry)?;
        if private.joining.contains(self.own) {
            check_joining(self.own, after, consent, private.needs.as_ref(), self.registry)?;
        }
        check_cancellable(private, after, self.registry)?;
        sizes.add(derivation.transfers()?).then_some(()).ok_or(PrivateRefused::ManyMoves)
    }

    /// Returns a revision, whose holders, signers, moves and content are still to be checked. Other
    /// rows are checked in full.
    fn check_row<'r>(
        &self,
        position: usize,
        row @ (private, content): Row<'r>,
        author: &Name,
        lifetime: &RangeInclusive<Timestamp>,
    ) -> Result<Option<RowEdit<'r>>, HoldingsError> {
        let types = &self.registry.record_types;
        let Some((name, record_type)) =
            private.record_type.as_ref().and_then(|it| types.get_key_value(it))
        else {
            return Ok(None);
        };
        let record_type = private.definition(self.registry).unwrap_or(record_type);
        let tag = private.keyed.as_ref().and_then(PrivateEdit::tag);
        match (Scope::of(private).zip(tag), &record_type.keyed) {
            (Some((scope, tag)), Some(rules)) => {
                return self.check_revision(position, row, (scope, *tag), rules, author).map(Some);
            }
            _ if !private.is_secret() => {
                let candidate = Candidate::new(record_type, &content.record);
                let held = candidate.run(
                    |_| true,
                    &Targets::default(),
                    *lifetime.start(),
                    &mut candidate.fuel(),
                );
                check_lifetime(held, lifetime)?;
                check_needs(row, name, record_type.policy_for_private(&content.record), author)?
            }
            _ if !content.attachments.is_empty() => {
                return Err(PrivateRefused::Claim("a secret has no attachments").into());
            }
            _ if private.needs == self.registry.secret_needs(name, author) => {}
            _ => check_needs(row, name, None, author)?,
        }
        Ok(None)
    }

    fn check_revision<'r>(
        &self,
        position: usize,
        row @ (private, content): Row<'r>,
        (scope, tag): (Scope, Hash),
        rules: &KeyRules,
        author: &Name,
    ) -> Result<RowEdit<'r>, HoldingsError> {
        let registry = self.registry;
        let replaced = self.replaced(private, &scope)?;
        let owner = replaced.as_ref().map(|entry| entry.owner.clone());
        let mut edit =
            Edit { owner, ..Edit::create(scope.record_type.clone(), content.record.clone()) };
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
            // It has neither the secret nor the old content, and relies on the other holders for
            // the rest.
            let named = privacy.map(|privacy| {
                privacy.named(&json(&content.record), &private.holders_before(), registry)
            });
            if named.is_none_or(|named| !named.contains(self.own)) {
                return Err(PrivateRefused::OtherHolders.into());
            }
            return self.check_unique(&id, &scope, Some(&tag), author).map(|()| RowEdit {
                position,
                row,
                id,
                edit,
                held: None,
            });
        }
        if registry.rules >= RulesVersion::FOURTH {
            edit.documents.clone_from(&content.attachments);
        }
        let held =
            replaced.map(|last| HeldRecord { id: id.clone(), scope: scope.clone(), tag, last });
        match &held {
            Some(held) => self.add_replaced(&mut edit, row, held)?,
            None if !self.is_isolated && self.has_other_tag(&scope, &id, &tag)? => {
                return Err(OTHER_KEY.into());
            }
            None if privacy.is_some() => self.check_new_key(&id, private, author)?,
            None => {}
        }
        // This is now the key of the replaced content.
        if held.is_some() && edit.id(rules, author)? != id {
            return Err(OTHER_KEY.into());
        }
        Ok(RowEdit { position, row, id, edit, held })
    }

    /// After the endorsement, a tag counts as right without its secret, which readers never get.
    fn has_other_tag(
        &self,
        scope: &Scope,
        id: &RecordId,
        tag: &Hash,
    ) -> Result<bool, HoldingsError> {
        match self.tag(scope, id) {
            Ok(None) | Err(HoldingsError::Refused(_)) if self.occasion != Occasion::Endorsement => {
                Ok(false)
            }
            own => Ok(own?.ok_or(PrivateRefused::NotHere)? != *tag),
        }
    }

    /// The entry that a revision replaces. Its holders are checked before any content is read, or
    /// others could test guesses against that.
    fn replaced(
        &self,
        private: &PrivateRecord,
        scope: &Scope,
    ) -> Result<Option<TagEntry>, HoldingsError> {
        let Some((keyed, revision)) = private.keyed.and_then(|it| Some((it, it.replaces()?)))
        else {
            return Ok(None);
        };
        let entry =
            self.table().get(scope, keyed.tag(), revision)?.ok_or(PrivateRefused::NotHere)?;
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
        let (entry, before) =
            self.revision(held, held.last.revision)?.ok_or(PrivateRefused::NotHere)?;
        if matches!(private.keyed, Some(PrivateEdit::Cancel { .. })) {
            if !are_same(&before.record, &content.record) {
                return Err(PrivateRefused::Claim(
                    "a cancellation repeats the content that it replaces",
                )
                .into());
            }
            edit.content = None;
        }
        if !private.joining.is_empty() && self.is_isolated {
            // Each file may be a repeated one.
            edit.documents.clear();
        } else if !private.joining.is_empty() {
            let repeated = self.attachments(held, &json(&content.record))?;
            if !repeated
                .iter()
                .all(|file| content.attachments.iter().any(|given| given.name == file.name))
            {
                return Err(PrivateRefused::Claim(
                    "a revision with a joining holder repeats the attachments",
                )
                .into());
            }
            edit.documents.retain(|file| !repeated.contains(file));
        }
        edit.replaces = Some(entry.revision);
        edit.before = Some(before.record);
        Ok(())
    }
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
        "its `needs` are not the signatures that its type asks for; attach files to a step only if \
         that has `documents: true`"
    }))
}
