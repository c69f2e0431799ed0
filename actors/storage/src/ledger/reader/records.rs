//! Records with a key: the state that they are read from, and their proofs.

use minidlt_protocol::{
    block::Head,
    contract::SharedReader,
    keyed::{Moment, RecordId},
    record_proof::RecordProof,
    types::Height,
};

use super::{ReadError, Reader};

impl Reader {
    /// The tables of the state, for a [`minidlt_protocol::keyed::RecordTable`].
    pub fn state(&self) -> SharedReader {
        self.database.clone()
    }

    /// The end of a block that exists.
    pub fn moment(&self, height: Height) -> Result<Moment, ReadError> {
        let created = self.outline(height)?.map_or(self.database.genesis.created, |outline| outline.header.created);
        Ok(Moment { created, height })
    }

    /// The moment of a recovery genesis, and the records that it carries on.
    pub fn inherited(&self) -> Option<(Moment, Vec<RecordId>)> {
        let genesis = &self.database.genesis;
        let predecessor = genesis.predecessor.as_ref()?;
        let changed = predecessor.changes.keys().filter(|key| !predecessor.state.contains_key(*key));
        let records = predecessor.state.keys().chain(changed).filter_map(|key| RecordId::of_state_key(key.as_bytes()));
        Some((Moment { created: genesis.created, height: Height::GENESIS }, records.collect()))
    }

    /// The proof of one record, or of the absence of several with one key, as this head's header certifies it. `None`
    /// before the first block.
    pub fn record_proof(&self, head: &Head, ids: &[RecordId]) -> Result<Option<RecordProof>, ReadError> {
        let Some((header, before)) = self.certified_header(head.height)?.zip(head.height.previous()) else {
            return Ok(None);
        };
        let (state, chain) =
            ((head.certified_version, self.moment(before)?), (header, self.voter_changes(head.height)?));
        Ok(RecordProof::make(&*self.database, state, self.network(), chain, ids)?)
    }
}
