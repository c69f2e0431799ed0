//! Fetches attachments from other nodes, piece by piece.
//!
//! ```text
//! this node                          a node that has the attachment
//!   GetPieces{from: 0}          →
//!                               ←    Piece{0}, … Piece{15}
//!   encrypts and writes them
//!   GetPieces{from: 16}         →
//! ```
//!
//! Pieces are small and queue behind votes and proposals, so no vote waits long for them. An
//! attachment is accepted only when it is complete and has the digest stated in its record. A
//! silent node is asked again, and then given up.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use actix::{
    ActorFutureExt, AsyncContext, Context, Handler, Recipient, ResponseActFuture, ResponseFuture,
    WrapFuture, fut,
};
use futures_util::future::join_all;
use minidlt_logic::stores::StoreError;
use minidlt_protocol::{message::PrivateMessage, private::ContentId, types::Identity};
use minidlt_services::{blocking, messages::custody::FetchAttachments, metrics::count};
use minidlt_storage::{
    fatal,
    vault::{AttachmentError, IncomingAttachment, MissingAttachment, PIECE_BYTES, Vault},
};
use tokio::sync::oneshot;

use super::{
    Custody,
    messages::{AskForAttachment, FetchOutcome},
    worker::PIECES_AT_ONCE,
};

/// Limit: most attachments of new records that are fetched at a time; from the nodes of one
/// organisation, a quarter. Others are asked for again later.
const MAX_FETCHES: usize = 8;
/// Limit: the time for all pieces that were asked for. Then another node is asked.
const FETCH_TIMEOUT: Duration = Duration::from_secs(10);
/// Limit: a node is asked again after this time without a piece, for a message may be lost.
const SILENCE: Duration = Duration::from_secs(2);

/// Counted in `messages_refused`: a part of an attachment came that this node did not ask for, or
/// not any more.
const UNASKED_PIECE: &str = "unasked-piece";

/// The attachments that are being fetched.
#[derive(Default)]
pub struct Fetches {
    all: BTreeMap<ContentId, Fetch>,
    /// The number of the latest fetch. Numbers distinguish successive fetches of one attachment.
    last: u64,
}

struct Fetch {
    number: u64,
    from: Identity,
    bytes: u64,
    /// The file being written. `None` while a blocking thread has it.
    incoming: Option<Box<IncomingAttachment>>,
    /// The pieces that have arrived and are not written yet, at most as many as were requested.
    arrived: Vec<Vec<u8>>,
    /// The number of the next piece.
    next: u64,
    /// Pieces were asked for up to this number.
    asked: u64,
    /// The highest value that `asked` has had.
    owed: u64,
    /// When `owed` last grew. The timeout counts from then.
    since: Instant,
    heard: Instant,
    waiters: Vec<oneshot::Sender<FetchOutcome>>,
}

impl Fetch {
    fn pieces(&self) -> u64 {
        self.bytes.div_ceil(PIECE_BYTES as u64)
    }

    /// The size that a piece must have.
    fn size_of(&self, number: u64) -> u64 {
        (self.bytes - number * PIECE_BYTES as u64).min(PIECE_BYTES as u64)
    }

    /// Whether the node owes pieces.
    fn is_asked(&self) -> bool {
        self.next < self.asked
    }
}

/// What became of the pieces that were written.
enum WriteOutcome {
    /// There are more to come.
    Partly(Box<IncomingAttachment>),
    Whole,
    Refused(AttachmentError),
}

fn write(
    mut incoming: Box<IncomingAttachment>,
    pieces: &[Vec<u8>],
    bytes: u64,
) -> Result<WriteOutcome, StoreError> {
    let written = pieces.iter().try_for_each(|piece| incoming.write(piece));
    let written = match written {
        Ok(()) if incoming.bytes() < bytes => return Ok(WriteOutcome::Partly(incoming)),
        Ok(()) => incoming.finish(),
        refused => refused,
    };

    match written {
        Ok(()) => Ok(WriteOutcome::Whole),
        Err(AttachmentError::Vault(error)) => Err(error.into()),
        Err(refused) => Ok(WriteOutcome::Refused(refused)),
    }
}

impl Custody {
    /// Whether the attachment of a new record can be fetched now. Attachments of committed records
    /// take at most half of the [`MAX_FETCHES`] places.
    fn has_place(&self, from: &Identity, id: &ContentId) -> bool {
        let all = &self.fetching.all;
        let theirs =
            all.values().filter(|fetch| fetch.from.organisation == from.organisation).count();
        all.contains_key(id) || (all.len() < MAX_FETCHES && theirs < MAX_FETCHES / 4)
    }

