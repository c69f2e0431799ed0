//! What a node does with private contents as a gateway, and before it endorses.

use minidlt_protocol::{
    custody::{ChangeCheck, ContentCheck, HolderStore, LedgerHistory as _, checked_for},
    endorsement::Reason,
    private::{ContentId, CustodyChange, PrivateContent, PrivateRefused, check_attachments},
    private_keyed::{Contents, check_purge},
    registry::Tenants,
    transaction::{Effect, Refusal, Transaction},
    types::{Name, Timestamp},
};

use super::Node;
use crate::{
    chain::Chain,
    error::{Error, Result},
};

type Checked = std::result::Result<(), Refusal>;

impl HolderStore for Node {
    fn contents_of<'a>(&'a self, holder: &'a Name) -> impl Contents {
        self.vault.view(holder)
    }

    fn check_attachments(
        &self,
        content: &PrivateContent,
    ) -> std::result::Result<(), PrivateRefused> {
        check_attachments(content, u64::MAX, self.max_attached_bytes)
    }
}

impl Node {
    /// Checks what an author submits here. Returns the contents for the endorsers.
    pub fn admit(
        &self,
        transaction: &Transaction,
        contents: &[PrivateContent],
        chain: &Chain,
        now: Timestamp,
    ) -> Result<Vec<PrivateContent>> {
        let author = &transaction.author;
        let Effect::Custody(change) = &transaction.effect else {
            let served = chain.registry.tenants(&self.identity.organisation);
            self.check(
                checked_for(&author.organisation, transaction, served),
                transaction,
                contents,
                chain,
            )??;
            return Ok(contents.to_vec());
        };
        if self.is_honest {
            let private = chain.private_record(change.record())?;
            let check = ChangeCheck {
                change,
                author,
                may_read: true,
                private: private.as_ref(),
                state: &*chain.state,
                registry: &chain.registry,
                now,
            };
            check.run(&self.vault)?.map_err(Refusal::from)?;
            self.check_purge(change, chain)??;
        }
        let CustodyChange::Share(share) = &**change else { return Ok(vec![]) };
        let content = self.vault.get(&ContentId { record: share.record, root: share.root });
        let not_here = || Refusal::from(PrivateRefused::Gateway(self.identity.clone()));
        Ok(vec![content.ok_or_else(not_here)?.clone()])
    }

    /// Checks and stores the contents that are meant for this node. Its refusal goes to another
    /// node.
    pub fn hold(
        &mut self,
        transaction: &Transaction,
        contents: &[PrivateContent],
        chain: &Chain,
    ) -> Result<()> {
        let served = chain.registry.tenants(&self.identity.organisation);
        if let Err(refusal) = self.check(served, transaction, contents, chain)? {
            let Reason { kind, reason } = Reason::from(&refusal);
            return Err(Error::refusal(&kind, reason));
        }
        if transaction.keeper(&chain.registry).is_some()
            && served.contains_any(transaction.holders().unwrap_or_default())
        {
            self.passed.add(transaction.id, &chain.registry);
        }
        for (id, content) in transaction.contents_for(served).into_iter().zip(contents) {
            self.vault.keep_waiting(id, content.clone(), transaction.expires);
            if self.is_honest && self.vault.get(&id).is_none() {
                return Err(Error::refusal(
                    "private-not-held",
                    "the content of the private record is not here",
                ));
            }
        }
        Ok(())
    }

    fn check(
        &self,
        holders: Tenants<'_>,
        transaction: &Transaction,
        contents: &[PrivateContent],
        chain: &Chain,
    ) -> Result<Checked> {
        let ids = &transaction.contents_for(chain.registry.tenants(&self.identity.organisation));
        match &transaction.effect {
            _ if !self.is_honest => Ok(Ok(())),
            Effect::Custody(change) if ids.is_empty() => self.check_purge(change, chain),
            _ if ids.is_empty() => Ok(Ok(())),
            _ => Ok(self.bookkeeping(chain, |books| {
                ContentCheck { transaction, ids, contents, ledger: &*chain.state, books }
                    .run(holders, self)
            })?),
        }
    }

    fn check_purge(&self, change: &CustodyChange, chain: &Chain) -> Result<Checked> {
        let CustodyChange::Purge(purge) = change else { return Ok(Ok(())) };
        let Some(private) = chain.private_record(&purge.record)? else { return Ok(Ok(())) };
        let content = self.vault.get(&ContentId { record: purge.record, root: private.root });
        Ok(check_purge(&private, content, &*chain.state, &chain.registry)?.map_err(Refusal::from))
    }
}
