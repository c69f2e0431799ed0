//! What a node checks of a content before it keeps it, and so before it endorses its record.

use minidlt_protocol::{
    contract::SharedReader,
    private::{ContentId, PrivateContent},
    registry::Registry,
    state::StateError,
    tagged::{Contents, HoldingsError, check_held},
    transaction::{Effect, Refusal, Transaction},
};

use super::{Vault, VaultError};

impl Contents for Vault {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        self.get(id).map_err(|error| StateError(error.to_string()))
    }
}

impl Vault {
    /// Checks a content against its transaction, its type, the revision that it replaces, and this node's limits.
    pub fn check(
        &self,
        transaction: &Transaction,
        (id, content): (&ContentId, &PrivateContent),
        state: &SharedReader,
        registry: &Registry,
    ) -> Result<Result<(), Refusal>, VaultError> {
        let fits = transaction.check_content(id, content, registry);
        let fits = fits.and_then(|()| Ok(self.check_attachments(content)?));
        let (Ok(()), Effect::Private(private)) = (&fits, &transaction.effect) else { return Ok(fits) };
        match check_held((private, content), &transaction.author.organisation, (state, self), registry) {
            Ok(()) => Ok(Ok(())),
            Err(HoldingsError::Refused(refused)) => Ok(Err(refused.into())),
            Err(HoldingsError::State(error)) => Err(self.failed(error)),
        }
    }
}
