//! Verifies the blocks from genesis to the head.

use std::sync::Arc;

use minidlt_protocol::{
    block::{Block, Head},
    codec,
    contract::Engine,
    registry::Registry,
    state::{self, Execution, StateUpdate, genesis_head},
    transaction::Transaction,
    types::{Hash, Height},
    vote::Certificate,
};

use super::{
    super::{
        database::Database,
        history,
        schema::{Family, Place, decode_certificate, height_key},
    },
    FirstBad, Summary, bad,
    rows::Rows,
    signatures::Signatures,
    state::{RecomputedState, StoredState, WrittenRow},
};

pub struct Chain<'a> {
    rows: &'a Rows<'a>,
    network: Hash,
    registry: Arc<Registry>,
    head: Head,
    state: Arc<RecomputedState>,
    stored: StoredState<'a>,
    engine: Engine,
    transactions: u64,
}

impl<'a> Chain<'a> {
    pub fn at_genesis(rows: &'a Rows<'a>, database: &Arc<Database>) -> Result<Self, FirstBad> {
        let (head, update) = genesis_head(database.lineage.founding()).map_err(|error| bad(Height::GENESIS, error))?;
        let (mut state, mut stored) = (RecomputedState::new(database.clone()), StoredState::new(rows));
        state.advance(head.height, head.state_version, &update);
        stored.compare(head.height, written(update))?;
        let (network, registry) = (database.lineage.network(), Arc::new(database.lineage.founding().registry()));
        let (state, engine) = (Arc::new(state), Engine::default());
        Ok(Self { rows, network, registry, head, state, stored, engine, transactions: 0 })
    }

    /// Verifies all blocks up to `last`, which must be the last one.
    pub fn walk(mut self, last: Height) -> Result<Summary, FirstBad> {
        let mut signatures = Signatures::new(self.network);
        let walked = self.blocks(last, &mut signatures);
        // Signatures that still wait are of lower heights than the error, so one of them may be the first error.
        signatures.finish()?;
        walked?;
        let records = self.stored.end(last)?;
        self.state.compare(self.rows, last, records)?;
        Ok(Summary { head: self.head, transactions: self.transactions, rules: self.registry.rules })
    }

    fn blocks(&mut self, last: Height, signatures: &mut Signatures) -> Result<(), FirstBad> {
        let mut blocks = self.rows.blocks();
        let mut certificates = self.rows.by_height(Family::Certificates);
        while self.head.height < last {
            let height = self.head.height.next();
            let (block, certificate) = (blocks.at(height)?, certificates.at(height)?);
            self.block(height, block, &certificate, signatures)?;
        }
        blocks.end(last)?;
        certificates.end(last)
    }

    fn block(
        &mut self,
        height: Height,
        block: Block,
        certificate: &[u8],
        signatures: &mut Signatures,
    ) -> Result<(), FirstBad> {
        let wrong_block = |error: &dyn std::fmt::Display| bad(height, format_args!("block: {error}"));
        let hash = block.header.hash(&self.network);
        let certificate =
            decode_certificate(certificate).map_err(|error| bad(height, format_args!("certificate: {error}")))?;
        check_certifies(&certificate, height, hash)?;
        block
            .header
            .check_follows(&self.head, self.registry.validators_at(height))
            .map_err(|error| wrong_block(&error))?;
        let transactions = block.parse(&self.network).map_err(|error| wrong_block(&error))?;
        let checked = block.header.check_transactions(transactions.iter(), &self.registry);
        checked.map_err(|error| wrong_block(&error))?;

        let header = &block.header;
        let execution =
            state::execute(&self.state, &self.registry, &self.head, header, transactions.iter(), &self.engine);
        let execution = execution.map_err(|error| bad(height, error))?;
        self.check_indexed(height, hash, &transactions, &execution)?;
        self.transactions += transactions.len() as u64;
        self.head = Head {
            height,
            hash,
            created: block.header.created,
            results_root: execution.results_root,
            certified_version: self.head.state_version,
            transactions: transactions.len(),
            ..self.head.clone()
        };
        self.advance_state(&execution)?;
        let before = std::mem::replace(&mut self.registry, execution.registry);
        signatures.add(&before, height, certificate, transactions)
    }

    fn check_indexed(
        &self,
        height: Height,
        hash: Hash,
        transactions: &[Transaction],
        execution: &Execution,
    ) -> Result<(), FirstBad> {
        let check = |family: Family, key: &[u8], right: &[u8]| match self.rows.get(family, key, height)? {
            Some(found) if found == right => Ok(()),
            found => {
                let what = if found.is_some() { "does not lead to it" } else { "is missing" };
                let (name, key) = (family.name(), hex::encode(key));
                Err(bad(height, format_args!("{name}: the entry under {key} {what}")))
            }
        };
        check(Family::Hashes, hash.as_bytes(), &height_key(height))?;
        for ((transaction, outcome), position) in transactions.iter().zip(&execution.outcomes).zip(0..) {
            let place: Place = (height, position, outcome.clone());
            check(Family::Transactions, transaction.id.as_bytes(), &codec::encode(&place))?;
        }
        Ok(())
    }

    fn advance_state(&mut self, execution: &Execution) -> Result<(), FirstBad> {
        let height = self.head.height;
        let version = (!execution.writes.is_empty()).then_some(self.head.state_version + 1);
        let update = version.map(|version| state::update(&self.state, version, &execution.writes)).transpose();
        let update = update.map_err(|error| bad(height, error))?;
        let mut rows = history::entries(height, execution, version);
        if let Some((version, update)) = version.zip(update) {
            (self.head.state_version, self.head.state_root) = (version, update.root);
            let state = Arc::get_mut(&mut self.state).ok_or_else(|| bad(height, "a contract holds on to the state"))?;
            state.advance(height, version, &update);
            rows.extend(written(update));
        }
        self.stored.compare(height, rows)
    }
}

fn written(update: StateUpdate) -> Vec<WrittenRow> {
    update.entries.into_iter().map(|(table, key, value)| (Family::State(table), key, value)).collect()
}

/// Checks that the certificate is for this block. Its signatures are checked together with the others.
fn check_certifies(certificate: &Certificate, height: Height, hash: Hash) -> Result<(), FirstBad> {
    if certificate.block != hash {
        let theirs = certificate.block;
        return Err(bad(height, format_args!("the block's hash is {hash}, its certificate is for {theirs}")));
    }
    if certificate.height != height {
        return Err(bad(height, format_args!("its certificate is for height {}", certificate.height)));
    }
    Ok(())
}
