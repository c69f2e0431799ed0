//! The node's signing keys. There are two while one replaces the other.
//!
//! The ledger decides which key signs. For votes, it is the key that this node has in the validator
//! set of the height. For transactions, it is the key in the node's entry. For messages to peers,
//! it is the former key as long as that is valid, because a peer that is behind knows no other.
//!
//! The operator puts the new key beside the one in use (`node.key.next`), and then has it enrolled.
//! As soon as it is on the ledger, it replaces the other one here and on disk, without a restart.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use log::{error, info, warn};
use minidlt_config::{ConfigError, KeyFiles, token::probe};
use minidlt_protocol::{
    crypto::{NotSigned, PublicKey, SecretKey, Signature, Statement},
    limits::CLOCK_WINDOW_MILLIS,
    registry::{FormerKey, Node, Registry, VALIDATOR_UPDATE_DELAY},
    types::{Height, Identity, Timestamp},
};
use minidlt_services::{clock, members::Members, messages::signer::HeldKeys};
use tokio::sync::watch;

/// How often the files are read while the ledger has a key for this node that is in none of them.
pub const LOOK_EVERY: Duration = Duration::from_secs(2);

/// The signing keys. Only signatures leave this type.
pub struct Keys {
    me: Identity,
    /// Never empty.
    held: Vec<SecretKey>,
    /// The public key of the key in the file for the current key. The ledger had this key when it
    /// was put there.
    current: PublicKey,
    /// The public key that was found in the file of the former key.
    replaced: Option<PublicKey>,
    files: KeyFiles,
    members: Members,
    shown: watch::Sender<BTreeSet<PublicKey>>,
    /// The missing key that was reported last, so that it is reported only once.
    said: Option<PublicKey>,
    /// The keys whose token fails. They count as missing.
    failing: RefCell<BTreeMap<PublicKey, NotSigned>>,
}

impl Keys {
    /// `first` is the key that was in the file for the current key at the start.
    pub fn new(me: Identity, first: SecretKey, files: KeyFiles, members: Members) -> Self {
        let shown = watch::Sender::new([first.public_key()].into());
        let current = first.public_key();
        let mut keys = Self {
            me,
            held: vec![first],
            current,
            replaced: None,
            files,
            members,
            shown,
            said: None,
            failing: RefCell::default(),
        };
        keys.look();
        keys
    }

    pub fn held(&self) -> HeldKeys {
        self.shown.subscribe()
    }

    pub fn members(&self) -> Members {
        self.members.clone()
    }

    /// Signs, and reports when the key's token begins or ceases to fail.
    pub fn using<T>(
        &self,
        key: &SecretKey,
        sign: impl FnOnce(&SecretKey) -> Result<T, NotSigned>,
    ) -> Result<T, NotSigned> {
        let signed = sign(key);
        // A token that refuses only this message, for its length, still votes.
        if signed.is_err() && key.try_sign(&probe(0)).is_ok() {
            return signed;
        }
        let before = match &signed {
            Ok(_) => self.failing.borrow_mut().remove(&key.public_key()),
            Err(error) => self.failing.borrow_mut().insert(key.public_key(), error.clone()),
        };
        match signed.as_ref().err() {
            now if now == before.as_ref() => return signed,
            Some(error) => {
                error!(error:%; "this node cannot sign, and resumes when it can: {error}")
            }
            None => info!("the token signs again"),
        }
        self.show();
        signed
    }

    /// Finds out whether a token is back. Nobody else asks for a vote while its key is missing.
    pub fn try_failing(&self) {
        for key in
            self.held.iter().filter(|key| self.failing.borrow().contains_key(&key.public_key()))
        {
            let _reported = self.using(key, |key| key.try_sign(&probe(0)));
        }
    }

    /// The key for votes of a height. `None` if this node is no validator there, or does not have
    /// that key.
    pub fn of_votes(&self, height: Height) -> Option<&SecretKey> {
        let registry = self.members.registry();
        self.find(&registry.validators_at(height).get(&self.me)?.key)
    }

    /// Whether this node has signed a vote or a proposal for a height: with the key that the ledger
    /// has for it there, or with any other key that it has.
    pub fn have_signed(
        &self,
        height: Height,
        statement: &Statement<'_>,
        signature: &Signature,
    ) -> bool {
        let registry = self.members.registry();
        let listed = registry.validators_at(height).get(&self.me).map(|voter| voter.key);
        let files = [self.files.next(), self.files.current().to_owned(), self.files.former()];
        let read = files.iter().filter_map(|file| KeyFiles::read(file).ok().flatten());
        let held =
            self.held.iter().map(SecretKey::public_key).chain(read.map(|key| key.public_key()));
        listed.into_iter().chain(held).any(|key| key.verify(statement, signature).is_ok())
    }

    /// The key for messages to peers. The former key is given up some time before it expires, since
    /// a peer's clock may be ahead.
    pub fn of_messages(&self, now: Timestamp) -> &SecretKey {
        let registry = self.members.peers();
        let node = registry.nodes.get(&self.me);
        let good = |former: &FormerKey| now.plus_millis(CLOCK_WINDOW_MILLIS) <= former.until;
        let former = node.and_then(|node| node.former_key).filter(good);
        let former =
            former.filter(|former| !self.failing.borrow().contains_key(&former.public_key));
        let former = former.and_then(|former| self.find(&former.public_key));
        former.unwrap_or_else(|| self.of_entry(node))
    }

