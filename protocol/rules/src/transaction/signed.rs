//! What an author signs, and how it is encoded.

use std::{collections::BTreeSet, sync::Arc};

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_bytes::ByteBuf;

use super::{Batch, Refusal};
use crate::{
    contract::{ContractChange, Invoke},
    decision::Decision,
    evidence::Evidence,
    governance::Change,
    keyed::Edit,
    private::{CustodyChange, PrivateRecord, private_id},
    withdrawal::Withdrawal,
};
use minidlt_core::{
    codec::{self, CodecError},
    content::Content,
    crypto::{Domain, NotSigned, SecretKey, Signature, Statement, digest},
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_ENDORSEMENTS},
    private::Attachment,
    types::{Hash, Identity, Name, Timestamp},
};

/// The part of a transaction that its author signs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Body {
    /// The id of the network that the transaction is for.
    pub network: Hash,
    pub author: Identity,
    pub created: Timestamp,
    /// A block created after this time cannot contain the transaction.
    pub expires: Timestamp,
    /// Distinguishes transactions that are otherwise equal.
    pub nonce: u64,
    pub operation: Operation,
}

/// What a transaction does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[schemars(rename = "SignedOperation")]
pub enum Operation {
    /// Stores one or more records.
    Record {
        /// The type that the records must fit. It may also require endorsements.
        #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
        record_type: Option<Name>,
        contents: Vec<Content>,
        /// The files that belong to them, which all members get.
        #[serde(
            default,
            skip_serializing_if = "Vec::is_empty",
            deserialize_with = "crate::optional::filled"
        )]
        documents: Vec<Attachment>,
    },
    /// Reports that a validator equivocated.
    Evidence(Box<Evidence>),
    /// Changes members, policies or record types.
    Change(Box<Change>),
    /// Deploys or changes a contract.
    Contract(Box<ContractChange>),
    /// Calls a contract.
    Invoke(Box<Invoke>),
    // New ones come last: a body may name its operation by the number, and ledgers may hold such
    // bodies.
    /// Stores the root of a record whose content only some organisations hold.
    Private(Box<PrivateRecord>),
    /// Changes who holds the content of such a record.
    Custody(Box<CustodyChange>),
    /// Creates, amends and cancels records with a key: all of these, or none.
    Revise(Vec<Edit>),
    /// Takes back a signature on a transaction that is not committed yet.
    Withdraw(Box<Withdrawal>),
    /// Revises several private records, or private and public ones. From version 4 of the rules on.
    Batch(Box<Batch>),
    /// Accepts or refuses transactions that move private books. From version 4 of the rules on.
    Decide(Box<Decision>),
}

impl Operation {
    /// An operation that stores records without a type.
    pub fn records(contents: Vec<Content>) -> Self {
        Self::Record { record_type: None, contents, documents: vec![] }
    }

    /// The operation for these edits and private records: `revise`, `private` or `batch`.
    pub fn revising(edits: Vec<Edit>, mut private: Vec<PrivateRecord>) -> Self {
        match private.len() {
            0 => Self::Revise(edits),
            1 if edits.is_empty() => Self::Private(private.remove(0).into()),
            _ => Self::Batch(Batch { private, edits }.into()),
        }
    }

    /// Its edits of public records.
    pub fn edits(&self) -> &[Edit] {
        match self {
            Self::Revise(edits) => edits,
            Self::Batch(batch) => &batch.edits,
            _ => &[],
        }
    }

    pub fn private_records(&self) -> &[PrivateRecord] {
        match self {
            Self::Private(private) => std::slice::from_ref(private),
            Self::Batch(batch) => &batch.private,
            _ => &[],
        }
    }

    /// Its private records with their ids, in the transaction with this id.
    pub fn private_ids(&self, transaction: Hash) -> impl Iterator<Item = (Hash, &PrivateRecord)> {
        let is_batch = matches!(self, Self::Batch(_));
        let all = self.private_records().iter().zip(0..u16::MAX);
        all.map(move |(private, index)| {
            (private_id(&transaction, is_batch.then_some(index)), private)
        })
    }
}

impl Body {
    /// All that its holders store for it, with the ids: its private records, or the extracts of a
    /// decision.
    pub fn stored(&self, transaction: Hash) -> Vec<(Hash, PrivateRecord)> {
        match &self.operation {
            Operation::Decide(decision) => {
                decision.records(transaction, &self.author.organisation).collect()
            }
            other => {
                other.private_ids(transaction).map(|(id, private)| (id, private.clone())).collect()
            }
        }
    }
}

/// The endorsement of another member: its signature over the transaction's id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Endorsement {
    pub endorser: Identity,
    pub signature: Signature,
}

/// A transaction as it is sent and stored. Its signatures are not verified.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SignedTransaction {
    pub body: ByteBuf,
    pub signature: Signature,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub endorsements: Vec<Endorsement>,
}

impl SignedTransaction {
    pub fn new(body: Vec<u8>, signature: Signature) -> Self {
        Self { body: ByteBuf::from(body), signature, endorsements: Vec::new() }
    }

    /// Encodes and signs a body.
    pub fn sign(body: &Body, key: &SecretKey) -> Self {
        let bytes = codec::encode(body);
        let signature = key.sign(&statement_of(&body.network, &bytes));
        Self::new(bytes, signature)
    }

    /// Encodes and signs a body with a key that may be in a token.
    pub fn try_sign(body: &Body, key: &SecretKey) -> Result<Self, NotSigned> {
        let bytes = codec::encode(body);
        let signature = key.try_sign(&statement_of(&body.network, &bytes))?;
        Ok(Self::new(bytes, signature))
    }
}

