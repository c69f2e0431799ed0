//! The list of proposals, by folders and in pages. Only those of a page are looked at closely.

use std::time::Duration;

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::proposals::{Cursor, Viewer};
use minidlt_protocol::types::{Hash, Identity};
use minidlt_wire::{Folder, ProposalsQuery, WaitingProposals, WithGaps, limits::LISTED_PROPOSALS};
use tokio::time::timeout;

use super::view::Reader;
use crate::{
    State,
    routes::{
        submit::place_to_wait,
        whole::{self, Reading},
    },
    server::{
        auth::By,
        completeness,
        json::{PageItems, encode, json_text},
        parameters::query,
        problem::Problem,
    },
};

/// How long a request waits for a change.
const TIMEOUT: Duration = Duration::from_secs(20);

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let completeness = completeness::of(&request);
    let ProposalsQuery { changes, folder, limit, after } = query(request.query_string())?;
    let limit = limit.unwrap_or(LISTED_PROPOSALS);
    if limit > LISTED_PROPOSALS {
        return Err(Problem::bad_request(format!(
            "limit: at most {LISTED_PROPOSALS}, not {limit}"
        )));
    }
    let after = after.as_deref().map(cursor).transpose()?;
    let store = state.api.proposals.inbox.store.clone();
    if let Some(known) = changes {
        let _waiting = place_to_wait(&state, &caller.identity)?;
        let mut changes = store.changes();
        let with_private = state.private.access(&caller.identity).is_ok();
        tokio::select! {
            // Both answer with what there is.
            _changed = timeout(TIMEOUT, changes.wait_for(|now| now.seen(with_private) != known)) => {}
            () = state.closed() => {}
        }
    }
    let reader = Reader::new(&state, &caller.identity);
    let height = state.api.ledger.head().height;
    let page = move |viewer: &Viewer<'_>| -> Result<_, Problem> {
        let (changes, all) = {
            let proposals = store.now();
            (proposals.changes().seen(viewer.may_read_private), proposals.all())
        };
        let (counts, mut chosen) = viewer.sort(all, folder);
        chosen.drain(..chosen.partition_point(|(place, _)| Some(*place) <= after));

        let mut shown = PageItems::default();
        let mut count = 0;
        while let Some((_, proposal)) =
            chosen.get(count).filter(|_| count < limit && !shown.is_full())
        {
            if let Some(listed) = viewer.listed(proposal, folder)? {
                shown.push(&encode(&listed)?);
            }
            count += 1;
        }

        let last = chosen[..count].last().filter(|_| count < chosen.len());
        let next = last.map(|((time, id), _)| format!("{time}-{id}"));
        Ok((shown, WaitingProposals::<()> { changes, proposals: Vec::new(), counts, next }))
    };
    let read = move |_: &State| reader.with_gaps(Reading::new(reader.view(&page)?, height, None));

    let WithGaps { answer: (shown, page), gaps, undelivered } =
        whole::answer(&state, &state.pages, &caller.identity, completeness, read).await?;
    Ok(json_text(shown.within(&WithGaps { answer: page, gaps, undelivered })?))
}

/// The proposals that ask for a user's signature, the oldest first.
pub fn asking(state: &web::Data<State>, user: &Identity) -> Vec<Hash> {
    let all = state.api.proposals.inbox.store.now().all();
    let (_, chosen) =
        Reader::new(state, user).view(|viewer| viewer.sort(all, Some(Folder::AsksYou)));
    chosen.into_iter().map(|((_, id), _)| id).collect()
}

/// Parses a page's `next`.
fn cursor(text: &str) -> Result<Cursor, Problem> {
    let read =
        text.split_once('-').and_then(|(time, id)| Some((time.parse().ok()?, id.parse().ok()?)));
    read.ok_or_else(|| Problem::bad_request("after: it is not the `next` of an earlier answer"))
}
