//! The subscriptions of this node's users, in one file. They are not replicated, or each node would
//! send its own mail.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::Mutex,
};

use minidlt_protocol::types::Identity;
use minidlt_storage::atomic_file;
use minidlt_wire::MailRequest;

use super::{address::parse_address, lock, subscription::Subscription};
use crate::server::problem::Problem;

const FILE: &str = "mail.json";
const MODE: u32 = 0o600;
/// Limit: most users of one organisation who have subscribed to mail at a node. Others are refused.
const MAX_SUBSCRIBERS: usize = 200;

type Subscriptions = BTreeMap<Identity, Subscription>;

pub struct SubscriptionStore {
    /// Locked during a change, so that readers need not wait for the disk.
    directory: Mutex<PathBuf>,
    subscriptions: Mutex<Subscriptions>,
}

impl SubscriptionStore {
    /// A damaged file is set aside, because mail must not keep the node from starting.
    pub fn open(directory: &Path) -> io::Result<Self> {
        let path = directory.join(FILE);
        let subscriptions = match read(&path) {
            Ok(subscriptions) => subscriptions,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Subscriptions::new(),
            Err(error) => {
                let aside = path.with_extension("damaged");
                fs::rename(&path, &aside)?;
                log::warn!(
                    "{FILE} cannot be read, and was moved to {}: {error}; users must subscribe to \
                     mail again",
                    aside.display()
                );
                Subscriptions::new()
            }
        };
        Ok(Self {
            directory: Mutex::new(directory.into()),
            subscriptions: Mutex::new(subscriptions),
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
        if !address.is_empty() && parse_address(address).is_none() {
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

fn read(path: &Path) -> io::Result<Subscriptions> {
    let stored: Vec<_> = serde_json::from_slice(&fs::read(path)?)?;
    Ok(Subscriptions::from_iter(stored))
}
