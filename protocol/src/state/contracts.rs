//! Executes transactions that change or call contracts.

use std::sync::Arc;

use super::{ContractCall, ExecutionResult, PendingState, StateError};
use minidlt_core::{
    limits::contracts::MIGRATION_FUEL,
    types::{Hash, Identity, Name},
};
use minidlt_engine::{Call, CallResult, Context, Overlay, RecordReader, caller};
use minidlt_rules::{
    contract::{
        self, Contract, ContractChange, ContractRefused, Invocation, Module, migrate, module_key,
    },
    keyed::Moment,
    registry::{Entry, EntryKey, Registry},
    transaction::Transaction,
};

/// The contract and module to call, and the position of the calling transaction in its block.
struct Target<'a> {
    name: &'a Name,
    module: &'a Module,
    position: u64,
}

impl<R: RecordReader + Send + Sync + 'static> PendingState<'_, R> {
    /// Applies a change of a contract, if it is still allowed after the earlier transactions of
    /// this block.
    pub(super) fn change_contract(
        &mut self,
        change: &ContractChange,
        transaction: &Transaction,
        position: u64,
    ) -> Result<ExecutionResult, StateError> {
        let Some(signers) = self.signers(transaction) else {
            return Ok(self.failed([ContractRefused::Author(transaction.author.clone()).detail()]));
        };
        let applied = transaction.module().and_then(|module| {
            let hash = module.as_ref().map(|module| module.hash);
            contract::apply(change, module, transaction.id, &signers, &self.registry)
                .map(|applied| (applied, hash))
        });
        let (applied, hash) = match applied {
            Ok(applied) => applied,
            Err(reason) => return Ok(self.failed([reason.detail()])),
        };
        if let Some((hash, brought)) = hash.zip(change.module()) {
            self.writes.insert(module_key(&hash), Some(brought.as_slice().to_vec()));
        }
        let mut outcome = ExecutionResult::Ok;
        if let Some(module) = &applied.migrate {
            let call = self.context(transaction, &signers, "null".into());
            let target = Target { name: change.name(), module, position };
            outcome = self.call(target, migrate(), call, MIGRATION_FUEL)?;
        }
        if outcome.is_ok() {
            self.put_contract(change.name(), applied.contract, position);
        }
        if let Some(hash) = hash {
            // If the change failed, its new module is removed again.
            self.forget_unused(&hash);
        }
        Ok(outcome)
    }

    /// Replaces the entry of a contract, or removes it.
    fn put_contract(&mut self, name: &Name, contract: Option<Contract>, position: u64) {
        let key = EntryKey::Contract(name.clone());
        let registry = Arc::make_mut(&mut self.registry);
        let before = match contract {
            Some(contract) => registry.put(Entry::Contract(name.clone(), contract)),
            None => registry.take(&key),
        };
        self.changed.push((key, position));
        if let Some(Entry::Contract(_, before)) = before {
            before.modules().for_each(|module| self.forget_unused(&module.hash));
        }
    }

    /// Disables the contracts that nobody can call any more after a change of members.
    pub(super) fn disable_deserted(&mut self, position: u64) {
        for (name, contract) in contract::unmeetable(&self.registry) {
            self.put_contract(&name, Some(contract), position);
        }
    }

    /// Removes a module from the state if no contract uses or proposes it any more.
    fn forget_unused(&mut self, hash: &Hash) {
        let uses = |registry: &Registry| {
            registry
                .contracts
                .values()
                .flat_map(Contract::modules)
                .any(|module| module.hash == *hash)
        };
        if uses(&self.registry) {
            return;
        }
        if uses(self.registry_before) {
            drop(self.writes.insert(module_key(hash), None));
        } else {
            drop(self.writes.remove(&module_key(hash)));
        }
    }

    /// Calls a contract. A rule of blocks has checked its policies against the state before the
    /// block. They are checked again, because earlier transactions of the block may have changed
    /// something.
    pub(super) fn invoke(
        &mut self,
        invoke: &Invocation,
        transaction: &Transaction,
        position: u64,
    ) -> Result<ExecutionResult, StateError> {
        let Some(signers) = self.signers(transaction) else {
            return Ok(self.failed([ContractRefused::Author(transaction.author.clone()).detail()]));
        };
        let module = match contract::permit_call(invoke, &signers, &self.registry) {
            Ok(contract) => contract.module.clone(),
            Err(reason) => return Ok(self.failed([reason.detail()])),
        };
        let context = self.context(transaction, &signers, invoke.input.clone());
        let target = Target { name: &invoke.contract, module: &module, position };
        self.call(target, invoke.function.clone(), context, invoke.fuel)
    }

    fn context(&self, transaction: &Transaction, signers: &[Identity], input: Arc<str>) -> Context {
        Context {
            input,
            caller: caller(signers, &self.registry).into(),
            transaction: transaction.id,
            height: self.head.height.next(),
            time: self.created,
            head: Moment { created: self.head.created, height: self.head.height },
            may_write: true,
        }
    }

    /// Runs a function of a module on the state of a contract. Keeps what it wrote if it succeeds.
    fn call(
        &mut self,
        Target { name, module, position }: Target<'_>,
        function: Name,
        context: Context,
        fuel: u64,
    ) -> Result<ExecutionResult, StateError> {
        let compiled = self.engine.get(&module.hash, || self.get(&module_key(&module.hash)))?;
        let overlay = Overlay {
            reader: self.reader.clone(),
            version: self.head.state_version,
            block: std::mem::take(&mut self.writes),
            books: std::mem::take(&mut self.books),
            own: Default::default(),
        };
        let call = Call { contract: name.clone(), function, context, fuel, overlay };
        let CallResult { outcome, fuel, overlay: Overlay { block, books, own, .. } } =
            self.engine.run(&compiled, call)?;
        self.writes = block;
        self.books = books;
        Ok(match outcome {
            Ok(returned) => {
                let keys = own.keys().cloned().collect();
                let has_events = !returned.events.is_empty();
                self.called.push(ContractCall {
                    position,
                    contract: name.clone(),
                    keys,
                    has_events,
                });
                self.writes.extend(own);
                ExecutionResult::Returned(returned)
            }
            Err(stop) => self.failed([stop.detail().with("contract", name).with("fuel", &fuel)]),
        })
    }
}
