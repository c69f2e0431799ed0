//! Finds the unchanged rows whose record has a waiting amendment by the same user. Such a row may
//! undo that amendment, or be older than it, so a load cannot tell whether to withdraw it.

use std::collections::BTreeMap;

use minidlt_core::{content::Content, types::Name};
use minidlt_rules::{
    advice::is_blank,
    api::rows::{ComparedRow, RowStatus},
    keyed::Edit,
};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{
    differences::fingerprint,
    error::{Reason, Result},
    host::Host,
    inbox::may_have,
    proposals::{edits, list, private_rows, whole},
    sheet::{InputRow, Sheet},
};

/// The amendments that the user has proposed for the records of one type.
pub(super) struct WaitingAmendments<'a> {
    sheet: &'a Sheet,
    organisation: &'a Name,
    by_key: BTreeMap<String, Vec<Amendment>>,
}

struct Amendment {
    proposal: String,
    /// `None` for a private amendment, which does not tell it, and for a common key.
    owner: Option<Name>,
    content: Value,
}

impl<'a> WaitingAmendments<'a> {
    pub async fn read<H: Host>(
        host: &H,
        sheet: &'a Sheet,
        organisation: &'a Name,
    ) -> Result<Self, H::Error> {
        let mut amendments = Self { sheet, organisation, by_key: BTreeMap::new() };
        let is_wanted = |proposal: &Value| may_have(proposal, &sheet.record_type);

        for listed in list(host, "/v1/proposals?folder=yours", is_wanted).await? {
            amendments.add(&whole(host, &listed).await?);
        }
        Ok(amendments)
    }

    fn add(&mut self, proposal: &Value) {
        let Self { sheet, organisation, .. } = *self;

        for edit in edits(proposal).filter_map(|edit| Edit::deserialize(edit).ok()) {
            if edit.record_type == sheet.record_type
                && edit.replaces.is_some()
                && let Ok(id) = edit.id(&sheet.options.rules, organisation)
            {
                self.add_amendment(proposal, id.owner, json!(edit.content));
            }
        }

        for (record, content) in private_rows(proposal) {
            if record["type"] == sheet.record_type.as_str() && record["keyed"]["amend"].is_object()
            {
                self.add_amendment(proposal, None, content["record"].clone());
            }
        }
    }

    fn add_amendment(&mut self, proposal: &Value, owner: Option<Name>, content: Value) {
        let Some(key) = self.key_of(Content::from_json(&content)) else { return };
        let proposal = proposal["id"].as_str().unwrap_or_default().into();
        self.by_key.entry(key).or_default().push(Amendment { proposal, owner, content });
    }

    /// Objects to an unchanged row that states a value which an amendment would change.
    pub fn objection(&self, row: &InputRow, verdict: &ComparedRow) -> Option<Reason> {
        if self.by_key.is_empty() || verdict.status != RowStatus::Unchanged {
            return None;
        }

        let amendments = self.by_key.get(&self.key_of(row.given.content.clone())?)?;
        let owner = row.given.owner.as_ref().unwrap_or(self.organisation);
        let stated = row.given.content.to_json().ok()?;
        let Amendment { proposal, .. } = amendments.iter().find(|amendment| {
            let is_of_record = amendment.owner.as_ref().is_none_or(|other| other == owner);
            is_of_record && contradicts(&stated, &amendment.content)
        })?;

        let detail = format!(
            "the row is as on the ledger, but your proposal {proposal} would change it; withdraw \
             that, or give the row its values"
        );
        Some(Reason::refused("bad-request", detail))
    }

    fn key_of(&self, content: Content) -> Option<String> {
        let edit = Edit::create(self.sheet.record_type.clone(), content);
        Some(edit.id(&self.sheet.options.rules, self.organisation).ok()?.key)
    }
}

/// Returns whether a row has another value than a content. What the row leaves out is not compared.
fn contradicts(stated: &Value, content: &Value) -> bool {
    match stated {
        Value::Object(fields) => {
            fields.iter().any(|(name, value)| contradicts(value, &content[name]))
        }
        value => !is_blank(value) && fingerprint(value) != fingerprint(content),
    }
}
