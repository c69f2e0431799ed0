//! Starts the actors that bring transactions into blocks: Mempool, Endorsement, Reporter, Consensus
//! and Sync. Also starts Custody, which keeps the contents of private records, the Bookkeeper,
//! which maintains private books, and Proposals, where transactions wait for people to sign.

use std::{sync::Arc, time::Duration};

use actix::{Actor, Addr};
use minidlt_config::Endorse;
use minidlt_protocol::{
    consensus::{Absences, Timeouts},
    genesis,
    mempool::{Bounds, Mempool as Pool},
    sync::BlockId,
    vote::ValidatorSet,
};
use minidlt_services::messages::{
    signer::ReadLog,
    sync::{Currency, Progress},
};
use tokio::sync::watch;

use super::{Arbiters, Node, StartError, network::Network};
use crate::{
    bookkeeper::{self, Bookkeeper},
    consensus::{self, Consensus, Follow, SignerLinks},
    custody::{self, Custody},
    endorsement::{self, Endorsement},
    mempool::{self, Mempool, Wake},
    proposals::{self, Proposals},
    reporter::{self, Reporter},
    store::Store,
    sync::{self, Sync},
};

pub struct Settings {
    pub store: Addr<Store>,
    /// What the node endorses by itself.
    pub endorse: Endorse,
    /// The limits of the mempool.
    pub pool: Bounds,
    pub skip_slow_validators: bool,
}

pub struct Blocks {
    pub mempool: Addr<Mempool>,
    pub endorsement: Addr<Endorsement>,
    pub custody: Addr<Custody>,
    pub proposals: Addr<Proposals>,
    pub consensus: Addr<Consensus>,
    pub sync: Addr<Sync>,
    pub progress: watch::Receiver<Progress>,
    pub currency: watch::Receiver<Currency>,
}

/// Starts each actor after those that it sends to. The two links in the other direction are set
/// afterwards, by `Wake` and `Follow`.
pub async fn start(
    node: &Node,
    arbiters: &Arbiters,
    network: &Network,
    settings: Settings,
) -> Result<Blocks, StartError> {
    let Settings { store, endorse, pool, skip_slow_validators } = settings;
    let (mempool, arrivals) = start_mempool(node, arbiters, network, pool);

    let (progress, told_progress) = watch::channel(Progress::Unknown);
    let custody_links = custody::Links {
        reader: node.reader.clone(),
        vault: node.vault.clone(),
        members: node.members.clone(),
        signer: network.signer.clone().recipient(),
        undecided: mempool.clone().recipient(),
        progress: told_progress.clone(),
    };
    let custody = Custody::new(node.me.clone(), custody_links, node.metrics.clone());
    let custody = Custody::start_in_arbiter(&arbiters.endorsement.handle(), |_| custody);

    start_bookkeeper(node, arbiters, network, (&mempool, &custody), arrivals);
    let endorsement = start_endorsement(node, arbiters, network, (&mempool, &custody), endorse);
    let proposals = start_proposals(
        node,
        arbiters,
        network,
        (&mempool, &endorsement, &custody),
        told_progress.clone(),
    );

    let reporter_links = reporter::Links {
        signer: network.signer.clone().recipient(),
        mempool: mempool.clone().recipient(),
        reader: node.reader.clone(),
    };
    let reporter = Reporter::new(node.me.clone(), reporter_links);
    let reporter = Reporter::start_in_arbiter(&arbiters.mempool.handle(), |_| reporter);

    let (absences, told_absences) = watch::channel(Absences::new());
    let (currency, told_currency) = watch::channel(Currency::UNKNOWN);
    let consensus = start_consensus(
        node,
        arbiters,
        network,
        (&mempool, store, reporter),
        (told_absences, currency.clone()),
        skip_slow_validators,
    )
    .await?;
    mempool.send(Wake(consensus.clone().recipient())).await?;

    let sync = start_sync(node, arbiters, network, (&consensus, progress, currency, absences));
    consensus.send(Follow(sync.clone().recipient())).await?;

    Ok(Blocks {
        mempool,
        endorsement,
        custody,
        proposals,
        consensus,
        sync,
        progress: told_progress,
        currency: told_currency,
    })
}

fn start_mempool(
    node: &Node,
    arbiters: &Arbiters,
    network: &Network,
    bounds: Bounds,
) -> (Addr<Mempool>, watch::Receiver<()>) {
    let links = mempool::Links {
        verifiers: network.verifiers.bulk.clone().recipient(),
        near: network.verifiers.mempool.clone().recipient(),
        signer: network.signer.clone().recipient(),
        sign_draft: network.signer.clone().recipient(),
        reader: node.reader.clone(),
        members: node.members.clone(),
        compiler: node.reader.compiler(),
    };

    let mempool = Mempool::new(node.me.clone(), Pool::new(bounds), links, node.metrics.clone());
    let arrivals = mempool.undecided();
    (Mempool::start_in_arbiter(&arbiters.mempool.handle(), |_| mempool), arrivals)
}

fn start_bookkeeper(
    node: &Node,
    arbiters: &Arbiters,
    network: &Network,
    (mempool, custody): (&Addr<Mempool>, &Addr<Custody>),
    arrivals: watch::Receiver<()>,
) {
    let links = bookkeeper::Links {
        reader: node.reader.clone(),
        vault: node.vault.clone(),
        members: node.members.clone(),
        undecided: mempool.clone().recipient(),
        arrivals,
        submit: mempool.clone().recipient(),
        signer: network.signer.clone().recipient(),
        custody: custody.clone().recipient(),
        peers: network.listener.clone().recipient(),
    };

    let bookkeeper = Bookkeeper::new(node.me.clone(), links, node.metrics.clone());
    arbiters.endorsement.spawn_fn(|| drop(actix_rt::spawn(bookkeeper.run())));
}

