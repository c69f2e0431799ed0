//! What a transaction did, and the CloudEvents that tell it. An event depends only on the ledger, so each sender makes the
//! same.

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
pub const PROPOSAL: &str = "proposal.waiting";
pub const ENDED: &str = "proposal.ended";
pub const KINDS: [&str; 9] = [CREATED, AMENDED, CANCELLED, PRIVATE, SHARED, PURGED, EMITTED, PROPOSAL, ENDED];

/// One thing that a transaction did.
#[derive(Clone, Copy)]
pub enum Fact<'a> {
    /// With the documents of its transaction.
    Record(Option<&'a Name>, &'a Content, &'a [Attachment]),
    Edit(&'a Edit),
    Private(&'a PrivateRecord),
    Share(&'a Share),
    Purge(&'a Purge),
    /// With the name of the contract.
    Emission(&'a Name, &'a contract::Event),
}

impl<'a> Fact<'a> {
    /// Those of a transaction, for a member of `own`. The place in this list is part of an event's id.
    pub fn all(Body { operation, .. }: &'a Body, result: &'a ExecutionResult, own: &Name) -> Vec<Self> {
        match (operation, result) {
            (_, ExecutionResult::Failed { .. }) => Vec::new(),
            (Operation::Record { record_type, contents, documents }, _) => {
                contents.iter().map(|content| Self::Record(record_type.as_ref(), content, documents)).collect()
            }
            (Operation::Revise(edits), _) => edits.iter().map(Self::Edit).collect(),
            (Operation::Private(private), _) if private.holders.contains(own) && !private.is_secret() => {
                vec![Self::Private(private)]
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
            _ => Vec::new(),
        }
    }

    pub fn kind(self) -> &'static str {
        match self {
            Self::Record(..) | Self::Edit(Edit { before: None, .. }) => CREATED,
            Self::Edit(Edit { content: None, .. }) => CANCELLED,
            Self::Edit(_) => AMENDED,
            Self::Private(_) => PRIVATE,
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
            Self::Edit(edit) => json!({ "type": edit.record_type }),
            Self::Private(PrivateRecord { record_type, holders, until, keyed, .. }) => {
                json!({ "type": record_type, "holders": holders, "until": until, "keyed": keyed })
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
