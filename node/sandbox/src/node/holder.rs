//! What a node does before it endorses.

use minidlt_protocol::{
    custody::{ContentCheck, HolderStore},
    private::{ContentId, CustodyChange, PrivateContent},
    state::RecordReader as _,
    tagged::{Contents, check_purge},
    transaction::{Effect, Refusal, Transaction},
    types::Name,
};

use super::Node;
use crate::{chain::Chain, error::Result};

impl HolderStore for Node {
    fn contents_of<'a>(&'a self, holder: &'a Name) -> impl Contents {
        self.vault.view(holder)
    }
}

impl Node {
    /// Checks and stores the contents that are meant for this node.
    pub(crate) fn hold(&mut self, transaction: &Transaction, contents: &[PrivateContent], chain: &Chain) -> Result<()> {
        let tenants = chain.registry.tenants(&self.identity.organisation);
        let ids = transaction.contents_for(tenants);
        if self.is_honest {
            self.check_purge(transaction, chain)?;
        }
        if self.is_honest && !ids.is_empty() {
            self.bookkeeping(chain, |books| {
                ContentCheck { transaction, ids: &ids, contents, ledger: &*chain.state, books }.run(tenants, self)
            })??;
        }
        ids.into_iter().zip(contents).for_each(|(id, content)| self.vault.keep(id, content.clone()));
        Ok(())
    }

    fn check_purge(&self, transaction: &Transaction, chain: &Chain) -> Result<()> {
        let Effect::Custody(change) = &transaction.effect else { return Ok(()) };
        let CustodyChange::Purge(purge) = &**change else { return Ok(()) };
        let Some((private, _)) = chain.state.private_record(&purge.record)? else { return Ok(()) };
        let content = self.vault.get(&ContentId { record: purge.record, root: private.root });
        Ok(check_purge(&private, content, &*chain.state, &chain.registry)?.map_err(Refusal::from)?)
    }
}
