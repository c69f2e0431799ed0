//! How nodes get the private contents that the chain gives them.

use super::Network;
use crate::error::Result;

impl Network {
    /// Has each running node follow the chain, fetch what it lacks from the others, and check the keepers.
    pub fn catch_up(&mut self) -> Result<()> {
        let running =
            Vec::from_iter(self.nodes.iter().filter(|(_, node)| node.is_running).map(|(name, _)| name.clone()));
        for name in running {
            let Some(mut node) = self.nodes.remove(&name) else { continue };
            node.vault.search(&name, &self.chain);
            for id in node.vault.lacking() {
                let mut sources = self.nodes.values().filter(|source| source.is_running);
                if let Some(content) = sources.find_map(|source| source.vault.get(&id)) {
                    node.vault.keep(id, content.clone());
                }
            }
            node.vault.update_index(&self.chain)?;
            node.audit(&self.chain)?;
            self.nodes.insert(name, node);
        }
        Ok(())
    }
}
