//! Sends events to a receiver until it takes them.

use minidlt_client_base::{ClientError, Session};
use minidlt_protocol::types::{Hash, Height, Name};
use openssl::sha::sha256;
use tokio::sync::Mutex;

use super::{
    endpoint::{Answer, Endpoint},
    event::Event,
    settings::Settings,
    status::{Reporter, TransientError, Work},
};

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

    /// Whether a person has said that this event is not to be sent, by its id or that of its
    /// transaction.
    pub fn skips(&self, id: &str) -> bool {
        let is_named =
            id.split('_').take(1).chain([id]).any(|name| self.settings.skip.contains(name));
        if is_named {
            self.reporter.note(format_args!("event {id} is skipped, as configured"));
        }
        is_named
    }

    /// Sends one event, or one batch. A batch that is refused is halved, until the event is alone
    /// that is at fault.
    pub async fn send(&self, events: &[Event]) {
        let mut parts = vec![events];
        while let Some(part) = parts.pop() {
            if !self.offer(part).await {
                let (first, second) = part.split_at(part.len() / 2);
                parts.extend([second, first]);
            }
        }
    }

    /// Returns `false` if the receiver refuses several events.
    async fn offer(&self, events: &[Event]) -> bool {
        let Some(first) = events.first() else { return true };
        let all = |part: fn(&Event) -> &str| events.iter().map(part).collect::<Vec<_>>().join(",");
        let (id, media_type, body) = match self.settings.batch {
            None => (first.id.clone(), "application/cloudevents+json", first.text.clone()),
            // Batches may be cut differently next time, and a receiver may drop a request whose id
            // it knows.
            Some(_) => {
                let id = format!(
                    "batch_{}",
                    Hash::from_bytes(sha256(all(|event| &event.id).as_bytes()))
                );
                (
                    id,
                    "application/cloudevents-batch+json",
                    format!("[{}]", all(|event| &event.text)),
                )
            }
        };
        let endpoint = self.endpoint.lock().await;
        let explained = |TransientError { why, wait }| {
            let why = match events.len() {
                1 => format!(
                    "{why}; event {} is retried until it is accepted or listed in 'skip'",
                    first.id
                ),
                count => format!("{why}; {count} events are retried until they are accepted"),
            };
            TransientError { why, wait }
        };
        let post = async || match endpoint.post(&id, media_type, &body).await {
            Ok(Answer::Success { is_whole }) => Ok(Some(is_whole)),
            Ok(Answer::Refusal(setback)) if events.len() > 1 && setback.wait.is_zero() => Ok(None),
            Ok(Answer::Refusal(setback)) | Err(setback) => Err(explained(setback)),
        };
        let taken = self.reporter.insist(Work::Sending, post).await;
        if taken == Some(false) {
            self.reporter.warn(
                "it accepts events, but its answers are too long or slow; it should answer 204"
                    .into(),
            );
        }
        taken.is_some()
    }
}
