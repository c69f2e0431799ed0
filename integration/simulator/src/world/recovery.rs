//! Recovers the network, as `node/docs/operate/recovery-genesis.md` describes it.

use std::collections::BTreeSet;

use minidlt_protocol::{
    genesis::{ChainEnd, Genesis, make_recovery_genesis},
    state_proof::CertifiedHead,
    transaction::Operation,
    types::Identity,
};
use minidlt_sandbox::{Error, Result};
use serde_json::json;

use super::{World, names::convert, people_except};
use crate::{
    history::Recovery,
    model::{Org, Role},
    proofs::Prover,
};

impl World {
    /// All of it happens, or nothing.
    pub(super) fn recover(&mut self, Recovery { signers, without }: &Recovery) -> Result<()> {
        let nodes = without.iter().map(|organisation| organisation.member(Role::Peer).identity());
        let mut genesis = self.recovery_genesis(nodes.collect())?;
        for signer in signers.iter().map(|signer| signer.identity()) {
            let key = self.network.keyring.of(&signer, &self.network.chain.registry)?;
            genesis.consent(signer, key);
        }
        let mut recovered = self.clone();
        recovered.network.recover(genesis)?;
        without.iter().try_for_each(|organisation| recovered.resume_node(*organisation))?;
        *self = Self { last_commit: None, ..recovered };
        Ok(())
    }

    /// One that suspends these validators. It has no signatures yet.
    fn recovery_genesis(&self, without: BTreeSet<Identity>) -> Result<Genesis> {
        let chain = &self.network.chain;
        let CertifiedHead { header: last, voter_changes, .. } =
            Prover::new(&self.network).certified_head()?;
        let end = ChainEnd {
            head: chain.head.clone(),
            registry: chain.registry.clone(),
            last,
            voter_changes,
        };
        make_recovery_genesis(&chain.genesis, end, without, self.network.now)
            .map_err(|error| Error::refusal("bad-genesis", error))
    }

    fn resume_node(&mut self, organisation: Org) -> Result<()> {
        let node = organisation.member(Role::Peer).identity();
        let revision = self.network.chain.registry.nodes[&node].revision;
        let operation: Operation = convert(json!({
            "change": {"change_node": {"node": node, "revision": revision, "standing": "active"}},
        }))?;
        let mut submission =
            self.network.sign(&organisation.member(Role::Admin).identity(), operation.into())?;
        self.network.endorse(&mut submission, &people_except(&BTreeSet::new()))?;
        self.commit(&submission)
    }
}
