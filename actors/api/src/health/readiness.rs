//! Whether a node is ready. `/readyz` shows this, and whoever starts the node can wait for it.

use std::{sync::Arc, time::Duration};

use actix::{Actor, Context, Handler, MailboxError, Recipient};
use minidlt_protocol::types::{Height, Identity};
use minidlt_services::{
    clock,
    members::Members,
    messages::{
        consensus::{ConsensusStatus, GetConsensusStatus},
        network::{GetPeers, Peer, PeerChanged, PeerState},
        sync::{GetSyncStatus, Progress, SyncStatus, VotingState, VotingStatus},
    },
    recovery::RecoveryStage,
    tls::Live,
};
use thiserror::Error;
use tokio::{sync::Notify, time::timeout};

/// Limit: the time for all parts of the node to answer. Then the node is not ready.
const ANSWER: Duration = Duration::from_secs(2);
/// The time between two checks. A connection that begins or ends causes a check at once. Other
/// changes, such as new validators, are noticed only after this time.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Limit: if a height takes longer, the node is not ready. If only a proposer is missing, the next
/// round decides the height earlier.
const UNDECIDED: Duration = Duration::from_secs(15);

/// Why a node is not ready.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Unready {
    #[error("a part of the node does not answer")]
    Silent,
    #[error(
        "{connected} of {validators} validators connected, {quorum} needed; not connected: \
         {away}{why}"
    )]
    NoQuorum { connected: usize, validators: usize, quorum: usize, away: String, why: String },
    #[error("catching up: this node has block {height}, and others have block {others}")]
    Behind { height: Height, others: Height },
    #[error("too few validators have shown since its start that this node has their last blocks")]
    NotCompared,
    #[error("{}: {reason}", .state.name())]
    NotVoting { state: VotingState, reason: String },
    #[error("height {height} was not decided within {} s{missing}", UNDECIDED.as_secs())]
    Undecided { height: Height, missing: String },
    #[error("{0}")]
    Recovering(RecoveryStage),
    #[error("this node's certificate is not valid: {reason}")]
    Certificate { reason: String, has_started: bool },
}

impl Unready {
    /// Whether the node has done everything that it can do alone at its start. Do not wait for the
    /// rest before you start other nodes, because it may need them. For example, a node that
    /// abstains votes again only after the others have decided some more blocks.
    pub fn has_started(&self) -> bool {
        match self {
            Self::Silent | Self::NoQuorum { .. } => false,
            Self::Certificate { has_started, .. } => *has_started,
            Self::Behind { .. }
            | Self::NotCompared
            | Self::NotVoting { .. }
            | Self::Undecided { .. }
            | Self::Recovering(_) => true,
        }
    }
}

/// Where the answer comes from.
#[derive(Clone)]
pub struct Readiness {
    pub members: Members,
    pub me: Identity,
    pub tls: Arc<Live>,
    pub peers: Recipient<GetPeers>,
    pub sync: Recipient<GetSyncStatus>,
    pub consensus: Recipient<GetConsensusStatus>,
}

impl Readiness {
    /// Checks that the node takes part in the network, and that new connections can trust its
    /// certificate.
    pub async fn check(&self) -> Result<(), Unready> {
        if let Some(reason) = self.members.token_failure() {
            return Err(Unready::NotVoting { state: VotingState::Following, reason });
        }
        if let Some(revoked) = self.tls.own_revocation() {
            return Err(Unready::Certificate { reason: revoked.to_string(), has_started: true });
        }
        let takes_part = self.takes_part().await;
        let has_expired = || self.tls.certificates().own.is_some_and(|own| own.is_over());
        match self.tls.now().refusal() {
            // A node that lacks blocks may not know its CA yet.
            Some(refusal) if takes_part.is_ok() || has_expired() => {
                let has_started = takes_part.err().is_none_or(|unready| unready.has_started());
                Err(Unready::Certificate { reason: refusal.to_string(), has_started })
            }
            _ => takes_part,
        }
    }

