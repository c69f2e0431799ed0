//! The stream of committed blocks, of the events of one contract, or of the revisions of one record
//! type, over a websocket.
//!
//! Each stream stores the height that it sends next. It reads blocks up to the head, then waits for
//! a new head. So one loop sends old and new blocks, and none is lost or repeated in between.
//!
//! A stream of events or revisions has frames only for blocks that have some. So that the reader
//! knows where to resume, a frame without events tells how far the stream has come: when it first
//! reaches the head, and later instead of pings.
//!
//! On request, a stream of blocks also reports changes of proposals, so that signers need not poll.
//!
//! A stream sends one frame at a time (back-pressure). A frame counts as taken when the connection
//! asks for more data, which it does only after it has written its buffer to the socket. So a
//! reader that stops reading holds one frame in memory. After [`crate::Limits::frame_time`] its
//! stream is closed, with the height to resume from. The queue of actix-ws is not enough for this:
//! it limits only the number of frames, and they are moved from it into an unbounded buffer. Frames
//! of old or filtered blocks, with private records, and of events or revisions are not shared. So a
//! stream makes one of them when it has a turn, and only a few of them are in memory at a time.

mod contract;
mod filter;
mod frames;
mod records;

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use actix_web::{
    HttpRequest, HttpResponse,
    body::{BodySize, BoxBody, MessageBody},
    web::{self, Bytes},
};
use actix_ws::{CloseCode, CloseReason, Closed, Message, MessageStream, ProtocolError, Session};
use bytestring::ByteString;
use minidlt_logic::reads::{
    query_string::{apply_type, with_conditions},
    records::{no_type, type_named},
};
use minidlt_protocol::{
    proposals::Changes,
    types::{Height, Identity, Name},
};
use minidlt_services::metrics;
use minidlt_wire::{
    ChangeCount, EventsQuery, ProposalsNotice, View,
    conditions::{self, Condition},
    limits::{EVENT_MESSAGE_BYTES, SMALL_ANSWER_BYTES},
};
use serde::Serialize;
use tokio::{
    sync::{Semaphore, watch},
    time::{Instant, timeout},
};

use self::{
    contract::{Filter, Scan},
    frames::{is_old, private_access},
};
use crate::{
    State, blocking,
    server::{
        auth::{By, Caller},
        integers::{self, Integers},
        json::encode,
        problem::Problem,
        quota::{Full, Reservation, organisation_full},
    },
};

pub use self::frames::Frames;

/// Determines what to stream, and refuses parameters that cannot be combined.
fn subject(query: EventsQuery, conditions: Vec<Condition>) -> Result<Subject, Problem> {
    let is_filtered = query.record_type.is_some() || !conditions.is_empty();
    match query {
        EventsQuery {
            revisions: Some(name),
            record_type: None,
            view: None,
            contract: None,
            event: None,
            proposals: None,
            ..
        } => Ok(Subject::Revisions(name, conditions)),
        EventsQuery { revisions: Some(_), .. } => {
            Err(Problem::bad_request("revisions goes only with from and where"))
        }
        EventsQuery { private: Some(_), .. } => {
            Err(Problem::bad_request("private goes only with revisions"))
        }
        EventsQuery {
            record_type,
            view: None | Some(View::Full),
            contract: None,
            event: None,
            ..
        } if is_filtered => Ok(Subject::Matches(conditions::Filter { record_type, conditions })),
        _ if is_filtered => {
            Err(Problem::bad_request("type or where with view=ids, contract or event"))
        }
        EventsQuery { view, contract: None, event: None, .. } => {
            Ok(Subject::Blocks(view.unwrap_or_default()))
        }
        EventsQuery { view: None, contract: Some(contract), event, proposals: None, .. } => {
            Ok(Subject::Events(Filter { contract, event }))
        }
        EventsQuery { proposals: Some(_), .. } => {
            Err(Problem::bad_request("proposals with contract or event"))
        }
        EventsQuery { contract: None, .. } => Err(Problem::bad_request("event without contract")),
        _ => Err(Problem::bad_request(
            "view with contract: a frame has that contract's events alone",
        )),
    }
}

