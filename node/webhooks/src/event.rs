//! What a transaction did, and the CloudEvents that tell it. An event depends only on the ledger,
//! so each sender makes the same.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use minidlt_client_base::time::rfc3339;
use minidlt_protocol::{
    contract,
    governance::CloseBook,
    inventory::{Commitment, ContentKind, InventoryChange},
    keyed::Edit,
    private::{Attachment, PrivateRecord, Purge, Share},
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
/// It replaces the events of a missing record, so nobody subscribes to it.
const MISSING: &str = "private.missing";
pub const EMITTED: &str = "contract.emitted";
pub const MOVED: &str = "balance.moved";
pub const CONTROL: &str = "control.changed";
pub const CLOSED: &str = "book.closed";
pub const PROPOSAL: &str = "proposal.waiting";
pub const ENDED: &str = "proposal.ended";
pub const STEP: &str = "step.waiting";
pub const KINDS: [&str; 13] = [
    CREATED, AMENDED, CANCELLED, PRIVATE, SHARED, PURGED, EMITTED, MOVED, CONTROL, CLOSED,
    PROPOSAL, ENDED, STEP,
];

/// The private revisions of a transaction that subscriptions ask for.
#[derive(Default)]
pub struct Revisions {
    pub fetched: BTreeMap<Hash, Edit>,
    /// Those that are no longer waited for.
    pub missing: BTreeSet<Hash>,
}

/// The private record that a change stores, unless that is a secret or an extract.
pub fn stored<'a>(change: &InventoryChange<'a>) -> Option<(Hash, &'a PrivateRecord)> {
    match change {
        InventoryChange::Store(Commitment {
            id,
            kind: ContentKind::Record,
            record: Cow::Borrowed(record),
        }) => Some((*id, record)),
        _ => None,
    }
}

/// One thing that a transaction did.
#[derive(Clone, Copy)]
pub enum Fact<'a> {
    /// With the documents of its transaction.
    Record(Option<&'a Name>, &'a Content, &'a [Attachment]),
    /// With the id and the commitment of a private one.
    Edit(&'a Edit, Option<(Hash, &'a PrivateRecord)>),
    /// An edit in a type with moves. It is an event only if it changes a balance.
    Moves(&'a Edit, Option<(Hash, &'a PrivateRecord)>),
    /// An edit in a type with moves. It is an event only if it changes a credit limit or a freeze.
    Controls(&'a Edit, Option<(Hash, &'a PrivateRecord)>),
    Closing(&'a CloseBook),
    Private(Hash, &'a PrivateRecord),
    Missing(Hash, &'a PrivateRecord),
    Share(&'a Share),
    Purge(&'a Purge),
    /// With the name of the contract.
    Emission(&'a Name, &'a contract::Event),
}

impl<'a> Fact<'a> {
    /// Returns the facts of a transaction for a member of `own`, each with the number in its
    /// event's id. Numbers do not depend on who gets which record.
    pub fn all(
        (id, body): (Hash, &'a Body),
        result: &'a ExecutionResult,
        own: &Name,
        Revisions { fetched: revisions, missing }: &'a Revisions,
    ) -> Vec<(Self, u64)> {
        if !result.is_ok() {
            return Vec::new();
        }
        let changes = InventoryChange::of_body(id, body, true);
        let private = || changes.iter().filter_map(stored);
        let commitments = changes.iter().filter_map(|change| match change {
            InventoryChange::Share(share) => Some(change.gives_to(own).map(|_| Self::Share(share))),
            // It does not name those with whom the record was shared.
            InventoryChange::Purge(purge) => Some(Some(Self::Purge(purge))),
            _ => stored(change)
                .map(|(id, record)| change.gives_to(own).map(|_| Self::Private(id, record))),
        });
        let edits =
            private().map(|(id, one)| Some(Self::Edit(revisions.get(&id)?, Some((id, one)))));
        let all = Self::public(body, result).into_iter().map(Some).chain(commitments).chain(edits);
        let moves = body.operation.edits().iter().filter(|edit| edit.consent.is_some());
        let private_moves = private().filter(|(_, one)| one.consent.is_some());
        let private_moves =
            private_moves.map(|(id, record)| Some((revisions.get(&id)?, Some((id, record)))));
        let moving: Vec<_> = moves.map(|edit| Some((edit, None))).chain(private_moves).collect();
        let all = all.chain(
            moving.iter().map(|found| found.map(|(edit, private)| Self::Moves(edit, private))),
        );
        let all = all.chain(
            private()
                .map(|(id, record)| missing.contains(&id).then_some(Self::Missing(id, record))),
        );
        let all = all.chain(
            moving.iter().map(|found| found.map(|(edit, private)| Self::Controls(edit, private))),
        );
        all.zip(0..).filter_map(|(fact, number)| Some((fact?, number))).collect()
    }

    fn public(Body { operation, .. }: &'a Body, result: &'a ExecutionResult) -> Vec<Self> {
        match (operation, result) {
            (Operation::Record { record_type, contents, documents }, _) => contents
                .iter()
                .map(|content| Self::Record(record_type.as_ref(), content, documents))
                .collect(),
            (Operation::Change(change), _) => {
                change.closing().map(Self::Closing).into_iter().collect()
            }
            (_, ExecutionResult::Returned(output)) => {
                let of = |contract| {
                    output.events.iter().map(move |event| Self::Emission(contract, event))
                };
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
            Self::Controls(..) => CONTROL,
            Self::Closing(_) => CLOSED,
            Self::Private(..) => PRIVATE,
            Self::Missing(..) => MISSING,
            Self::Share(_) => SHARED,
            Self::Purge(_) => PURGED,
            Self::Emission(..) => EMITTED,
        }
    }

    /// What its event says about it. That of an edit needs the type's key, too.
    pub fn data(self) -> Value {
        match self {
            Self::Record(record_type, content, []) => {
                json!({ "type": record_type, "content": content })
            }
            Self::Record(record_type, content, documents) => {
                json!({ "type": record_type, "content": content, "documents": documents })
            }
            Self::Edit(edit, _) | Self::Moves(edit, _) | Self::Controls(edit, _) => {
                json!({ "type": edit.record_type })
            }
            Self::Closing(closing) => json!({ "book": closing.name, "through": closing.through }),
            Self::Private(id, record) | Self::Missing(id, record) => {
                let PrivateRecord { record_type, holders, until, keyed, .. } = record;
                json!({
                    "type": record_type,
                    "holders": holders,
                    "until": until,
                    "keyed": keyed,
                    "private_id": id,
                })
            }
            Self::Share(Share { record, .. }) | Self::Purge(Purge { record, .. }) => {
                json!({ "record": record })
            }
            Self::Emission(contract, event) => {
                json!({ "contract": contract, "name": event.name, "data": event.data })
            }
        }
    }
}

/// A CloudEvent 1.0, in JSON.
pub struct Event {
    pub id: String,
    pub text: String,
}

impl Event {
    /// `ledger` is the hash of block 0, which a recovery does not change. `sequence` is
    /// CloudEvents' extension of that name.
    pub fn new(
        ledger: Hash,
        id: String,
        kind: &str,
        time: Timestamp,
        sequence: Option<String>,
        data: Value,
    ) -> Self {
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