    /// Begins to fetch an attachment, unless that is under way. `waiter` is told when it ends, and
    /// dropped if it does not begin.
    fn fetch(
        &mut self,
        from: Identity,
        wanted: MissingAttachment,
        waiter: oneshot::Sender<FetchOutcome>,
        ctx: &mut Context<Self>,
    ) {
        let id = wanted.id;
        if let Some(fetch) = self.fetching.all.get_mut(&id) {
            fetch.waiters.push(waiter);
            return;
        }
        if !self.connected.borrow().contains(&from) {
            return;
        }

        self.fetching.last += 1;
        let number = self.fetching.last;
        let now = Instant::now();
        let fetch = Fetch {
            number,
            from,
            bytes: wanted.attachment.bytes,
            incoming: None,
            arrived: Vec::new(),
            next: 0,
            asked: 0,
            owed: 0,
            since: now,
            heard: now,
            waiters: vec![waiter],
        };
        self.fetching.all.insert(id, fetch);

        let begun =
            self.worker.blocking(move |worker| Ok(worker.vault.receive(wanted)?)).into_actor(self);
        ctx.spawn(begun.map(move |incoming, actor, ctx| match incoming {
            Some(incoming) => actor.go_on(&id, number, incoming.into(), ctx),
            None => drop(actor.end(&id, FetchOutcome::NoRoom, ctx)),
        }));
        self.watch(id, number, ctx);
    }

    fn under_way(&mut self, id: &ContentId, number: u64) -> Option<&mut Fetch> {
        self.fetching.all.get_mut(id).filter(|fetch| fetch.number == number)
    }

    /// Asks a silent node again, and gives it up if it is too slow.
    fn watch(&self, id: ContentId, number: u64, ctx: &mut Context<Self>) {
        ctx.run_later(SILENCE, move |actor, ctx| {
            let Some(fetch) = actor.under_way(&id, number) else { return };
            if fetch.is_asked() && fetch.since.elapsed() >= FETCH_TIMEOUT {
                log::debug!(
                    peer:% = fetch.from, transaction:% = id.record;
                    "{} is too slow with an attachment of private record {}", fetch.from, id.record
                );
                actor.end(&id, FetchOutcome::Failed, ctx);
                return;
            }

            if fetch.is_asked() && fetch.heard.elapsed() >= SILENCE {
                fetch.asked = fetch.next;
                let from = fetch.from.clone();
                actor.ask_for_pieces(&from, ctx);
            }
            actor.watch(id, number, ctx);
        });
    }

    /// Takes a piece that a node sent.
    pub(super) fn arrived(
        &mut self,
        peer: &Identity,
        id: ContentId,
        (number, piece): (u64, Vec<u8>),
        ctx: &mut Context<Self>,
    ) {
        let fetch = self
            .fetching
            .all
            .get_mut(&id)
            .filter(|fetch| fetch.from == *peer && fetch.next == number);
        let Some(fetch) = fetch.filter(|fetch| fetch.is_asked()) else {
            // It may have come after the node was given up, or twice because it was late.
            count(&self.metrics.messages_refused, UNASKED_PIECE);
            return;
        };

        if piece.len() as u64 != fetch.size_of(number) {
            self.refuse(&id, "a piece has the wrong size", ctx);
            return;
        }

        fetch.next += 1;
        fetch.heard = Instant::now();
        fetch.arrived.push(piece);

        let number = fetch.number;
        if let Some(incoming) = fetch.incoming.take() {
            self.go_on(&id, number, incoming, ctx);
        }
    }

    /// Ends a fetch because the node replied that it lacks the attachment.
    pub(super) fn not_there(&mut self, peer: &Identity, id: &ContentId, ctx: &mut Context<Self>) {
        if self.fetching.all.get(id).is_some_and(|fetch| fetch.from == *peer && fetch.is_asked()) {
            self.end(id, FetchOutcome::NotThere, ctx);
        }
    }

    /// Writes what has arrived, and asks for more when all that was asked for is written.
    fn go_on(
        &mut self,
        id: &ContentId,
        number: u64,
        incoming: Box<IncomingAttachment>,
        ctx: &mut Context<Self>,
    ) {
        let Some(fetch) = self.under_way(id, number) else { return };
        let pieces = std::mem::take(&mut fetch.arrived);
        let bytes = fetch.bytes;
        let id = *id;
        if pieces.is_empty() && bytes > 0 {
            fetch.incoming = Some(incoming);
            let peer = fetch.from.clone();
            return self.ask_for_pieces(&peer, ctx);
        }

        let written =
            self.worker.blocking(move |_| write(incoming, &pieces, bytes)).into_actor(self);
        ctx.spawn(written.map(move |written, actor, ctx| match written {
            WriteOutcome::Partly(incoming) => actor.go_on(&id, number, incoming, ctx),
            _ if actor.under_way(&id, number).is_none() => {}
            WriteOutcome::Whole => drop(actor.end(&id, FetchOutcome::Done, ctx)),
            WriteOutcome::Refused(reason) => actor.refuse(&id, &reason.to_string(), ctx),
        }));
    }