fn start_endorsement(
    node: &Node,
    arbiters: &Arbiters,
    network: &Network,
    (mempool, custody): (&Addr<Mempool>, &Addr<Custody>),
    endorse: Endorse,
) -> Addr<Endorsement> {
    let links = endorsement::Links {
        verifiers: network.verifiers.bulk.clone().recipient(),
        near: network.verifiers.endorsement.clone().recipient(),
        sign_message: network.signer.clone().recipient(),
        sign: network.signer.clone().recipient(),
        mempool: mempool.clone().recipient(),
        members: node.members.clone(),
        contents: endorsement::ContentStore {
            members: node.members.clone(),
            ledger: Arc::new(node.reader.clone()),
            vault: node.vault.clone(),
            custody: custody.clone().recipient(),
        },
    };

    let limits = endorsement::Limits::default();
    let settings =
        endorsement::Settings { me: node.me.clone(), network: node.network, endorse, limits };
    let endorsement = Endorsement::new(settings, links, node.metrics.clone());
    Endorsement::start_in_arbiter(&arbiters.endorsement.handle(), |_| endorsement)
}

fn start_proposals(
    node: &Node,
    arbiters: &Arbiters,
    network: &Network,
    (mempool, endorsement, custody): (&Addr<Mempool>, &Addr<Endorsement>, &Addr<Custody>),
    progress: watch::Receiver<Progress>,
) -> Addr<Proposals> {
    let links = proposals::Links {
        inbox: node.inbox.clone(),
        progress,
        verifiers: network.verifiers.bulk.clone().recipient(),
        near: network.verifiers.endorsement.clone().recipient(),
        signer: network.signer.clone().recipient(),
        mempool: mempool.clone().recipient(),
        endorsement: endorsement.clone().recipient(),
        custody: custody.clone().recipient(),
    };

    let proposals = Proposals::new(links, node.metrics.clone());
    Proposals::start_in_arbiter(&arbiters.endorsement.handle(), |_| proposals)
}

async fn start_consensus(
    node: &Node,
    arbiters: &Arbiters,
    network: &Network,
    (mempool, store, reporter): (&Addr<Mempool>, Addr<Store>, Addr<Reporter>),
    (absences, currency): (watch::Receiver<Absences>, watch::Sender<Currency>),
    skip_slow_validators: bool,
) -> Result<Addr<Consensus>, StartError> {
    let signer = &network.signer;
    let log = signer.send(ReadLog).await?;

    let links = consensus::Links {
        pick: mempool.clone().recipient(),
        assemble: mempool.clone().recipient(),
        hold: mempool.clone().recipient(),
        mempool: mempool.clone().recipient(),
        store: store.recipient(),
        reporter: reporter.recipient(),
        reader: node.reader.clone(),
        members: node.members.clone(),
        absences,
        currency,
    };
    let signer_links = SignerLinks {
        vote: signer.clone().recipient(),
        proposal: signer.clone().recipient(),
        publish: signer.clone().recipient(),
    };

    let me = node.me.clone();
    let held = network.held.clone();
    let timeouts = timeouts(&node.genesis.timeouts);
    let metrics = node.metrics.clone();
    // The core is not `Send`, so this actor must be made on the thread where it runs.
    Ok(Consensus::start_in_arbiter(&arbiters.consensus.handle(), move |_| {
        Consensus::new(me, held, timeouts, links, signer_links, log, metrics)
            .skip_slow_validators(skip_slow_validators)
    }))
}

fn start_sync(
    node: &Node,
    arbiters: &Arbiters,
    network: &Network,
    (consensus, progress, currency, absences): (
        &Addr<Consensus>,
        watch::Sender<Progress>,
        watch::Sender<Currency>,
        watch::Sender<Absences>,
    ),
) -> Addr<Sync> {
    let Network { signer, held, record, vote_from, seen_fork, .. } = network;
    let links = sync::Links {
        fetched: consensus.clone().recipient(),
        take_part: consensus.clone().recipient(),
        rebroadcast: consensus.clone().recipient(),
        halt: consensus.clone().recipient(),
        signer: signer.clone().recipient(),
        sign_draft: signer.clone().recipient(),
        vote_from: signer.clone().recipient(),
        reader: node.reader.clone(),
        keys: held.clone(),
        progress,
        currency,
        absences,
    };

    let head = node.reader.head();
    let (validators, coming) = sync::validators(&node.members);
    let settings = minidlt_protocol::sync::Settings {
        me: node.me.clone(),
        validators: ValidatorSet::clone(&validators),
        coming: ValidatorSet::clone(&coming),
        policy: node.genesis.synchronise,
        record: *record,
        head: BlockId { height: head.height, block: head.hash },
        recovered_at: node.reader.lineage().recovered_at(),
    };

    let data_dir = node.data_dir.clone();
    let seen_fork = seen_fork.clone();
    let metrics = node.metrics.clone();
    let sync = Sync::new(settings, *vote_from, links, data_dir, seen_fork, metrics);
    Sync::start_in_arbiter(&arbiters.network.handle(), |_| sync)
}

/// The timeouts of a round, from the three numbers in the genesis.
fn timeouts(genesis: &genesis::Timeouts) -> Timeouts {
    let [propose, vote, delta] =
        [genesis.propose_ms, genesis.vote_ms, genesis.delta_ms].map(Duration::from_millis);
    Timeouts {
        propose,
        propose_delta: 2 * delta,
        prevote: vote,
        prevote_delta: delta,
        precommit: vote,
        precommit_delta: delta,
        rebroadcast: propose + vote,
        most: Timeouts::default().most.max(propose).max(vote),
    }
}
