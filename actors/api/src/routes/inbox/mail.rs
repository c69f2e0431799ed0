//! Subscriptions to mail about an inbox, and the task that sends it. Nothing else waits for that
//! task.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::types::Identity;
use minidlt_services::{clock::now, metrics::count};
use minidlt_wire::{Completeness, Inbox, MailRequest, MailStatus};
use tokio::time::sleep;

use super::search::inbox_of;
use crate::{
    State, blocking,
    mail::{Mailer, Subscription, day, fingerprint},
    routes::catch_up::is_up_to_date,
    server::{auth::By, body, problem::Problem},
};

/// Limit: the least time between two looks at the inboxes of subscribers.
const PAUSE: Duration = Duration::from_secs(2);
/// Limit: the pause is also so many times as long as the last look took.
const PAUSE_FACTOR: u32 = 20;

pub async fn get(state: web::Data<State>, By(caller): By) -> HttpResponse {
    HttpResponse::Ok().json(status(&state, &caller.identity))
}

pub async fn put(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let user = caller.identity.clone();
    let wanted: MailRequest = body::json(&state, &user, &request, payload).await?;
    if !is_served(&state, &user) {
        return Err(Problem::forbidden(
            "this node sends mail only to its own users; ask one of your organisation",
        ));
    }
    let unavailable =
        || Problem::not_found("this node sends no mail; ask its operator to set sign_in.mail");
    let mailer = state.mailer.clone().ok_or_else(unavailable)?;
    caller.confirms(&state, &request)?;
    let node = state.clone();
    blocking(move || mailer.subscriptions.set(user, &wanted, |other| is_served(&node, other)))
        .await?;
    Ok(HttpResponse::Ok().json(status(&state, &caller.identity)))
}

fn is_served(state: &State, user: &Identity) -> bool {
    state.api.serves(&user.organisation) && state.api.members.registry().active_user(user).is_some()
}

fn status(state: &State, user: &Identity) -> MailStatus {
    let mut status = MailStatus::default();
    let Some(mailer) = state.mailer.as_ref().filter(|_| is_served(state, user)) else {
        return status;
    };
    let subscription = mailer.subscriptions.get(user);
    status.available = true;
    let is_subscribed = !subscription.address.is_empty();
    status.failing = is_subscribed && (subscription.is_failing() || mailer.is_server_failing());
    status.daily = subscription.daily;
    status.address = subscription.address;
    status
}

/// Runs until the server stops.
pub async fn notify(state: web::Data<State>, mailer: Arc<Mailer>) {
    let rounds = async {
        loop {
            let work = round(&state, &mailer).await;
            sleep(PAUSE.max(work * PAUSE_FACTOR)).await;
        }
    };
    tokio::select! {
        _never = rounds => {}
        () = state.closed() => {}
    }
}

/// Returns how long it has searched.
async fn round(state: &web::Data<State>, mailer: &Arc<Mailer>) -> Duration {
    let mut work = Duration::ZERO;
    for user in mailer.subscriptions.users() {
        if mailer.is_paused() {
            break;
        }
        let subscription = mailer.subscriptions.get(&user);
        if !subscription.is_due(now())
            || !is_served(state, &user)
            || is_up_to_date(state).await.is_err()
        {
            continue;
        }
        let began = Instant::now();
        let found = inbox_of(state, &user, Completeness::WithGaps).await;
        work += began.elapsed();
        // The next round tries again.
        let Ok(inbox) = found.map(|found| found.answer) else { continue };
        if subscription.wants(&fingerprints(&inbox)) {
            send(state, mailer, user, &subscription.address, &inbox).await;
        }
    }
    work
}

fn fingerprints(inbox: &Inbox) -> BTreeSet<u64> {
    let ids = inbox.proposals.iter().chain(inbox.steps.iter().map(|step| &step.id));
    let mut waiting: BTreeSet<_> = ids.map(fingerprint).collect();
    // Arrivals beyond the limit are not seen, so each day counts as one.
    waiting.extend(inbox.more.then(|| day(now())));
    waiting
}

/// Sends one message, and notes its outcome.
async fn send(state: &State, mailer: &Arc<Mailer>, user: Identity, address: &str, inbox: &Inbox) {
    let outcome = mailer.send(&user, address, inbox).await;

    let metrics = &state.api.metrics;
    metrics.mail_server_failing.set(mailer.is_server_failing().into());
    if let Err(failure) = &outcome {
        count(&metrics.mail_failed, failure.kind.name());
        log::warn!(user:%, error:% = failure; "mail for {user} was not sent: {failure}");
    } else {
        metrics.mail_sent.inc();
    }
    // The mailer has paused, and the user's subscription is as it was.
    if outcome.as_ref().is_err_and(|failure| failure.kind.concerns_all_users()) {
        return;
    }

    let waiting = fingerprints(inbox);
    let note = move |subscription: &mut Subscription| match outcome {
        Ok(()) => subscription.note_sent(waiting, now()),
        Err(failure) => subscription.note_failure(failure.kind, now()),
    };
    let mailer = mailer.clone();
    if let Err(error) = blocking(move || mailer.subscriptions.update(user, note)).await {
        log::warn!(error:%; "a restart may repeat mail: {error}");
    }
}
