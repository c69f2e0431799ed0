//! The stream of committed blocks, or of a contract's events. Each comes once and in order, across
//! broken connections and recoveries and, if several nodes are given, across nodes.

use std::time::Duration;

use actix_rt::time::{Instant, sleep, timeout};
use awc::{
    error::{WsClientError, WsProtocolError},
    ws::{Frame, Message},
};
use futures_util::{Sink, SinkExt as _, Stream, StreamExt as _};
use minidlt_protocol::types::{Height, Name};
use minidlt_wire::{EventsQuery, Problem, limits::EVENT_FRAME_BYTES};
use serde::{
    Deserialize,
    de::{DeserializeOwned, IgnoredAny},
};
use serde_json::Value;
use tokio::sync::mpsc;

use super::ownership::drop_contents_of;
use crate::{
    error::ClientError,
    lineage::StreamNetwork,
    transport::{node::NodeClient, url::with_query},
};

/// After this time without a frame, the node gets a ping. After the same time again, the connection
/// is given up.
const QUIET: Duration = Duration::from_secs(20);
/// How many blocks are read ahead of the consumer. Beyond that, the node has to wait
/// (back-pressure).
const READ_AHEAD: usize = 16;
const FIRST_PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// What a frame holds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum View {
    Blocks,
    Ids,
    /// The events of one contract: all, or those with one name.
    Contract {
        name: Name,
        event: Option<Name>,
    },
}

/// A frame's text and the height of its block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    pub height: Height,
    pub text: String,
}

impl Event {
    /// What the frame says. Its type depends on the [`View`].
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, ClientError> {
        serde_json::from_str(&self.text).map_err(|error| ClientError::Unexpected {
            url: "the stream of events".into(),
            what: error.to_string(),
        })
    }
}

#[derive(Deserialize)]
struct OnlyHeight {
    height: Height,
    /// Events of a contract. Empty if the frame only says how far the stream has come.
    #[serde(default)]
    events: Vec<IgnoredAny>,
}

/// A websocket over any transport.
trait Socket:
    Stream<Item = Result<Frame, WsProtocolError>> + Sink<Message, Error = WsProtocolError> + Unpin
{
}

impl<
    T: Stream<Item = Result<Frame, WsProtocolError>> + Sink<Message, Error = WsProtocolError> + Unpin,
> Socket for T
{
}

/// A subscription that outlives its connections.
pub struct Events {
    nodes: Vec<NodeClient>,
    /// Index of the node that it is connected to, or will try next.
    at: usize,
    view: View,
    /// Only its type and its conditions are set.
    filter: EventsQuery,
    /// The next height wanted. If only new blocks are wanted, it is unknown until a node has told
    /// its last one.
    next: Option<Height>,
    /// `None` if the nodes are asked without a genesis.
    network: Option<StreamNetwork>,
    socket: Option<Box<dyn Socket>>,
    /// How long to try without any connection; `None` is for ever.
    patience: Option<Duration>,
    /// When the connection was lost.
    broken: Option<Instant>,
    /// Called with the reason, once each time the connection is lost.
    notice: Option<fn(&str)>,
}

impl Events {
    /// Subscribes from a height on, or to new blocks only. There must be at least one node.
    pub fn new(nodes: Vec<NodeClient>, view: View, from: Option<Height>) -> Self {
        let asker = nodes.first().and_then(|node| node.asker.as_ref());
        let network = asker.map(|asker| StreamNetwork::of(&asker.genesis));
        let filter = EventsQuery::default();
        Self {
            nodes,
            at: 0,
            view,
            filter,
            next: from,
            network,
            socket: None,
            patience: None,
            broken: None,
            notice: None,
        }
    }

    /// Each block still comes, but only with the transactions that have a record of this type which
    /// meets all conditions, such as `kg:ge:500`. [`EventsQuery`] says what becomes of private
    /// records. Only for [`View::Blocks`].
    pub fn with_filter(mut self, record_type: Option<Name>, conditions: Vec<String>) -> Self {
        self.filter =
            EventsQuery { record_type, conditions: Some(conditions), ..EventsQuery::default() };
        self
    }

    pub fn with_patience(mut self, patience: Duration) -> Self {
        self.patience = Some(patience);
        self
    }

    pub fn with_notice(mut self, notice: fn(&str)) -> Self {
        self.notice = Some(notice);
        self
    }

    /// Reads in a task of its own, a few blocks ahead of the consumer, until an error that a retry
    /// cannot solve.
    pub fn spawn(mut self) -> mpsc::Receiver<Result<Event, ClientError>> {
        let (sender, receiver) = mpsc::channel(READ_AHEAD);
        actix_rt::spawn(async move {
            loop {
                let event = self.next().await;
                let ended = event.is_err();
                if sender.send(event).await.is_err() || ended {
                    return;
                }
            }
        });
        receiver
    }

