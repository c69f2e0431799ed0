//! The stream of blocks, of a contract's events, or of the revisions of records: `/v1/events`.

use minidlt_protocol::{
    contract::Event,
    genesis::Recovery,
    keyed::{Edit, FieldChange, changes},
    private::{Attachment, PrivateRecord},
    registry::KeyRules,
    transaction::{Body, Content},
    types::{Hash, Height, Identity, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Endpoint, ProblemKind, limits::CONDITIONS, tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let stream = Endpoint::new(
        "watch",
        "GET /v1/events",
        "Blocks, a contract's events or revisions as they come, by websocket",
    )
    .details(
        "A frame of a large block has many megabytes, and one with `view=ids` up to 700 kB: most \
         libraries must be told to take more than 1 MiB. A reader that is too slow, suspended or \
         revoked is closed with code 1008 and the height to resume from. One that sends anything \
         but control frames is closed with code 1003.",
    )
    .query::<EventsQuery>()
    .answers_nothing(
        101,
        "Text frames in order, from the height asked for and then live, none left out and none \
         twice: a `Block` or `GenesisBlock`, `BlockIds`, `ContractEvents`, `RecordEvents`, or a \
         `ProposalsNotice`.",
    )
    .problems([ProblemKind::TooManySubscribers]);
    tagged("ledger", [stream])
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EventsQuery {
    /// The first height. Without it, the stream begins with the next block.
    pub from: Option<Height>,
    /// Not with `contract`.
    pub view: Option<View>,
    /// Only the events of this contract, as `ContractEvents`.
    pub contract: Option<Name>,
    /// Only its events of this name.
    pub event: Option<Name>,
    /// Only the revisions of the records of this keyed type, as `RecordEvents`. With no other
    /// parameter but `from`, `where` and `private`.
    pub revisions: Option<Name>,
    /// Each block still comes, but only with the transactions that took effect and have a record of
    /// this type. Shares and purges name no type, and are all kept. Not with `view=ids` or
    /// `contract`.
    #[serde(rename = "type")]
    pub record_type: Option<Name>,
    /// The same for a record that meets these conditions, written as in `GET /v1/transactions`. A
    /// private record whose content the frame does not show is kept, whatever it holds.
    #[serde(rename = "where")]
    #[schemars(length(max = CONDITIONS))]
    pub conditions: Option<Vec<String>>,
    /// Also send a `ProposalsNotice` on reaching the last block, and after each change. Not with
    /// `contract`.
    pub proposals: Option<bool>,
    /// With `revisions`: whether private ones come, too. By default only in a type that has always
    /// been private.
    pub private: Option<bool>,
}

/// How much of a block a frame has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum View {
    /// All of it. This is the default.
    #[default]
    Full,
    /// `BlockIds`, which is small enough for any library.
    Ids,
}

/// A frame with `view=ids`.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct BlockIds {
    pub height: Height,
    pub hash: Hash,
    pub created: Timestamp,
    /// Null for the genesis.
    pub proposer: Option<Identity>,
    /// Only in the first block after a recovery of the network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Recovery>,
    /// Of its transactions.
    pub ids: Vec<Hash>,
}

/// A frame with a contract's events of one block. One without events says that there are no more up
/// to its height: it comes when the stream first reaches the last block, and later in place of a
/// ping.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ContractEvents {
    pub height: Height,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created: Option<Timestamp>,
    pub contract: Name,
    pub events: Vec<ContractEvent>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ContractEvent {
    pub transaction: Hash,
    /// The place of the transaction in its block.
    pub position: u64,
    pub author: Identity,
    #[serde(flatten)]
    pub event: Event,
}

/// A frame with the revisions that one block made of the records of a type. One without revisions
/// says that there are no more up to its height, as in `ContractEvents`.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RecordEvents {
    pub height: Height,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created: Option<Timestamp>,
    #[serde(rename = "type")]
    pub record_type: Name,
    pub revisions: Vec<RecordEvent>,
    /// The private ids of revisions that are left out, whatever the conditions: the frame is full,
    /// or your organisation only reads them and has not got them within a minute, or has written
    /// them off. Ask `GET /v1/transactions/{id}/private` for each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub omitted: Vec<Hash>,
}

/// A record was created, amended or cancelled.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RecordEvent {
    pub transaction: Hash,
    /// The place of the transaction in its block.
    pub position: u64,
    pub author: Identity,
    pub key: String,
    /// `KEY@OWNER`, or the key if the type's keys are common.
    pub name: String,
    pub owner: Name,
    /// The first is 1.
    pub revision: u64,
    /// A cancellation keeps the content.
    pub cancelled: bool,
    pub content: Content,
    /// What an amendment changed.
    pub changes: Vec<FieldChange>,
    /// The files that this revision added.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub documents: Vec<Attachment>,
    /// Only for a private record: its holders after this revision.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holders: Vec<Name>,
    /// Who else gets this private revision.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Name>,
    /// The id by which this private revision is shown, shared, disclosed and purged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private_id: Option<Hash>,
}

impl RecordEvent {
    /// What an edit did, if it took effect. `None` for one that no ledger would take.
    pub fn of(
        edit: &Edit,
        rules: &KeyRules,
        (transaction, position, body): (Hash, u64, &Body),
    ) -> Option<Self> {
        let own = &body.author.organisation;
        let json = |content: &Content| content.to_json().ok();
        let id = edit.id(rules, own).ok()?;
        let changes = match edit.before.as_ref().zip(edit.content.as_ref()) {
            Some((before, after)) => changes(&json(before)?, &json(after)?),
            None => Vec::new(),
        };
        Some(Self {
            transaction,
            position,
            author: body.author.clone(),
            name: id.name(),
            key: id.key,
            owner: edit.owner(own).clone(),
            revision: edit.replaces.unwrap_or_default() + 1,
            cancelled: edit.content.is_none(),
            content: edit.content.as_ref().or(edit.before.as_ref())?.clone(),
            changes,
            documents: edit.documents.clone(),
            holders: Vec::new(),
            readers: Vec::new(),
            private_id: None,
        })
    }

    /// Marks it as a revision of a private record.
    pub fn with_private(self, id: Hash, private: &PrivateRecord) -> Self {
        Self {
            holders: private.holders_after(),
            readers: private.readers.clone(),
            private_id: Some(id),
            ..self
        }
    }
}

/// A frame which says that `GET /v1/proposals` has changed.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ProposalsNotice {
    pub proposals: ChangeCount,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ChangeCount {
    /// How often the list has changed since the node started.
    pub changes: u64,
}
