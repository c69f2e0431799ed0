//! The connection with a peer after the handshake: a task on the network arbiter, with a loop that
//! reads and one that writes.
//!
//! The reading loop takes one frame at a time. A Verifier opens the frame, and the actor that it is
//! for must accept it. Only then the next frame is read, so TCP slows down a node that sends too
//! fast. The writing loop sends the most urgent frame that waits. If nothing waits, it sends an
//! empty frame now and then, which shows that this side is alive. The session ends when one of the
//! loops ends.

mod connect;
pub mod disconnect;
pub mod handshake;
pub mod membership;
pub mod queue;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use actix::Message;
use bytes::Bytes;
use minidlt_config::{authority::Chain, tls::Validity};
use minidlt_protocol::{
    message::{Alive, MessageError, SyncContent},
    types::{Height, Identity},
};
use minidlt_services::{
    log_limit::{LogLimit, OneLine},
    messages::{
        network::{Class, FromPeer, Routes},
        verifier::{CheckedContent, Open},
    },
    metrics::{Metrics, count},
};
use minidlt_storage::panics;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::{oneshot, watch},
    time::{Instant, timeout},
};

use crate::{
    frame::{FrameError, FrameReader, FrameWriter},
    mailbox::send_oneway,
};
use disconnect::DisconnectReason;
use handshake::Connection;
use queue::{Capacities, Part, Queue};

/// Frames up to this size are opened on this thread: votes, proposals of up to some 1,900
/// transactions, and small gossip messages. Larger ones would delay all sessions, and take some
/// time to arrive anyway. The size decides, because the class of a frame is known only when it is
/// open. In bytes.
const URGENT_FRAME_BYTES: usize = 64 << 10;
/// The time between empty frames, if there is nothing else to send. The session sends them itself,
/// without the Signer: a busy disk must not end connections.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);
/// Limit: most characters that are logged of another node's text.
const MAX_LOGGED_CHARS: usize = 1_000;

/// Counted in `messages_refused`: administrators' messages to all nodes came faster than one a
/// second, and are not in the log. Ask who sends them.
const TEXT_TOO_SOON: &str = "text-too-soon";

/// To the Listener: a session has ended.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct SessionEnded {
    pub peer: Identity,
    /// Which session. The peer may have another one by now.
    pub id: u64,
    pub why: DisconnectReason,
}

/// The Listener's end of a session.
pub struct Session {
    pub id: u64,
    rank: Rank,
    queue: Arc<Queue>,
    height: Arc<AtomicU64>,
    is_ignored: Arc<AtomicBool>,
    /// What the peer showed in the handshake.
    pub chain: Chain,
    validity: watch::Receiver<Option<Validity>>,
    /// The renewal of this node that the peer was told last.
    pub told: Option<Validity>,
    close: oneshot::Sender<DisconnectReason>,
}

/// Decides which of two connections with a peer stays: the greater one. Both nodes must choose the
/// same.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank {
    /// The node whose part it is to dial has dialled.
    pub is_regular: bool,
    /// When it was connected.
    pub began: Instant,
}

/// What a session needs besides its connection.
#[derive(Clone)]
pub struct SessionContext {
    pub routes: Routes,
    pub metrics: Arc<Metrics>,
    pub ended: actix::Recipient<SessionEnded>,
    pub bounds: Capacities,
    /// This many refused messages end a session.
    pub most_refused: u32,
}

impl Session {
    /// Starts the task of the session on this thread.
    pub fn start(
        id: u64,
        rank: Rank,
        established: Connection,
        surroundings: SessionContext,
    ) -> Self {
        let Connection { peer, certificate, alive, reader, writer, .. } = established;
        let queue = Arc::new(Queue::new(surroundings.bounds));
        let height = Arc::new(AtomicU64::new(alive.height.get()));
        let is_ignored = Arc::new(AtomicBool::new(false));
        let (close, closed) = oneshot::channel();
        let ended = surroundings.ended.clone();
        let metrics = surroundings.metrics.clone();
        let (renewed, validity) = watch::channel(Validity::of_chain(&certificate).ok());
        let receiving = ReadLoop {
            renewed,
            peer: peer.clone(),
            height: height.clone(),
            is_ignored: is_ignored.clone(),
            surroundings,
            refused: 0,
            refusals: LogLimit::default(),
            texts: LogLimit::default(),
        };
        let outgoing = queue.clone();
        actix_rt::spawn(async move {
            let session = async {
                tokio::select! {
                    why = receiving.run(alive, reader) => why,
                    why = write(&outgoing, &metrics, writer) => why.into(),
                    why = closed => why.unwrap_or(DisconnectReason::ShuttingDown),
                }
            };
            let why = panics::contain_future(session).await.unwrap_or(DisconnectReason::Panic);
            if ended.send(SessionEnded { peer, id, why }).await.is_err() {
                log::debug!("a session ended after the listener");
            }
        });
        Self {
            id,
            rank,
            queue,
            height,
            is_ignored,
            chain: certificate,
            validity,
            told: None,
            close,
        }
    }

    /// The validity of the peer's newest certificate.
    pub fn certificate(&self) -> Option<Validity> {
        *self.validity.borrow()
    }

    /// Whether this session stays, and the other connection with the same peer is closed.
    pub fn outranks(&self, other: Rank) -> bool {
        self.rank > other
    }

