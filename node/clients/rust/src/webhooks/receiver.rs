//! Sends events to a receiver until it takes them.

use minidlt_protocol::types::{Hash, Height, Name};
use openssl::sha::sha256;
use tokio::sync::Mutex;

use super::{
    endpoint::Endpoint,
    event::Event,
    settings::Settings,
    status::{Reporter, Setback, Work},
};
use crate::{error::ClientError, session::Session};

pub struct Receiver {
    pub name: Name,
    pub settings: Settings,
    pub reporter: Reporter,
    /// The hash of block 0.
    pub ledger: Hash,
    /// Proposals and blocks take turns, so that a pause holds for both.
    endpoint: Mutex<Endpoint>,
}

impl Receiver {
    pub fn new(name: Name, settings: Settings, session: &Session) -> Result<Self, ClientError> {
        Ok(Self {
            reporter: Reporter::new(name.clone(), session.notices.clone()),
            ledger: session.user.genesis.at(Height::GENESIS).id(),
            endpoint: Mutex::new(Endpoint::new(&settings)?),
            name,
            settings,
        })
    }

    /// Whether a person has said that this event is not to be sent.
    pub fn skips(&self, id: &str) -> bool {
        let is_named = self.settings.skip.contains(id);
        if is_named {
            self.reporter.note(format_args!("event {id} is skipped, as the settings say"));
        }
        is_named
    }

    /// Sends one event, or one batch.
    pub async fn send(&self, events: &[Event]) {
        let Some(first) = events.first() else { return };
        let all = |part: fn(&Event) -> &str| events.iter().map(part).collect::<Vec<_>>().join(",");
        let (id, media_type, body, what) = match self.settings.batch {
            None => (first.id.clone(), "application/cloudevents+json", first.text.clone(), "event"),
            // Batches may be cut differently next time, and a receiver may drop a request whose id it knows.
            Some(_) => {
                let id = format!("batch_{}", Hash::from_bytes(sha256(all(|event| &event.id).as_bytes())));
                let body = format!("[{}]", all(|event| &event.text));
                (id, "application/cloudevents-batch+json", body, "the batch from event")
            }
        };
        let endpoint = self.endpoint.lock().await;
        let explained = |Setback { why, wait }| {
            let why = format!("{why}; {what} {} waits until it is taken, or is listed in 'skip'", first.id);
            Setback { why, wait }
        };
        let post = async || endpoint.post(&id, media_type, &body).await.map_err(explained);
        if !self.reporter.insist(Work::Sending, post).await {
            self.reporter.warn("it takes events, but its answers are too long or slow; let it answer 204".into());
        }
    }
}
