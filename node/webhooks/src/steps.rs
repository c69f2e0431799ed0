//! Announces the records in the user's inbox. That is the word of the organisation's own node, and
//! a step that comes and goes while the sender is away is missed.

use std::{
    collections::BTreeSet,
    convert::Infallible,
    future::pending,
    slice,
    time::{Duration, Instant},
};

use minidlt_client_base::Session;
use minidlt_wire::{WaitingStep, WithGaps};
use serde_json::json;
use tokio::time::sleep;

use super::{
    event::{Event, STEP},
    positions::Positions,
    receiver::Receiver,
    status::Work,
};

/// Limit: the time for a node's answer about the inbox.
const ANSWER_TIME: Duration = Duration::from_secs(60);
/// Limit: the least time between two questions for the inbox. It is also ten times as long as the
/// last answer took.
const PAUSE: Duration = Duration::from_secs(2);
/// Limit: most announced steps that are remembered while the inbox is incomplete. Others may be
/// announced again.
const REMEMBERED: usize = 5_000;

pub async fn announce(receiver: &Receiver, session: &Session, positions: &Positions) -> Infallible {
    if !receiver.settings.events.iter().any(|subscription| subscription.covers(STEP)) {
        pending::<Infallible>().await;
    }
    let mut was_full = false;
    loop {
        let ask = async || {
            let node = session.clone().own_node().await?.accepting_gaps();
            let began = Instant::now();
            Ok((node.within(ANSWER_TIME, node.inbox()).await?, began.elapsed()))
        };
        let (WithGaps { answer: inbox, gaps, .. }, took) =
            receiver.reporter.insist(Work::Steps, ask).await;
        if inbox.more && !was_full {
            receiver.reporter.warn(
                "the inbox has reached its limit; further steps are announced as these are taken"
                    .to_owned(),
            );
        }
        was_full = inbox.more;
        let announced = positions.of(&receiver.name).steps;
        let waiting: BTreeSet<_> = inbox.steps.iter().map(|step| step.id).collect();
        let may_forget = (!inbox.more && gaps.is_complete()) || announced.len() > REMEMBERED;
        if may_forget && !announced.is_subset(&waiting) {
            positions.change(&receiver.name, |bookmark| {
                bookmark.steps.retain(|id| waiting.contains(id))
            });
        }
        for step in inbox.steps.iter().filter(|step| !announced.contains(&step.id)) {
            if let Some(event) = event_of(step, receiver).filter(|event| !receiver.skips(&event.id))
            {
                receiver.send(slice::from_ref(&event)).await;
                positions.change(&receiver.name, |bookmark| bookmark.steps.extend([step.id]));
            }
        }
        sleep(PAUSE.max(10 * took)).await;
    }
}

fn event_of(
    WaitingStep { id, record, next, .. }: &WaitingStep,
    receiver: &Receiver,
) -> Option<Event> {
    let subscriptions = receiver
        .settings
        .events
        .iter()
        .filter(|subscription| subscription.wants_steps_of(&record.record_type));
    let shows_private = subscriptions.map(|subscription| subscription.private).max()?;
    let mut data = json!({
        "type": record.record_type, "revision": record.revision, "transaction": record.transaction,
        "private_id": record.private_id,
    });
    if shows_private || record.private_id.is_none() {
        data["name"] = json!(record.name);
        data["next"] = json!(next);
    }
    Some(Event::new(receiver.ledger, format!("{id}_step"), STEP, record.created, None, data))
}