/// The id of a transaction: the digest of [`statement_of`].
pub fn id_of(network: &Hash, body: &[u8]) -> Hash {
    digest(Domain::Transaction, network, &[body])
}

/// What the author and the endorsers of a transaction sign.
pub fn statement_of<'a>(network: &Hash, body: &'a [u8]) -> Statement<'a> {
    Statement::new(Domain::Transaction, network, [body])
}

/// What the canonical encoding has before the body, and between the body and the signature's bytes.
const BEFORE_BODY: &[u8] = b"\x64body";
const BEFORE_SIGNATURE: &[u8] = b"\x69signature\x58\x40";

/// The encoded body in a transaction. The canonical encoding begins with it: a map, the key `body`,
/// and a byte string.
pub(super) fn body_in(transaction: &[u8]) -> &[u8] {
    let string = transaction.get(1 + BEFORE_BODY.len()..).unwrap_or_default();
    // The length is in the first byte (up to 23), or in the 1, 2 or 4 bytes after it (RFC 8949,
    // section 3).
    let (head, length) = match string {
        [0x58, one, ..] => (2, usize::from(*one)),
        [0x59, one, two, ..] => (3, usize::from(u16::from_be_bytes([*one, *two]))),
        [0x5a, one, two, three, four, ..] => {
            (5, u32::from_be_bytes([*one, *two, *three, *four]) as usize)
        }
        [short, ..] => (1, usize::from(short & 0x1f)),
        [] => (0, 0),
    };
    string.get(head..head + length).unwrap_or_default()
}

/// Decodes the canonical encoding of a transaction without endorsements. `None` for any other
/// bytes. Most transactions have no endorsements, and this takes a fraction of the time of
/// [`codec::decode_canonical`].
fn without_endorsements(bytes: &[u8]) -> Option<SignedTransaction> {
    const MAP_OF_TWO: u8 = 0xa2;
    let (rest, signature) = bytes.split_last_chunk()?;
    let string = rest
        .strip_prefix(&[MAP_OF_TWO])?
        .strip_prefix(BEFORE_BODY)?
        .strip_suffix(BEFORE_SIGNATURE)?;
    Some(SignedTransaction::new(
        codec::byte_string(string)?.to_vec(),
        Signature::from_bytes(*signature),
    ))
}

/// The encoded bytes of a [`SignedTransaction`]. Clones share them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionBytes(Arc<[u8]>);

impl TransactionBytes {
    pub fn as_slice(&self) -> &[u8] {
        &self.0
    }
}

impl From<Vec<u8>> for TransactionBytes {
    fn from(bytes: Vec<u8>) -> Self {
        Self(bytes.into())
    }
}

impl From<&SignedTransaction> for TransactionBytes {
    fn from(signed: &SignedTransaction) -> Self {
        codec::encode(signed).into()
    }
}

impl Serialize for TransactionBytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for TransactionBytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        ByteBuf::deserialize(deserializer).map(|bytes| bytes.into_vec().into())
    }
}

/// Decodes both layers: the envelope, which must have the canonical encoding, and the body inside,
/// which need not.
pub fn open(bytes: &[u8]) -> Result<(SignedTransaction, Body), Refusal> {
    let malformed = |error: CodecError| match error {
        CodecError::Oversized { size, limit } => Refusal::Oversized { size, limit },
        other => Refusal::Malformed(other.to_string()),
    };
    let signed = match without_endorsements(bytes)
        .filter(|_| bytes.len() <= MAX_BULK_TRANSACTION_BYTES)
    {
        Some(signed) => signed,
        None => codec::decode_canonical(bytes, MAX_BULK_TRANSACTION_BYTES).map_err(malformed)?,
    };
    if signed.endorsements.len() > MAX_ENDORSEMENTS {
        return Err(Refusal::Malformed(format!("more than {MAX_ENDORSEMENTS} endorsements")));
    }
    let mut endorsers = BTreeSet::new();
    if let Some(twice) =
        signed.endorsements.iter().find(|endorsement| !endorsers.insert(&endorsement.endorser))
    {
        return Err(Refusal::Malformed(format!("{} endorses it twice", twice.endorser)));
    }
    let body = Body::decode(&signed.body).map_err(malformed)?;
    Ok((signed, body))
}

impl Body {
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode(bytes, MAX_BULK_TRANSACTION_BYTES)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn transaction_is_decoded_alike_with_and_without_the_shortcut(
            length in prop_oneof![0..300_usize, 65_530..65_540_usize],
            endorsed in any::<bool>(),
            at in any::<prop::sample::Index>(),
            change in prop_oneof![3 => Just(0), 1 => any::<u8>()],
            cut in prop_oneof![3 => Just(0), 1 => 0..3_usize],
        ) {
            let mut signed = SignedTransaction::new(vec![7; length], Signature::from_bytes([8; 64]));
            if endorsed {
                let endorser = "peer@Org01".parse().unwrap();
                signed.endorsements.push(Endorsement { endorser, signature: Signature::from_bytes([9; 64]) });
            }
            let mut bytes = codec::encode(&signed);
            // Not within the content of the body, which is most of it.
            let heads = bytes.len() - length;
            let at = at.index(heads);
            let at = if at < 10 { at } else { at + length };
            bytes[at] ^= change;
            bytes.truncate(bytes.len() - cut);
            let canonical = codec::decode_canonical::<SignedTransaction>(&bytes, bytes.len()).ok();
            let expected = canonical.filter(|signed| signed.endorsements.is_empty());
            prop_assert_eq!(without_endorsements(&bytes), expected);
        }
    }
}