    /// Queues a frame. Returns `false` if there was no room, so that it was dropped.
    pub fn push(&self, class: Class, frame: Bytes, part: Part) -> bool {
        self.queue.push(class, frame, part)
    }

    /// The height that the peer told last.
    pub fn height(&self) -> Height {
        Height::new(self.height.load(Ordering::Relaxed))
    }

    /// Drops all that the peer sends from now on.
    pub fn ignore_peer(&self) {
        self.is_ignored.store(true, Ordering::Relaxed);
    }

    /// Ends the session for this reason, if it has not ended already.
    pub fn close(self, why: DisconnectReason) {
        let _already_over = self.close.send(why);
    }
}

async fn write<W: AsyncWrite + Unpin>(
    queue: &Queue,
    metrics: &Metrics,
    mut writer: FrameWriter<W>,
) -> FrameError {
    loop {
        while let Some(frame) = queue.try_pop(|class| count(&metrics.frames_dropped, class.name()))
        {
            if let Err(error) = writer.write(&frame).await {
                return error;
            }
        }
        if let Err(error) = writer.flush().await {
            return error;
        }
        if timeout(HEARTBEAT_INTERVAL, queue.filled()).await.is_err()
            && let Err(error) = writer.beat().await
        {
            return error;
        }
    }
}

struct ReadLoop {
    renewed: watch::Sender<Option<Validity>>,
    peer: Identity,
    height: Arc<AtomicU64>,
    is_ignored: Arc<AtomicBool>,
    surroundings: SessionContext,
    refused: u32,
    refusals: LogLimit,
    texts: LogLimit,
}

impl ReadLoop {
    /// Reads until the session ends. The first message is the `Alive` of the handshake.
    async fn run<R: AsyncRead + Unpin>(
        mut self,
        alive: Alive,
        mut reader: FrameReader<R>,
    ) -> DisconnectReason {
        let first = self.deliver(CheckedContent::Sync(SyncContent::Alive(alive))).await;
        if let Err(ended) = first {
            return ended;
        }
        loop {
            if let Err(ended) = self.next(&mut reader).await {
                return ended;
            }
            // Sessions take turns after each frame. Otherwise the runtime would let a flooded
            // session go on for about a hundred frames, whose signatures are verified on this
            // thread.
            tokio::task::yield_now().await;
        }
    }

    async fn next<R: AsyncRead + Unpin>(
        &mut self,
        reader: &mut FrameReader<R>,
    ) -> Result<(), DisconnectReason> {
        let frame = reader.next().await?;
        if self.is_ignored.load(Ordering::Relaxed) {
            return Ok(());
        }

        let routes = &self.surroundings.routes;
        let verifier =
            if frame.len() <= URGENT_FRAME_BYTES { &routes.urgent } else { &routes.bulk };
        match verifier.send(Open { frame, connected: self.peer.clone() }).await? {
            Ok(opened) => self.deliver(opened).await,
            Err(error) => self.refuse(error),
        }
    }

    async fn deliver(&mut self, opened: CheckedContent) -> Result<(), DisconnectReason> {
        let peer = self.peer.clone();
        let routes = &self.surroundings.routes;
        match opened {
            CheckedContent::Ahead => {}
            CheckedContent::Renewed(validity) => drop(self.renewed.send_replace(Some(validity))),
            CheckedContent::Panic => return Err(DisconnectReason::Panic),
            CheckedContent::Consensus(content) => {
                send_oneway(&routes.consensus, FromPeer { peer, content }).await?
            }
            CheckedContent::Endorsement(content) => {
                routes.endorsement.send(FromPeer { peer, content }).await?
            }
            CheckedContent::Pool(content) => routes.pool.send(FromPeer { peer, content }).await?,
            CheckedContent::Sync(content) => {
                if let SyncContent::Alive(alive) = &content {
                    self.height.store(alive.height.get(), Ordering::Relaxed);
                }
                routes.sync.send(FromPeer { peer, content }).await?;
            }
            CheckedContent::Private(content) => {
                routes.private.send(FromPeer { peer, content }).await?
            }
            CheckedContent::Proposals(content) => {
                routes.proposals.send(FromPeer { peer, content }).await?
            }
            CheckedContent::Logins(content) => {
                routes.logins.send(FromPeer { peer, content }).await?
            }
            CheckedContent::DisplayNames(content) => {
                routes.display_names.send(FromPeer { peer, content }).await?
            }
            CheckedContent::Text(text) => match self.texts.allow() {
                Some(more) => {
                    let shown: String = text.chars().take(MAX_LOGGED_CHARS).collect();
                    // The text is escaped, so that it cannot imitate lines of this log.
                    log::info!(peer:%, held_back = more; "{peer} says {shown:?}{more}");
                }
                None => count(&self.surroundings.metrics.messages_refused, TEXT_TOO_SOON),
            },
        }
        Ok(())
    }

    fn refuse(&mut self, error: MessageError) -> Result<(), DisconnectReason> {
        count(&self.surroundings.metrics.messages_refused, error.kind());
        self.refused += 1;
        if self.refused >= self.surroundings.most_refused {
            return Err(DisconnectReason::TooManyRefused(self.refused, error));
        }
        if let Some(more) = self.refusals.allow() {
            log::warn!(
                peer:% = self.peer, error:%, held_back = more;
                "refused a message of {}: {}{more}", self.peer, OneLine(&error)
            );
        }
        Ok(())
    }
}
