//! Queries of contracts and of the state, at the head or after any block.

use std::sync::Arc;

use minidlt_protocol::{
    contract::{Answer, At, ContractQuery, QueryError, SharedReader, ask, module_key},
    registry::{EntryKey, Registry},
    state::{self, StateError, StateRow},
    types::{Hash, Height, Identity},
};

use super::{ReadError, Reader};

impl Reader {
    /// Runs a query or a simulation on the state after the block at `height`, or at the head if
    /// that is `None`. This takes until the function ends or its fuel is used up, so it must not
    /// run on an actor's thread.
    pub fn ask(
        &self,
        question: &ContractQuery<'_>,
        height: Option<Height>,
    ) -> Result<Answer, QueryError> {
        let at =
            self.at(height).map_err(|ReadError(reason)| QueryError::State(StateError(reason)))?;
        let reader: SharedReader = self.database.clone();
        ask(&self.engine, &reader, &self.concerned(question, at.version)?, at, question)
    }

    /// The entries of the contract and of the signers. They are read from the same version of the
    /// state as everything else. The registry in memory may be from another block.
    fn concerned(
        &self,
        question: &ContractQuery<'_>,
        version: u64,
    ) -> Result<Arc<Registry>, StateError> {
        let member = |who: &Identity| {
            [
                EntryKey::User(who.clone()),
                EntryKey::Node(who.clone()),
                EntryKey::Organisation(who.organisation.clone()),
            ]
        };
        let keys = question
            .signers
            .iter()
            .flat_map(member)
            .chain([EntryKey::Contract(question.invoke.contract.clone())]);
        let mut entries = Vec::new();
        for key in keys {
            let key = key.to_bytes();
            entries.extend(state::value(&*self.database, version, &key)?.map(|value| (key, value)));
        }
        let registry = Registry::read(self.lineage().founding().consensus, entries);
        registry.map(Arc::new).map_err(|error| StateError(error.to_string()))
    }

    fn at(&self, height: Option<Height>) -> Result<At, ReadError> {
        let head = self.head();
        let Some(height) = height.filter(|height| *height < head.height) else {
            return Ok(At {
                height: head.height,
                created: head.created,
                version: head.state_version,
            });
        };
        Ok(At {
            height,
            created: self.moment(height)?.created,
            version: self.database.version_at(height)?,
        })
    }

    /// The version of the state after a block.
    pub fn state_version(&self, height: Height) -> Result<u64, ReadError> {
        self.database.version_at(height)
    }

    /// The value of a key after a block.
    pub fn value_at(&self, key: &[u8], height: Height) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(state::value(&*self.database, self.database.version_at(height)?, key)?)
    }

    /// The first keys in `from..to` that ever had a value, at most `limit`, each with its value
    /// after a block. The value is `None` if there was none then.
    pub fn range_at(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
        height: Height,
    ) -> Result<Vec<StateRow>, ReadError> {
        Ok(state::range(&*self.database, self.database.version_at(height)?, from, to, limit)?)
    }

    /// A contract's module that is in the current state.
    pub fn module(&self, hash: &Hash) -> Result<Option<Vec<u8>>, ReadError> {
        // The registry, which names the module, may be one block ahead of the head. So the newest
        // version is read.
        Ok(state::value(&*self.database, u64::MAX, &module_key(hash))?)
    }
}
