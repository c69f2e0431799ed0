//! The events of the ledger for one receiver, in order.
//!
//! A *fact* is something that a transaction did, such as an edit or a purge. It becomes an event if
//! a subscription wants it. A *control* is a credit limit or a freeze of an account.

use std::{
    cell::Cell,
    collections::BTreeMap,
    convert::Infallible,
    mem::{replace, take},
    slice,
    time::Duration,
};

use minidlt_client_base::{
    ClientError, Session,
    follower::{CheckedBlock, FollowError, Follower, Step},
    proofs::{receipts, state},
};
use minidlt_protocol::{
    books::Transfer,
    genesis::Lineage,
    keyed::Edit,
    registry::{EntryKey, KeyRules, RecordType},
    transaction::{Body, Operation},
    types::{Hash, Height, Name, Timestamp},
    values::Formats,
};
use minidlt_wire::RecordEvent;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use super::{
    closings::Closings,
    controls::ControlChange,
    event::{Event, Fact, Revisions},
    positions::{Bookmark, Cursor, Positions},
    private::PrivateSource,
    purges,
    receiver::Receiver,
    status::{TransientError, Work},
    transfers,
};

/// Limit: how long an event waits for others to fill its batch.
const LINGER: Duration = Duration::from_millis(50);
/// Limit: most bytes of the events of a batch. A larger event goes alone.
const BATCH_BYTES: usize = 1 << 20;
/// Limit: the time for a node to give a receipt. Then the next one is asked.
const RECEIPT_TIME: Duration = Duration::from_secs(20);
/// Limit: a larger receipt is only in the first event of its transaction, which may have thousands.
const REPEATED_RECEIPT_BYTES: usize = 64 << 10;

pub struct Feed<'a> {
    receiver: &'a Receiver,
    session: &'a Session,
    positions: &'a Positions,
    /// The unsent events. `bytes` is their total size, and `due` is when they must be sent.
    batch: Vec<Event>,
    bytes: usize,
    due: Instant,
    /// The receiver's position once it has received the batch. `reached` is that position as a
    /// time.
    cursor: Cursor,
    reached: Timestamp,
    /// The closed days of books, as of the cursor's last complete block.
    closings: Closings,
    /// The current rules and formats of each record type. Only the parts of the rules that never
    /// change are used.
    types: BTreeMap<Name, (KeyRules, Formats)>,
    definitions: transfers::Definitions,
    /// The last block before each recovery.
    recoveries: Vec<Height>,
    /// The node that gave the last receipt.
    prover: Cell<usize>,
    private: PrivateSource<'a>,
}

impl<'a> Feed<'a> {
    pub fn new(receiver: &'a Receiver, session: &'a Session, positions: &'a Positions) -> Self {
        let Bookmark { cursor, closings, .. } = positions.of(&receiver.name);
        let reached = receiver.reporter.status.borrow().reached;
        let (batch, types, prover) = Default::default();
        let recoveries =
            Lineage::of(&session.user.genesis).recoveries().iter().map(|one| one.height).collect();
        Self {
            receiver,
            session,
            positions,
            batch,
            bytes: 0,
            due: Instant::now(),
            cursor,
            reached,
            closings,
            types,
            definitions: transfers::Definitions::new(
                Lineage::of(&session.user.genesis).founding().registry(),
            ),
            recoveries,
            prover,
            private: PrivateSource::new(receiver, session),
        }
    }

    /// Follows the chain and sends its events, until an error occurs that is not transient.
    pub async fn run(mut self) -> Result<Infallible, FollowError> {
        let mut follower = Follower::new(self.session.clone(), self.cursor.after)?;
        let reporter = &self.receiver.reporter;
        loop {
            if self.batch.is_empty() || Instant::now() >= self.due {
                self.flush().await;
            }

            let next = if self.batch.is_empty() {
                Ok(follower.next().await)
            } else {
                timeout_at(self.due, follower.next()).await
            };
            match next {
                Err(_due) => {}
                Ok(Err(error)) if error.may_pass() => {
                    reporter.fail(Work::Blocks, format!("{error}; trying again"))
                }
                Ok(step) => {
                    let step = step?;
                    reporter.mend(Work::Blocks);
                    reporter.status.send_modify(|status| status.head = follower.head());
                    self.take(step).await;
                }
            }
        }
    }

