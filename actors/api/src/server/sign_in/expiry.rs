//! Ends the sessions that a change on the ledger would only pause.

use std::sync::Arc;

use actix_web::web;
use minidlt_protocol::types::Identity;

use super::SignIn;
use crate::State;

/// Whoever was suspended for a stolen cookie must not get it back by being resumed. And a stolen
/// certificate may have made a link, which must not outlast its CA or its revocation.
pub async fn follow(state: web::Data<State>, sign_in: Arc<SignIn>) {
    let mut heads = state.api.ledger.heads();
    let mut before = state.api.members.registry();
    while tokio::select! { changed = heads.changed() => changed.is_ok(), () = state.closed() => false }
    {
        let now = state.api.members.registry();
        let own = &sign_in.organisation;
        if Arc::ptr_eq(&before, &now) {
            continue;
        }
        let inactive = before.users.values().filter(|user| !user.standing.is_active());
        let resumed = inactive.filter(|user| {
            now.users.get(&user.identity()).is_some_and(|user| user.standing.is_active())
        });
        resumed.for_each(|user| sign_in.sessions.end_of(&sign_in.name_of(&user.identity()), None));
        let is_revoked = |user: &&Identity| {
            now.revocations(user)
                .is_some_and(|all| !all.is_empty() && Some(all) != before.revocations(user))
        };
        for user in now.users.keys().filter(is_revoked) {
            sign_in.sessions.end_of(&sign_in.name_of(user), None);
            state.signed_out.send_replace(());
        }
        if before.organisations.get(own) != now.organisations.get(own) {
            sign_in.sessions.end_links();
            state.signed_out.send_replace(());
        }
        before = now;
    }
}

/// A login may be removed at another node, and its user's sessions must end here, too.
pub async fn follow_logins(state: web::Data<State>, sign_in: Arc<SignIn>) {
    let mut removals = sign_in.logins.removals();
    loop {
        tokio::select! {
            removal = removals.recv() => match removal {
                Ok(user) => sign_in.sessions.end_of(&user, None),
                Err(_too_many) => sign_in.sessions.end_links(),
            },
            () = state.closed() => return,
        }
        state.signed_out.send_replace(());
    }
}