/// The content of a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Subject {
    Blocks(View),
    Matches(conditions::Filter),
    Events(Filter),
    Revisions(Name, Vec<Condition>),
}

/// Checks the query, upgrades the connection to a websocket, and starts the stream in its own task.
pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let (query, mut conditions) = with_conditions::<EventsQuery>(request.query_string())?;
    let from = query.from;
    let proposals = (query.proposals == Some(true)).then(|| ProposalChanges {
        changes: state.api.proposals.inbox.store.changes(),
        with_private: state.private.access(&caller.identity).is_ok(),
        told: None,
    });

    let registry = state.api.members.registry();
    let mut with_private = false;
    if let Some(name) = &query.revisions {
        let is_all_private = type_named(name, &registry)?.1.is_all_private();
        with_private = query.private.unwrap_or(is_all_private)
            && match state.private.access(&caller.identity) {
                Err(refusal) if is_all_private => return Err(refusal.into()),
                access => access.is_ok(),
            };
    }

    if let Some(name) =
        query.record_type.as_ref().filter(|name| !registry.record_types.contains_key(*name))
    {
        return Err(no_type(name).into());
    }
    apply_type(
        &mut conditions,
        query.revisions.as_ref().or(query.record_type.as_ref()),
        &registry,
    )?;
    let subject = subject(query, conditions)?;

    let place = place(&state, &caller.identity)?;
    let (response, session, incoming) = actix_ws::handle(&request, payload).map_err(|error| {
        Problem::bad_request(format!("a websocket over HTTP/1.1 is expected here: {error}"))
    })?;
    let incoming = incoming.max_frame_size(EVENT_MESSAGE_BYTES);
    let (asked, taken) = watch::channel(());
    let response =
        response.map_body(|_, inner| ObservedBody { inner, asked }).map_into_boxed_body();

    // Without `from`, the stream begins with the next block after this moment.
    let next = from.unwrap_or_else(|| state.api.ledger.head().height.next());
    let turns = state.replays.of(&caller.identity);
    let integers = Integers::of(&request);
    let stream = Stream {
        state,
        reader: caller,
        integers,
        session,
        taken,
        next,
        subject,
        with_private,
        lacking_since: None,
        proposals,
        reported: None,
        has_caught_up: false,
        heard: Instant::now(),
        turns,
    };

    actix_web::rt::spawn(async move {
        let _place = place;
        stream.run(incoming).await;
    });
    Ok(response)
}

/// Reserves one of the node's streams, within the quotas of the caller and its organisation.
fn place(state: &State, caller: &Identity) -> Result<Reservation, Problem> {
    let subscribers = &state.subscribers;
    subscribers.take(caller, 1).map_err(|full| match full {
        Full::Whole => {
            let most = subscribers.callers.most;
            Problem::too_many_subscribers(format!(
                "{most} streams of events are open, the most this node serves"
            ))
        }
        Full::Organisation => Problem::too_many_subscribers(organisation_full(
            &caller.organisation,
            "streams of events",
        )),
        Full::Caller => Problem::caller_has_its_streams(caller, subscribers.callers.quotas.quota()),
    })
}

/// A response body that signals when the connection asks for more data and there is none: then all
/// earlier data was taken.
struct ObservedBody {
    inner: BoxBody,
    asked: watch::Sender<()>,
}

impl MessageBody for ObservedBody {
    type Error = <BoxBody as MessageBody>::Error;

    fn size(&self) -> BodySize {
        self.inner.size()
    }

