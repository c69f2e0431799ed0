//! Recovery genesis: a genesis that carries on the chain of another network, with other validators.
//!
//! Members make one if the old network cannot decide blocks any more, or after a fork.
//!
//! ```text
//! old genesis ─changes─▶ validators of H ─certify─▶ header(H) ◀─previous─ header(H + 1) ◀─certify─ new validators
//!                                                      ▲                                                 ▲
//!                                   new genesis: the last block, what it led to, the members, who is gone
//!                                                ◀─ signatures that the members' policies require
//! ```
//!
//! The file holds no state, so it has the same size for every ledger. Contracts and purges read old
//! blocks, so each node needs the chain anyway, and the chain leads to the state.
//!
//! **Trust.** The members vouch with their signatures that there was no block after H, and that the
//! suspended nodes are gone. Policy `organisations` must be met and, if validators are suspended,
//! policy `orderers`. That the file lists the true members is checked by whoever has the chain:
//! each signer, each node, and `minidlt verify`. A verifier that has only this file trusts whoever
//! gave it the file, as with any genesis.
//!
//! **Releases 0.1.0 and 0.2.0** put the whole state into the file, and began a new chain at
//! height 0. Such a *restart* is still read.
//!
//! **Two recovery genesis files for one network** are a fork made by the members. If each has
//! enough signatures, both are valid, and nothing here can tell which one counts. Members must sign
//! only one.
//!
//! **Ids.** The id of the new network does not cover the signatures, so copies of the file with
//! different signatures are the same network. Votes and transactions for the old network are
//! invalid in the new one, because they contain the network's id. Proofs about the old network up
//! to H stay valid, because the old genesis is in the file, together with those before it.
//!
//! **After a fork**, receipts of the abandoned branch stay valid, too, for blocks below H: the
//! headers below H are not in the file, so a verifier cannot tell the branches apart. At H itself,
//! any other block is refused.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{Genesis, GenesisError};
use crate::{
    certified::{CertifiedHeader, HeaderError, LAST_HASH, NETWORK},
    proven::Base64,
    validator_history::{ValidatorHistoryError, ValidatorSetChange},
};
use minidlt_core::{
    calendar::rfc3339,
    codec::{self, CodecError},
    crypto::{CryptoError, Domain, SecretKey, Signature, Statement},
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_PREDECESSORS},
    types::{Hash, Height, Identity, Timestamp},
};
use minidlt_rules::{
    block::BlockError,
    governance::ChangeRefused,
    registry::{EntryKey, Node, Registry, policies},
};
use minidlt_state::StateError;

/// The key of the state under which a network keeps its [`Origin`].
pub const PREDECESSOR_KEY: &str = "predecessor";
const NETWORK_KEY: &str = "network";
/// Entries about heights of the old network. They move under `predecessor/`, so that they are not
/// mistaken for entries about heights of the new one.
const OF_BLOCKS: [&str; 2] = ["evidence/", "predecessor/"];

/// What a recovery genesis contains about the network before it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Predecessor {
    pub genesis: Box<Genesis>,
    /// The changes of validators up to the last block, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voter_changes: Vec<ValidatorSetChange>,
    /// The certified header of the last block.
    pub last: CertifiedHeader,
    /// What the last block led to. A restart has the next three in place of this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roots: Option<Roots>,
    /// The transactions of the last block, each as it was signed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub transactions: Vec<Base64>,
    /// The whole state before the last block. `state_root` in the last header covers it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub state: BTreeMap<String, Base64>,
    /// The changes of that state by the last block and by the suspension of `without`. `None` for
    /// removed entries.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub changes: BTreeMap<String, Option<Base64>>,
    /// The validators that are gone. They are suspended.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub without: BTreeSet<Identity>,
    /// Signatures of users over the genesis without this list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signatures: Vec<Consent>,
}

/// The results of a block and the state after it, as the next header has them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Roots {
    pub results_root: Hash,
    pub state_root: Hash,
}

/// A user's signature on a recovery genesis.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Consent {
    pub user: Identity,
    pub signature: Signature,
}

/// The last block of the network before, as it is kept in the state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Origin {
    pub network: Hash,
    pub height: Height,
    pub block: Hash,
}

