//! What keeps the display names of users.

use std::sync::Arc;

use actix::{Actor, Addr};
use minidlt_protocol::types::Height;
use minidlt_storage::display_names::NameStore;

use super::{Arbiters, Node, blocks::Blocks, network::Network};
use crate::display_names::{DisplayNames, Links};

pub fn start(
    node: &Node,
    arbiters: &Arbiters,
    network: &Network,
    blocks: &Blocks,
) -> (Arc<NameStore>, Addr<DisplayNames>) {
    let store = Arc::new(NameStore::open(&node.data_dir));
    let actor = DisplayNames::new(Links {
        me: node.me.clone(),
        origin: node.reader.lineage().network_at(Height::GENESIS),
        store: store.clone(),
        members: node.members.clone(),
        progress: blocks.progress.clone(),
        sign: network.signer.clone().recipient(),
        signer: network.signer.clone().recipient(),
        metrics: node.metrics.clone(),
    });
    (store, DisplayNames::start_in_arbiter(&arbiters.endorsement.handle(), |_| actor))
}