    fn poll_next(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Bytes, Self::Error>>> {
        let polled = Pin::new(&mut self.inner).poll_next(context);
        if polled.is_pending() {
            self.asked.send_replace(());
        }
        polled
    }
}

/// Why a stream ends. Counted in `requests_refused`.
enum End {
    /// The reader closed the stream or disconnected.
    Gone,
    /// A stream was closed, because its reader took nothing for too long. Correct the reader's
    /// program.
    Slow,
    /// A stream was closed, because its reader sent something other than control frames. Correct
    /// its program.
    Unwelcome,
    /// The reader may not use the API any more, and why.
    Dismissed(&'static str),
    Lacking,
    Stopping,
    Failed,
}

impl End {
    /// The label in the metrics if the stream ends because of its reader.
    fn refused(&self) -> Option<&'static str> {
        match self {
            Self::Slow => Some("slow-subscriber"),
            Self::Unwelcome => Some("unwelcome-frame"),
            Self::Gone | Self::Dismissed(_) | Self::Lacking | Self::Stopping | Self::Failed => None,
        }
    }
}

/// Limit: the time between pings, or between frames that tell the progress. They keep proxies and
/// firewalls from closing an idle connection.
const PING_EVERY: Duration = Duration::from_secs(20);
/// Limit: how long a stream waits for private contents. Then it omits those of a reader, and ends
/// for those of a holder.
const CONTENTS_WAIT: Duration = Duration::from_secs(60);
/// How often a stream checks whether private contents have arrived.
const CONTENTS_POLL: Duration = Duration::from_millis(100);
/// A reader has the time for a frame once for each part of this size.
const PART_BYTES: usize = 1 << 20;

struct Stream {
    state: web::Data<State>,
    reader: Arc<Caller>,
    integers: Integers,
    session: Session,
    taken: watch::Receiver<()>,
    next: Height,
    subject: Subject,
    /// Whether revisions include private ones.
    with_private: bool,
    /// When the stream began to wait for missing private contents. The blocks of one catch-up share
    /// one wait.
    lacking_since: Option<Instant>,
    /// Set if the reader asked for notices about proposals.
    proposals: Option<ProposalChanges>,
    /// The height up to which the reader knows that it has everything. `None` before the first
    /// frame.
    reported: Option<Height>,
    /// Whether the stream has reached the head once.
    has_caught_up: bool,
    /// When the reader last got something.
    heard: Instant,
    /// The caller's turns to send old or large blocks. All its streams share them.
    turns: Arc<Semaphore>,
}

impl Stream {
    /// Serves the stream until it ends, then closes it with the reason and the height to resume
    /// from.
    async fn run(mut self, incoming: MessageStream) {
        let state = self.state.clone();
        let session = self.session.clone();
        let end = tokio::select! {
            end = self.deliver() => end,
            end = listen(incoming, session) => end,
            () = state.closed() => End::Stopping,
        };

        if let Some(reason) = end.refused() {
            metrics::count(&state.api.metrics.requests_refused, reason);
        }

        let resume = format!("resume with from={}", self.next);
        let (code, description) = match end {
            End::Gone => (CloseCode::Normal, None),
            End::Slow => (CloseCode::Policy, Some(format!("too slow; {resume}"))),
            End::Unwelcome => (
                CloseCode::Unsupported,
                Some(format!("nothing is read here but control frames; {resume}")),
            ),
            End::Dismissed(why) => (CloseCode::Policy, Some(format!("{why}; {resume}"))),
            End::Lacking => (
                CloseCode::Again,
                Some(format!("this node is still fetching private records; {resume}")),
            ),
            End::Stopping => (CloseCode::Away, Some(format!("the node stops; {resume}"))),
            End::Failed => (CloseCode::Error, Some(format!("the node failed; {resume}"))),
        };

        // An error means that the connection is gone, or that the reader takes no data.
        let closing = self.session.close(Some(CloseReason { code, description }));
        let _ = timeout(state.api.limits.frame_time, closing).await;
    }

    /// Sends everything from `next` on, until the stream ends.
    async fn deliver(&mut self) -> End {
        let mut heads = self.state.api.ledger.heads();
        let mut signed_out = self.state.signed_out.subscribe();
        loop {
            let head = heads.borrow_and_update().height;
            if let Err(end) = self.catch_up(head).await {
                return end;
            }

            let idle = tokio::select! {
                changed = heads.changed() => changed.map_err(|_| End::Stopping),
                _ = signed_out.changed() => Ok(()),
                changes = next_change(&mut self.proposals) => {
                    self.say(&ProposalsNotice { proposals: ChangeCount { changes } }).await
                }
                () = tokio::time::sleep_until(self.heard + PING_EVERY) => self.say_something().await,
            };
            if let Err(end) = idle {
                return end;
            }

            if let Some(why) = self.reader.why_dismissed(&self.state) {
                return End::Dismissed(why);
            }
        }
    }

