//! A session with a node, held by the test in the name of another node.
//!
//! A thread reads all messages from the node and passes them to the test. It sends heartbeats, and
//! it writes the bytes that the test gives it, whether they are valid or not.

use std::{
    io::{self, ErrorKind, Read, Write},
    sync::{
        Arc,
        mpsc::{Receiver, Sender, TryRecvError, channel},
    },
    thread::{self, JoinHandle, sleep},
    time::{Duration, Instant},
};

use minidlt_protocol::{
    codec,
    message::Content,
    types::{Hash, Timestamp},
    vote::{Proposal, SignedProposal, SignedVote, Vote},
};

use crate::{
    Cluster, now,
    peer::{Credentials, PeerSigner, Stream, content_of, frame, try_tls},
};

/// Interval of the heartbeats. A node ends a session after two seconds without any data.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);
/// How long the thread waits for data before it checks whether there is something to send.
const LISTEN: Duration = Duration::from_millis(2);
/// Number of pieces in which a slow message is sent.
const PIECES: u32 = 20;

/// The address of node `to`, and the credentials of node `me`, as which the test connects.
pub struct Route {
    to: usize,
    port: u16,
    credentials: Credentials,
    voice: PeerSigner,
    network: Hash,
}

impl Route {
    pub fn of(cluster: &Cluster, me: usize, to: usize) -> Arc<Self> {
        Arc::new(Self {
            to,
            port: cluster.peers_port(to),
            credentials: Credentials::of(&cluster.node(me)),
            voice: PeerSigner::of(cluster, me, to),
            network: cluster.genesis().id(),
        })
    }

    /// Signs this vote as node `me`.
    pub fn vote(&self, vote: Vote) -> SignedVote {
        self.voice.vote(&self.network, vote)
    }

    /// Signs this proposal as node `me`.
    pub fn proposal(&self, proposal: Proposal) -> SignedProposal {
        self.voice.proposal(&self.network, proposal)
    }

    /// Encodes a signed message with this content and the current time.
    pub fn message(&self, content: &Content) -> Vec<u8> {
        self.stamped(&codec::encode(content), now())
    }

    /// Encodes a signed message with these bytes as its content and this time. The bytes need not
    /// be a valid content.
    pub fn stamped(&self, content: &[u8], at: Timestamp) -> Vec<u8> {
        codec::encode(&self.voice.sign_message(&self.network, content, at))
    }

    /// Opens a connection and sends this message first. A valid session begins with an `Alive` for
    /// the connection instead.
    pub fn connect_saying(&self, first: &[u8]) -> io::Result<Stream> {
        let mut stream = try_tls(self.port, &self.credentials)?;
        stream.write_all(&frame(first))?;
        Ok(stream)
    }
}

/// A message from a node.
pub struct Delivery {
    pub from: usize,
    /// The encoded message, as received.
    pub message: Vec<u8>,
    pub content: Content,
}

/// Bytes to send, and the time that sending them takes.
struct Words {
    bytes: Vec<u8>,
    over: Duration,
}

/// A session. It ends when this is dropped, unless the node ends it earlier.
pub struct Line {
    pub route: Arc<Route>,
    /// The `Alive` message with which the session began.
    pub first: Vec<u8>,
    words: Sender<Words>,
    thread: JoinHandle<()>,
}

impl Line {
    /// Opens a session, if the node can be reached. Its messages go to `heard`, even after a later
    /// session has replaced this one.
    pub fn open(route: &Arc<Route>, heard: &Sender<Delivery>) -> io::Result<Self> {
        let mut stream = try_tls(route.port, &route.credentials)?;
        let alive = route.voice.alive(&stream, &route.network);
        stream.write_all(&alive)?;
        stream.get_ref().set_read_timeout(Some(LISTEN))?;
        let (words, to_be_said) = channel();
        let from = route.to;
        let heard = heard.clone();
        // The test does not need the reason for the end. It calls `is_over`.
        let thread = thread::spawn(move || {
            let _ended = hold(&mut stream, &to_be_said, |message| {
                content_of(&message)
                    .is_none_or(|content| heard.send(Delivery { from, message, content }).is_ok())
            });
        });
        Ok(Self { route: route.clone(), first: alive[4..].to_vec(), words, thread })
    }

    /// Tells whether the session has ended.
    pub fn is_over(&self) -> bool {
        self.thread.is_finished()
    }

    pub fn say(&self, content: &Content) {
        self.send(&self.route.message(content));
    }

    /// Sends these bytes as one message, in a frame of the right length. They are lost if the
    /// session has ended.
    pub fn send(&self, message: &[u8]) {
        self.send_over(message, Duration::ZERO);
    }

    /// Like [`Self::send`], but spreads the bytes over a period of time.
    pub fn send_over(&self, message: &[u8], over: Duration) {
        let _lost = self.words.send(Words { bytes: frame(message), over });
    }
}

/// Reads, writes and sends heartbeats until the session ends or its messages are no longer wanted.
fn hold(
    stream: &mut Stream,
    words: &Receiver<Words>,
    mut hand_on: impl FnMut(Vec<u8>) -> bool,
) -> io::Result<()> {
    let mut unread = Vec::new();
    let mut chunk = vec![0; 64 << 10];
    let mut beat = Instant::now();
    loop {
        match words.try_recv() {
            Ok(words) => write(stream, &words)?,
            Err(TryRecvError::Disconnected) => return Ok(()),
            Err(TryRecvError::Empty) if beat.elapsed() >= HEARTBEAT_INTERVAL => {
                stream.write_all(&frame(&[]))?;
                beat = Instant::now();
            }
            Err(TryRecvError::Empty) => {
                match stream.read(&mut chunk) {
                    Ok(0) => return Ok(()),
                    Ok(size) => unread.extend_from_slice(&chunk[..size]),
                    Err(error)
                        if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {}
                    Err(error) => return Err(error),
                }
                while let Some(message) = take_frame(&mut unread) {
                    if !message.is_empty() && !hand_on(message) {
                        return Ok(());
                    }
                }
            }
        }
    }
}

/// Removes the first frame and returns its message, if it is complete.
fn take_frame(unread: &mut Vec<u8>) -> Option<Vec<u8>> {
    let (length, rest) = unread.split_first_chunk::<4>()?;
    let message = rest.get(..u32::from_be_bytes(*length) as usize)?.to_vec();
    unread.drain(..4 + message.len());
    Some(message)
}

fn write(stream: &mut Stream, Words { bytes, over }: &Words) -> io::Result<()> {
    if over.is_zero() {
        return stream.write_all(bytes);
    }
    for piece in bytes.chunks(bytes.len().div_ceil(PIECES as usize)) {
        stream.write_all(piece)?;
        sleep(*over / PIECES);
    }
    Ok(())
}
