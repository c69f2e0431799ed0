//! The proof that a private revision is current: its entry is in the state, and the next number is
//! free.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{Definition, OwnerPath, RECORD_PROOF_VERSION, RecordProof, RecordProofError};
use crate::{
    disclosure::{DisclosedField, check_fields, shown},
    proven::{Base64, ProvenEntry},
    state_proof::{CertifiedHead, certified_by},
};
use minidlt_core::{
    codec::{self, clip},
    limits::MAX_TRANSACTION_BYTES,
    private::Attachment,
    types::{Hash, Name},
};
use minidlt_rules::{
    keyed::{Document, RecordId, Revision, key_of},
    private_keyed::{Contents, HeldRecord, Scope, Standing, TagEntry, TagTable},
    registry::EntryKey,
};
use minidlt_state::{RECORDS_ROOT, RecordPath, StateError, StateReader};

/// Where a private record is in the state, and the fields that are disclosed. These include its
/// key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct PrivatePart {
    pub first_holders: Vec<Name>,
    pub tag: Hash,
    pub fields: Vec<DisclosedField>,
}

/// What a proof shows only of a private record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProvenPrivacy {
    /// Those after the revision.
    pub holders: Vec<Name>,
    pub readers: Vec<Name>,
    pub private_id: Hash,
}

impl ProvenPrivacy {
    /// What is not proven. All verifiers use these words.
    pub fn caveat(&self) -> String {
        let holders = self.holders.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
        format!(
            "The record is private, held by {holders}. Only its holders checked the key and the \
             values. This says nothing of its other fields and attachments, of later blocks, or of \
             records with the same key that are public or have other holders."
        )
    }
}

/// Why a private record cannot be proven.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ProveError {
    #[error(transparent)]
    State(#[from] StateError),
    #[error("the record is not in a certified block yet; try again")]
    NotCertified,
    #[error("the record was purged; a statement of the record proves that")]
    Purged,
    #[error(
        "the current revision is {0}, and this node does not have it; ask a current holder for the \
         proof"
    )]
    NotHeld(u64),
    #[error("disclose: the current revision has no field or attachment {0:?}")]
    NoField(String),
    #[error(
        "the key is inside the field {0:?}, which can only be shown whole; add it to the fields to \
         disclose"
    )]
    NestedKey(String),
}

impl RecordProof {
    /// Proves the revision that is current at this head, with its key and these fields. Also
    /// returns its private id.
    pub fn of_private(
        reader: &(impl StateReader + ?Sized),
        CertifiedHead { network, voter_changes, header, version }: CertifiedHead,
        HeldRecord { id, scope, tag, .. }: &HeldRecord,
        contents: &dyn Contents,
        disclose: &[String],
    ) -> Result<(Self, Hash), ProveError> {
        let entry = TagTable::at(reader, certified_by(&header)).last(scope, Some(tag))?;
        let entry = entry.ok_or(ProveError::NotCertified)?;
        if entry.standing == Standing::Purged {
            return Err(ProveError::Purged);
        }
        let content =
            contents.content(&entry.content())?.ok_or(ProveError::NotHeld(entry.revision))?;
        let definition = ProvenEntry::of(
            reader,
            version,
            &EntryKey::RecordType(id.record_type.clone()).to_string(),
        )?;
        // The cause might quote the content.
        let damaged =
            || StateError(format!("private record {} cannot be read", entry.content().record));
        let key = Definition::of(&definition).ok_or_else(damaged)?.keyed.key;
        let names: Vec<_> =
            key.iter().chain(disclose).cloned().collect::<BTreeSet<_>>().into_iter().collect();
        let fields = DisclosedField::of(&content, &names).map_err(|_| damaged())?;
        let lacks = |name: &str| fields.iter().all(|field| field.name != name);
        if let Some(name) = disclose.iter().find(|name| lacks(name)) {
            return Err(ProveError::NoField(clip(name)));
        }
        let mut outer =
            key.iter().filter(|name| lacks(name)).filter_map(|name| name.split('.').next());
        if let Some(name) = outer.find(|name| lacks(name)) {
            return Err(ProveError::NestedKey(name.into()));
        }
        let path = |revision| {
            let RecordPath { beside, other } =
                RecordPath::of(reader, version, &scope.state_key(Some(tag), revision))?;
            Ok::<_, StateError>(OwnerPath { owner: id.owner.clone(), beside, other })
        };
        let proof = Self {
            minidlt_record_proof: RECORD_PROOF_VERSION,
            network,
            record_type: id.record_type.clone(),
            key: id.key.clone(),
            revision: Some(Base64(codec::encode(&entry))),
            private: Some(PrivatePart { first_holders: scope.holders.clone(), tag: *tag, fields }),
            paths: vec![path(entry.revision)?, path(entry.revision + 1)?],
            root: ProvenEntry::of(reader, version, RECORDS_ROOT)?,
            definition: Some(definition),
            voter_changes,
            header,
        };
        Ok((proof, entry.content().record))
    }

    pub(super) fn verify_private(
        &self,
        PrivatePart { first_holders, tag, fields }: &PrivatePart,
        root: &Hash,
    ) -> Result<(RecordId, Revision, ProvenPrivacy), RecordProofError> {
        let bad = RecordProofError::Part;
        let (Some(Base64(bytes)), Some(definition), [this, next]) =
            (&self.revision, &self.definition, &self.paths[..])
        else {
            return Err(bad("private: such a proof has a revision, a definition and two paths"));
        };
        let rules = self.proven_type(definition)?.keyed;
        let entry = codec::decode::<TagEntry>(bytes, MAX_TRANSACTION_BYTES).ok();
        let entry = entry.filter(|entry| entry.standing != Standing::Purged);
        let entry = entry.ok_or(bad("revision: it is not a revision of a private record"))?;
        let id = RecordId::new(&self.record_type, &rules, self.key.clone(), &entry.owner);
        let scope = Scope { record_type: self.record_type.clone(), holders: first_holders.clone() };
        let leads = |path: &OwnerPath, revision: u64, value: Option<&[u8]>| {
            path.owner == id.owner && path.leads(&scope.state_key(Some(tag), revision), value, root)
        };
        if !leads(this, entry.revision, Some(bytes.as_slice())) {
            return Err(bad("paths: the first does not lead from the revision to the root"));
        }
        if !leads(next, entry.revision.saturating_add(1), None) {
            return Err(bad("paths: the second does not show that there is no later revision"));
        }
        let checked =
            check_fields(fields, &entry.author, &entry.root).ok().and_then(|()| shown(fields).ok());
        let (content, files) =
            checked.ok_or(bad("private.fields: one is repeated, or is not in this revision"))?;
        if !content
            .in_place()
            .is_ok_and(|json| key_of(&rules, json).is_ok_and(|key| key == self.key))
        {
            return Err(bad("key: the disclosed fields do not have it"));
        }
        let holders = entry.holders_in(&scope).to_vec();
        let private_id = entry.content().record;
        let document = |Attachment { name, bytes, sha256 }| Document {
            name,
            bytes,
            sha256,
            transaction: private_id,
        };
        let revision = Revision {
            revision: entry.revision,
            owner: entry.owner,
            cancelled: entry.standing == Standing::Cancelled,
            content,
            links: vec![],
            documents: files.into_iter().map(document).collect(),
            author: entry.author,
            transaction: entry.transaction,
            height: entry.height,
            created: entry.created,
            previous: None,
            consent: None,
        };
        Ok((id, revision, ProvenPrivacy { holders, readers: entry.readers, private_id }))
    }
}
