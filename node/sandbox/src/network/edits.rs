//! Turns edits of single records into a transaction. Cover is left to the ledger.

use std::collections::BTreeSet;

use minidlt_client_core::{private::build, sheet::Change};
use minidlt_protocol::{
    keyed::{Edit, Moment, RowToCompare, Sheet, Verdict, keyed_type, merged},
    private::PrivateEdit,
    rows::{ComparedRow, PrivateFields},
    tagged::{Holdings, RecordView},
    transaction::{Content, Refusal},
    types::{Identity, Name},
    values::Formats,
};
use serde_json::{Map, Value, json};

use super::{Network, signing::Draft};
use crate::error::{Error, Result};

/// Creates, amends or cancels one record.
pub struct RowEdit {
    pub record_type: Name,
    pub owner: Option<Name>,
    /// With those of the key. The record keeps all others, and loses those that are null.
    pub fields: Map<String, Value>,
    pub cancels: bool,
}

impl Network {
    /// Commits the secrets that new private records need, and with them all that waits.
    pub fn prepare(&mut self, author: &Identity, rows: &[RowEdit]) -> Result<Draft> {
        let mut changes = Vec::new();
        for row in rows {
            let mut change = self.change(author, row)?;
            if change.is_private() && change.private.keyed.is_none() {
                self.commit_secret(author, &row.record_type, change.private.holders)?;
                change = self.change(author, row)?;
            }
            changes.push(change);
        }
        self.draft(author, &changes)
    }

    fn draft(&mut self, author: &Identity, changes: &[Change]) -> Result<Draft> {
        match build::<()>(changes, author, &self.next_seed()) {
            Ok((operation, contents)) => Ok(Draft { contents, ..operation.into() }),
            Err(minidlt_client_core::error::Error::Refused(objection)) => Err(Error::Refusal(objection)),
            Err(other) => Err(Error::fault(format!("{other:?}"))),
        }
    }

    fn commit_secret(&mut self, author: &Identity, record_type: &Name, holders: Vec<Name>) -> Result<()> {
        let private = Some(PrivateFields { keyed: Some(PrivateEdit::Secret), holders, ..Default::default() });
        let edit = Edit::create(record_type.clone(), Content::from_json(&json!({"secret": true})));
        let draft = self.draft(author, &[Change::new(0, edit, ComparedRow { private, ..Default::default() })])?;
        let submission = self.sign(author, draft)?;
        self.submit(&submission)?;
        self.settle()?;
        self.result_of(&submission.id)
    }

    fn change(&self, author: &Identity, edit: &RowEdit) -> Result<Change> {
        let reader = &*self.chain.state;
        let registry = &*self.chain.registry;
        let contents = self.node_of(&author.organisation)?.vault.view(&author.organisation);
        let holdings = Holdings::new(reader, &contents, &author.organisation, registry);
        let (record_type, rules) = keyed_type(&edit.record_type, registry).map_err(Refusal::from)?;
        let sheet = Sheet {
            table: RecordView { reader, registry, moment: Moment::LATEST, private: Some(&holdings), holders: &[] },
            registry,
            record_type: (&edit.record_type, record_type, rules),
            formats: Formats::of_type(record_type),
            author: &author.organisation,
            fields: Some(BTreeSet::from_iter(edit.fields.keys().cloned())),
            insist: true,
            cancel: edit.cancels,
            now: self.now,
        };
        let given = Value::from_iter(edit.fields.clone().into_iter().filter(|(_, value)| !value.is_null()));
        let row = RowToCompare { content: Content::from_json(&given), revision: None, owner: edit.owner.clone() };
        let mut compared = sheet.compare(&row)?;
        let preview = sheet.preview((&row, &mut compared), author, (reader, Moment::LATEST, &|_| Ok(None)))?;
        let revised = match (&compared.verdict, &compared.current) {
            (Verdict::New(_), _) => Edit::create(edit.record_type.clone(), row.content.clone()),
            (Verdict::Changed(_), Some(current)) => {
                let content = merged(sheet.fields.as_ref(), &current.content.to_json().map_err(Error::fault)?, &given);
                current.edit(edit.record_type.clone(), (!edit.cancels).then(|| Content::from_json(&content)))
            }
            (Verdict::Refused(refusal), _) => return Err(Error::refusal(refusal.kind(), refusal)),
            _ => return Err(Error::refusal("no-change", "it changes nothing")),
        };
        let private = sheet.private_fields(&row, &compared, author)?;
        Ok(Change::new(0, revised, ComparedRow { private, consent: preview.consent, ..Default::default() }))
    }
}
