//! Display names: what users are called, in any script. They are not on the chain, so that they can
//! be erased.
//!
//! A node of the user's organisation signs each [`Naming`], so any node can pass it on, also to
//! that node after it has lost its disk. The later one wins. An erasure is a naming without a name,
//! and is kept so that no node brings the name back.

use std::{collections::BTreeMap, fmt, str::FromStr};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    codec,
    crypto::{Domain, NotSigned, PublicKey, SecretKey, Signature, Statement},
    limits::CLOCK_WINDOW_MILLIS,
    merkle,
    registry::Registry,
    types::{Hash, Identity, Name, Timestamp},
};

/// Limit: most characters of a display name. Beyond it: 400.
pub const MAX_DISPLAY_NAME_CHARS: usize = 100;

/// What a user is called, such as `Jörg Müller`. Only the user's organisation vouches for it: never
/// show it without the identity.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
pub struct DisplayName(String);

/// Why a text is no display name. It does not quote the text, which could then not be erased from
/// logs.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum InvalidDisplayName {
    #[error(
        "a display name has 1 to {MAX_DISPLAY_NAME_CHARS} characters, and no space at its ends"
    )]
    Length,
    #[error("a display name has no '@', and no control or invisible character; remove U+{0:04X}")]
    Character(u32),
}

impl TryFrom<String> for DisplayName {
    type Error = InvalidDisplayName;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        if !(1..=MAX_DISPLAY_NAME_CHARS).contains(&text.chars().count()) || text.trim() != text {
            return Err(InvalidDisplayName::Length);
        }
        match text.chars().find(|one| could_deceive(*one)) {
            Some(found) => Err(InvalidDisplayName::Character(found.into())),
            None => Ok(Self(text)),
        }
    }
}

/// Whether it could imitate an identity, or hide or reorder the one beside it. Persian and Indic
/// scripts need the joiners U+200C and U+200D.
fn could_deceive(one: char) -> bool {
    let is_at = matches!(one, '@' | '\u{fe6b}' | '\u{ff20}');
    let sets_direction =
        matches!(one, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}');
    let is_invisible = matches!(
        one,
        '\u{ad}' | '\u{200b}' | '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}'
    );
    is_at
        || sets_direction
        || is_invisible
        || one.is_control()
        || matches!(one, '\u{2028}' | '\u{2029}')
}

impl FromStr for DisplayName {
    type Err = InvalidDisplayName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.to_owned().try_into()
    }
}

impl DisplayName {
    /// Such as `Jörg Müller (joerg@Bank)`.
    pub fn beside(&self, user: &Identity) -> String {
        format!("{} ({user})", self.0)
    }
}

impl fmt::Debug for DisplayName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DisplayName(…)")
    }
}

/// What a user is called from some time on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Naming {
    pub user: Identity,
    /// `None` erases it.
    pub name: Option<DisplayName>,
    pub changed: Timestamp,
}

/// A naming with the signature of a node of the user's organisation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SignedNaming {
    pub naming: Naming,
    pub key: PublicKey,
    pub signature: Signature,
}

impl Naming {
    /// `origin` is the id of the network at block 0, so names outlast a recovery.
    pub fn sign(self, origin: &Hash, key: &SecretKey) -> SignedNaming {
        SignedNaming {
            key: key.public_key(),
            signature: key.sign(&self.statement(origin)),
            naming: self,
        }
    }

    /// Signs the naming with a key that may be in a token. `origin` is the id of the network at
    /// block 0.
    pub fn try_sign(self, origin: &Hash, key: &SecretKey) -> Result<SignedNaming, NotSigned> {
        Ok(SignedNaming {
            key: key.public_key(),
            signature: key.try_sign(&self.statement(origin))?,
            naming: self,
        })
    }

    fn statement(&self, origin: &Hash) -> Statement<'static> {
        Statement::new(Domain::Naming, origin, [codec::encode(self)])
    }
}

impl SignedNaming {
    /// Whether its key is that of an active node of the user's organisation.
    fn has_current_key(&self, registry: &Registry) -> bool {
        let node = registry.owner_of_key(&self.key).and_then(|owner| registry.active_node(owner));
        node.is_some_and(|node| {
            node.organisation == *registry.host_of(&self.naming.user.organisation)
                && node.public_key == self.key
        })
    }

