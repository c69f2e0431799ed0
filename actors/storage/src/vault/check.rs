//! What a node checks of a content before it keeps it, and so before it endorses its record.

use minidlt_protocol::{
    contract::SharedReader,
    limits::MAX_PROPOSED_BYTES,
    private::{ContentId, PrivateContent},
    registry::Registry,
    tagged::Holdings,
    transaction::{Refusal, Transaction},
};

use super::{Vault, VaultError};

impl Vault {
    /// Checks contents against their transaction, their types, the revisions that they replace, and this node's limits.
    pub fn check(
        &self,
        transaction: &Transaction,
        (ids, contents): (&[ContentId], &[PrivateContent]),
        state: &SharedReader,
        registry: &Registry,
    ) -> Result<Result<(), Refusal>, VaultError> {
        let size = transaction.size() + contents.iter().map(PrivateContent::size).sum::<usize>();
        if size > MAX_PROPOSED_BYTES {
            return Ok(Err(Refusal::Oversized { size, limit: MAX_PROPOSED_BYTES }));
        }
        if let Err(refusal) = transaction.check_contents(ids, contents, registry) {
            return Ok(Err(refusal));
        }
        for (at, content) in contents.iter().enumerate() {
            if let Err(refused) = self.check_attachments(content) {
                return Ok(Err(refused.in_row(transaction.row(at)).into()));
            }
        }
        let held = self.contents(state);
        let holdings = Holdings::new(state, &held, &self.own, registry);
        transaction.check_held(contents, &holdings).map_err(|error| self.failed(error))
    }
}
