//! Gets what the vault lacks from other nodes: at once for a new block, and in repeated passes for
//! all the rest.

use std::{collections::BTreeSet, rc::Rc, sync::Arc, time::Duration};

use minidlt_logic::custody::{
    needs,
    schedule::{Answer, Payload, Request, Schedule},
};
use minidlt_protocol::{
    private::ContentId,
    types::{Hash, Identity},
};
use minidlt_services::metrics::Metrics;
use tokio::{
    sync::{Mutex, Notify, watch},
    time::{Instant, sleep, timeout},
};

use super::{
    messages::{AskForAttachment, AskForContents, FetchOutcome, KeepContents, Transport},
    worker::Worker,
};

/// Limit: the time until another node is asked for a private record.
const ASK_AGAIN: Duration = Duration::from_secs(3);
/// Limit: the same before the node is ready. It is longer, because readiness says that no source
/// has more.
const RECOVERY_PATIENCE: Duration = Duration::from_secs(10);
/// A holder may get a block a moment after this node, so the pause between two passes starts short,
/// and doubles.
const FIRST_PAUSE: Duration = Duration::from_millis(200);
/// Each lacking content adds this to the pause, so that asking in vain stays cheap.
const PAUSE_FOR_EACH: Duration = Duration::from_millis(1);
/// The longest pause. A content can also go missing by damage.
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// How many lacking contents a pass reads at a time.
const PAGE: usize = 2_048;
/// Limit: up to this number, private records that the node lacks are counted.
const COUNTED: usize = 10_000;
const COUNT_EVERY: Duration = Duration::from_millis(200);

pub struct Replicator {
    pub worker: Worker,
    pub connected: watch::Receiver<BTreeSet<Identity>>,
    transport: Transport,
    schedule: watch::Sender<Schedule>,
    /// Held during a pass.
    turn: Mutex<()>,
    /// A new block has given this node something that it lacks.
    news: Notify,
}

impl Replicator {
    pub fn new(
        worker: Worker,
        connected: watch::Receiver<BTreeSet<Identity>>,
        transport: Transport,
    ) -> Rc<Self> {
        let schedule = watch::Sender::new(Schedule::new(ASK_AGAIN));
        Rc::new(Self {
            worker,
            connected,
            transport,
            schedule,
            turn: Mutex::new(()),
            news: Notify::new(),
        })
    }

    /// How many contents and attachments have arrived since the node started.
    pub fn delivered(&self) -> usize {
        self.schedule.borrow().delivered
    }

    /// How often a source has failed since then.
    pub fn failures(&self) -> usize {
        self.schedule.borrow().failures
    }

    /// Requests those of these contents that are lacking.
    pub async fn request(self: &Rc<Self>, ids: Vec<ContentId>) {
        let connected = self.connected.borrow().clone();
        let needs =
            self.worker.blocking(move |worker| needs(&worker.node(), &ids, &connected)).await;
        if !needs.is_empty() {
            self.update(|schedule| needs.into_iter().for_each(|need| schedule.add_new(need)));
            self.news.notify_one();
        }
    }

    /// Asks each connected source for all that is lacking, until one has it. Returns how much was
    /// lacking.
    pub async fn pass(self: &Rc<Self>) -> usize {
        let _turn = self.turn.lock().await;
        let patience = if self.worker.members.recovery().is_fetching() {
            RECOVERY_PATIENCE
        } else {
            ASK_AGAIN
        };
        self.update(|schedule| schedule.begin_pass(patience));
        // A source that is silent about one content counts as absent for the rest of a pass. With a
        // fixed start, it would never be asked for the later ones.
        let start = random_id();
        let lacking =
            self.add_range(Some(start), None).await + self.add_range(None, Some(start)).await;
        self.wait_until_left(0).await;
        lacking
    }

    async fn add_range(
        self: &Rc<Self>,
        mut after: Option<ContentId>,
        last: Option<ContentId>,
    ) -> usize {
        let mut count = 0;
        loop {
            self.wait_until_left(PAGE).await;
            let connected = self.connected.borrow().clone();
            let page = self.worker.blocking(move |worker| {
                let mut ids = worker.vault.lacking(after.as_ref(), PAGE)?;
                ids.retain(|id| last.is_none_or(|last| *id <= last));
                Ok((needs(&worker.node(), &ids, &connected)?, ids))
            });
            let (needs, ids) = page.await;
            count += ids.len();
            self.update(|schedule| needs.into_iter().for_each(|need| schedule.add_to_pass(need)));
            if ids.len() < PAGE {
                return count;
            }
            after = ids.last().copied();
        }
    }

