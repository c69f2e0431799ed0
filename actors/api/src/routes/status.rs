//! The status of this node.

use actix_web::{HttpResponse, web};
use minidlt_config::{Endorse, Readers, tls};
use minidlt_protocol::{
    registry::Node,
    types::{Identity, RulesVersion},
};
use minidlt_services::{
    disk,
    members::Members,
    messages::{
        consensus::GetConsensusStatus,
        mempool::GetMempoolStatus,
        network::{self, GetPeers},
        sync::GetSyncStatus,
    },
    tls::Expiry,
};
use minidlt_storage::{fork, index::Progress};
use minidlt_wire::{
    Certificates, ConsensusStatus, Fork, IndexState, IndexedField, Indexes, NetworkName,
    NextExpiry, Peer, PeerState, RecordedEvidence, Restrictions, RulesStatus, Status, StatusQuery,
    Validity,
};

use super::{currency, private_books};
use crate::{
    State, blocking,
    server::{auth::By, parameters::Query, problem::Problem},
};

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    Query(query): Query<StatusQuery>,
) -> Result<HttpResponse, Problem> {
    let staleness = if query.catch_up {
        currency::fetch_latest(&state).await.err()
    } else {
        currency::staleness(&state)
    };

    let api = &state.api;
    let (consensus, peers, mempool, sync) = tokio::try_join!(
        state.ask("consensus", &api.consensus, GetConsensusStatus),
        state.ask("the network", &api.peers, GetPeers),
        state.ask("the mempool", &api.mempool.status, GetMempoolStatus),
        state.ask("sync", &api.sync, GetSyncStatus),
    )?;
    let is_own = caller.identity.organisation == api.me.organisation;
    let asked = state.clone();
    let (evidence, books, peers) = blocking(move || {
        Ok((
            evidence(&asked)?,
            private_books::statuses(&asked, &caller.identity.organisation, &peers)?,
            peers,
        ))
    })
    .await?;
    let head = api.ledger.head();
    let certificates = api.tls.certificates();
    Ok(HttpResponse::Ok().json(Status {
        node: api.me.clone(),
        network: NetworkName { name: api.genesis.network.clone(), id: state.network },
        consensus: ConsensusStatus {
            mode: api.genesis.consensus,
            active: consensus.active,
            height: consensus.height,
            round: consensus.round,
            block: consensus.block,
            accepted_by: consensus.accepted_by,
            missing: consensus.missing,
            waits_for: Some(consensus.waits_for),
        },
        voting: sync.voting,
        fork: sync.fork.map(|fork::Fork { ours, theirs, shown_by, seen }| Fork {
            ours,
            theirs,
            shown_by,
            seen,
        }),
        predecessor: state.origin.clone(),
        recoveries: state.lineage.recoveries().to_vec(),
        height: head.height,
        head: head.hash,
        created: head.created,
        stale: staleness.map(|staleness| staleness.to_string()),
        peers: peers.into_iter().map(|one| peer(one, &api.members)).collect(),
        rules: rules(&state),
        certificates: Certificates {
            own: certificates.own.map(validity),
            ca: certificates.ca.map(validity),
            former_ca: certificates.former_ca.map(validity),
            next: api.tls.expiries().into_iter().next().map(|Expiry { of, validity }| NextExpiry {
                of,
                expires: validity.timestamp(),
                days_left: validity.days_left(),
                urgent: validity.is_urgent(),
            }),
            renewal: api.tls.renewal(),
        },
        mempool,
        indexes: indexes(&api.index.progress()),
        evidence,
        private_lacking: api.metrics.private_lacking.get().unsigned_abs(),
        books,
        disk: disk::status(&api.metrics),
        restrictions: is_own.then(|| restrictions(&state)),
        uptime_s: state.started.elapsed().as_secs(),
        version: env!("CARGO_PKG_VERSION").into(),
    }))
}

pub fn validity(validity: tls::Validity) -> Validity {
    Validity { expires: validity.timestamp(), days_left: validity.days_left() }
}

fn peer(peer: network::Peer, members: &Members) -> Peer {
    let is_heard = peer.state == PeerState::Connected;
    Peer {
        clock_ahead_ms: is_heard.then(|| members.clocks().ahead_millis(&peer.identity)).flatten(),
        version: is_heard.then(|| members.programs().version_of(&peer.identity)).flatten(),
        identity: peer.identity,
        address: peer.address,
        state: peer.state,
        height: peer.height,
        last_error: peer.last_error,
        route: peer.route,
        certificate: peer.certificate.map(validity),
    }
}

fn restrictions(state: &State) -> Restrictions {
    let readers = match &state.api.private.readers {
        Readers::Everybody => None,
        Readers::With(roles) => Some(roles.clone()),
    };
    let endorse = match &state.api.endorse {
        Endorse::Everything => None,
        Endorse::Nothing => Some(Vec::new()),
        Endorse::Listed(keys) => Some(keys.iter().map(ToString::to_string).collect()),
    };
    Restrictions { readers, log_reads: state.api.private.log_reads, endorse }
}

fn rules(state: &State) -> RulesStatus {
    let me = &state.api.me;
    let members = &state.api.members;
    let registry = members.registry();
    let latest = RulesVersion::LATEST;
    let waits_for = members.validators_without(latest, me);
    let is_behind = |node: &Identity| {
        node != me
            && !waits_for.contains(node)
            && members.programs().known_by(node).is_some_and(|knows| knows < latest)
    };
    let nodes =
        registry.nodes.values().filter(|node| node.standing.is_active()).map(Node::identity);
    RulesStatus {
        version: registry.rules,
        retired: registry.rules.is_retired(),
        known: latest,
        agreed: registry.agreed_rules().collect(),
        left_behind: nodes.filter(is_behind).collect(),
        waits_for: waits_for.into_iter().filter(|_| registry.rules < latest).collect(),
    }
}

fn indexes(progress: &Progress) -> Indexes {
    let state =
        |is_being_made| if is_being_made { IndexState::BeingMade } else { IndexState::Ready };
    let fields = progress.fields.iter().map(|index| IndexedField {
        field: index.field.clone(),
        height: index.height,
        state: state(index.is_being_made(progress)),
    });
    let height = progress.height;
    let failed = progress.failed.clone();
    Indexes { height, state: state(progress.is_being_made), fields: fields.collect(), failed }
}

/// The equivocations of the current validators that are recorded on the ledger.
fn evidence(state: &State) -> Result<Vec<RecordedEvidence>, Problem> {
    let mut list = Vec::new();
    for voter in state.api.members.validators().as_slice() {
        let records = state.api.ledger.evidence(&voter.identity)?;
        list.extend(
            records
                .into_iter()
                .map(|record| RecordedEvidence { voter: voter.identity.clone(), record }),
        );
    }
    Ok(list)
}
