//! How a node exchanges committed contents with other nodes, and with its archive.

use minidlt_protocol::{
    custody::{LedgerHistory as _, VaultNotes as _},
    private::{ContentId, PrivateContent, check_root},
    types::{Hash, Name, Timestamp},
};

use super::Node;
use crate::{
    chain::Chain,
    error::{Error, Result},
    meter::{self, Stage},
};

impl Node {
    /// Its answer to the node of another organisation.
    pub fn content_for(
        &self,
        asker: &Name,
        record: &Hash,
        chain: &Chain,
        now: Timestamp,
    ) -> Result<Option<&PrivateContent>> {
        let Some(private) = chain.private_record(record)? else { return Ok(None) };
        let is_sent = self.sends_contents
            && self.vault.may_send(record, &private, chain.registry.tenants(asker), now)?;
        Ok(self.vault.get(&ContentId { record: *record, root: private.root }).filter(|_| is_sent))
    }

    /// Keeps a content if it is lacking, and has its root on the chain.
    pub fn receive(&mut self, record: Hash, content: &PrivateContent, chain: &Chain) -> Result<()> {
        let _stage = meter::enter(Stage::Custody);
        if let Some(private) = chain.private_record(&record)?
            && check_root(&private.root, content).is_ok()
        {
            self.vault.keep_fetched(ContentId { record, root: private.root }, content.clone());
        }
        Ok(())
    }

    /// The organisations whose nodes are asked for a lacking content. It is given up if its member
    /// has moved away.
    pub(crate) fn sources(&mut self, id: &ContentId, chain: &Chain) -> Result<Vec<Name>> {
        let Some(private) = chain.private_record(&id.record)? else { return Ok(vec![]) };
        let recipients = self.vault.recipients(&id.record, &private)?;
        if !self.vault.is_wanted(
            &id.record,
            &recipients,
            chain.registry.tenants(&self.identity.organisation),
        )? {
            self.vault.give_up(id);
            return Ok(vec![]);
        }
        let mut sources = Vec::new();
        for recipient in &recipients {
            sources.extend(chain.hosts_of(recipient)?);
        }
        Ok(sources)
    }

    /// Adds what it holds for those whom it serves to its archive. No purge affects that.
    pub fn archive(&mut self, chain: &Chain) -> Result<()> {
        if !self.is_running {
            return Err(Error::refusal(
                "not-connected",
                format!("{} is not running", self.identity),
            ));
        }
        let served = chain.registry.tenants(&self.identity.organisation);
        for id in self.vault.stored() {
            if let Some(content) = self.vault.get(&id)
                && let Some(private) = chain.private_record(&id.record)?
                && served.contains_any(&self.vault.recipients(&id.record, &private)?)
            {
                self.archive.entry(id.record).or_insert_with(|| content.clone().into());
            }
        }
        Ok(())
    }

    /// Replaces its disk, and takes from its archive what the chain gives it.
    pub fn restore(&mut self, chain: &Chain, now: Timestamp) -> Result<()> {
        self.wipe();
        self.vault.search(chain, now)?;
        self.archive
            .clone()
            .into_iter()
            .try_for_each(|(record, content)| self.receive(record, &content, chain))
    }

    /// An organisation accepts the loss of a content. It is still fetched.
    pub fn write_off(&mut self, id: &ContentId, organisation: &Name, chain: &Chain) -> Result<()> {
        match chain.private_record(&id.record)? {
            Some(private)
                if self.vault.is_lacking(id)
                    && self.vault.gives(&id.record, &private, organisation)? =>
            {
                self.vault.write_off(id.record, organisation.clone());
                Ok(())
            }
            _ => Err(Error::refusal(
                "not-found",
                format!("{organisation} does not lack {}", id.record),
            )),
        }
    }
}
