//! Keyed records: the state that they are read from, and their proofs.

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
        let created = self
            .outline(height)?
            .map_or(self.lineage().founding().created, |outline| outline.header.created);
        Ok(Moment { created, height })
    }

    /// The proof of one record, or of the absence of several with one key, as this head's header
    /// certifies it. `None` before the first block.
    pub fn record_proof(
        &self,
        head: &Head,
        ids: &[RecordId],
    ) -> Result<Option<RecordProof>, ReadError> {
        let Some((header, before)) =
            self.certified_header(head.height)?.zip(head.height.previous())
        else {
            return Ok(None);
        };
        let state = (head.certified_version, self.moment(before)?);
        let chain = (header, self.voter_changes(head.height)?);
        Ok(RecordProof::make(
            &*self.database,
            state,
            self.lineage().network_at(head.height),
            chain,
            ids,
        )?)
    }
}
