//! Turns edits of single records into a transaction. Their author consents to whatever they
//! entail, and cover is left to the ledger.

use std::collections::BTreeSet;

use minidlt_client_core::{
    private::build,
    sheet::{Change, replacement},
};
use minidlt_protocol::{
    advice::keep_state,
    keyed::{Compute, ComputedValue, Edit, TypeVersion, merged, terms_of},
    private::PrivateEdit,
    rows::{ComparedRow, PrivateFields, RowStatus, Rows, SheetRow},
    transaction::Content,
    types::{Identity, Name},
};
use minidlt_wire::CompareQuery;
use serde_json::{Map, Value, json};

use super::{Gateway, Network, comparison::Cover, signing::Draft};
use crate::error::{Error, Result};

/// Creates, amends or cancels one record.
pub struct RowEdit {
    pub record_type: Name,
    pub owner: Option<Name>,
    /// With those of the key. The record keeps all others, and loses those that are null.
    pub fields: Map<String, Value>,
    pub cancels: bool,
    /// The version of its type under which it is created, or to which it is upgraded.
    pub version: Option<u64>,
}

impl Network {
    /// Commits the secrets that new private records need, and with them all that waits.
    pub fn prepare(&mut self, author: &Identity, rows: &[RowEdit]) -> Result<Draft> {
        self.prepare_among(author, rows, &[])
    }

    /// Prepares edits of the private records that have these holders, whatever others have their
    /// keys. Without holders, the keys decide.
    pub fn prepare_among(
        &mut self,
        author: &Identity,
        rows: &[RowEdit],
        holders: &[Name],
    ) -> Result<Draft> {
        let mut changes = Vec::new();
        for row in rows {
            let mut change = self.change(author, row, holders)?;
            // What is committed with the first secret can change the holders.
            for _ in 0..2 {
                if !change.is_private() || change.private.keyed.is_some() {
                    break;
                }
                self.commit_secret(author, &row.record_type, change.private.holders)?;
                change = self.change(author, row, holders)?;
            }
            changes.push(change);
        }
        self.draft(author, &changes)
    }

    fn draft(&mut self, author: &Identity, changes: &[Change]) -> Result<Draft> {
        match build::<()>(changes, author, &self.next_seed()) {
            Ok((operation, contents)) => Ok(Draft { contents, ..operation.into() }),
            Err(minidlt_client_core::error::Error::Refused(objection)) => {
                Err(Error::Refusal(objection))
            }
            Err(other) => Err(Error::fault(format!("{other:?}"))),
        }
    }

    fn commit_secret(
        &mut self,
        author: &Identity,
        record_type: &Name,
        holders: Vec<Name>,
    ) -> Result<()> {
        let needs = self.chain.registry.secret_needs(record_type, &author.organisation);
        let private = Some(PrivateFields {
            keyed: Some(PrivateEdit::Secret),
            needs,
            holders,
            ..Default::default()
        });
        let edit = Edit::create(record_type.clone(), Content::from_json(&json!({"secret": true})));
        let draft = self.draft(
            author,
            &[Change::new(0, edit, ComparedRow { private, ..Default::default() })],
        )?;
        let submission = self.sign(author, draft)?;
        self.submit(&submission)?;
        self.settle()?;
        match self.result_of(&submission.id) {
            // Of several at once, the first counts.
            Err(Error::Refusal(objection)) if objection.kind == "secret-exists" => Ok(()),
            other => other,
        }
    }

    fn change(&self, author: &Identity, edit: &RowEdit, holders: &[Name]) -> Result<Change> {
        let fields: BTreeSet<_> = edit.fields.keys().cloned().collect();
        let given =
            Value::from_iter(edit.fields.clone().into_iter().filter(|(_, value)| !value.is_null()));
        let content = Content::from_json(&given);
        let asked = Rows {
            rows: vec![SheetRow {
                content: content.clone(),
                revision: None,
                owner: edit.owner.clone(),
            }],
            fields: Some(fields.iter().cloned().collect()),
            insist: true,
            cancel: edit.cancels,
            holders: holders.to_vec(),
            private: true,
            compute: Some(Compute::Empty),
            consent: Some(true),
            ..Rows::default()
        };
        let verdict = self
            .compare(
                &Gateway::Own,
                author,
                &edit.record_type,
                asked,
                &CompareQuery { check_keys: None, version: edit.version },
                Cover::LeftToKeeper,
            )?
            .rows
            .remove(0);
        let mut revised = match (&verdict.refusal, &verdict.current) {
            (Some(refusal), _) => return Err(Error::Refusal(refusal.clone())),
            (None, Some(current)) => {
                let before = current.content.to_json().map_err(Error::fault)?;
                let version = edit.version.unwrap_or(terms_of(current.consent.as_deref()));

                // The node has judged a row without a state as one that keeps the fields of steps.
                let mut row = given;
                let registry = &self.chain.registry;
                if let Some(version) = TypeVersion::new(&edit.record_type, version, registry) {
                    keep_state(version.rules, &mut row, &before);
                }

                let content = merged(Some(&fields), &before, &row);
                replacement(current, (!edit.cancels).then_some(&content))
            }
            _ if verdict.status == RowStatus::New => {
                Edit::create(edit.record_type.clone(), content)
            }
            _ => return Err(Error::refusal("no-change", "it changes nothing")),
        };
        revised.content =
            revised.content.map(|content| ComputedValue::apply_all(&verdict.computed, content));
        Ok(Change::new(0, revised, verdict))
    }
}