    /// Ends a fetch because of what the node sent.
    fn refuse(&mut self, id: &ContentId, reason: &str, ctx: &mut Context<Self>) {
        let Some(from) = self.end(id, FetchOutcome::Failed, ctx) else { return };
        count(&self.metrics.messages_refused, super::PRIVATE_CONTENT);
        if let Some(more) = self.refusals.allow() {
            log::warn!(
                peer:% = from, error:% = reason, held_back = more;
                "{from} sent an attachment that does not fit its private record: {reason}{more}"
            );
        }
    }

    /// Ends a fetch, and goes on with another one from the same node. Returns that node.
    fn end(
        &mut self,
        id: &ContentId,
        why: FetchOutcome,
        ctx: &mut Context<Self>,
    ) -> Option<Identity> {
        let Fetch { from, waiters, .. } = self.fetching.all.remove(id)?;
        for waiter in waiters {
            // An error means that nobody waits any more.
            let _unheard = waiter.send(why);
        }
        self.ask_for_pieces(&from, ctx);
        Some(from)
    }

    /// Asks a node for the next pieces of the attachment that has waited longest. Each node has
    /// only one open request at a time.
    fn ask_for_pieces(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let of_peer = || self.fetching.all.iter().filter(|(_, fetch)| fetch.from == *peer);
        if of_peer().any(|(_, fetch)| fetch.is_asked()) {
            return;
        }

        let waiting = of_peer()
            .filter(|(_, fetch)| fetch.incoming.is_some())
            .min_by_key(|(_, fetch)| fetch.heard);
        let Some(id) = waiting.map(|(id, _)| *id) else { return };
        let Some(fetch) = self.fetching.all.get_mut(&id) else { return };

        let upto = fetch.pieces().min((fetch.next / PIECES_AT_ONCE + 1) * PIECES_AT_ONCE);
        // Asking once more gives the node no more time.
        if upto > fetch.owed {
            fetch.owed = upto;
            fetch.since = Instant::now();
        }
        fetch.asked = upto;
        fetch.heard = Instant::now();

        let record = id.record;
        let attachment = id.root;
        let from = fetch.next;
        self.send(peer.clone(), PrivateMessage::GetPieces { record, attachment, from }, ctx);
    }
}

impl Custody {
    /// Fetches the missing attachments of a content in rounds, a few at a time, until a round makes
    /// no progress. `before` is how many were missing before the previous round. Returns `false` if
    /// there was no room to store one.
    fn fetch_all(
        &self,
        id: ContentId,
        from: Identity,
        before: usize,
    ) -> ResponseActFuture<Self, bool> {
        let missing =
            self.worker.blocking(move |worker| Ok(worker.vault.missing(&id)?)).into_actor(self);
        Box::pin(missing.then(move |missing, actor, ctx| -> ResponseActFuture<Self, bool> {
            let left = missing.len();
            if left == 0 || left >= before {
                return Box::pin(fut::ready(true));
            }

            let each = missing.into_iter().map(|wanted| {
                let (waiter, ended) = oneshot::channel();
                if actor.has_place(&from, &wanted.id) {
                    actor.fetch(from.clone(), wanted, waiter, ctx);
                }
                ended
            });

            let ended = join_all(each.collect::<Vec<_>>()).into_actor(actor);
            Box::pin(ended.then(move |ended, actor, _| -> ResponseActFuture<Self, bool> {
                if ended.contains(&Ok(FetchOutcome::NoRoom)) {
                    Box::pin(fut::ready(false))
                } else {
                    actor.fetch_all(id, from, left)
                }
            }))
        }))
    }
}

impl Handler<AskForAttachment> for Custody {
    type Result = ResponseFuture<FetchOutcome>;

    fn handle(
        &mut self,
        AskForAttachment { peer, attachment }: AskForAttachment,
        ctx: &mut Self::Context,
    ) -> Self::Result {
        let (waiter, ended) = oneshot::channel();
        self.fetch(peer, attachment, waiter, ctx);
        Box::pin(async { ended.await.unwrap_or(FetchOutcome::Failed) })
    }
}

impl Handler<FetchAttachments> for Custody {
    type Result = ResponseActFuture<Self, bool>;

    fn handle(
        &mut self,
        FetchAttachments { id, from }: FetchAttachments,
        _: &mut Self::Context,
    ) -> Self::Result {
        self.fetch_all(id, from, usize::MAX)
    }
}

/// Asks Custody to fetch the attachments of each content in turn, and stops at the first content
/// that stays incomplete. Returns that content if the cause is a lack of room.
pub(crate) async fn fetch_attachments(
    custody: Recipient<FetchAttachments>,
    vault: Arc<Vault>,
    ids: Vec<ContentId>,
    from: Identity,
) -> Option<ContentId> {
    for id in ids {
        if !custody.send(FetchAttachments { id, from: from.clone() }).await.ok()? {
            return Some(id);
        }

        let vault = vault.clone();
        let missing = blocking::run(move || vault.missing(&id)).await.ok()?;
        if !missing.unwrap_or_else(|error| fatal::stop(error)).is_empty() {
            break;
        }
    }
    None
}
