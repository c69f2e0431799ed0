//! The network with which a history begins.

use std::sync::LazyLock;

use minidlt_protocol::{
    genesis::Genesis,
    registry::{Node, NodeRole, Organisation, User},
    types::{RulesVersion, Timestamp},
    vote::ConsensusMode,
};
use minidlt_sandbox::{Keyring, Network, Result};
use serde_json::Value;

use super::{certificates::certificate, names::convert};
use crate::{
    history::Setup,
    model::{Org, Role, compact},
};

/// 2030-01-01, 08:00 UTC.
const BEGINNING: Timestamp = Timestamp::from_millis(1_893_484_800_000);

const ADMIN_ROLES: [&str; 6] =
    ["admin", "userinvoker", "nodeinvoker", "policyinvoker", "contractinvoker", "submitter"];

/// The certificates of the founders' CAs, which are slow to make.
static AUTHORITIES: LazyLock<[Result<String>; 4]> =
    LazyLock::new(|| Org::FOUNDERS.map(|founder| certificate(founder.as_str(), founder.as_str())));

pub fn found(setup: &Setup) -> Result<Network> {
    let types =
        setup.definitions.types.iter().map(|(name, record_type)| (name, record_type.to_json()));
    let mut genesis = Genesis {
        network: convert("simulation")?,
        created: BEGINNING,
        rules: RulesVersion::new(setup.rules),
        consensus: ConsensusMode::Bft,
        timeouts: Default::default(),
        synchronise: Default::default(),
        organisations: vec![],
        nodes: vec![],
        users: vec![],
        policies: Default::default(),
        predecessor: None,
        record_types: convert(Value::from_iter(types))?,
        books: convert(compact(&setup.definitions.books))?,
    };
    let mut keyring = Keyring::default();
    for founder in Org::FOUNDERS {
        enrol(founder, &mut genesis, &mut keyring)?;
    }
    let mut network = Network::new(genesis, keyring)?;
    // Short pages make the client core follow cursors.
    network.page_size = 3;
    for (name, node) in &mut network.nodes {
        node.is_honest = setup.dishonest.iter().all(|dishonest| dishonest.name() != *name);
    }
    Ok(network)
}

fn enrol(founder: Org, genesis: &mut Genesis, keyring: &mut Keyring) -> Result<()> {
    genesis
        .organisations
        .push(Organisation::new(founder.name(), AUTHORITIES[founder as usize].clone()?));
    let node = founder.member(Role::Peer).identity();
    let key = keyring.generate(&node.to_string())?;
    let address = format!("{}.invalid:3402", founder.as_str().to_lowercase());
    genesis.nodes.push(Node::new(
        node.clone(),
        key,
        [NodeRole::Peer, NodeRole::Orderer].into(),
        address,
    ));
    // Some histories send transactions through the node of another member.
    let gateways = Org::FOUNDERS.map(|member| member.member(Role::Peer).identity());
    for (role, roles) in [(Role::Submitter, &["submitter"][..]), (Role::Admin, &ADMIN_ROLES)] {
        let user = founder.member(role).identity();
        let key = keyring.generate(&user.to_string())?;
        genesis.users.push(User::new(user, key, convert(roles)?, gateways.clone().into()));
    }
    Ok(())
}
