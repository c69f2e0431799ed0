//! Mail that tells users how much waits for them. It has counts and a link. Mail servers can read
//! it, so it has no text of any record or type.

mod address;
mod backoff;
mod message;
mod smtp;
mod store;
mod subscription;

use std::{
    io,
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
};

use minidlt_config::Mail;
use minidlt_protocol::types::Identity;
use minidlt_services::clock::now;
use minidlt_wire::Inbox;

pub use self::subscription::{Subscription, day, fingerprint};
use self::{
    backoff::Backoff,
    message::Sender,
    smtp::{Failure, Server},
    store::SubscriptionStore,
};

pub struct Mailer {
    pub(crate) subscriptions: SubscriptionStore,
    sender: Sender,
    server: Server,
    /// The pause after a failure that any user's message would meet.
    backoff: Mutex<Option<Backoff>>,
}

impl Mailer {
    /// Reads the subscriptions. The server is not asked yet.
    pub fn open(settings: &Mail, data_dir: &Path) -> io::Result<Self> {
        let sender = Sender::new(settings)?;
        let server = Server::new(settings, sender.domain())?;
        let subscriptions = SubscriptionStore::open(data_dir)?;
        Ok(Self { subscriptions, sender, server, backoff: Mutex::default() })
    }

    /// Refuses the settings that [`Self::open`] would refuse.
    pub fn check(settings: &Mail) -> io::Result<()> {
        let sender = Sender::new(settings)?;
        Server::new(settings, sender.domain())?;
        Ok(())
    }

    pub(crate) fn is_server_failing(&self) -> bool {
        lock(&self.backoff).is_some()
    }

    pub(crate) fn is_paused(&self) -> bool {
        lock(&self.backoff).is_some_and(|backoff| !backoff.is_over(now()))
    }

    pub(crate) async fn send(
        &self,
        user: &Identity,
        address: &str,
        inbox: &Inbox,
    ) -> Result<(), Failure> {
        let message = self.sender.message(user, address, inbox)?;
        let outcome = self.server.deliver(&message).await;

        let mut backoff = lock(&self.backoff);
        *backoff = match &outcome {
            Err(failure) if failure.kind.concerns_all_users() => {
                Some(Backoff::after(failure.kind, *backoff, now()))
            }
            _ => None,
        };
        outcome
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