    async fn catch_up(&mut self, head: Height) -> Result<(), End> {
        self.lacking_since = None;
        while self.next <= head {
            if let Some(why) = self.reader.why_dismissed(&self.state) {
                return Err(End::Dismissed(why));
            }
            self.send_next(head).await?;
            if self.heard.elapsed() > PING_EVERY {
                self.say_something().await?;
            }
        }

        if !std::mem::replace(&mut self.has_caught_up, true) {
            self.say_how_far().await?;
        }
        Ok(())
    }

    /// Sends the next frame, if there is one up to `head`, and advances `next`.
    async fn send_next(&mut self, head: Height) -> Result<(), End> {
        let state = self.state.clone();
        let is_old = is_old(&self.state, self.next);
        let turn = if is_old || !self.shares_frame() {
            Some(state.replays.turn(self.turns.clone()).await.ok_or(End::Stopping)?)
        } else {
            None
        };

        let next = match &self.subject {
            Subject::Blocks(view) => {
                let frame = state.frames.get(&state, self.next, *view, &self.reader.identity).await;
                frame.map(|frame| (self.next, Some(frame)))
            }
            Subject::Matches(filter) => {
                let node = state.clone();
                let filter = filter.clone();
                let height = self.next;
                let access = private_access(&state, height, View::Full, &self.reader.identity);
                let frame =
                    blocking(move || filter::frame(&node, height, &filter, access.as_ref())).await;
                frame.map(|frame| (height, Some(frame.into())))
            }
            Subject::Events(filter) => {
                let node = state.clone();
                let filter = filter.clone();
                let from = self.next;
                let found = blocking(move || contract::next(&node, &filter, from, head)).await;
                found.map(|Scan { upto, frame }| (upto, frame.map(ByteString::from)))
            }
            Subject::Revisions(name, conditions) => {
                let node = state.clone();
                let name = name.clone();
                let conditions = conditions.clone();
                let from = self.next;
                let access = self
                    .with_private
                    .then(|| state.private.access(&self.reader.identity))
                    .transpose();
                let access =
                    access.map_err(|_| End::Dismissed("you may no longer read private records"))?;
                let is_overdue =
                    self.lacking_since.is_some_and(|since| since.elapsed() > CONTENTS_WAIT);

                let found = blocking(move || {
                    records::next(
                        &node,
                        &name,
                        &conditions,
                        access.as_ref(),
                        from,
                        head,
                        is_overdue,
                    )
                })
                .await;
                let Some(found) = found.transpose() else {
                    // Private contents are missing. Other streams may use the turn during the wait.
                    drop(turn);
                    if is_overdue {
                        return Err(End::Lacking);
                    }
                    self.lacking_since.get_or_insert_with(Instant::now);
                    tokio::time::sleep(CONTENTS_POLL).await;
                    return Ok(());
                };
                found.map(|Scan { upto, frame }| (upto, frame.map(ByteString::from)))
            }
        };

        let (upto, frame) = next.map_err(|problem| {
            log::error!(error:% = problem; "API: a stream of events ends: {problem}");
            End::Failed
        })?;
        let Some(frame) = frame else {
            self.next = upto.next();
            return Ok(());
        };

        let is_large = frame.len() as u64 > SMALL_ANSWER_BYTES;
        let _turn = match turn {
            // Sending gives each connection its own copy of a shared frame, so a large one needs a
            // turn.
            None if is_large => {
                Some(state.replays.turn(self.turns.clone()).await.ok_or(End::Stopping)?)
            }
            // Release the turn, so that streams that follow the head do not wait for the reader of
            // a small frame. The binding needs a name: with `_`, the turn would last until the
            // frame is taken.
            Some(_given_back) if !is_large && !is_old => None,
            turn => turn,
        };

        let frame = match self.integers {
            Integers::AsNumbers => frame,
            Integers::AsText => blocking(move || Ok(integers::as_text(&frame).into()))
                .await
                .map_err(|_| End::Stopping)?,
        };
        in_time(&state, frame.len(), self.send(frame)).await?;
        self.next = upto.next();
        self.reported = Some(upto);
        Ok(())
    }

