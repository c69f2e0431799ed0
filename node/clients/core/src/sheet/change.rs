//! The edit that a row makes, with all that a load needs to order, batch and sign it.

use minidlt_core::{
    content::Content,
    types::{Hash, Name},
};
use minidlt_rules::{
    advice::Matching,
    api::rows::{ComparedRow, NeededSigner, PrivateFields, Record},
    books::Funds,
    keyed::{Edit, FieldChange, terms_of},
    netting::GroupLabel,
};
use serde_json::Value;

/// What a row does to the ledger. A record without a key is given as a creation.
#[derive(Debug, Clone)]
pub struct Change {
    /// The position of the row in its sheet, counted from 0.
    pub row: usize,
    pub edit: Edit,
    /// The name of the record, if a node has compared the row by its key.
    pub name: Option<String>,
    /// The fields in which the row differs from its record.
    pub fields: Vec<FieldChange>,
    /// The fields whose values the node has computed.
    pub(crate) computed: Vec<String>,

    /// The signatures that the edit needs besides the author's.
    pub needs: Vec<NeededSigner>,
    /// The people who must sign besides the author, in words. Empty if there are none.
    pub waits_for: String,

    /// The fields of a private record, whose edit's documents become attachments. They have no
    /// holders if the record is public.
    pub private: PrivateFields,
    /// Whether the change may share a transaction even if it is private.
    pub is_batched: bool,
    pub matching: Option<Matching>,
    /// The organisation that made the revision which a single edit replaces. `None` for a row of a
    /// sheet, whose verdict has it.
    pub(crate) last_author: Option<Name>,
    /// The seed of the private content, if the core must know it.
    pub(crate) seed: Option<Hash>,

    /// What a single edit adds to each account, or takes from it. Empty for a row of a sheet.
    pub(crate) funds: Vec<Funds>,
    /// The rows that this change must not precede.
    pub(crate) after: Vec<usize>,
    /// The names of the records that other rows may have to create first.
    pub(crate) targets: Vec<String>,
    /// Whether the change must share a transaction with the next one.
    pub(crate) is_tied: bool,
    /// The label of a group of transactions that a keeper nets. Only the first change of each
    /// transaction has it.
    pub(crate) label: Option<GroupLabel>,
}

impl Change {
    /// Combines an edit with the node's verdict on it. An edit that states its consent keeps that.
    pub fn new(row: usize, edit: Edit, verdict: ComparedRow) -> Self {
        Self {
            row,
            edit: Edit { consent: edit.consent.or(verdict.consent), ..edit },
            name: verdict.name,
            fields: verdict.changes,
            computed: verdict.computed.into_iter().map(|value| value.field).collect(),
            needs: verdict.needs,
            waits_for: verdict.waits_for,

            private: verdict.private.unwrap_or_default(),
            is_batched: false,
            matching: verdict.matching,
            last_author: verdict.current.map(|record| record.author.organisation),
            seed: None,

            funds: verdict.funds,
            after: Vec::new(),
            targets: [verdict.awaits, verdict.follows].concat(),
            is_tied: false,
            label: None,
        }
    }

    /// Returns whether the row disputes the terms of another party, who must accept the new ones.
    pub fn is_break(&self) -> bool {
        self.matching == Some(Matching::Break) && !self.waits_for.is_empty()
    }

    pub fn is_private(&self) -> bool {
        !self.private.holders.is_empty()
    }

    /// Returns whether a private change lacks the tag that stands for its key on the ledger. A node
    /// can compute the tag only once the holders have a secret.
    pub(crate) fn lacks_tag(&self) -> bool {
        self.is_private() && self.private.keyed.is_none()
    }
}

/// Returns the edit that gives a record this content, or cancels it if there is none.
pub fn replacement(current: &Record, content: Option<&Value>) -> Edit {
    Edit {
        record_type: current.record_type.clone(),
        owner: Some(current.owner.clone()),
        replaces: Some(current.revision),
        before: Some(current.content.clone()),
        content: content.map(Content::from_json),
        documents: Vec::new(),
        consent: None,
    }
}

/// Returns whether an edit takes its record to another version of its type.
pub(crate) fn changes_version(edit: &Edit) -> bool {
    let Some(consent) = &edit.consent else { return false };
    edit.before.is_some() && terms_of(consent.before.as_ref()) != consent.after.terms
}
