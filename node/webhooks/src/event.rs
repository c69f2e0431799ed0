//! What a transaction did, and the CloudEvents that tell it. An event depends only on the ledger, so each sender makes the
//! same.

use std::collections::BTreeMap;

use minidlt_client_base::time::rfc3339;
use minidlt_protocol::{
    contract,
    keyed::Edit,
    private::{Attachment, CustodyChange, PrivateRecord, Purge, Share},
    state::ExecutionResult,
    transaction::{Body, Content, Operation},
    types::{Hash, Name, Timestamp},
};
use serde_json::{Value, json};

pub const CREATED: &str = "record.created";
pub const AMENDED: &str = "record.amended";
const CANCELLED: &str = "record.cancelled";
pub const PRIVATE: &str = "private.committed";
const SHARED: &str = "private.shared";
const PURGED: &str = "private.purged";
pub const EMITTED: &str = "contract.emitted";
pub const MOVED: &str = "balance.moved";
pub const PROPOSAL: &str = "proposal.waiting";
pub const ENDED: &str = "proposal.ended";
pub const KINDS: [&str; 10] = [CREATED, AMENDED, CANCELLED, PRIVATE, SHARED, PURGED, EMITTED, MOVED, PROPOSAL, ENDED];

/// One thing that a transaction did.
#[derive(Clone, Copy)]
pub enum Fact<'a> {
    /// With the documents of its transaction.
    Record(Option<&'a Name>, &'a Content, &'a [Attachment]),
    /// With the id and the commitment of a private one.
    Edit(&'a Edit, Option<(Hash, &'a PrivateRecord)>),
    /// An edit in a type with moves. It is an event only if it changes a balance.
    Moves(&'a Edit, Option<(Hash, &'a PrivateRecord)>),
    Private(Hash, &'a PrivateRecord),
    Share(&'a Share),
    Purge(&'a Purge),
    /// With the name of the contract.
    Emission(&'a Name, &'a contract::Event),
}

impl<'a> Fact<'a> {
    /// Those of a transaction for a member of `own`, each with the number in its event's id. `revisions` are the private
    /// ones that were fetched. Numbers do not depend on who gets which record.
    pub fn all(
        (id, body): (Hash, &'a Body),
        result: &'a ExecutionResult,
        own: &Name,
        revisions: &'a BTreeMap<Hash, Edit>,
    ) -> Vec<(Self, u64)> {
        let private = || body.operation.private_ids(id).filter(|(_, one)| result.is_ok() && !one.is_secret());
        let commitments =
            private().map(|(id, one)| one.recipients().any(|name| name == own).then_some(Self::Private(id, one)));
        let edits = private().map(|(id, one)| Some(Self::Edit(revisions.get(&id)?, Some((id, one)))));
        let all = Self::public(body, result, own).into_iter().map(Some).chain(commitments).chain(edits);
        let moves = body.operation.edits().iter().filter(|edit| result.is_ok() && edit.consent.is_some());
        let private_moves = private().filter(|(_, one)| one.consent.is_some());
        let private_moves = private_moves.map(|(id, one)| Some(Self::Moves(revisions.get(&id)?, Some((id, one)))));
        let all = all.chain(moves.map(|edit| Some(Self::Moves(edit, None)))).chain(private_moves);
        all.zip(0..).filter_map(|(fact, number)| Some((fact?, number))).collect()
    }

    fn public(Body { operation, .. }: &'a Body, result: &'a ExecutionResult, own: &Name) -> Vec<Self> {
        match (operation, result) {
            (_, ExecutionResult::Failed { .. }) => Vec::new(),
            (Operation::Record { record_type, contents, documents }, _) => {
                contents.iter().map(|content| Self::Record(record_type.as_ref(), content, documents)).collect()
            }
            (Operation::Custody(change), _) => match &**change {
                CustodyChange::Share(share) => Vec::from_iter((share.with == *own).then_some(Self::Share(share))),
                // It does not name those with whom the record was shared.
                CustodyChange::Purge(purge) => vec![Self::Purge(purge)],
            },
            (_, ExecutionResult::Returned(output)) => {
                let of = |contract| output.events.iter().map(move |event| Self::Emission(contract, event));
                operation.kind().contract().into_iter().flat_map(of).collect()
            }
            _ => operation.edits().iter().map(|edit| Self::Edit(edit, None)).collect(),
        }
    }

    pub fn kind(self) -> &'static str {
        match self {
            Self::Record(..) | Self::Edit(Edit { replaces: None, .. }, _) => CREATED,
            Self::Edit(Edit { content: None, .. }, _) => CANCELLED,
            Self::Edit(..) => AMENDED,
            Self::Moves(..) => MOVED,
            Self::Private(..) => PRIVATE,
            Self::Share(_) => SHARED,
            Self::Purge(_) => PURGED,
            Self::Emission(..) => EMITTED,
        }
    }

    /// What its event says about it. That of an edit needs the type's key, too.
    pub fn data(self) -> Value {
        match self {
            Self::Record(record_type, content, []) => json!({ "type": record_type, "content": content }),
            Self::Record(record_type, content, documents) => {
                json!({ "type": record_type, "content": content, "documents": documents })
            }
            Self::Edit(edit, _) | Self::Moves(edit, _) => json!({ "type": edit.record_type }),
            Self::Private(id, PrivateRecord { record_type, holders, until, keyed, .. }) => {
                json!({ "type": record_type, "holders": holders, "until": until, "keyed": keyed, "private_id": id })
            }
            Self::Share(Share { record, .. }) | Self::Purge(Purge { record, .. }) => json!({ "record": record }),
            Self::Emission(contract, event) => json!({ "contract": contract, "name": event.name, "data": event.data }),
        }
    }
}

/// A CloudEvent 1.0, in JSON.
pub struct Event {
    pub id: String,
    pub text: String,
}

impl Event {
    /// `ledger` is the hash of block 0, which a recovery does not change. `sequence` is CloudEvents' extension of that name.
    pub fn new(ledger: Hash, id: String, kind: &str, time: Timestamp, sequence: Option<String>, data: Value) -> Self {
        let mut event = json!({
            "specversion": "1.0",
            "id": id,
            "source": format!("urn:minidlt:{ledger}"),
            "type": format!("minidlt.{kind}"),
            "time": rfc3339(time),
        });
        event["data"] = data;
        if let Some(sequence) = sequence {
            event["sequence"] = sequence.into();
        }
        Self { id, text: event.to_string() }
    }
}
