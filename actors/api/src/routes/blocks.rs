//! Single blocks, and pages of blocks.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    block::Block,
    codec,
    genesis::{Genesis, Recovery},
    limits::MAX_BLOCK_BYTES,
    state::ExecutionResult,
    transaction::{Operation, TransactionBytes, id_of, open},
    types::{Hash, Height},
    view::{BlockView, TransactionView},
};
use minidlt_services::private_records::Access;
use minidlt_wire::{
    BlockQuery, Blocks, BlocksQuery, CBOR_SEQUENCE, CertifiedBlock, CertifiedBlocksQuery,
    GenesisBlock,
    limits::{DEFAULT_PAGE_BLOCKS, PAGE_BLOCKS, PAGE_BYTES},
};

use super::contents::add_names;
use crate::{
    State,
    server::{
        auth::By,
        cache,
        json::{PageItems, encode, json_text},
        parameters::{Query, page_limit, wrong},
        problem::Problem,
        turns::{in_turn, made_in_turn},
    },
};

/// Which transactions are shown with their execution results.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Results {
    /// Those that can fail although their block is valid. Records without a key cannot.
    OfFallible,
    OfAll,
}

/// A block as JSON text, with the private records that the reader may see. `None` beyond the head.
pub fn text_of(
    state: &State,
    height: Height,
    results: Results,
    access: Option<&Access>,
) -> Result<Option<String>, Problem> {
    match height {
        Height::GENESIS => encode(&genesis(state)).map(Some),
        _ => view(state, height, results, access)?.as_ref().map(encode).transpose(),
    }
}

fn genesis(state: &State) -> GenesisBlock<&Genesis> {
    let genesis = state.lineage.founding();
    let height = Height::GENESIS;
    let hash = state.lineage.network_at(height);
    let previous = Hash::ZERO;
    let created = genesis.created;
    GenesisBlock {
        height,
        hash,
        previous,
        created,
        content: Vec::new(),
        genesis,
        certificate: None,
    }
}

pub fn view(
    state: &State,
    height: Height,
    results: Results,
    access: Option<&Access>,
) -> Result<Option<BlockView>, Problem> {
    let Some(block) = state.api.ledger.block(height)? else { return Ok(None) };
    let view = BlockView::of(&state.lineage.network_at(height), &block)
        .map_err(|error| unreadable(height, &error))?;
    let mut view = BlockView { recovery: recovery_before(state, height), ..view };
    if let Some(access) = access {
        let room = room_for_contents(&block, &view.content);
        access.add_contents(&mut view.content, room)?;
        view.content.iter_mut().try_for_each(|transaction| add_names(state, transaction))?;
    }
    let mut shown = Vec::new();
    for transaction in &mut view.content {
        match (&transaction.body.operation, results) {
            (Operation::Record { .. }, Results::OfFallible) => {}
            (Operation::Private(private), Results::OfFallible) if private.keyed.is_none() => {}
            // To look it up would take as long as all the rest.
            (Operation::Record { .. }, Results::OfAll) => {
                transaction.result = Some(ExecutionResult::Ok)
            }
            _ => shown.push(transaction),
        }
    }
    let ids: Vec<Hash> = shown.iter().map(|transaction| transaction.id).collect();
    for (transaction, outcome) in shown.into_iter().zip(state.api.ledger.outcomes(&ids)?) {
        transaction.result = Some(outcome.readable());
    }
    Ok(Some(view))
}

/// The recovery after which this block is the first.
pub fn recovery_before(state: &State, height: Height) -> Option<Recovery> {
    state
        .lineage
        .recovery_before(height)
        .filter(|recovery| recovery.height.next() == height)
        .cloned()
}

/// How many bytes of private contents a block is shown with, so that its JSON is no larger than
/// that of any other block. That of a private record itself has at most half of the characters that
/// a byte of a block may need.
fn room_for_contents(block: &Block, views: &[TransactionView]) -> usize {
    let size =
        |(transaction, view): (&TransactionBytes, &TransactionView)| match view.body.operation {
            Operation::Private(_) => transaction.as_slice().len().div_ceil(2),
            _ => transaction.as_slice().len(),
        };
    MAX_BLOCK_BYTES.saturating_sub(block.transactions.iter().zip(views).map(size).sum())
}

fn is_private(transaction: &TransactionView) -> bool {
    !transaction.body.operation.private_records().is_empty()
}

fn unreadable(height: Height, error: &dyn std::fmt::Display) -> Problem {
    log::error!(height = height.get(), error:%; "block {height} does not read: {error}");
    Problem::internal(format!("block {height} does not read"))
}

/// The ids of a block's transactions.
pub fn ids_of(state: &State, block: &Block) -> Result<Vec<Hash>, Problem> {
    let network = state.lineage.network_at(block.header.height);
    let id = |bytes: &TransactionBytes| {
        open(bytes.as_slice()).map(|(signed, _)| id_of(&network, &signed.body))
    };
    block
        .transactions
        .iter()
        .map(id)
        .collect::<Result<_, _>>()
        .map_err(|error| unreadable(block.header.height, &error))
}

