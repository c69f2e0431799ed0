//! Tells other systems what happens on the ledger: CloudEvents, signed by the Standard Webhooks
//! specification.
//!
//! The ledger is the queue. Each receiver has a [follower](minidlt_client_base::follower) of its
//! own, so it gets only checked blocks, and holds up no other. All that is stored is how far each
//! has come. That is written after the receiver's answer, so a crash repeats events and loses none.

#![forbid(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod closings;
mod controls;
mod endpoint;
mod event;
mod feed;
mod headers;
mod positions;
mod private;
mod proposals;
mod purges;
mod receiver;
mod secrets;
mod settings;
mod status;
mod steps;
mod subscription;
mod transfers;

use std::{
    convert::Infallible,
    future::pending,
    path::{Path, PathBuf},
    time::Duration,
};

use futures_util::future::{join_all, join3};
use minidlt_client_base::{
    ClientError, Progress, Session,
    api::record_types::{existing_type, fields},
    follower::FollowError,
};
use minidlt_protocol::{registry::EntryKey, types::Name};
use thiserror::Error;
use tokio::{sync::watch, time::sleep};

pub use self::status::Status;
use self::{feed::Feed, positions::Positions, receiver::Receiver, status::Work};

#[derive(Debug, Error)]
pub enum DeliveryError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(
        "{} is in use by another sender; stop that, or give this one another file with --positions",
        .0.display()
    )]
    Occupied(PathBuf),
    #[error("receiver {receiver}, whose position is in {}: {error}", positions.display())]
    Follow { receiver: Name, positions: PathBuf, error: Box<FollowError> },
}

/// Delivers to all receivers of a file of settings.
pub struct Sender {
    session: Session,
    receivers: Vec<Receiver>,
    positions: Positions,
}

impl Sender {
    /// Reads the settings, and locks the positions. Nobody is asked yet.
    pub fn open(
        settings: &Path,
        positions: &Path,
        session: Session,
    ) -> Result<Self, DeliveryError> {
        let receivers = settings::load(settings)?
            .into_iter()
            .map(|(name, one)| Receiver::new(name, one, &session));
        let receivers = receivers.collect::<Result<_, _>>()?;
        Ok(Self { receivers, positions: Positions::open(positions)?, session })
    }

    /// How each receiver is doing. Other threads can read that.
    pub fn statuses(&self) -> Vec<(Name, watch::Receiver<Status>)> {
        self.receivers
            .iter()
            .map(|one| (one.name.clone(), one.reporter.status.subscribe()))
            .collect()
    }

    /// Runs until it is dropped, or each receiver has met an error that waiting cannot mend. Call
    /// [`Self::save`] afterwards.
    pub async fn run(&self, progress: &mut dyn Progress) -> Result<Infallible, DeliveryError> {
        let deliveries = join_all(self.receivers.iter().map(|receiver| self.deliver(receiver)));
        let chores = join3(
            self.positions.keep_saved(&self.session.notices),
            self.check_names(),
            self.show(progress),
        );
        tokio::select! {
            mut errors = deliveries => Err(errors.swap_remove(0)),
            (never, ..) = chores => never,
        }
    }

    pub fn save(&self) -> Result<(), ClientError> {
        self.positions.save()
    }

    async fn deliver(&self, receiver: &Receiver) -> DeliveryError {
        let proposals = async {
            if receiver
                .settings
                .events
                .iter()
                .any(|one| one.covers(event::PROPOSAL) || one.covers(event::ENDED))
            {
                proposals::announce(receiver, &self.session, &self.positions).await
            } else {
                pending().await
            }
        };
        let Err(error) = tokio::select! {
            ended = Feed::new(receiver, &self.session, &self.positions).run() => ended,
            never = proposals => never,
            never = steps::announce(receiver, &self.session, &self.positions) => never,
        };
        if self.receivers.len() > 1 {
            let why = format!(
                "{error}; it gets nothing more, and its position is in {}",
                self.positions.path.display()
            );
            receiver.reporter.fail(Work::Blocks, why);
        }
        DeliveryError::Follow {
            receiver: receiver.name.clone(),
            positions: self.positions.path.clone(),
            error: error.into(),
        }
    }

    /// A misspelt name would bring no events and no error. But it may also be made later.
    async fn check_names(&self) {
        let Ok((node, _)) = self.session.first_answering().await else { return };
        for receiver in &self.receivers {
            for (key, subscription) in
                receiver.settings.events.iter().filter_map(|one| one.entry().zip(Some(one)))
            {
                if let Ok(None) = node.revision(&key).await {
                    receiver.reporter.warn(format!("there is no {key} yet; check its spelling"));
                } else if let EntryKey::RecordType(name) = &key
                    && let Ok(found) = existing_type(&node, name).await
                {
                    let again = format!(
                        "to get past events once that is fixed, remove the receiver from {}",
                        self.positions.path.display()
                    );
                    for doubt in subscription.doubts(&fields(&found)) {
                        receiver.reporter.warn(format!("type {name} {doubt}; {again}"));
                    }
                }
            }
        }
    }

    /// Shows the slowest receiver that is catching up, until none is.
    async fn show(&self, progress: &mut dyn Progress) {
        loop {
            sleep(Duration::from_secs(1)).await;
            let all =
                self.receivers.iter().map(|one| (&one.name, one.reporter.status.borrow().clone()));
            let behind =
                all.filter(|(_, status)| !status.has_caught_up && status.trouble().is_none());
            let Some((name, status)) = behind.min_by_key(|(_, status)| status.height) else {
                return progress.finish();
            };
            progress.update(status.height.get(), status.head.get(), &format!("for {name}"));
        }
    }
}