    /// Handles one step of the follower, such as a new block or the news that it has caught up.
    async fn take(&mut self, step: Step) {
        match step {
            Step::Block(block) => {
                self.reached = block.certified.block.header.created;
                if self.batch.is_empty() {
                    self.flush().await;
                }
                if block.position.height >= self.receiver.settings.from {
                    self.read(&block).await;
                }
                self.closings.add(&block);
                self.cursor = Cursor { after: Some(block.position), event: None };
            }
            Step::Current(time) => {
                self.reached = time;
                self.flush().await;
                let reporter = &self.receiver.reporter;
                if reporter
                    .status
                    .send_if_modified(|status| !replace(&mut status.has_caught_up, true))
                {
                    reporter.note(format_args!(
                        "it has all events up to block {}",
                        reporter.status.borrow().height
                    ));
                }
            }
            Step::Recovery(_) => {}
        }
    }

    /// Adds the wanted events of a block to the batch, except for events that the cursor has
    /// already passed.
    async fn read(&mut self, block: &CheckedBlock) {
        let receiver = self.receiver;
        let session = self.session;
        let done = self.cursor.event;
        let height = block.position.height;
        let hash = block.position.hash;
        let created = block.certified.block.header.created;

        if done.is_some_and(|(of, ..)| of != hash) {
            receiver.reporter.warn(format!(
                "it received events from block {height}, which a recovery has discarded"
            ));
        }
        let done = done.filter(|(of, ..)| *of == hash);

        // A recovery may reuse heights, so an event's sequence begins with the number of earlier
        // recoveries.
        let era = self.recoveries.iter().filter(|last| **last < height).count();

        for (((transaction, body), result), position) in
            block.transactions.iter().zip(&block.results).zip(0..)
        {
            if let Operation::Change(_) = body.operation {
                self.types.clear();
            }

            let mut receipt = None;
            let revisions = if result.is_ok() && done.is_none_or(|(_, at, _)| at <= position) {
                self.private.revisions(transaction, body, created).await
            } else {
                Revisions::default()
            };
            for (fact, index) in Fact::all(
                (*transaction, body),
                result,
                &session.user.identity.organisation,
                &revisions,
            ) {
                let place = Some((hash, position, index));
                if place <= done || !self.is_wanted(fact).await {
                    continue;
                }
                let id = format!("{transaction}_{index}");
                if receiver.skips(&id) {
                    continue;
                }

                let Some(mut data) = self.data(fact, &body.author.organisation).await else {
                    continue;
                };
                if let Fact::Purge(purge) = fact {
                    let rules = block.certified.block.header.rules;
                    let purged =
                        purges::revisions((transaction, purge), rules, session, &receiver.reporter)
                            .await;
                    if !purged.keep.is_empty() {
                        data["keep"] = json!(purged.keep);
                    }
                    if !purged.erase.is_empty() {
                        data["erase"] = json!(purged.erase);
                    }
                }

                if receiver.settings.receipt && receipt.is_none() {
                    receipt = Some(self.receipt(transaction).await);
                }
                let origin = json!({
                    "transaction": transaction,
                    "height": height,
                    "position": position,
                    "author": body.author,
                });
                let proof = receipt
                    .as_ref()
                    .filter(|text| !text.is_empty())
                    .map(|text| json!({ "receipt": text }))
                    .unwrap_or_default();
                receipt
                    .iter_mut()
                    .filter(|text| text.len() > REPEATED_RECEIPT_BYTES)
                    .for_each(String::clear);

                let data = merged([
                    data,
                    self.revision(fact, (*transaction, position, body)).await,
                    origin,
                    proof,
                ]);
                let sequence = format!("{era:03}-{:020}-{position:05}-{index:05}", height.get());
                self.add(
                    Event::new(receiver.ledger, id, fact.kind(), created, Some(sequence), data),
                    place,
                )
                .await;
            }
        }
    }

    async fn add(&mut self, event: Event, place: Option<(Hash, u64, u64)>) {
        if self.bytes + event.text.len() > BATCH_BYTES {
            self.flush().await;
        }
        if self.batch.is_empty() {
            self.due = Instant::now() + LINGER;
        }

        self.bytes += event.text.len();
        self.batch.push(event);
        self.cursor.event = place;
        if self.batch.len() >= self.receiver.settings.batch.unwrap_or(1) {
            self.flush().await;
        }
    }

    /// Sends the batch, if there is one, and only then notes how far the receiver has come.
    async fn flush(&mut self) {
        self.receiver.send(&take(&mut self.batch)).await;
        self.bytes = 0;
        self.positions.change(&self.receiver.name, |bookmark| {
            bookmark.cursor = self.cursor;
            bookmark.closings.clone_from(&self.closings);
        });
        let height = self.cursor.after.map(|after| after.height).unwrap_or_default();
        self.receiver
            .reporter
            .status
            .send_modify(|status| (status.height, status.reached) = (height, self.reached));
    }

