//! The list of proposals, by folders and in pages. Only those of a page are looked at closely.

use std::{sync::Arc, time::Duration};

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    proposals::Proposal,
    types::{Hash, Identity},
};
use minidlt_wire::{
    Folder, FolderCounts, ProposalsQuery, WaitingProposals, WithGaps, limits::LISTED_PROPOSALS,
};
use tokio::time::timeout;

use super::view::Viewer;
use crate::{
    State,
    routes::{
        submit::place_to_wait,
        whole::{self, Reading},
    },
    server::{
        auth::By,
        completeness,
        json::{PageItems, json_text},
        parameters::query,
        problem::Problem,
    },
};

/// How long a request waits for a change.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A place in a folder's order. Its text is a page's `next`.
type Cursor = (u64, Hash);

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
    let viewer = Viewer::new(&state, &caller.identity);
    let height = state.api.ledger.head().height;
    let read = move |_: &State| -> Result<Reading<_>, Problem> {
        let (changes, all) = {
            let proposals = store.now();
            (proposals.changes().seen(viewer.may_read_private()), proposals.all())
        };
        let (counts, mut chosen) = sort(&viewer, all, folder);
        chosen.drain(..chosen.partition_point(|(place, _)| Some(*place) <= after));
        let mut shown = PageItems::default();
        let mut count = 0;
        while let Some((_, proposal)) =
            chosen.get(count).filter(|_| count < limit && !shown.is_full())
        {
            let proposal = viewer.current(proposal)?;
            if proposal.ending().is_none() || folder == Some(Folder::Ended) {
                shown.push(&viewer.listed(&proposal)?);
            }
            count += 1;
        }
        let last = chosen[..count].last().filter(|_| count < chosen.len());
        let next = last.map(|((time, id), _)| format!("{time}-{id}"));
        let page = WaitingProposals::<()> { changes, proposals: Vec::new(), counts, next };
        viewer.with_gaps(Reading::new((shown, page), height, None))
    };

    let WithGaps { answer: (shown, page), gaps, undelivered } =
        whole::answer(&state, &state.pages, &caller.identity, completeness, read).await?;
    Ok(json_text(shown.within(&WithGaps { answer: page, gaps, undelivered })?))
}

/// The proposals that ask for a user's signature, the oldest first.
pub fn asking(state: &web::Data<State>, user: &Identity) -> Vec<Hash> {
    let all = state.api.proposals.inbox.store.now().all();
    let (_, chosen) = sort(&Viewer::new(state, user), all, Some(Folder::AsksYou));
    chosen.into_iter().map(|((_, id), _)| id).collect()
}

/// Counts all folders, and returns the proposals of one in their order. Without a folder, those
/// that wait.
fn sort(
    viewer: &Viewer,
    all: Vec<Arc<Proposal>>,
    wanted: Option<Folder>,
) -> (FolderCounts, Vec<(Cursor, Arc<Proposal>)>) {
    let mut counts = FolderCounts::default();
    let mut chosen = Vec::new();
    for proposal in all.into_iter().filter(|proposal| viewer.sees(proposal)) {
        let (folder, time) = viewer.place_of(&proposal);
        *match folder {
            Folder::AsksYou => &mut counts.asks_you,
            Folder::Yours => &mut counts.yours,
            Folder::Others => &mut counts.others,
            Folder::Ended => &mut counts.ended,
        } += 1;
        if wanted.map_or(folder != Folder::Ended, |wanted| wanted == folder) {
            let time =
                if folder == Folder::Ended { u64::MAX - time.millis() } else { time.millis() };
            chosen.push(((time, proposal.id()), proposal));
        }
    }
    chosen.sort_unstable_by_key(|(place, _)| *place);
    (counts, chosen)
}

fn cursor(text: &str) -> Result<Cursor, Problem> {
    let read =
        text.split_once('-').and_then(|(time, id)| Some((time.parse().ok()?, id.parse().ok()?)));
    read.ok_or_else(|| Problem::bad_request("after: it is not the `next` of an earlier answer"))
}
