//! Gets a node's verdict on each row of a page, for the survey and the load.
//!
//! Most pages take one request. A row is sent again if its first verdict shows that it was
//! incomplete, that it may mean a private record, or that it has met a namesake of its record.

use std::collections::BTreeMap;

use minidlt_core::{content::Content, types::Name};
use minidlt_rules::{
    api::rows::{ComparedRow, HELD_PRIVATELY, RowStatus, Rows, SheetRow},
    keyed::FieldChange,
};
use serde_json::Value;

use super::{InputRow, Sheet, Target};
use crate::{
    computed,
    error::{Reason, Result},
    exports::objection_to_holder,
    host::{Host, compare_all_under},
    merge::complete,
    move_fields::locate,
    publication::{Permission, PrivateMatches, refuse_export, require_public},
    states::advise,
    verdict::{refused, replaced, takes_step},
};

/// Which private records a node compares rows with.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lookup<'a> {
    /// The node looks only at the records of the holders that the user has named, if any.
    ByHolders,
    /// The node finds private records by their keys, and tells the holders of each.
    ByKey,
    /// The same, but only among the records of these holders.
    Among(&'a [Name]),
}

impl Sheet {
    /// Returns the verdict on each row. In a public sheet, a row with the key of a private record is
    /// compared with that.
    pub async fn compare<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
    ) -> Result<Vec<ComparedRow>, H::Error> {
        // Another organisation's node may compare this sheet, and must not see a private row.
        let is_public = !self.is_private() && !self.may_mean_private() && !self.publishes_exports();
        let is_withheld = |row: &InputRow| is_public && row.marked_holders.is_some();
        if !rows.iter().any(is_withheld) {
            return self.compare_at_node(host, rows).await;
        }

        let others: Vec<_> = rows.iter().filter(|row| !is_withheld(row)).cloned().collect();
        let mut verdicts = self.compare_at_node(host, &others).await?;
        for (index, row) in rows.iter().enumerate() {
            if is_withheld(row) {
                verdicts.insert(index, refuse_export(None));
            }
        }
        Ok(verdicts)
    }

    async fn compare_at_node<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
    ) -> Result<Vec<ComparedRow>, H::Error> {
        let private_matches = self.options.private_matches;
        private_matches.check_type::<H::Error>(&self.record_type, &self.options.rules)?;

        let lookup = if self.has_private_type() { Lookup::ByKey } else { Lookup::ByHolders };
        let mut verdicts = self.fetch_verdicts(host, rows, lookup).await?;

        if self.options.force && !self.options.accept_keys {
            self.check_new_keys(host, rows, lookup, &mut verdicts).await?;
        }

        let is_run = rows.iter().any(|row| row.target.is_some());
        if is_run {
            self.compare_with_targets(host, rows, &mut verdicts).await?;
        } else if !self.is_private() && private_matches != PrivateMatches::Ignore {
            self.compare_with_private_records(host, rows, &mut verdicts).await?;
        }

        let permission =
            Permission { public_only: self.options.is_public_only(), force: self.options.force };
        for (row, verdict) in rows.iter().zip(&mut verdicts) {
            if row.target.as_ref().is_none_or(|target| target.may_disclose) {
                permission.enforce(verdict);
            }
            if permission.public_only && self.has_private_type() {
                require_public(verdict);
            }
            self.protect_export(row, verdict);
        }
        Ok(verdicts)
    }

    fn publishes_exports(&self) -> bool {
        self.options.is_public_only() && self.options.force
    }

    /// Refuses an exported private row that would reach others than its holders.
    fn protect_export(&self, row: &InputRow, verdict: &mut ComparedRow) {
        let Some(marked) = &row.marked_holders else { return };
        if replaced(verdict).is_none() || self.publishes_exports() {
            return;
        }

        let holders = self.fields_of::<()>(verdict).unwrap_or_default().holders;
        if holders.is_empty() {
            *verdict = refuse_export(verdict.name.take());
            return;
        }
        if self.has_private_type() {
            return;
        }

        let own = self.options.organisation.as_ref();
        let is_new =
            |name: &&Name| Some(*name) != own && !marked.iter().any(|one| one == name.as_str());
        if let Some(name) = holders.iter().find(is_new) {
            *verdict = refused(verdict.name.take(), objection_to_holder(name));
        }
    }

    /// Compares the new rows again without force, under which a node checks no key.
    async fn check_new_keys<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
        lookup: Lookup<'_>,
        verdicts: &mut [ComparedRow],
    ) -> Result<(), H::Error> {
        let indices: Vec<_> =
            (0..rows.len()).filter(|&index| verdicts[index].status == RowStatus::New).collect();
        let new_rows: Vec<_> = indices.iter().map(|&index| rows[index].clone()).collect();

        let mut unforced = self.clone();
        unforced.options.force = false;
        let checked = unforced.fetch_verdicts(host, &new_rows, lookup).await?;

        for (index, verdict) in indices.into_iter().zip(checked) {
            // Force is about just this refusal.
            if verdict.refusal.as_ref().is_none_or(|refusal| refusal.kind != HELD_PRIVATELY) {
                verdicts[index] = verdict;
            }
        }
        Ok(())
    }

    /// Compares those rows of a run again, among their own holders, that may have met a namesake.
    async fn compare_with_targets<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
        verdicts: &mut [ComparedRow],
    ) -> Result<(), H::Error> {
        let mut indices_by_holders = BTreeMap::<_, Vec<_>>::new();
        for (index, row) in rows.iter().enumerate() {
            let Some(target) = &row.target else { continue };
            let verdict = &verdicts[index];

            let is_doubtful = verdict.status == RowStatus::Refused || misses(verdict, target);
            if is_doubtful && !target.holders.is_empty() {
                indices_by_holders.entry(&target.holders).or_default().push(index);
            }
        }

        for (holders, indices) in indices_by_holders {
            let group: Vec<_> = indices.iter().map(|&index| rows[index].clone()).collect();
            let lookup = Lookup::Among(holders);
            let new_verdicts = self.fetch_verdicts(host, &group, lookup).await?;

            for (index, verdict) in indices.into_iter().zip(new_verdicts) {
                verdicts[index] = verdict;
            }
        }

        for (row, verdict) in rows.iter().zip(verdicts) {
            let Some(target) = &row.target else { continue };
            if misses(verdict, target) {
                let reason = Reason::refused("ambiguous-key", "its key also finds another record");
                *verdict = refused(None, reason.into_objection());
            }
            if verdict.name.is_none() {
                verdict.name = Some(target.name.clone());
            }
        }
        Ok(())
    }

    /// Replaces the verdicts on those rows of a public sheet that have the key of a private record.
    async fn compare_with_private_records<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
        verdicts: &mut [ComparedRow],
    ) -> Result<(), H::Error> {
        let mut indices = Vec::new();
        let mut candidates = Vec::new();
        for (index, row) in rows.iter().enumerate() {
            if self.may_mean_private_record(&verdicts[index]) {
                indices.push(index);
                candidates.push(row.clone());
            }
        }

        let private_verdicts = match self.fetch_verdicts(host, &candidates, Lookup::ByKey).await {
            // The user may not read private records, so the first verdicts stand.
            Err(error) if error.is("forbidden") => return Ok(()),
            result => result?,
        };

        for (index, verdict) in indices.into_iter().zip(private_verdicts) {
            verdicts[index] = match verdict.status {
                // The row means no private record, so its first verdict stands.
                RowStatus::New => continue,
                RowStatus::Changed if verdict.private.is_none() => continue,
                _ => verdict,
            };
        }
        Ok(())
    }

    fn may_mean_private_record(&self, verdict: &ComparedRow) -> bool {
        if verdict.name.is_none() {
            return false;
        }

        // If the organisation has only received private records, any member could have chosen their
        // keys. Such a record does not take a row that could be public.
        verdict.status == RowStatus::Refused
            || (self.options.requires_public_only && verdict.disclosure.is_some())
    }

    /// Returns the verdict on each row, with computed values verified and refusals explained.
    async fn fetch_verdicts<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
        lookup: Lookup<'_>,
    ) -> Result<Vec<ComparedRow>, H::Error> {
        let mut verdicts = self.compare_as_given(host, rows, lookup).await?;
        self.compare_completed_rows(host, rows, lookup, &mut verdicts).await?;

        if verdicts.iter().any(|verdict| !verdict.computed().is_empty()) {
            let request = self.request(given_rows(rows), lookup);
            computed::verify(host, &self.record_type, &request, &mut verdicts).await?;
        }

        for (row, verdict) in rows.iter().zip(&mut verdicts) {
            self.explain_refusal(row, verdict);
        }
        Ok(verdicts)
    }

    async fn compare_as_given<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
        lookup: Lookup<'_>,
    ) -> Result<Vec<ComparedRow>, H::Error> {
        // Without a match step, `matching` only has the node fill in the states that rows omit.
        let fills_state = self.state_rules().any(|rules| rules.states.is_some());
        let mut request = self.request(given_rows(rows), lookup);
        request.matching |= fills_state;
        self.send(host, request).await
    }

    /// Completes the rows that turned out to lack something, and replaces their verdicts.
    async fn compare_completed_rows<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
        lookup: Lookup<'_>,
        verdicts: &mut [ComparedRow],
    ) -> Result<(), H::Error> {
        let mut indices = Vec::new();
        let mut completed_rows = Vec::new();
        for (index, row) in rows.iter().enumerate() {
            if let Some(content) = self.complete_content(&row.given, &verdicts[index]) {
                indices.push(index);
                completed_rows.push(SheetRow { content, ..row.given.clone() });
            }
        }

        let new_verdicts = self.send(host, self.request(completed_rows, lookup)).await?;
        for (index, verdict) in indices.into_iter().zip(new_verdicts) {
            verdicts[index] = verdict;
        }
        Ok(())
    }

    /// Returns a row's content with the values that it keeps from its record. Returns `None` if
    /// there is nothing to add.
    fn complete_content(&self, row: &SheetRow, verdict: &ComparedRow) -> Option<Content> {
        if self.options.columns.is_empty() {
            return None;
        }

        let changes = self.changes_from_row(verdict);
        if changes.is_empty() {
            return None;
        }

        // A refused row comes without its record, so that is rebuilt from the differences.
        let given = row.content.to_json().ok()?;
        let record = undo_changes(&given, &changes)?;

        let mut content = given.clone();
        complete(&mut content, &record, &self.options.columns);

        if content == given { None } else { Some(Content::from_json(&content)) }
    }

    /// Returns the changes whose new values come from the row: neither computed values, nor the
    /// state that a match step leads to.
    fn changes_from_row<'a>(&'a self, verdict: &'a ComparedRow) -> Vec<&'a FieldChange> {
        let mut changes: Vec<_> = if takes_step(verdict.matching) {
            self.changes_besides_state(verdict).collect()
        } else {
            verdict.changes.iter().collect()
        };

        changes.retain(|change| verdict.computed().iter().all(|value| value.field != change.field));
        changes
    }

    /// Adds to the refusal of a row the line that it is about, and advice on states.
    fn explain_refusal(&self, row: &InputRow, verdict: &mut ComparedRow) {
        let Some(mut refusal) = verdict.refusal.take() else { return };
        let rules = self.rules_for(None);

        locate(rules, &row.with_computed(verdict), &mut refusal);
        verdict.refusal = Some(refusal);
        advise(rules, verdict);
    }

    fn request(&self, rows: Vec<SheetRow>, lookup: Lookup<'_>) -> Rows {
        let options = &self.options;
        let holders = match lookup {
            Lookup::Among(holders) => holders.to_vec(),
            Lookup::ByHolders | Lookup::ByKey => options.holders.clone().unwrap_or_default(),
        };

        Rows {
            rows,
            fields: options.fields.as_ref().map(|fields| fields.iter().cloned().collect()),
            insist: options.force,
            accept_keys: options.accept_keys,
            holders,
            private: lookup != Lookup::ByHolders,
            matching: self.is_matching(),
            compute: options.compute,
            consent: options.consent_choice(),
            ..Rows::default()
        }
    }

    /// Sends a request to the node, unless it has no rows.
    async fn send<H: Host>(&self, host: &H, request: Rows) -> Result<Vec<ComparedRow>, H::Error> {
        compare_all_under(host, &self.record_type, self.options.version, request).await
    }
}

/// Returns whether a verdict would amend another record than the row's target.
fn misses(verdict: &ComparedRow, target: &Target) -> bool {
    verdict.current.as_ref().is_some_and(|record| record.private_id != target.private_id)
}

fn given_rows(rows: &[InputRow]) -> Vec<SheetRow> {
    rows.iter().map(|row| row.given.clone()).collect()
}

/// Returns a row with the old value of each changed field, or `None` if it is not an object.
fn undo_changes(row: &Value, changes: &[&FieldChange]) -> Option<Value> {
    let mut record = row.as_object()?.clone();

    for change in changes {
        record.remove(&change.field);
        if let Some(old_value) = &change.from {
            record.insert(change.field.clone(), old_value.clone());
        }
    }

    Some(Value::Object(record))
}
