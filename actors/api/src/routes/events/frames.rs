//! The frames of blocks. Those of the latest blocks are made once for all streams.

use std::collections::VecDeque;

use actix_web::web;
use bytestring::ByteString;
use minidlt_protocol::{
    block::SharedTransaction,
    transaction::Effect,
    types::{Height, Identity},
};
use minidlt_services::private_records::Access;
use minidlt_wire::{BlockIds, View};
use tokio::sync::Mutex;

use crate::{
    State, blocking,
    routes::blocks::{self, Results},
    server::{json::encode, problem::Problem},
};

/// Limit: the number of latest blocks whose frames are shared by all streams. Others are encoded
/// again.
const RECENT: usize = 4;

/// Frames of blocks up to this size are made at once: another thread would take longer to wake.
const SMALL_BLOCK_BYTES: usize = 8 << 10;

/// The latest frames. Each is encoded once for all streams that are near the head. None has private
/// contents: they might be destroyed while a frame is kept.
#[derive(Default)]
pub struct Frames(Mutex<VecDeque<(Height, View, ByteString)>>);

impl Frames {
    pub async fn get(
        &self,
        state: &web::Data<State>,
        height: Height,
        view: View,
        reader: &Identity,
    ) -> Result<ByteString, Problem> {
        let access = private_access(state, height, view, reader);
        if is_old(state, height) || access.is_some() {
            return frame_of(state, height, view, access).await;
        }
        // Locked while encoding, so that other streams wait for this frame instead of encoding
        // their own.
        let mut recent = self.0.lock().await;
        if let Some((.., frame)) =
            recent.iter().find(|(at, seen, _)| (*at, *seen) == (height, view))
        {
            return Ok(frame.clone());
        }
        let frame = frame_of(state, height, view, None).await?;
        recent.push_back((height, view, frame.clone()));
        if recent.len() > RECENT {
            recent.pop_front();
        }
        Ok(frame)
    }
}

pub fn is_old(state: &State, height: Height) -> bool {
    state.api.ledger.head().height.get().saturating_sub(height.get()) >= RECENT as u64
}

/// The reader's right to see private records, if the block may have some.
pub fn private_access(
    state: &State,
    height: Height,
    view: View,
    reader: &Identity,
) -> Option<Access> {
    let is_private = |transaction: &SharedTransaction| !transaction.private_records().is_empty();
    let has_private = || {
        state
            .api
            .ledger
            .recent(height)
            .is_none_or(|block| block.transactions.iter().any(is_private))
    };
    state.private.access(reader).ok().filter(|_| view == View::Full && has_private())
}

async fn frame_of(
    state: &web::Data<State>,
    height: Height,
    view: View,
    access: Option<Access>,
) -> Result<ByteString, Problem> {
    // What contracts return and emit is not in the block, and can be much larger.
    let calls =
        |one: &SharedTransaction| matches!(one.effect, Effect::Invoke(_) | Effect::Contract(_));
    let recent = state.api.ledger.recent(height).filter(|_| access.is_none());
    let is_small = recent.is_some_and(|block| {
        let size: usize = block.transactions.iter().map(|one| one.size()).sum();
        size <= SMALL_BLOCK_BYTES && !block.transactions.iter().any(calls)
    });
    let state = state.clone();
    let make = move || -> Result<ByteString, Problem> {
        let text = match view {
            View::Full => blocks::text_of(&state, height, Results::OfFallible, access.as_ref())?,
            View::Ids => ids(&state, height)?,
        };
        let text = text.ok_or_else(|| Problem::internal(format!("block {height} is missing")))?;
        Ok(text.into())
    };
    if is_small { make() } else { blocking(make).await }
}

fn ids(state: &State, height: Height) -> Result<Option<String>, Problem> {
    let network = &state.lineage.network_at(height);
    let recovery = blocks::recovery_before(state, height);
    if height == Height::GENESIS {
        let created = state.lineage.founding().created;
        return encode(&BlockIds {
            height,
            hash: *network,
            created,
            proposer: None,
            recovery,
            ids: Vec::new(),
        })
        .map(Some);
    }
    let (header, ids) = match state.api.ledger.recent(height) {
        Some(block) => (
            block.header.clone(),
            block.transactions.iter().map(|transaction| transaction.id).collect(),
        ),
        None => {
            let Some(block) = state.api.ledger.block(height)? else { return Ok(None) };
            let ids = blocks::ids_of(state, &block)?;
            (block.header, ids)
        }
    };
    let hash = header.hash(network);
    let created = header.created;
    encode(&BlockIds { height, hash, created, proposer: Some(header.proposer), recovery, ids })
        .map(Some)
}
