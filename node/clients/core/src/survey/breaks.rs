//! Finds the rows that repeat a break which their organisation has since corrected. The ledger knows
//! nothing of breaks, so this reads the proposals that the node still has.

use std::collections::BTreeMap;

use minidlt_core::types::Name;
use minidlt_rules::{
    advice::{Matching, matching_row},
    keyed::Edit,
    private::PrivateEdit,
    registry::KeyRules,
};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{
    differences::fingerprint,
    error::{Reason, Result},
    host::Host,
    inbox::may_have,
    proposals::{edits, list, private_rows, whole},
    sheet::{Change, Sheet},
};

type Fingerprint = [u8; 32];

/// The breaks that an organisation has proposed for the records of one type.
pub(super) struct BreakHistory<'a> {
    sheet: &'a Sheet,
    organisation: &'a Name,
    by_record: BTreeMap<Fingerprint, Vec<PastBreak>>,
}

struct PastBreak {
    terms: Fingerprint,
    /// The revision that it would have replaced.
    replaces: Option<u64>,
    fate: Fate,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Waiting,
    Withdrawn,
    /// It was committed or declined, or it has expired.
    Other,
}

impl<'a> BreakHistory<'a> {
    pub async fn read<H: Host>(
        host: &H,
        sheet: &'a Sheet,
        organisation: &'a Name,
    ) -> Result<Self, H::Error> {
        let mut history = Self { sheet, organisation, by_record: BTreeMap::new() };
        let is_own = |proposal: &Value| {
            proposal["author"]["organisation"] == organisation.as_str()
                && may_have(proposal, &sheet.record_type)
        };

        let mut proposals = match list(host, "/v1/proposals?folder=ended", is_own).await {
            Err(error) if error.is("not-found") || error.is("forbidden") => Vec::new(),
            listed => listed?,
        };
        if !proposals.iter().any(|proposal| fate_of(proposal) == Fate::Withdrawn) {
            return Ok(history);
        }
        proposals.extend(list(host, "/v1/proposals", is_own).await?);

        for listed in &proposals {
            match whole(host, listed).await {
                // The node has dropped it meanwhile.
                Err(error) if error.is("not-found") => {}
                proposal => history.add(&proposal?, fate_of(listed)),
            }
        }
        Ok(history)
    }

    fn add(&mut self, proposal: &Value, fate: Fate) {
        let record_type = &self.sheet.record_type;

        for edit in edits(proposal).filter_map(|edit| Edit::deserialize(edit).ok()) {
            if edit.record_type == *record_type
                && let Some(record) = self.public_record(&edit)
            {
                self.add_break(record, edit.replaces, json!(edit.content), fate);
            }
        }

        for (private, content) in private_rows(proposal) {
            if private["type"] == record_type.as_str()
                && let Ok(keyed) = PrivateEdit::deserialize(&private["keyed"])
            {
                self.add_break(
                    private_record(&keyed),
                    keyed.replaces(),
                    content["record"].clone(),
                    fate,
                );
            }
        }
    }

    /// Notes an edit of a proposal, if it takes a match step.
    fn add_break(
        &mut self,
        record: Fingerprint,
        replaces: Option<u64>,
        content: Value,
        fate: Fate,
    ) {
        let is_matched = |rules: &KeyRules| {
            let Some(states) = &rules.states else { return false };
            rules.match_steps().any(|step| content[&states.field] == step.to)
        };
        if replaces.is_none() || !self.sheet.all_rules().any(is_matched) {
            return;
        }

        let terms = self.terms_of(content);
        self.by_record.entry(record).or_default().push(PastBreak { terms, replaces, fate });
    }

    /// Objects to a change that has the terms of a withdrawn break, if something has taken its place.
    pub fn objection(&self, change: &Change) -> Option<Reason> {
        if self.by_record.is_empty() {
            return None;
        }
        let record = match &change.private.keyed {
            Some(keyed) => private_record(keyed),
            None => self.public_record(&change.edit)?,
        };
        let breaks = self.by_record.get(&record)?;

        let terms = self.terms_of(json!(change.edit.content));
        let equal_with = |fate| breaks.iter().find(|past| past.terms == terms && past.fate == fate);
        if equal_with(Fate::Waiting).is_some() {
            return None;
        }
        let withdrawn = equal_with(Fate::Withdrawn)?;

        let has_other_break = breaks.iter().any(|past| past.terms != terms);
        // The other party may simply have adopted these terms.
        let has_other_revision =
            withdrawn.replaces != change.edit.replaces && change.matching != Some(Matching::Match);
        if !has_other_break && !has_other_revision {
            return None;
        }

        let detail = "the row is as in a break that your organisation has since corrected; use the \
                      newer file, or force to offer these terms again";
        Some(Reason::refused("earlier-revision", detail))
    }

    fn public_record(&self, edit: &Edit) -> Option<Fingerprint> {
        let id = edit.id(&self.sheet.options.rules, self.organisation).ok()?;
        Some(fingerprint(&json!(id)))
    }

    /// Returns the fingerprint of a content without its state and the fields of its steps.
    fn terms_of(&self, content: Value) -> Fingerprint {
        fingerprint(&matching_row(&self.sheet.options.rules, Some(&json!({})), content, false))
    }
}

fn private_record(keyed: &PrivateEdit) -> Fingerprint {
    fingerprint(&json!(keyed.tag()))
}

fn fate_of(proposal: &Value) -> Fate {
    match proposal["ended"]["outcome"].as_str() {
        None => Fate::Waiting,
        Some("withdrawn" | "replaced") => Fate::Withdrawn,
        Some(_) => Fate::Other,
    }
}