    /// Whether the next frame can be shared with other streams. An unshared frame is in memory once
    /// for each stream.
    fn shares_frame(&self) -> bool {
        match self.subject {
            Subject::Blocks(view) => {
                private_access(&self.state, self.next, view, &self.reader.identity).is_none()
            }
            Subject::Matches(_) | Subject::Events(_) | Subject::Revisions(..) => false,
        }
    }

    /// Shows the reader that the stream is alive: tells the progress or sends a ping.
    async fn say_something(&mut self) -> Result<(), End> {
        if self.say_how_far().await? { Ok(()) } else { self.ping().await }
    }

    /// Tells how far the stream has come, unless the reader already knows. Returns whether it did.
    async fn say_how_far(&mut self) -> Result<bool, End> {
        let upto = self.next.previous().filter(|upto| self.reported < Some(*upto));
        let Some(upto) = upto else { return Ok(false) };

        match &self.subject {
            Subject::Blocks(_) | Subject::Matches(_) => return Ok(false),
            Subject::Events(filter) => self.say(&contract::mark(filter, upto)).await?,
            Subject::Revisions(name, _) => self.say(&records::mark(name, upto)).await?,
        }

        self.reported = Some(upto);
        Ok(true)
    }

    /// Sends a small frame.
    async fn say(&mut self, frame: &impl Serialize) -> Result<(), End> {
        let state = self.state.clone();
        let frame = encode(frame).map_err(|_| End::Failed)?;
        in_time(&state, 0, self.send(frame.into())).await
    }

    async fn ping(&mut self) -> Result<(), End> {
        let state = self.state.clone();
        in_time(&state, 0, self.session.ping(b"")).await?;
        self.heard = Instant::now();
        Ok(())
    }

    /// Sends a frame and waits until the reader has taken it.
    async fn send(&mut self, frame: ByteString) -> Result<(), Closed> {
        self.session.text(frame).await?;
        self.taken.mark_unchanged();
        self.taken.changed().await.map_err(|_| Closed)?;
        self.heard = Instant::now();
        Ok(())
    }
}

struct ProposalChanges {
    changes: watch::Receiver<Changes>,
    with_private: bool,
    /// The last change number sent to the reader. It starts as `None`, so the reader gets the
    /// current number once the stream has reached the head.
    told: Option<u64>,
}

/// Waits for the next change of proposals that the reader may see, and returns its number. Never
/// returns if the reader did not ask for these notices.
async fn next_change(proposals: &mut Option<ProposalChanges>) -> u64 {
    if let Some(ProposalChanges { changes, with_private, told }) = proposals
        && let Ok(now) =
            changes.wait_for(|now| Some(now.seen(*with_private)) != *told).await.map(|now| *now)
    {
        return *told.insert(now.seen(*with_private));
    }
    std::future::pending().await
}

/// Waits until the reader has taken a frame of this size, up to the time limit.
async fn in_time(
    state: &State,
    bytes: usize,
    taken: impl Future<Output = Result<(), Closed>>,
) -> Result<(), End> {
    let parts = 1 + (bytes / PART_BYTES) as u32;
    match timeout(state.api.limits.frame_time * parts, taken).await {
        Ok(taken) => taken.map_err(|Closed| End::Gone),
        Err(_) => Err(End::Slow),
    }
}

/// Answers pings until the reader closes the stream.
async fn listen(mut incoming: MessageStream, mut session: Session) -> End {
    while let Some(message) = incoming.recv().await {
        let message = match message {
            Ok(message) => message,
            Err(ProtocolError::Io(_)) => return End::Gone,
            Err(_) => return End::Unwelcome,
        };

        match message {
            Message::Ping(bytes) => {
                if session.pong(&bytes).await.is_err() {
                    return End::Gone;
                }
            }
            Message::Pong(_) | Message::Nop => {}
            Message::Close(_) => return End::Gone,
            Message::Text(_) | Message::Binary(_) | Message::Continuation(_) => {
                return End::Unwelcome;
            }
        }
    }
    End::Gone
}
