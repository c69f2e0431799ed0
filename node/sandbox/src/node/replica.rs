//! How a node exchanges committed contents with other nodes, and with its archive.

use minidlt_logic::{
    custody::{self, Contents, Search},
    reads::gaps::may_write_off,
    stores::{LedgerStore as _, VaultNotes as _},
};
use minidlt_protocol::{
    private::ContentId,
    types::{Hash, Name, Timestamp},
};

use super::{Node, STEP_RESTART_ODDS};
use crate::{
    chain::Chain,
    error::{Error, Result},
    faults::Faults,
    meter::{self, Stage},
};

impl Node {
    /// Has its vault follow the chain to the head.
    pub fn search(&mut self, chain: &Chain, now: Timestamp, faults: &mut Faults) -> Result<()> {
        let _stage = meter::enter(Stage::Custody);
        loop {
            let node = self.local(chain, now);
            let mut search = self.search.map_or_else(|| Search::resume(&node), Ok)?;
            search.advance(&node, &chain.head, drop)?;

            self.search = Some(search);
            if !self.may_restart(faults, STEP_RESTART_ODDS) && search.is_at(&chain.head) {
                return Ok(());
            }
        }
    }

    pub fn update_index(&mut self, chain: &Chain) -> Result<()> {
        let _stage = meter::enter(Stage::Sandbox);
        self.vault.update_index(chain)
    }

    /// Its answer to the node of another organisation.
    pub fn contents_for(
        &self,
        asker: &Name,
        records: &[Hash],
        chain: &Chain,
        now: Timestamp,
    ) -> Result<Contents> {
        if !self.sends_contents {
            return Ok(Vec::new());
        }
        Ok(custody::find_for(&self.local(chain, now), asker, records)?)
    }

    /// Takes contents from another node. Returns whether none was forged.
    pub fn receive(&self, contents: Contents, chain: &Chain) -> Result<bool> {
        let _stage = meter::enter(Stage::Custody);
        Ok(custody::keep_fetched(&self.local(chain, chain.head.created), contents)?.forged == 0)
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
            if let Some(content) = self.vault.content(&id)
                && let Some(committed) = chain.private_record(&id.record)?
                && served.contains_any(&self.vault.recipients(&id.record, &committed.record)?)
            {
                self.archive.entry(id.record).or_insert(content);
            }
        }
        Ok(())
    }

    /// Replaces its disk, and takes from its archive what the chain gives it.
    pub fn restore(&mut self, chain: &Chain, now: Timestamp) -> Result<()> {
        self.wipe();
        self.search(chain, now, &mut Faults::default())?;

        let archived = self.archive.iter().map(|(record, content)| (*record, (**content).clone()));
        custody::keep_archived(&self.local(chain, now), archived.collect())?;
        Ok(())
    }

    /// An organisation accepts the loss of a content. It is still fetched.
    pub fn write_off(&mut self, id: &ContentId, organisation: &Name, chain: &Chain) -> Result<()> {
        let node = self.local(chain, chain.head.created);
        match chain.private_record(&id.record)? {
            Some(committed)
                if self.vault.is_lacking(id)
                    && may_write_off(&node, organisation, &id.record, &committed.record)? =>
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
