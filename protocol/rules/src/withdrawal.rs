//! Withdrawals: a user takes back signatures on a transaction that is not committed yet.
//!
//! A block is invalid if a transaction in it has a withdrawn signature. Committing it as failed
//! would not do: records without a key cannot fail, and anybody could use up another's id by
//! endorsing it and withdrawing that. Without the withdrawn endorsement, the transaction is judged
//! like any other.
//!
//! From version 5 on, a submitter can also replace a colleague's *offer*: a transaction that only
//! revises one record, and carries a consent. A withdrawal names just an id, so its mark counts
//! only if the transaction is an offer. Otherwise a clerk could veto all that an admin signs.
//!
//! Signatures of nodes are never withdrawn. They are no offer, and a peer that endorsed first and
//! then withdrew could keep a gateway from collecting those of others.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::registry::{Registry, Role};
use minidlt_core::{
    codec,
    private::is_false,
    types::{Hash, Identity, RulesVersion},
};
use minidlt_state::{Prefetch, StateError, StateReader, StateRow, value};

/// Takes back a signature on a transaction, for good. If an admin is the author, it takes back
/// those of all users of the organisation. It fails if that transaction has taken effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Withdrawal {
    /// The id of the transaction, whether it waits at the nodes or in a file.
    pub proposal: Hash,
    /// Its author or an endorser: the user who withdraws, or for an admin any user of the
    /// organisation.
    pub user: Identity,
    /// Whether a correction follows. Holders then keep a private content, so that both can be
    /// compared. From version 5 of the rules on, it also lets a submitter name a colleague who has
    /// offered to amend one record with moves.
    #[serde(default, skip_serializing_if = "is_false")]
    pub replaced: bool,
}

/// What the state holds under a transaction's id and an organisation, or one of its users.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mark {
    Withdrawn,
    Replaced,
    /// Only single users of the organisation have withdrawn. With this, most signatures take one
    /// look-up.
    Users,
}

#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum WithdrawalRefused {
    #[error(
        "withdrawals are on the ledger from version 4 of the rules on, and version {0} is in \
         force; the members can agree on newer ones (see minidlt rules adopt)"
    )]
    Rules(RulesVersion),
    #[error(
        "only {0} and admins of {organisation} can withdraw it",
        organisation = .0.organisation
    )]
    NotOwn(Identity),
    #[error("{0} is not a user, and only signatures of users can be withdrawn")]
    NoUser(Identity),
    #[error(
        "the signature of {0} on this transaction was withdrawn; to agree after all, sign a new \
         transaction"
    )]
    Withdrawn(Identity),
}

impl WithdrawalRefused {
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Rules(_) => "rules-too-old",
            Self::NotOwn(_) | Self::NoUser(_) => "withdrawal-not-permitted",
            Self::Withdrawn(_) => "signature-withdrawn",
        }
    }
}

