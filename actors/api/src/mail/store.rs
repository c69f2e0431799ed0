//! The subscriptions of this node's users, in one file. They are not replicated, or each node would
//! send its own mail.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

use lettre::Address;
use minidlt_protocol::types::Identity;
use minidlt_storage::atomic_file;
use minidlt_wire::MailRequest;

use super::subscription::Subscription;
use crate::server::problem::Problem;

const FILE: &str = "mail.json";
const MODE: u32 = 0o600;
/// Limit: most users of one organisation who have subscribed to mail at a node. Others are refused.
const MAX_SUBSCRIBERS: usize = 200;
/// That of SMTP.
const MAX_ADDRESS_BYTES: usize = 254;

type Subscriptions = BTreeMap<Identity, Subscription>;

pub struct SubscriptionStore {
    /// Locked during a change, so that readers need not wait for the disk.
    directory: Mutex<PathBuf>,
    subscriptions: Mutex<Subscriptions>,
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

impl SubscriptionStore {
    pub fn open(directory: &Path) -> io::Result<Self> {
        let path = directory.join(FILE);
        let stored: Vec<_> =
            match fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)) {
                Ok(stored) => stored,
                Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
                Err(error) => {
                    let what = format!(
                        "{}: {error}; if you remove it, users must subscribe again",
                        path.display()
                    );
                    return Err(io::Error::other(what));
                }
            };
        Ok(Self {
            directory: Mutex::new(directory.into()),
            subscriptions: Mutex::new(Subscriptions::from_iter(stored)),
        })
    }

    pub fn users(&self) -> Vec<Identity> {
        lock(&self.subscriptions).keys().cloned().collect()
    }

    pub fn get(&self, user: &Identity) -> Subscription {
        lock(&self.subscriptions).get(user).cloned().unwrap_or_default()
    }

    /// Only users who are still served count towards the limit.
    pub fn set(
        &self,
        user: Identity,
        MailRequest { address, daily, .. }: &MailRequest,
        is_served: impl Fn(&Identity) -> bool,
    ) -> Result<(), Problem> {
        let is_plain = address.len() <= MAX_ADDRESS_BYTES
            && !address.contains(|letter| letter <= ' ' || letter == '"');
        if !(address.is_empty() || (is_plain && address.parse::<Address>().is_ok())) {
            return Err(Problem::bad_request(
                "address: give one address, such as anna@example.com",
            ));
        }
        let is_colleague = |(other, subscription): &(&Identity, &Subscription)| {
            other.organisation == user.organisation
                && **other != user
                && !subscription.address.is_empty()
                && is_served(other)
        };
        if !address.is_empty()
            && lock(&self.subscriptions).iter().filter(is_colleague).count() >= MAX_SUBSCRIBERS
        {
            let what = format!(
                "{MAX_SUBSCRIBERS} users of your organisation get mail from this node; use another \
                 one"
            );
            return Err(Problem::forbidden(what));
        }
        self.update(user, |subscription| subscription.change(address, *daily))
    }

    /// The change counts even if it cannot be stored: a full disk must not repeat mail.
    pub fn update(
        &self,
        user: Identity,
        change: impl FnOnce(&mut Subscription),
    ) -> Result<(), Problem> {
        let directory = lock(&self.directory);
        change(lock(&self.subscriptions).entry(user).or_default());
        let bytes = serde_json::to_vec(&lock(&self.subscriptions).iter().collect::<Vec<_>>());
        let written = bytes
            .map_err(io::Error::from)
            .and_then(|bytes| atomic_file::write(&directory, FILE, MODE, &bytes));
        written.map_err(|error| Problem::not_ready(format!("{FILE} cannot be written: {error}")))
    }
}