pub async fn list(
    state: web::Data<State>,
    By(caller): By,
    Query(query): Query<BlocksQuery>,
) -> Result<HttpResponse, Problem> {
    let limit = page_limit(query.limit, DEFAULT_PAGE_BLOCKS, PAGE_BLOCKS)?;
    let from = Height::new(query.from);
    let results = if query.results { Results::OfAll } else { Results::OfFallible };
    // The size of a page is known only when it is made, so only a few are made at the same time.
    let reading = state.clone();
    let access = state.private.access(&caller.identity).ok();
    in_turn(&state.pages, &caller.identity, move || {
        page(&reading, from, limit, results, access.as_ref())
    })
    .await
}

fn page(
    state: &State,
    from: Height,
    limit: u64,
    results: Results,
    access: Option<&Access>,
) -> Result<String, Problem> {
    let head = state.api.ledger.head().height;
    let mut blocks = PageItems::default();
    let mut height = from;
    let mut count = 0;
    while height <= head && count < limit && !blocks.is_full() {
        let Some(block) = text_of(state, height, results, access)? else { break };
        blocks.push(&block);
        height = height.next();
        count += 1;
    }
    blocks.within(&Blocks::<()> { blocks: Vec::new(), next: (height <= head).then_some(height) })
}

pub async fn certified(
    state: web::Data<State>,
    By(caller): By,
    Query(query): Query<CertifiedBlocksQuery>,
) -> Result<HttpResponse, Problem> {
    let limit = page_limit(query.limit, DEFAULT_PAGE_BLOCKS, PAGE_BLOCKS)?;
    let from = query.from.max(1);
    let reading = state.clone();
    let page = made_in_turn(&state.pages, &caller.identity, move || {
        let last = reading.api.ledger.head().height.get().min(from.saturating_add(limit - 1));
        let mut page = Vec::new();
        for height in (from..=last).map(Height::new) {
            page.extend(codec::encode(&certified_block(&reading, height)?));
            if page.len() >= PAGE_BYTES {
                break;
            }
        }
        Ok(page)
    });
    Ok(HttpResponse::Ok().content_type(CBOR_SEQUENCE).body(page.await?))
}

fn certified_block(state: &State, height: Height) -> Result<CertifiedBlock, Problem> {
    let ledger = &state.api.ledger;
    let found = ledger.block(height)?.zip(ledger.certificate(height)?);
    let (block, certificate) = found.ok_or_else(|| unreadable(height, &"it is missing"))?;
    let results = ledger.outcomes(&ids_of(state, &block)?)?;
    Ok(CertifiedBlock { block, certificate, results })
}

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    path: web::Path<String>,
    Query(query): Query<BlockQuery>,
) -> Result<HttpResponse, Problem> {
    let reading = state.clone();
    let access = state.private.access(&caller.identity).ok();
    // Another chain may have another block at this height: a network can be founded anew.
    let is_hash = path.parse::<Hash>().is_ok();
    let make = move || one(&reading, &path, query.certificate, access.as_ref());
    let (text, has_private) = made_in_turn(&state.pages, &caller.identity, make).await?;
    Ok(match () {
        () if has_private => json_text(text),
        () if is_hash => cache::for_long(&request, text),
        () => cache::until_it_changes(&request, "application/json", text),
    })
}

/// A block as JSON, and whether it has private records.
fn one(
    state: &State,
    at: &str,
    certificate: bool,
    access: Option<&Access>,
) -> Result<(String, bool), Problem> {
    let height = height_of(state, at)?;
    let missing = || Problem::no_such_block(height, state.api.ledger.head().height);
    if height == Height::GENESIS {
        return Ok((
            encode(&GenesisBlock { certificate: certificate.then_some(()), ..genesis(state) })?,
            false,
        ));
    }
    let mut block = view(state, height, Results::OfFallible, access)?.ok_or_else(missing)?;
    if certificate {
        block.certificate = state.api.ledger.certificate(height)?;
    }
    Ok((encode(&block)?, block.content.iter().any(is_private)))
}

/// Parses a height, a block's hash, or `latest`.
fn height_of(state: &State, at: &str) -> Result<Height, Problem> {
    if at == "latest" {
        return Ok(state.api.ledger.head().height);
    }
    if let Ok(hash) = at.parse::<Hash>() {
        if hash == state.lineage.network_at(Height::GENESIS) {
            return Ok(Height::GENESIS);
        }
        let height = state.api.ledger.height_of(&hash)?;
        return height.ok_or_else(|| Problem::not_found(format!("no block has the hash {hash}")));
    }
    let expected = "a height, a block's hash or 'latest' is expected";
    at.parse().map(Height::new).map_err(|_| wrong("at", at, expected).into())
}