    /// Of two for one user, all nodes keep the greater.
    fn rank(&self) -> (Timestamp, bool, Signature) {
        (self.naming.changed, self.naming.name.is_none(), self.signature)
    }
}

/// Messages between nodes about display names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NameMessage {
    /// A hash of the sender's namings, for each organisation that has some.
    Have(BTreeMap<Name, Hash>),
    /// Requests those of these organisations.
    Get(Vec<Name>),
    /// The answer, in one or more messages.
    Got(Vec<SignedNaming>),
}

/// The last naming of each user, by organisation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Namings(BTreeMap<Name, BTreeMap<Name, SignedNaming>>);

impl Namings {
    pub fn all(&self) -> impl Iterator<Item = &SignedNaming> {
        self.0.values().flat_map(BTreeMap::values)
    }

    pub fn of(&self, organisation: &Name) -> impl Iterator<Item = &SignedNaming> {
        self.0.get(organisation).into_iter().flat_map(BTreeMap::values)
    }

    pub fn get(&self, user: &Identity) -> Option<&SignedNaming> {
        self.0.get(&user.organisation)?.get(&user.name)
    }

    /// What to tell other nodes.
    pub fn digests(&self) -> BTreeMap<Name, Hash> {
        let signatures =
            |organisation| self.of(organisation).map(|one| one.signature).collect::<Vec<_>>();
        self.0
            .keys()
            .map(|name| (name.clone(), merkle::leaf_hash(&codec::encode(&signatures(name)))))
            .collect()
    }

    /// A naming that replaces the user's last one, also if that was made by a clock that was ahead.
    pub fn next(&self, user: Identity, name: Option<DisplayName>, now: Timestamp) -> Naming {
        let changed =
            self.get(&user).map_or(now, |last| now.max(last.naming.changed.plus_millis(1)));
        Naming { user, name, changed }
    }

    /// Returns an organisation's namings that no node would believe any more, because their key was
    /// replaced or their node has left. Signed again, each replaces itself, and no later one.
    pub fn to_renew(&self, organisation: &Name, registry: &Registry) -> Vec<Naming> {
        let served = self
            .all()
            .filter(|one| registry.host_of(&one.naming.user.organisation) == organisation);
        let stale = served.filter(|one| !one.has_current_key(registry));
        stale
            .map(|one| Naming { changed: one.naming.changed.plus_millis(1), ..one.naming.clone() })
            .collect()
    }

    /// Returns the namings in `offered` that are new and can be believed. A false signature ends
    /// the search: no honest node has one.
    pub fn verify_news(
        &self,
        mut offered: Vec<SignedNaming>,
        origin: &Hash,
        registry: &Registry,
        now: Timestamp,
    ) -> Vec<SignedNaming> {
        offered.retain(|one| {
            let Naming { user, changed, .. } = &one.naming;
            let last = self.get(&one.naming.user);
            // One of the far future could never be replaced.
            let latest = last
                .map_or(now, |last| now.max(last.naming.changed))
                .plus_millis(CLOCK_WINDOW_MILLIS);
            self.is_news(one)
                && *changed <= latest
                && registry.users.contains_key(user)
                && one.has_current_key(registry)
        });
        let holds = |one: &SignedNaming| {
            one.key.verify(&one.naming.statement(origin), &one.signature).is_ok()
        };
        offered.into_iter().take_while(holds).collect()
    }

    fn is_news(&self, one: &SignedNaming) -> bool {
        self.get(&one.naming.user).is_none_or(|last| last.rank() < one.rank())
    }

    /// Keeps a verified naming, unless there is a later one.
    pub fn put(&mut self, one: SignedNaming) {
        if self.is_news(&one) {
            let Identity { name, organisation } = one.naming.user.clone();
            self.0.entry(organisation).or_default().insert(name, one);
        }
    }

    /// Forgets those of organisations that were removed, since nobody could erase them.
    pub fn forget_removed(&mut self, registry: &Registry) {
        self.0.retain(|name, _| {
            registry.is_active(name) || !registry.organisations.contains_key(name)
        });
    }
}