/// Why a recovery genesis is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum RecoveryGenesisError {
    #[error("more than {MAX_PREDECESSORS} networks before it")]
    TooMany,
    #[error("genesis: {0}")]
    Genesis(Box<GenesisError>),
    #[error("{what} is not as it was; a successor changes nothing but who votes")]
    Setting { what: &'static str },
    #[error("created {}, before the last block ({})", rfc3339(*created), rfc3339(*last))]
    GoesBack { created: Timestamp, last: Timestamp },
    #[error(
        "last.header.height: 0; a network without blocks has nothing to carry on: begin it anew"
    )]
    NoBlock,
    #[error(
        "it needs 'roots', and then none of 'state', 'changes' and 'transactions'; make it anew"
    )]
    Form,
    #[error("last: the network before goes on from another block, at height {height}")]
    Earlier { height: Height },
    #[error(
        "it goes on from another block {height} than this ledger's ({found}): restore a copy of \
         its chain"
    )]
    OtherBlock { height: Height, found: Hash },
    #[error(
        "roots: block {height} led to others in this ledger; check the ledger with 'minidlt verify'"
    )]
    Roots { height: Height },
    #[error(transparent)]
    ValidatorHistory(#[from] ValidatorHistoryError),
    #[error(transparent)]
    Last(#[from] HeaderError),
    #[error(
        "state: its root is {computed}, the last header has {certified}: it is not all of the \
         state, or another"
    )]
    StateRoot { computed: Hash, certified: Hash },
    #[error("state: {0}")]
    State(#[from] StateError),
    #[error("state: {key:?} is no text, which all keys of a state are")]
    Key { key: Vec<u8> },
    #[error("state: the registry: {0}")]
    Registry(CodecError),
    #[error("transactions: {0}")]
    Block(#[from] BlockError),
    #[error("without: {0} is not an orderer in good standing")]
    NotAnOrderer(Identity),
    #[error("without {node}: {reason}")]
    Without { node: Identity, reason: ChangeRefused },
    #[error("changes: {key} is not what the last block and the suspensions lead to")]
    Changes { key: String },
    #[error("{list}: not the members that the state leads to")]
    List { list: &'static str },
    #[error("signatures: {count}, at most {limit} are accepted")]
    Signatures { count: usize, limit: usize },
    #[error("signatures: {0} stands twice")]
    Twice(Identity),
    #[error("signatures: {0} is not a user in good standing")]
    Signer(Identity),
    #[error("signatures: {user}: {reason}; it is over something else, or by another key")]
    Signature { user: Identity, reason: CryptoError },
    #[error("signatures: policy '{name}' is not met; missing: {missing}")]
    Policy { name: &'static str, missing: String },
}

impl From<GenesisError> for RecoveryGenesisError {
    fn from(error: GenesisError) -> Self {
        Self::Genesis(error.into())
    }
}

impl Predecessor {
    /// One that says nothing of the state yet.
    pub fn new(
        genesis: Genesis,
        voter_changes: Vec<ValidatorSetChange>,
        last: CertifiedHeader,
        without: BTreeSet<Identity>,
    ) -> Self {
        let (roots, transactions, state, changes, signatures) = Default::default();
        Self {
            genesis: genesis.into(),
            voter_changes,
            last,
            roots,
            transactions,
            state,
            changes,
            without,
            signatures,
        }
    }

    /// The state with which a restart begins, except for its validators and settings.
    ///
    /// Evidence moves to `predecessor/evidence/`, and with the next recovery genesis to
    /// `predecessor/predecessor/evidence/`. Heights begin again at 0, so old evidence must not be
    /// mistaken for evidence about the new network.
    pub fn initial_state(&self) -> BTreeMap<Vec<u8>, Vec<u8>> {
        let mut initial_state = self.state.clone();
        for (key, value) in &self.changes {
            match value {
                Some(value) => initial_state.insert(key.clone(), value.clone()),
                None => initial_state.remove(key),
            };
        }
        let own = |key: &str| {
            let validators = matches!(key.parse(), Ok(EntryKey::ValidatorSet(_)));
            validators || key == NETWORK_KEY || key == PREDECESSOR_KEY
        };
        initial_state.retain(|key, _| !own(key));
        let under = |key: String| {
            if OF_BLOCKS.iter().any(|of| key.starts_with(of)) {
                [PREDECESSOR_KEY, "/", &key].concat()
            } else {
                key
            }
        };
        initial_state
            .into_iter()
            .map(|(key, Base64(value))| (under(key).into_bytes(), value))
            .collect()
    }

    pub fn registry(&self) -> Result<Registry, CodecError> {
        Registry::read(self.genesis.consensus, self.initial_state())
    }

    /// The nodes of [`Self::registry`]. Empty if one of them cannot be decoded.
    pub(super) fn nodes(&self) -> Vec<Node> {
        let is_node = |key: &[u8]| matches!(EntryKey::of_bytes(key), Some(EntryKey::Node(_)));
        let entries = self.initial_state().into_iter().filter(|(key, _)| is_node(key));
        let nodes =
            entries.map(|(_, value)| codec::decode_canonical(&value, MAX_BULK_TRANSACTION_BYTES));
        nodes.collect::<Result<_, _>>().unwrap_or_default()
    }

    /// The entry about the old network in the new network's state.
    pub fn origin(&self) -> Origin {
        let CertifiedHeader { header, hash, .. } = &self.last;
        Origin { network: self.genesis.id(), height: header.height, block: *hash }
    }

    /// The policies that the signatures must meet.
    pub fn policies(&self) -> Vec<&'static str> {
        let orderers = (!self.without.is_empty()).then_some(policies::ORDERERS);
        [policies::ORGANISATIONS].into_iter().chain(orderers).collect()
    }
}

impl Genesis {
    /// The network whose state this one holds, if it is a restart.
    pub fn restarted(&self) -> Option<&Predecessor> {
        self.predecessor.as_deref().filter(|predecessor| predecessor.roots.is_none())
    }

    /// Adds a user's signature. Does nothing if this is not a recovery genesis.
    pub fn consent(&mut self, user: Identity, key: &SecretKey) {
        if let Some(statement) = self.consent_statement() {
            self.add_consent(Consent { user, signature: key.sign(&statement) });
        }
    }

    /// Adds a user's signature of [`Self::consent_statement`]. Does nothing if this is not a
    /// recovery genesis.
    pub fn add_consent(&mut self, consent: Consent) {
        if let Some(predecessor) = &mut self.predecessor {
            predecessor.signatures.retain(|other| other.user != consent.user);
            predecessor.signatures.push(consent);
            predecessor.signatures.sort_by(|a, b| a.user.cmp(&b.user));
        }
    }

    /// What the members sign. `None` if this is not a recovery genesis.
    pub fn consent_statement(&self) -> Option<Statement<'static>> {
        let network = self.predecessor.as_ref()?.genesis.id();
        Some(Statement::new(
            Domain::RecoveryGenesis,
            &network,
            [codec::encode(&self.without_signatures())],
        ))
    }

    pub(super) fn without_signatures(&self) -> Self {
        let mut all_else = self.clone();
        if let Some(predecessor) = &mut all_else.predecessor {
            predecessor.signatures.clear();
        }
        all_else
    }

    /// The genesis with this id: this one, or one before it together with the last block that was
    /// carried on.
    pub fn of_network(&self, network: &Hash) -> Option<(&Self, Option<&CertifiedHeader>)> {
        if self.id() == *network {
            return Some((self, None));
        }
        let predecessor = self.predecessor.as_ref()?;
        match predecessor.genesis.of_network(network)? {
            (genesis, None) => Some((genesis, Some(&predecessor.last))),
            before => Some(before),
        }
    }

    /// The genesis for checking a proof about `network`. Refuses the proof if its newest header is
    /// not part of the chain that was carried on.
    pub(crate) fn of_proof(
        &self,
        network: &Hash,
        newest: &CertifiedHeader,
    ) -> Result<&Self, HeaderError> {
        let mismatch = || HeaderError::Mismatch {
            what: NETWORK,
            found: network.to_string(),
            expected: self.id().to_string(),
        };
        let (found, last) = self.of_network(network).ok_or_else(mismatch)?;
        match last {
            Some(last) if newest.header.height > last.header.height => {
                Err(HeaderError::NotCarried {
                    height: newest.header.height,
                    last: last.header.height,
                })
            }
            Some(last)
                if newest.header.height == last.header.height && newest.hash != last.hash =>
            {
                Err(HeaderError::Mismatch {
                    what: LAST_HASH,
                    found: newest.hash.to_string(),
                    expected: last.hash.to_string(),
                })
            }
            _ => Ok(found),
        }
    }

    /// The number of networks before this one.
    pub fn depth(&self) -> usize {
        self.predecessor.as_ref().map_or(0, |predecessor| 1 + predecessor.genesis.depth())
    }
}
