//! The end of a chain, from which a recovery genesis continues.

use minidlt_protocol::{block::CertifiedBlock, genesis::ChainSnapshot, keyed::RecordTable, state, tagged::TagTable};

use super::{ReadError, Reader};

impl Reader {
    /// The last block, and the state that its header certifies. `None` if there is no block yet.
    pub fn snapshot(&self) -> Result<Option<ChainSnapshot>, ReadError> {
        let head = self.head();
        let Some(CertifiedBlock { block, certificate }) = self.certified_block(head.height)? else { return Ok(None) };
        let mut state = state::entries(&self.database, head.certified_version)?;
        let before = self.moment(head.height.previous().unwrap_or_default())?;
        state.extend(RecordTable::at(&self.database, before).entries()?);
        state.extend(TagTable::at(&self.database, before).entries()?);
        let voter_changes = self.voter_changes(head.height)?;
        let last = self.certify(block.header, certificate)?;
        Ok(Some(ChainSnapshot { voter_changes, last, transactions: block.transactions, state }))
    }
}
