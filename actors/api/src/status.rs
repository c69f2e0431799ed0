//! The status of this node.

use std::collections::BTreeSet;

use actix_web::{HttpResponse, web};
use minidlt_protocol::{
    evidence::EvidenceRecord,
    registry::Node,
    types::{Identity, RulesVersion},
};
use minidlt_services::{
    members::Members,
    messages::{
        consensus::GetConsensusStatus,
        mempool::GetMempoolStatus,
        network::{GetPeers, Peer, PeerState},
        sync::GetSyncStatus,
    },
};
use minidlt_storage::index::{FieldProgress, Progress};
use serde_json::{Value, json};

use super::{State, blocking, problem::Problem};

pub async fn get(state: web::Data<State>) -> Result<HttpResponse, Problem> {
    let api = &state.api;
    let (consensus, peers, mempool, sync) = tokio::try_join!(
        state.ask("consensus", &api.consensus, GetConsensusStatus),
        state.ask("the network", &api.peers, GetPeers),
        state.ask("the mempool", &api.mempool.status, GetMempoolStatus),
        state.ask("sync", &api.sync, GetSyncStatus),
    )?;
    let asked = state.clone();
    let evidence = blocking(move || evidence(&asked)).await?;
    let head = api.ledger.head();
    Ok(HttpResponse::Ok().json(json!({
        "node": api.me,
        "network": { "name": api.genesis.network, "id": state.network },
        "consensus": {
            "mode": api.genesis.consensus,
            "active": consensus.active,
            "height": consensus.height,
            "round": consensus.round,
            "block": consensus.block,
            "accepted_by": consensus.accepted_by,
            "missing": consensus.missing,
            "waits_for": consensus.waits_for,
        },
        "voting": sync.voting,
        "fork": sync.fork,
        "predecessor": state.origin,
        "height": head.height,
        "head": head.hash,
        "created": head.created,
        "peers": peers.iter().map(|peer| with_more(peer, &api.members)).collect::<Vec<_>>(),
        "rules": rules(&state),
        "certificates": api.tls.certificates(),
        "mempool": mempool,
        "indexes": indexes(&api.index.progress()),
        "evidence": evidence,
        "private_lacking": api.metrics.private_lacking.get(),
        "uptime_s": state.started.elapsed().as_secs(),
        "version": env!("CARGO_PKG_VERSION"),
    })))
}

/// A peer with its clock and its program, if it is connected.
fn with_more(peer: &Peer, members: &Members) -> Value {
    let mut view = json!(peer);
    let is_heard = peer.state == PeerState::Connected;
    view["clock_ahead_ms"] = json!(is_heard.then(|| members.clocks().ahead_millis(&peer.identity)).flatten());
    view["version"] = json!(is_heard.then(|| members.programs().version_of(&peer.identity)).flatten());
    view
}

/// The version of the rules that is in force, and who keeps the newest one that this node knows from being so.
fn rules(state: &State) -> Value {
    let (me, members) = (&state.api.me, &state.api.members);
    let (registry, latest) = (members.registry(), RulesVersion::LATEST);
    let waits_for = members.validators_without(latest, me);
    let is_behind = |node: &Identity| {
        node != me && !waits_for.contains(node) && members.programs().known_by(node).is_some_and(|knows| knows < latest)
    };
    let nodes = registry.nodes.values().filter(|node| node.standing.is_active()).map(Node::identity);
    json!({
        "version": registry.rules,
        "known": latest,
        "agreed": registry.agreed_rules().collect::<Vec<_>>(),
        "left_behind": nodes.filter(is_behind).collect::<Vec<_>>(),
        "waits_for": if registry.rules < latest { waits_for } else { BTreeSet::new() },
    })
}

/// The progress of the indexes.
fn indexes(progress: &Progress) -> Value {
    let state = |is_being_made| if is_being_made { "being-made" } else { "ready" };
    let field = |index: &FieldProgress| {
        let state = state(index.is_being_made(progress));
        json!({ "field": index.field, "height": index.height, "state": state })
    };
    let fields: Vec<Value> = progress.fields.iter().map(field).collect();
    json!({
        "height": progress.height,
        "state": state(progress.is_being_made),
        "fields": fields,
        "failed": progress.failed,
    })
}

/// The equivocations of the current validators that are recorded on the ledger.
fn evidence(state: &State) -> Result<Vec<Value>, Problem> {
    let mut list = Vec::new();
    for voter in state.api.members.validators().as_slice() {
        let voter = &voter.identity;
        for EvidenceRecord { height, round, kind, transaction } in state.api.ledger.evidence(voter)? {
            list.push(json!({
                "voter": voter,
                "height": height,
                "round": round,
                "kind": kind,
                "transaction": transaction,
            }));
        }
    }
    Ok(list)
}