    /// The key for transactions.
    pub fn of_transactions(&self) -> &SecretKey {
        self.of_entry(self.members.registry().nodes.get(&self.me))
    }

    /// The key that the ledger has for this node. If that was already replaced by the current one,
    /// this node's ledger is behind: the others know only the newer key, so that one is returned.
    /// If the node does not have the key at all, its signatures are refused, whichever key makes
    /// them.
    fn of_entry(&self, node: Option<&Node>) -> &SecretKey {
        let entry = node.map(|node| node.public_key).filter(|entry| !self.is_replaced(entry));
        entry
            .and_then(|entry| self.find(&entry))
            .or_else(|| self.find(&self.current))
            .unwrap_or(&self.held[0])
    }

    fn is_replaced(&self, key: &PublicKey) -> bool {
        *key != self.current && self.replaced.as_ref() == Some(key)
    }

    fn find(&self, public: &PublicKey) -> Option<&SecretKey> {
        self.held.iter().find(|key| key.public_key() == *public)
    }

    /// The keys with which this node may have to sign now or soon, according to the ledger.
    fn wanted(&self, registry: &Registry) -> BTreeSet<PublicKey> {
        let head = self.members.head().height;
        let coming =
            (1..=VALIDATOR_UPDATE_DELAY).map(|ahead| Height::new(head.get().saturating_add(ahead)));
        let votes = coming.filter_map(|height| {
            registry.validators_at(height).get(&self.me).map(|voter| voter.key)
        });
        let node = registry.nodes.get(&self.me);
        let former =
            node.and_then(|node| node.former_key).filter(|former| clock::now() <= former.until);
        let entry = node.map(|node| node.public_key);
        entry.into_iter().chain(former.map(|former| former.public_key)).chain(votes).collect()
    }

    /// Reads the keys that the ledger has for this node from the files. Returns `false` if the one
    /// in its entry is in no file.
    pub fn look(&mut self) -> bool {
        let registry = self.members.peers();
        let wanted = self.wanted(&registry);
        let mut faults = String::new();
        for key in &wanted {
            if self.find(key).is_none() {
                self.look_for(key).unwrap_or_else(|error| faults = format!(". {error}"));
            }
        }
        let Some(own) = registry.nodes.get(&self.me).map(|node| node.public_key) else {
            return true;
        };
        if self.find(&own).is_some() {
            self.said = None;
            self.settle(&own);
            self.held.retain(|key| {
                key.public_key() == self.current || wanted.contains(&key.public_key())
            });
            self.show();
            return true;
        }
        if self.said.replace(own) != Some(own) {
            let [current, next] = [self.files.current().to_owned(), self.files.next()]
                .map(|path| path.display().to_string());
            error!(
                path = next;
                "the ledger has the key {own} for {}, which is neither in {current} nor in {next}: \
                 what this node signs is refused, and it does not vote. Put the key in {next}, \
                 mode 0600{faults}",
                self.me
            );
        }
        false
    }

    fn look_for(&mut self, wanted: &PublicKey) -> Result<(), ConfigError> {
        for file in [self.files.next(), self.files.current().to_owned(), self.files.former()] {
            if let Some(key) = KeyFiles::read(&file)?.filter(|key| key.public_key() == *wanted) {
                match &file {
                    file if file == self.files.current() => self.current = *wanted,
                    file if *file == self.files.former() => self.replaced = Some(*wanted),
                    _ => {}
                }
                self.hold(key);
                return Ok(());
            }
        }
        // The setting may be a URI.
        if let Some(key) = self.files.first().ok().filter(|key| key.public_key() == *wanted) {
            self.current = *wanted;
            self.hold(key);
        }
        Ok(())
    }

    fn hold(&mut self, key: SecretKey) {
        self.held.push(key);
        self.show();
    }

    fn show(&self) {
        let mut failing = self.failing.borrow_mut();
        failing.retain(|key, _| self.find(key).is_some());
        self.members.set_token_failure(
            failing
                .get(&self.of_transactions().public_key())
                .map(|error| format!("this node cannot sign: {error}")),
        );
        self.shown.send_replace(
            self.held
                .iter()
                .map(SecretKey::public_key)
                .filter(|key| !failing.contains_key(key))
                .collect(),
        );
    }

    /// Moves the new key to the file for the current key, once the ledger has it.
    fn settle(&mut self, own: &PublicKey) {
        // If the file cannot be read, this was already reported, or the ledger does not have the
        // new key yet.
        if !matches!(
            KeyFiles::read(&self.files.next()),
            Ok(Some(next)) if next.public_key() == *own
        ) {
            return;
        }
        let [next, current] = [self.files.next(), self.files.current().to_owned()];
        match self.files.take_up_next() {
            Ok(()) => {
                self.current = *own;
                info!(
                    path:% = current.display();
                    "the ledger has a new key for this node, {own}: it is in {} now; the one \
                     before is in {}, to be destroyed once it is no longer needed",
                    current.display(),
                    self.files.former().display()
                );
            }
            Err(error) => warn!(
                path:% = next.display(), error:%;
                "the new key {own} is in use, and {} cannot take the place of {}: {error}",
                next.display(),
                current.display()
            ),
        }
    }
}