    /// Returns the data of a fact's event. Returns `None` for an edit's transfers or controls if no
    /// subscription wants any of them.
    async fn data(&mut self, fact: Fact<'_>, author: &Name) -> Option<Value> {
        let mut data = fact.data();
        let mut subscriptions = self.receiver.settings.events.iter();
        let is_wanted = match fact {
            Fact::Moves(edit, _) => {
                let mut transfers = self.transfers(edit, author).await;
                transfers.retain(|transfer| transfer.control().is_none());
                data["transfers"] = json!(transfers);
                subscriptions.any(|wanted| {
                    transfers.iter().any(|transfer| wanted.wants_transfer(fact, transfer))
                })
            }
            Fact::Controls(edit, _) => {
                let transfers = self.transfers(edit, author).await;
                let controls: Vec<_> = transfers.iter().filter_map(ControlChange::of).collect();
                data["controls"] = json!(controls);
                subscriptions.any(|wanted| {
                    controls.iter().any(|control| wanted.wants_control(fact, control))
                })
            }
            _ => true,
        };
        is_wanted.then_some(data)
    }

    async fn transfers(&mut self, edit: &Edit, author: &Name) -> Vec<Transfer> {
        let mut all = transfers::of(
            edit,
            author,
            &mut self.definitions,
            self.session,
            &self.receiver.reporter,
        )
        .await;
        all.iter_mut().for_each(|transfer| self.closings.defer(transfer));
        all
    }

    /// The revision that an edit made; null for other facts.
    async fn revision(&mut self, fact: Fact<'_>, origin: (Hash, u64, &Body)) -> Value {
        let (Fact::Edit(edit, private)
        | Fact::Moves(edit, private)
        | Fact::Controls(edit, private)) = fact
        else {
            return Value::Null;
        };
        let event = RecordEvent::of(edit, &self.record_type(&edit.record_type).await.0, origin);
        match private {
            Some((id, private)) => json!(event.map(|event| event.with_private(id, private))),
            None => json!(event),
        }
    }

    async fn is_wanted(&mut self, fact: Fact<'_>) -> bool {
        let receiver = self.receiver;
        let none = Formats::default();
        for subscription in &receiver.settings.events {
            let formats = match subscription.compared_type(fact) {
                Some(name) => &self.record_type(name).await.1,
                None => &none,
            };
            if subscription.wants(fact, formats) {
                return true;
            }
        }
        false
    }

    async fn record_type(&mut self, name: &Name) -> &(KeyRules, Formats) {
        if !self.types.contains_key(name) {
            let key = EntryKey::RecordType(name.clone());
            let prove = async || {
                let found = state::entry_from_any::<RecordType>(
                    &self.session.nodes,
                    &key,
                    &self.session.user.genesis,
                )
                .await?;

                // A wrong condition would skip events for good, so the receiver waits instead.
                for subscription in &self.receiver.settings.events {
                    subscription.check_conditions(name, &found).map_err(TransientError::of)?;
                }
                Ok(found)
            };
            let found = self.receiver.reporter.insist(Work::Blocks, prove).await;
            let formats = Formats::of_type(&found);
            self.types.insert(name.clone(), (found.keyed.unwrap_or_default(), formats));
        }
        &self.types[name]
    }

    /// Fetches a receipt, and retries until a node provides it. The node that provided the last
    /// receipt is asked first.
    async fn receipt(&self, id: &Hash) -> String {
        let Session { nodes, user, .. } = self.session;
        let fetch = async || {
            let mut failure = ClientError::no_node();
            for (at, node) in
                nodes.iter().enumerate().cycle().skip(self.prover.get()).take(nodes.len())
            {
                let asked = receipts::fetch_from_any(
                    slice::from_ref(node),
                    id,
                    &user.genesis,
                    RECEIPT_TIME / 2,
                );
                match node.within(RECEIPT_TIME, asked).await {
                    Ok(receipt) => {
                        self.prover.set(at);
                        return Ok(receipt);
                    }
                    Err(error) => failure = error,
                }
            }
            Err(TransientError::of(format_args!("no node provides the receipt of {id}: {failure}")))
        };
        self.receiver.reporter.insist(Work::Blocks, fetch).await
    }
}

/// Merges the members of the parts into one object. Ignores parts that are not objects.
fn merged(parts: [Value; 4]) -> Value {
    parts
        .into_iter()
        .flat_map(
            |part| if let Value::Object(members) = part { members } else { Default::default() },
        )
        .collect()
}