    async fn wait_until_left(&self, count: usize) {
        let mut schedule = self.schedule.subscribe();
        // The sender is a part of `self`, so this cannot fail.
        drop(schedule.wait_for(|schedule| schedule.left_in_pass() <= count).await);
    }

    /// Repeats passes for as long as the node runs.
    pub async fn retry(self: Rc<Self>) {
        let mut connected = self.connected.clone();
        let mut backoff = FIRST_PAUSE;
        loop {
            let before = self.delivered();
            connected.mark_unchanged();
            let lacking = self.pass().await;
            let arrived = self.delivered() - before;
            backoff =
                if lacking == 0 || arrived > 0 { FIRST_PAUSE } else { ASK_AGAIN.min(2 * backoff) };
            if lacking == 0 {
                let _is_due = timeout(MAX_PAUSE, self.news.notified()).await.is_err();
            }
            let left = u32::try_from(lacking.saturating_sub(arrived)).unwrap_or(u32::MAX);
            let pause = MAX_PAUSE.min(backoff + PAUSE_FOR_EACH * left);
            if let Ok(Err(_stopping)) = timeout(pause, connected.changed()).await {
                return;
            }
        }
    }

    /// Keeps the number of lacking contents up to date.
    pub async fn count(self: Rc<Self>, metrics: Arc<Metrics>) {
        let mut changes = self.schedule.subscribe();
        loop {
            let lacking = self.worker.blocking(|worker| worker.count_awaited(COUNTED)).await;
            metrics.private_lacking.set(lacking as i64);
            sleep(COUNT_EVERY).await;
            // The node may recompute an extract before it is ever scheduled, and then the schedule
            // does not change.
            let pause = if lacking > 0 { ASK_AGAIN } else { MAX_PAUSE };
            if let Ok(Err(_stopping)) = timeout(pause, changes.changed()).await {
                return;
            }
        }
    }

    /// Changes the schedule, and sends the requests that this makes possible.
    fn update(self: &Rc<Self>, change: impl FnOnce(&mut Schedule)) {
        self.schedule.send_modify(|schedule| {
            change(schedule);
            while let Some(request) = schedule.next_request() {
                actix_rt::spawn(self.clone().send(request));
            }
        });
    }

    async fn send(self: Rc<Self>, request: Request) {
        let answer = match request.payload {
            Payload::Contents => self.fetch_contents(&request).await,
            Payload::Attachment => self.fetch_attachment(&request).await,
        };
        self.update(|schedule| schedule.finish(request, answer));
    }

    async fn fetch_contents(self: &Rc<Self>, request: &Request) -> Option<Answer> {
        let began = Instant::now();
        let peer = &request.peer;
        let ask =
            AskForContents { peer: peer.clone(), ids: request.records(), timeout: request.timeout };
        let contents = self.transport.contents.send(ask).await.ok()??;
        let answer = request.answer(&contents, began.elapsed());

        let attachments: Vec<_> = contents
            .iter()
            .flat_map(|(record, content)| {
                let leaves = if content.attachments.is_empty() {
                    vec![]
                } else {
                    content.attached().unwrap_or_default()
                };
                leaves.into_iter().map(|(leaf, _)| ContentId { record: *record, root: leaf })
            })
            .collect();
        if !self.transport.keep.send(KeepContents { peer: peer.clone(), contents }).await.ok()? {
            return None;
        }
        if !attachments.is_empty() {
            self.request(attachments).await;
        }
        Some(answer)
    }

    async fn fetch_attachment(&self, Request { peer, needs, .. }: &Request) -> Option<Answer> {
        let id = needs.first()?.id;
        // It may have been purged while it was queued.
        let Some(attachment) =
            self.worker.blocking(move |worker| worker.lacking_attachment(&id)).await
        else {
            return Some(Answer::default());
        };
        let began = Instant::now();
        let bytes = attachment.attachment.bytes;
        let outcome = self
            .transport
            .attachment
            .send(AskForAttachment { peer: peer.clone(), attachment })
            .await
            .ok()?;
        let took = began.elapsed();
        match outcome {
            FetchOutcome::Done => Some(Answer { delivered: [id].into(), cut_off: 0, bytes, took }),
            FetchOutcome::NotThere | FetchOutcome::NoRoom => {
                Some(Answer { took, ..Answer::default() })
            }
            FetchOutcome::Failed => None,
        }
    }
}

pub fn random_id() -> ContentId {
    let mut bytes = [0; 32];
    // Without random bytes, the pass begins with the first content.
    let _is_random = openssl::rand::rand_bytes(&mut bytes).is_ok();
    ContentId { record: Hash::from_bytes(bytes), root: Hash::ZERO }
}
