//! What a holder checks of a content before it endorses. That is no rule of blocks, because only holders can do it.

use std::{collections::BTreeMap, ops::RangeInclusive};

use super::{
    holdings::{HeldRecord, Holdings, HoldingsError},
    needs::needs,
    parties::holders_after,
    table::{Scope, TagEntry},
    targets::Referrer,
};
use crate::{
    keyed::{
        Candidate, Edit, EditConsent, EditRefusal, Moment, RecordId, Targets, all_demands, are_same,
        books::{ExtractSizes, Moves, check_joining},
        check_size, json, keyed_type, needs_ledger, references,
    },
    private::{PrivateEdit, PrivateRecord, PrivateRefused},
    registry::{KeyRules, MAX_CHECK_FUEL, Policy, RecordType},
    schema::SchemaMismatch,
};
use minidlt_core::{
    private::PrivateContent,
    types::{Hash, Name, RulesVersion, Timestamp},
};
use minidlt_state::StateReader;

const OTHER_KEY: PrivateRefused = PrivateRefused::Claim("its tag is not that of its key");

type Row<'a> = (&'a PrivateRecord, &'a PrivateContent);
/// The record of a row, its edit, and what that amends.
type Revised = (RecordId, Edit, Option<HeldRecord>);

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
            self.check_moves(row.0, (&id, &edit), &mut sizes).map_err(|refused| in_row(at, refused.into()))?;
            if edit.content.is_none() {
                continue;
            }
            if batch.insert(id, &row.1.record).is_some() {
                return Err(in_row(at, PrivateRefused::Duplicate.into()));
            }
            revised.push((at, edit, held));
        }
        let rules_of = |edit: &Edit| keyed_type(&edit.record_type, self.registry).ok().map(|(_, rules)| rules);
        batch.extend(edits.iter().filter_map(|edit| edit.id(rules_of(edit)?, author).ok().zip(edit.content.as_ref())));
        // References come last, so the order of the rows does not matter.
        revised.iter().try_for_each(|(at, edit, held)| {
            let (held, holders) = (held.as_ref(), &rows[*at].0.holders);
            let from = Referrer { edit, held, author, holders, batch: &batch, moment: Moment::LATEST };
            self.check_content(rows[*at], &from, lifetime, &mut fuel).map_err(|error| in_row(*at, error))
        })
    }

    /// Checks what a row's moves need because they are private.
    fn check_moves(
        &self,
        private: &PrivateRecord,
        (id, edit): (&RecordId, &Edit),
        sizes: &mut ExtractSizes,
    ) -> Result<(), PrivateRefused> {
        let (Some(consent), Ok((_, rules))) = (&private.consent, keyed_type(&id.record_type, self.registry)) else {
            return Ok(());
        };
        let [before, after] = Moves::around(rules, id, edit)?;
        after.check_private(id, &private.holders_after(), self.registry)?;
        if private.joining.contains(self.own) {
            check_joining(self.own, &after, (consent, private.needs.as_ref()), self.registry)?;
        }
        sizes.add(&after.since(&before)?).then_some(()).ok_or(PrivateRefused::ManyMoves)
    }

    /// Checks the references of a creation or an amendment, and runs its type's checks on fuel from the `pool`.
    fn check_content(
        &self,
        (private, PrivateContent { record, .. }): Row<'_>,
        from: &Referrer<'_>,
        lifetime: &RangeInclusive<Timestamp>,
        pool: &mut u64,
    ) -> Result<(), HoldingsError> {
        let Ok((of, rules)) = keyed_type(&from.edit.record_type, self.registry) else { return Ok(()) };
        let (is_joining, now) = (private.joining.contains(self.own), *lifetime.start());
        let candidate = match is_joining {
            true => Candidate::joining(of, record),
            false => Candidate::new(of, from.edit.before.as_ref(), record, self.registry.rules),
        };
        if private.may_be_step(of, self.registry.rules) {
            candidate.check_schema().map_err(EditRefusal::Schema)?;
        }
        let mut fuel = candidate.fuel().min(*pool);
        *pool -= fuel;
        if is_joining {
            // It cannot tell which references are new, or which fields have changed.
            candidate
                .run(|uses| !needs_ledger(uses), &Targets::default(), now, &mut fuel)
                .map_err(EditRefusal::Schema)?;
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

    /// Returns a revision, which still needs [`Self::check_moves`] and [`Self::check_content`]. Other rows are checked in full.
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
        let tag = private.keyed.as_ref().and_then(PrivateEdit::tag);
        match (Scope::of(private).zip(tag), &record_type.keyed) {
            (Some((scope, tag)), Some(rules)) => {
                return self.check_revision(row, (scope, *tag), (record_type, rules), author).map(Some);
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
        (record_type, rules): (&RecordType, &KeyRules),
        author: &Name,
    ) -> Result<Revised, HoldingsError> {
        let (registry, before, replaced) = (self.registry, private.holders_before(), self.replaced(private, &scope)?);
        let owner = replaced.as_ref().map(|entry| entry.owner.clone());
        let mut edit = Edit { owner, ..Edit::create(scope.record_type.clone(), content.record.clone()) };
        let id = edit.id(rules, author)?;
        check_size(&content.record)?;
        if private.joining.contains(self.own) {
            // It has neither the secret nor the old content, and relies on the other holders for the rest.
            let named = rules.private.as_ref().map(|privacy| privacy.named(&json(&content.record), &before, registry));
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
            None if self.tag(&scope, &id)?.ok_or(PrivateRefused::NotHere)? != tag => return Err(OTHER_KEY.into()),
            None if rules.private.is_some() => self.check_unique(&id, &scope, Some(&tag), author)?,
            None => {}
        }
        // This is now the key of the replaced content.
        if edit.id(rules, author)? != id {
            return Err(OTHER_KEY.into());
        }
        if let Some(privacy) = &rules.private {
            let (old, new) = (edit.before.as_ref().map(json), json(&content.record));
            let before = old.as_ref().map(|old| (&before[..], old));
            if holders_after(privacy, before, &new, author, registry)? != private.holders_after() {
                return Err(PrivateRefused::OtherHolders.into());
            }
        }
        let before = held.as_ref().and_then(|held| held.last.consent.clone());
        edit.consent = private.consent.clone().map(|after| EditConsent { before, after }.into());
        let demands = all_demands((&edit, &id), (record_type, rules), author, registry)?;
        check_needs(row, &id.record_type, demands.into_iter().map(|demand| demand.policy), author)?;
        Ok((id, edit, held))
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
        if !private.joining.is_empty() {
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
