//! The connections with other nodes, and what signs and opens all messages: Listener, Signer and
//! Verifiers.

use std::{net::TcpListener, sync::Arc};

use actix::{Actor, Addr, Arbiter};
use minidlt_config::KeyFiles;
use minidlt_protocol::{crypto::SecretKey, sync::VoteRecord, types::Height};
use minidlt_services::{messages::signer::HeldKeys, tls::Live};
use minidlt_storage::{
    fork::{self, Fork},
    succession,
    vote_log::VoteLogError,
};

use super::{Arbiters, Node, StartError};
use crate::{
    check_queue::threads,
    listener::{self, Listener},
    signer::{Keys, Signer},
    verifier::{NearVerifier, Verifier, are_committed},
};

pub struct Settings {
    pub socket: TcpListener,
    pub tls: Arc<Live>,
    /// The most connections with other nodes.
    pub sessions: usize,
    pub key: SecretKey,
    pub key_files: KeyFiles,
    /// For a node that has lost its vote log: from which height on it may vote, as its operator
    /// says.
    pub vote_from: Option<Height>,
}

pub struct Network {
    pub listener: Addr<Listener>,
    pub signer: Addr<Signer>,
    /// The keys that the Signer holds.
    pub held: HeldKeys,
    pub record: VoteRecord,
    pub vote_from: Option<Height>,
    pub seen_fork: Option<Fork>,
    pub verifiers: Verifiers,
}

/// One thread for each core, and one Verifier on the thread of each actor that often has a little
/// to check.
pub struct Verifiers {
    pub bulk: Addr<Verifier>,
    pub sessions: Addr<NearVerifier>,
    pub mempool: Addr<NearVerifier>,
    pub endorsement: Addr<NearVerifier>,
}

pub fn start(node: &Node, arbiters: &Arbiters, settings: Settings) -> Result<Network, StartError> {
    let Settings { socket, tls, sessions, key, key_files, vote_from } = settings;
    let listener_settings = listener::Settings {
        me: node.me.clone(),
        network: node.network,
        members: node.members.clone(),
        ledger: Some(node.reader.clone()),
        tls,
        metrics: node.metrics.clone(),
        limits: listener::Limits { connections: sessions, ..listener::Limits::default() },
    };
    let listener = Listener::new(listener_settings, socket);
    let listener = Listener::start_in_arbiter(&arbiters.network.handle(), |_| listener);
    let keys = Keys::new(node.me.clone(), key, key_files, node.members.clone());
    let held = keys.held();
    let (signer, vote_from) = open_signer(node, keys, &listener, vote_from)?;
    let record = signer.record();
    let seen_fork = fork::load_of(&node.data_dir, &node.network)?;
    let next = node.reader.head().height.next();
    match record {
        VoteRecord::Kept(from) if next < from => log::warn!(
            height = from.get();
            "the vote log continues at height {from}: blocks {next} and up are fetched from other \
             nodes first"
        ),
        VoteRecord::Lost if vote_from.is_none() => log::warn!(
            path:% = node.data_dir.display();
            "there is no record of this node's votes in {}: is data_dir right? If the record was \
             lost, the node votes again when it knows where it may have voted",
            node.data_dir.display()
        ),
        VoteRecord::Kept(_) | VoteRecord::Lost => {}
    }
    let signer = Signer::start_in_arbiter(&arbiters.signer.handle(), |_| signer);
    Ok(Network {
        listener,
        signer,
        held,
        record,
        vote_from,
        seen_fork,
        verifiers: start_verifiers(node, arbiters),
    })
}

/// Opens the vote log. Also returns what the operator claims about a lost one, if that is still to
/// be judged.
fn open_signer(
    node: &Node,
    keys: Keys,
    listener: &Addr<Listener>,
    vote_from: Option<Height>,
) -> Result<(Signer, Option<Height>), StartError> {
    let data_dir = &node.data_dir;
    let failed = |error| StartError::VoteLog(data_dir.clone(), error);
    succession::note_start(data_dir, node.reader.lineage())
        .map_err(|reason| failed(VoteLogError::Io { path: data_dir.clone(), reason }))?;
    let outgoing = listener.clone().recipient();
    let mut signer =
        Signer::open(node.me.clone(), node.network, keys, data_dir, outgoing).map_err(failed)?;
    if let Some(from) = vote_from {
        if !signer.has_signed_nothing() {
            return Err(StartError::VoteFrom(from, data_dir.clone()));
        }
        // The same command as before. An earlier run has judged the claim and begun the log, which
        // goes on.
        if signer.record() == VoteRecord::Kept(from) {
            return Ok((signer, None));
        }
        signer.leave_log();
    }
    Ok((signer, vote_from))
}

fn start_verifiers(node: &Node, arbiters: &Arbiters) -> Verifiers {
    let checks = Verifier::new(
        node.me.clone(),
        node.network,
        node.members.clone(),
        are_committed(node.reader.clone()),
    )
    .with_state(node.reader.state(), node.inbox.store.clone());
    let near = |arbiter: &Arbiter| {
        let verifier = NearVerifier(checks.clone());
        NearVerifier::start_in_arbiter(&arbiter.handle(), |_| verifier)
    };
    Verifiers {
        sessions: near(&arbiters.network),
        mempool: near(&arbiters.mempool),
        endorsement: near(&arbiters.endorsement),
        bulk: checks.start(threads()),
    }
}
