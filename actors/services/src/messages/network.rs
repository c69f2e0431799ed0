//! Messages to and from the connections with other nodes.

use actix::Message;
use bytes::Bytes;
use minidlt_config::tls::Validity;
use minidlt_protocol::{
    display_names::NameMessage,
    endorsement::EndorsementContent,
    message::{
        CheckedConsensus, LoginMessage, PoolContent, PrivateMessage, Recipient, SyncContent,
    },
    proposals::ProposalMessage,
    types::{Height, Identity},
};
pub use minidlt_wire::{PeerRoute, PeerState};

pub use super::class::Class;
use super::{signer::SignFrame, verifier::Open};

/// The actors that receive the messages of other nodes, and those that the connections need before.
#[derive(Clone)]
pub struct Routes {
    pub sign_message: actix::Recipient<SignFrame>,
    /// Verifies small frames, which must not wait. It runs on the thread of the connections.
    pub urgent: actix::Recipient<Open>,
    /// Verifies large frames, on other threads.
    pub bulk: actix::Recipient<Open>,
    pub pool: actix::Recipient<FromPeer<PoolContent>>,
    pub endorsement: actix::Recipient<FromPeer<EndorsementContent>>,
    pub consensus: actix::Recipient<FromPeer<CheckedConsensus>>,
    pub sync: actix::Recipient<FromPeer<SyncContent>>,
    pub private: actix::Recipient<FromPeer<PrivateMessage>>,
    pub proposals: actix::Recipient<FromPeer<ProposalMessage>>,
    pub display_names: actix::Recipient<FromPeer<NameMessage>>,
    pub logins: actix::Recipient<FromPeer<LoginMessage>>,
    /// The actors that are told when a peer connects or disconnects.
    pub changed: Vec<actix::Recipient<PeerChanged>>,
}

/// All actors are connected, so the Listener may accept and dial.
#[derive(Clone, Message)]
#[rtype(result = "()")]
pub struct Begin(pub Routes);

/// From the Signer to the Listener: a signed frame for one node or for all.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct OutgoingFrame {
    pub recipient: Recipient,
    pub class: Class,
    /// An encoded `Message`, without the length before it.
    pub frame: Bytes,
}

/// A verified message from a connected node. The session reads its next frame only when the actor
/// has accepted this one. So TCP slows down a node that sends too fast.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct FromPeer<T: 'static> {
    pub peer: Identity,
    pub content: T,
}

/// Another node, as this one sees it.
#[derive(Debug, Clone)]
pub struct Peer {
    pub identity: Identity,
    pub address: String,
    pub state: PeerState,
    pub route: Option<PeerRoute>,
    /// The height that it told last, if any.
    pub height: Option<Height>,
    /// How the last connection or attempt ended. `None` while it is connected.
    pub last_error: Option<String>,
    /// It closed the last connection that this node opened, without a reason. It does so if it does
    /// not take this node for a member.
    pub turned_away: bool,
    /// The validity of the certificate that it showed. `None` while it is not connected.
    pub certificate: Option<Validity>,
}

/// Asks the Listener for the state of all connections.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "Vec<Peer>")]
pub struct GetPeers;

/// From the Listener: a connection has begun or ended.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct PeerChanged {
    pub peer: Identity,
    pub connected: bool,
}

/// Closes all connections, and accepts no more.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "()")]
pub struct CloseAll;