impl Withdrawal {
    /// The roles of which this author needs one. Endorsers may have any role, but a mere reader
    /// must not fill the state.
    pub(crate) fn roles(author: &Identity, registry: &Registry) -> &'static [Role] {
        let user = registry.active_user(author);
        if user.is_some_and(|user| user.roles.iter().all(|role| *role == Role::Auditor)) {
            &[Role::Submitter]
        } else {
            &[]
        }
    }

    /// A rule of blocks, so a withdrawal that succeeds has voided the signature that it names. That
    /// of a colleague voids it only on an offer, which validators cannot tell from the id.
    pub(crate) fn permit(
        &self,
        author: &Identity,
        registry: &Registry,
    ) -> Result<(), WithdrawalRefused> {
        if !registry.rules.has_withdrawals() {
            return Err(WithdrawalRefused::Rules(registry.rules));
        }
        if !registry.users.contains_key(&self.user) {
            return Err(WithdrawalRefused::NoUser(self.user.clone()));
        }
        if voids(author, &self.user, registry) || self.replaces_offer(author, registry) {
            Ok(())
        } else {
            Err(WithdrawalRefused::NotOwn(self.user.clone()))
        }
    }

    /// Whether a submitter replaces a colleague's offer with it.
    pub(crate) fn replaces_offer(&self, author: &Identity, registry: &Registry) -> bool {
        registry.rules.lets_colleagues_withdraw()
            && self.replaced
            && *author != self.user
            && author.organisation == self.user.organisation
            && registry.has_role(author, Role::Submitter.into())
    }

    /// What it writes to the state, which `get` reads.
    pub fn rows(
        &self,
        author: &Identity,
        registry: &Registry,
        get: impl FnOnce(&[u8]) -> Result<Option<Vec<u8>>, StateError>,
    ) -> Result<Vec<StateRow>, StateError> {
        let row = |key, mark: Mark| (key, Some(codec::encode(&mark)));
        let mark = if self.replaced { Mark::Replaced } else { Mark::Withdrawn };
        let key = organisation_key(&self.proposal, author);
        if registry.has_role(author, Role::Admin.into()) {
            return Ok(vec![row(key, mark)]);
        }
        let first = get(&key)?.is_none().then(|| row(key, Mark::Users));
        let offer = self
            .replaces_offer(author, registry)
            .then(|| row(offer_key(&self.proposal, &self.user), mark));
        Ok(first
            .into_iter()
            .chain([row(user_key(&self.proposal, author), mark)])
            .chain(offer)
            .collect())
    }
}

/// Whether a withdrawal by `author` voids the signature of `signer`.
pub(crate) fn voids(author: &Identity, signer: &Identity, registry: &Registry) -> bool {
    let is_colleague =
        author.organisation == signer.organisation && registry.users.contains_key(signer);
    author == signer || (is_colleague && registry.has_role(author, Role::Admin.into()))
}

/// How this member's signature on a transaction was withdrawn, by the latest state. `None` if it
/// stands. An id does not tell whether it is an offer: `Transaction::withdrawal_mark` also finds
/// those that a colleague has replaced.
pub fn mark_of(
    id: &Hash,
    signer: &Identity,
    reader: &(impl StateReader + ?Sized),
    registry: &Registry,
) -> Result<Option<Mark>, StateError> {
    find_mark(id, signer, || false, reader, registry)
}

/// `is_offer` tells whether the transaction is an offer of this signer.
pub(crate) fn find_mark(
    id: &Hash,
    signer: &Identity,
    is_offer: impl FnOnce() -> bool,
    reader: &(impl StateReader + ?Sized),
    registry: &Registry,
) -> Result<Option<Mark>, StateError> {
    if !registry.rules.has_withdrawals() || registry.nodes.contains_key(signer) {
        return Ok(None);
    }
    let read = |key: Vec<u8>| {
        let mark = value(reader, u64::MAX, &key)?
            .map(|bytes| codec::decode(&bytes, bytes.len()))
            .transpose();
        mark.map_err(|error| StateError(format!("{}: {error}", key.escape_ascii())))
    };
    match read(organisation_key(id, signer))? {
        Some(Mark::Users) => match read(user_key(id, signer))? {
            None => Ok(read(offer_key(id, signer))?.filter(|_| is_offer())),
            mark => Ok(mark),
        },
        mark => Ok(mark),
    }
}

/// Prepares for this many calls of [`mark_of`]. Most ledgers have few withdrawals.
pub fn prefetch<R: StateReader + ?Sized>(
    reader: &R,
    calls: usize,
) -> Result<Prefetch<'_, R>, StateError> {
    Prefetch::new(reader, b"withdrawal/".to_vec()..b"withdrawal/\xff".to_vec(), calls)
}

fn organisation_key(id: &Hash, user: &Identity) -> Vec<u8> {
    ["withdrawal", &id.to_string(), user.organisation.as_str()].join("/").into_bytes()
}

fn user_key(id: &Hash, user: &Identity) -> Vec<u8> {
    format!("withdrawal/{id}/{}/{}", user.organisation, user.name).into_bytes()
}

fn offer_key(id: &Hash, user: &Identity) -> Vec<u8> {
    [user_key(id, user), b"/offer".into()].concat()
}
