//! The first stage of the holders' check. It reconstructs the [`Edit`] that a private record makes,
//! so that `check` can apply the rules of public records to it. On the way, it checks that the tag
//! belongs to the content's key.

use super::{
    holdings::{HeldRecord, Holdings, HoldingsError, Occasion},
    parties::privacy_of,
    table::{Scope, TagEntry},
};
use crate::{
    keyed::{Edit, EditRefusal, RecordId, SizeLimit, are_same, json},
    private::{PrivateEdit, PrivateRecord, PrivateRefused},
    registry::{KeyRules, Privacy},
};
use minidlt_core::{
    private::PrivateContent,
    types::{Hash, Name},
};
use minidlt_state::StateReader;

const WRONG_TAG: PrivateRefused = PrivateRefused::Claim("its tag is not that of its key");

/// A private record of a transaction, with its content.
#[derive(Clone, Copy)]
pub(super) struct PrivateRow<'a> {
    /// The position among the transaction's private records.
    pub position: usize,
    pub private: &'a PrivateRecord,
    pub content: &'a PrivateContent,
}

/// A private record with a key, and the edit that it makes.
pub(super) struct PrivateRevision<'a> {
    pub row: PrivateRow<'a>,
    pub id: RecordId,
    pub edit: Edit,
    /// The record before the edit, or `None` if it is new to this organisation.
    pub held: Option<HeldRecord>,
}

impl<R: StateReader + ?Sized> Holdings<'_, R> {
    /// Reconstructs the edit of a row from its content and from the revision that it replaces.
    pub(super) fn reconstruct_revision<'r>(
        &self,
        row: PrivateRow<'r>,
        scope: Scope,
        tag: Hash,
        rules: &KeyRules,
        author: &Name,
    ) -> Result<PrivateRevision<'r>, HoldingsError> {
        let PrivateRow { private, content, .. } = row;
        let replaced_entry = self.replaced_entry(private, &scope)?;

        let mut edit = Edit::create(scope.record_type.clone(), content.record.clone());
        edit.owner = replaced_entry.as_ref().map(|entry| entry.owner.clone());
        let consent_before = replaced_entry.as_ref().and_then(|entry| entry.consent.as_ref());
        edit.state_consent(consent_before, private.consent.clone(), self.registry);
        let id = edit.id(rules, author)?;
        let privacy = privacy_of(&id.record_type, rules, self.registry);

        // A root does not fix the width of floats, so an auditor's copy may have another size.
        if self.occasion != Occasion::Audit {
            let is_new = replaced_entry.is_none();
            SizeLimit::new(rules, is_new, self.registry.rules).check(&content.record)?;
        }

        // A joining holder has neither the secret nor the old content, and relies on the other
        // holders for the rest.
        if private.joining.contains(self.own) {
            if !self.is_named_as_holder(row, privacy.as_deref()) {
                return Err(PrivateRefused::OtherHolders.into());
            }
            self.check_unique(&id, &scope, Some(&tag), author)?;
            return Ok(PrivateRevision { row, id, edit, held: None });
        }

        if self.registry.rules.has_consent_to_steps() {
            edit.documents.clone_from(&content.attachments);
        }

        // A new record must have the tag of its key.
        let Some(last) = replaced_entry else {
            if !self.is_isolated && self.has_wrong_tag(&scope, &id, &tag)? {
                return Err(WRONG_TAG.into());
            }
            if privacy.is_some() {
                self.check_new_key(&id, private, author)?;
            }
            return Ok(PrivateRevision { row, id, edit, held: None });
        };

        // A later revision must keep the key. The edit now takes its id from the replaced content.
        let held = HeldRecord { id: id.clone(), scope, tag, last };
        self.add_replaced_content(&mut edit, row, &held)?;
        if edit.id(rules, author)? != id {
            return Err(WRONG_TAG.into());
        }
        Ok(PrivateRevision { row, id, edit, held: Some(held) })
    }

    /// Returns the ledger's entry for the revision that a record replaces. Its holders are checked
    /// before any content is read, or others could test guesses against that content.
    fn replaced_entry(
        &self,
        private: &PrivateRecord,
        scope: &Scope,
    ) -> Result<Option<TagEntry>, HoldingsError> {
        let Some(edit) = private.keyed else { return Ok(None) };
        let Some(revision) = edit.replaces() else { return Ok(None) };

        let entry =
            self.table().get(scope, edit.tag(), revision)?.ok_or(PrivateRefused::NotHere)?;
        if entry.holders_in(scope) != private.holders_before() {
            return Err(EditRefusal::OtherHolders.into());
        }
        Ok(Some(entry))
    }

    /// Returns whether the type and the content of a row make this organisation a holder.
    fn is_named_as_holder(&self, row: PrivateRow<'_>, privacy: Option<&Privacy>) -> bool {
        let Some(privacy) = privacy else { return false };
        let record = json(&row.content.record);
        privacy.named(&record, &row.private.holders_before(), self.registry).contains(self.own)
    }

    /// Returns whether a tag differs from the one that the holders' secret gives for this key.
    fn has_wrong_tag(
        &self,
        scope: &Scope,
        id: &RecordId,
        tag: &Hash,
    ) -> Result<bool, HoldingsError> {
        // After the endorsement, a tag counts as right without its secret, which readers never get.
        let needs_secret = self.occasion == Occasion::Endorsement;
        match self.tag(scope, id) {
            Ok(Some(due_tag)) => Ok(due_tag != *tag),
            Ok(None) | Err(HoldingsError::Refused(_)) if !needs_secret => Ok(false),
            Ok(None) => Err(PrivateRefused::NotHere.into()),
            Err(error) => Err(error),
        }
    }

    /// Turns a creation into the edit that replaces the last revision of `held`.
    fn add_replaced_content(
        &self,
        edit: &mut Edit,
        row: PrivateRow<'_>,
        held: &HeldRecord,
    ) -> Result<(), HoldingsError> {
        let (entry, before) =
            self.revision(held, held.last.revision)?.ok_or(PrivateRefused::NotHere)?;

        if matches!(row.private.keyed, Some(PrivateEdit::Cancel { .. })) {
            if !are_same(&before.record, &row.content.record) {
                let rule = "a cancellation repeats the content that it replaces";
                return Err(PrivateRefused::Claim(rule).into());
            }
            edit.content = None;
        }
        if !row.private.joining.is_empty() {
            self.remove_repeated_files(edit, row.content, held)?;
        }

        edit.replaces = Some(entry.revision);
        edit.before = Some(before.record);
        Ok(())
    }

    /// Checks that a revision repeats the record's attachments for a joining holder, and leaves
    /// only the new files in its edit.
    fn remove_repeated_files(
        &self,
        edit: &mut Edit,
        content: &PrivateContent,
        held: &HeldRecord,
    ) -> Result<(), HoldingsError> {
        // An isolated check reads no earlier files, so each file may be a repeated one.
        if self.is_isolated {
            edit.documents.clear();
            return Ok(());
        }

        let earlier_files = self.attachments(held, &json(&content.record))?;
        for file in &earlier_files {
            if !content.attachments.iter().any(|attachment| attachment.name == file.name) {
                let rule = "a revision with a joining holder repeats the attachments";
                return Err(PrivateRefused::Claim(rule).into());
            }
        }

        edit.documents.retain(|file| !earlier_files.contains(file));
        Ok(())
    }
}