    /// The next block. Connects and reconnects as needed.
    pub async fn next(&mut self) -> Result<Event, ClientError> {
        let mut pause = FIRST_PAUSE;
        loop {
            match self.step().await {
                Ok(event) => {
                    self.broken = None;
                    pause = FIRST_PAUSE;
                    if let Some(event) = event {
                        return Ok(event);
                    }
                }
                Err(error) => {
                    self.socket = None;
                    let first = self.broken.is_none();
                    let broken = *self.broken.get_or_insert_with(Instant::now);
                    let spent = self.patience.is_some_and(|patience| broken.elapsed() > patience);
                    let is_untrusted =
                        matches!(error, ClientError::Certificate { .. }) && self.nodes.len() > 1;
                    if spent || !(error.is_transient() || is_untrusted) {
                        return Err(error);
                    }
                    if let (true, Some(notice)) = (first, self.notice) {
                        notice(&format!("{error}; trying again from {}", self.wanted()));
                    }
                    self.at = (self.at + 1) % self.nodes.len();
                    sleep(pause).await;
                    pause = (pause * 2).min(LONGEST_PAUSE);
                }
            }
        }
    }

    fn wanted(&self) -> String {
        self.next.map_or_else(|| "the next block".into(), |height| format!("height {height}"))
    }

    /// Connects if necessary, and reads one frame; `None` if it holds no event.
    async fn step(&mut self) -> Result<Option<Event>, ClientError> {
        let node = self.nodes[self.at].clone();
        if self.socket.is_none() {
            if self.next.is_none() {
                // Asked for by its height, no block is left out if the connection breaks before the
                // first one comes.
                self.next = Some(node.status().await?.height.next());
            }
            let socket =
                connect(&node, &self.view, EventsQuery { from: self.next, ..self.filter.clone() })
                    .await?;
            // Asked afterwards: a node that is restarted in between breaks the connection.
            if let (Some(network), Some(next)) = (&mut self.network, self.next) {
                network.check(&node, &node.status().await?, next)?;
            }
            self.socket = Some(socket);
        }
        let Some(socket) = &mut self.socket else { return Ok(None) };
        let broken =
            |reason: String| ClientError::Unreachable { url: node.url().to_string(), reason };
        let frame = match timeout(QUIET, socket.next()).await {
            Ok(frame) => frame,
            Err(_) => {
                socket
                    .send(Message::Ping("".into()))
                    .await
                    .map_err(|error| broken(error.to_string()))?;
                let answer = timeout(QUIET, socket.next()).await;
                answer.map_err(|_| broken(format!("silent for {} s", 2 * QUIET.as_secs())))?
            }
        };
        let frame = frame.ok_or_else(|| broken("the stream ended".into()))?;
        match frame.map_err(|error| broken(error.to_string()))? {
            Frame::Text(bytes) => {
                let mut text = String::from_utf8(bytes.to_vec())
                    .map_err(|_| unexpected(&node, "a frame is not UTF-8"))?;
                if self.view == View::Blocks && node.stranger().await?.is_some() {
                    let mut block: Value = node.json(&bytes)?;
                    if drop_contents_of(&mut block) {
                        text = block.to_string();
                    }
                }
                self.accept(&node, text)
            }
            Frame::Ping(data) => {
                socket
                    .send(Message::Pong(data))
                    .await
                    .map_err(|error| broken(error.to_string()))?;
                Ok(None)
            }
            Frame::Close(reason) => {
                let said = reason
                    .and_then(|reason| reason.description)
                    .unwrap_or_else(|| "no reason given".into());
                Err(broken(format!("the node closed the stream: {said}")))
            }
            Frame::Pong(_) => Ok(None),
            Frame::Binary(_) | Frame::Continuation(_) => {
                Err(unexpected(&node, "a frame that is not one text"))
            }
        }
    }

    /// Heights must be consecutive: a repeated one is skipped, and a gap is an error. The stream of
    /// a contract's events may have gaps, because only blocks with such events have a frame.
    fn accept(&mut self, node: &NodeClient, text: String) -> Result<Option<Event>, ClientError> {
        let parsed: Result<OnlyHeight, _> = serde_json::from_str(&text);
        let OnlyHeight { height, events } =
            parsed.map_err(|error| unexpected(node, &error.to_string()))?;
        match self.next {
            Some(next) if height < next => return Ok(None),
            Some(next) if height > next && !self.is_of_contract() => {
                return Err(unexpected(
                    node,
                    &format!("received block {height} instead of {next}"),
                ));
            }
            _ => self.next = Some(height.next()),
        }
        let is_mark = self.is_of_contract() && events.is_empty();
        Ok((!is_mark).then_some(Event { height, text }))
    }

    fn is_of_contract(&self) -> bool {
        matches!(self.view, View::Contract { .. })
    }
}

async fn connect(
    node: &NodeClient,
    view: &View,
    query: EventsQuery,
) -> Result<Box<dyn Socket>, ClientError> {
    let query = match view.clone() {
        View::Blocks => query,
        View::Ids => EventsQuery { view: Some(minidlt_wire::View::Ids), ..query },
        View::Contract { name, event } => EventsQuery { contract: Some(name), event, ..query },
    };
    let url = node.url().to_string();
    let address = node.address(&with_query("/v1/events", &query));
    match node.http()?.ws(address).max_frame_size(EVENT_FRAME_BYTES).connect().await {
        Ok((_, socket)) => Ok(Box::new(socket)),
        Err(WsClientError::InvalidResponseStatus(status)) => {
            let title = status.canonical_reason().unwrap_or("refused");
            let problem =
                Problem::of_status(status.as_u16(), &format!("the stream of events: {title}"));
            Err(ClientError::Refused { url, problem: problem.into(), retry_after: None })
        }
        Err(error) => Err(node.unreachable(error)),
    }
}

fn unexpected(node: &NodeClient, what: &str) -> ClientError {
    ClientError::Unexpected { url: node.url().to_string(), what: what.into() }
}
