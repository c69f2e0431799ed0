//! A second ledger with the same members, types and records, in which everything is public.

use std::sync::Arc;

use minidlt_protocol::{
    keyed::{Edit, EditConsent, Moment, RecordConsent, RecordId, RecordTable},
    registry::Registry,
    transaction::{Operation, Transaction},
    types::Timestamp,
};
use minidlt_sandbox::{Error, Result};

use super::namesakes::{twin_content, twin_name, twin_transaction};
use crate::{
    history::{self, Setup},
    model::{Definitions, Member, Model, Org, Record, Revision},
    world::{World, convert},
};

#[derive(Clone)]
pub(super) struct Twin {
    pub world: World,
    /// The other ledger's registry, from which its own was made.
    pub source: Arc<Registry>,
}

impl Twin {
    pub fn new(original: &World, rules: u32) -> Result<Self> {
        let world = World::new(&Setup {
            rules,
            definitions: Definitions::default(),
            dishonest: [].into(),
            trusted: [].into(),
            faults: None,
        })?;
        let mut twin = Self { source: world.network.chain.registry.clone(), world };
        twin.adopt(&original.network.chain.registry, original);
        Ok(twin)
    }

    /// Copying the registry keeps both in step, whatever the members change in it.
    pub fn adopt(&mut self, source: &Arc<Registry>, original: &World) {
        if Arc::ptr_eq(source, &self.source) {
            return;
        }
        let network = &mut self.world.network;
        let mut public = Registry::clone(source);
        public.books.values_mut().for_each(|book| book.keeper = None);
        public
            .record_types
            .values_mut()
            .flat_map(|record_type| &mut record_type.keyed)
            .for_each(|rules| rules.private = None);
        // They depend on heights, which differ.
        public.validator_epochs = network.chain.registry.validator_epochs.clone();
        public.unwritten.clear();
        network.chain.registry = public.into();
        network.keyring = original.network.keyring.clone();
        self.source = source.clone();
    }

    /// Commits the revisions of some transactions as one, at the same time and with the signatures
    /// of the same people.
    pub fn repeat(
        &mut self,
        originals: &[&Transaction],
        revised: &[(&Record, &Revision)],
        time: Timestamp,
        model: &Model,
    ) -> Result<()> {
        let edits = revised
            .iter()
            .map(|(record, revision)| self.edit(record, revision, model))
            .collect::<Result<_>>()?;
        let network = &mut self.world.network;
        network.now = time;
        let mut submission =
            network.sign(&originals[0].author, Operation::revising(edits, vec![]).into())?;
        let signers = originals.iter().flat_map(|original| original.signed_by().cloned());
        network.endorse(&mut submission, &signers.into_iter().collect::<Vec<_>>())?;
        let transaction = network.verify(&submission)?;
        network.chain.append(vec![transaction], network.chain.registry.rules, time)?;
        network.result_of(&submission.id)
    }

    fn edit(&self, record: &Record, revision: &Revision, model: &Model) -> Result<Edit> {
        let chain = &self.world.network.chain;
        let name = twin_name(record, model);
        let id = RecordId {
            record_type: convert(&name.record_type)?,
            key: name.key.clone(),
            owner: name.owner.map(Org::name),
        };
        let current = RecordTable::at(&*chain.state, Moment::LATEST)
            .get(&id)?
            .filter(|_| revision.replaces > 0);
        let content = convert(twin_content(record, revision, model))?;
        let mut edit = match &current {
            Some(current) => {
                current.edit(id.record_type.clone(), (!revision.is_cancelled).then_some(content))
            }
            None => Edit::create(id.record_type.clone(), content),
        };
        let current_type = &revision.origin.definitions.types[&name.record_type];
        if !current_type.keyed.moves.is_empty() || current_type.version > 0 {
            let after =
                RecordConsent { terms: revision.version, parties: convert(&revision.consent)? };
            let before = current.and_then(|current| current.consent).map(|consent| *consent);
            edit.consent = Some(EditConsent { before, after }.into());
        }
        Ok(edit)
    }

    /// Who signs a transaction in a copy of this ledger. `None` if it is refused.
    pub fn signers(
        &self,
        transaction: &history::Transaction,
        time: Timestamp,
        model: &Model,
    ) -> Result<Option<Vec<Member>>> {
        let mut world = self.world.clone();
        world.network.now = time;
        match world.submit(&twin_transaction(transaction, model), model) {
            Err(Error::Refusal(_)) => return Ok(None),
            other => other?,
        }
        let committed = world.last_commit.and_then(|id| world.network.chain.transaction(&id));
        Ok(committed.map(|(committed, _)| committed.signed_by().filter_map(Member::of).collect()))
    }
}