    /// Checks five things. Enough validators are connected to decide a block, including this node;
    /// in the mode `full-consent`, these are all of them. This node has their blocks, and the
    /// private records that others offer. It votes, if it is a validator. And blocks are being
    /// decided.
    async fn takes_part(&self) -> Result<(), Unready> {
        let (peers, sync, consensus) =
            timeout(ANSWER, self.ask()).await.ok().and_then(Result::ok).ok_or(Unready::Silent)?;
        self.has_quorum(&peers)?;
        // After a fork, it never catches up, and the check below says why.
        if let Progress::Behind { height, others } = sync.progress
            && sync.voting.state != VotingState::Halted
        {
            return Err(Unready::Behind { height, others });
        }
        // A validator with a new disk abstains meanwhile. That must not hide the progress.
        let stage = self.members.recovery();
        if let RecoveryStage::Contents { .. } = stage {
            return Err(Unready::Recovering(stage));
        }
        if self.members.validators().get(&self.me).is_some() {
            votes(sync.voting)?;
        } else if sync.progress == Progress::Unknown {
            return Err(Unready::NotCompared);
        }
        is_deciding(&consensus)?;
        if stage == RecoveryStage::Done { Ok(()) } else { Err(Unready::Recovering(stage)) }
    }

    async fn ask(&self) -> Result<(Vec<Peer>, SyncStatus, ConsensusStatus), MailboxError> {
        let peers = self.peers.send(GetPeers);
        let sync = self.sync.send(GetSyncStatus);
        let (peers, sync, consensus) =
            tokio::try_join!(peers, sync, self.consensus.send(GetConsensusStatus))?;
        Ok((peers, sync, consensus))
    }

    fn has_quorum(&self, peers: &[Peer]) -> Result<(), Unready> {
        let validators = self.members.validators();
        let is_here = |voter: &Identity| {
            *voter == self.me
                || peers
                    .iter()
                    .any(|peer| peer.identity == *voter && peer.state == PeerState::Connected)
        };
        let names = validators.as_slice().iter().map(|voter| &voter.identity);
        let away: Vec<String> =
            names.filter(|voter| !is_here(voter)).map(Identity::to_string).collect();
        let (validators, quorum) = (validators.as_slice().len(), validators.quorum());
        let connected = validators - away.len();
        if connected >= quorum {
            return Ok(());
        }
        let why = self.why_away(peers).map(|why| format!("; {why}")).unwrap_or_default();
        Err(Unready::NoQuorum { connected, validators, quorum, away: away.join(", "), why })
    }

    /// Why other nodes are away, if this is due to this node.
    fn why_away(&self, peers: &[Peer]) -> Option<String> {
        let me = &self.me;
        self.members.exclusion(me).or_else(|| {
            let peer = &peers.iter().find(|peer| peer.turned_away)?.identity;
            Some(format!(
                "{peer} closes each connection with this node: its log says why. A newcomer must \
                 wait to be admitted. If this node is suspended or its certificate revoked, ask \
                 another node: minidlt node show {me} --node URL"
            ))
        })
    }

    /// Waits until the node is ready. It calls `tell` with each new reason why the node is not. It
    /// checks again whenever [`Connections`] notifies it.
    pub async fn wait(&self, connections: &Notify, tell: impl Fn(&Unready)) {
        let mut reported = None;
        while let Err(unready) = self.check().await {
            if reported.as_ref() != Some(&unready) {
                tell(&unready);
                reported = Some(unready);
            }
            let mut stages = self.members.recovery_stages();
            let is_recovering = matches!(reported, Some(Unready::Recovering(_)));
            tokio::select! {
                _ = timeout(LOOK_EVERY, connections.notified()) => {}
                _ = stages.wait_for(|stage| *stage == RecoveryStage::Done), if is_recovering => {}
            }
        }
    }
}

/// A validator that does not vote counts as missing. Before an operator stops the next node, this
/// one must vote again.
fn votes(VotingStatus { state, reason, .. }: VotingStatus) -> Result<(), Unready> {
    match state {
        VotingState::Voting => Ok(()),
        _ => Err(Unready::NotVoting { state, reason: reason.unwrap_or_default() }),
    }
}

fn is_deciding(consensus: &ConsensusStatus) -> Result<(), Unready> {
    let Some(began) = consensus.began else { return Ok(()) };
    let took = Duration::from_millis(clock::now().millis().saturating_sub(began.millis()));
    if took < UNDECIDED {
        return Ok(());
    }
    let missing: Vec<String> = consensus.waits_for.iter().map(Identity::to_string).collect();
    let missing = if missing.is_empty() {
        String::new()
    } else {
        format!("; it waits for {}", missing.join(", "))
    };
    Err(Unready::Undecided { height: consensus.height, missing })
}

/// Notifies when a connection with another node begins or ends. If nobody is waiting at that
/// moment, the notification is kept.
pub struct Connections(pub Arc<Notify>);

impl Actor for Connections {
    type Context = Context<Self>;
}

impl Handler<PeerChanged> for Connections {
    type Result = ();

    fn handle(&mut self, _: PeerChanged, _: &mut Self::Context) {
        self.0.notify_one();
    }
}
