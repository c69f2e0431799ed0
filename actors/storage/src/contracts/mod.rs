//! Compiles contracts on a thread of its own, before they are called. A large contract takes a
//! second or more, and no block should wait for that. The thread runs only while there is something
//! to do: first the modules in a proposed block, then approved contracts, then submitted modules. A
//! module that does not compile is refused. So it gets neither into the mempool, nor into a block
//! that this node votes for.
//!
//! Compiled contracts are kept on disk, also disabled ones, because the next block may enable and
//! call them. A contract that is called before it was compiled here is compiled at the call.

mod compiled_modules;

use std::{
    collections::{BTreeSet, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread,
};

use minidlt_protocol::{
    block::SharedTransaction,
    contract::{Engine, ModuleRefused, module_key},
    registry::Registry,
    state::{self, StateError, StateReader},
    transaction::Effect,
    types::{Hash, Name},
};
use tokio::sync::oneshot;

pub use self::compiled_modules::CompiledModules;
use crate::{fatal, panics};

/// Where a module comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ModuleOrigin {
    /// A proposed block. It waits for the answer, but has only few modules.
    InBlock,
    Submitted,
}

/// An approved contract.
struct Source {
    contract: Name,
    hash: Hash,
    /// `None` if it is already compiled.
    module: Option<Vec<u8>>,
}

/// The question whether the module in a transaction can be compiled.
struct Question {
    transaction: SharedTransaction,
    answer: oneshot::Sender<Result<(), ModuleRefused>>,
    _until_answered: Option<Guard>,
}

/// What a caller has dropped when its question is answered, such as a place in a limited number.
pub type Guard = Box<dyn Send>;

#[derive(Default)]
struct Jobs {
    in_block: VecDeque<Question>,
    kept: VecDeque<Source>,
    submitted: VecDeque<Question>,
    /// The compiled contracts that are in use, collected until `kept` is empty.
    used: BTreeSet<Hash>,
    is_running: bool,
}

enum Job {
    Answer(Question),
    Prepare(Source),
    /// All approved contracts are compiled. Removes the files of all contracts but these.
    Tidy(BTreeSet<Hash>),
}

/// A handle to the thread. Cheap to clone.
#[derive(Clone)]
pub struct Compiler {
    engine: Arc<Engine>,
    compiled_modules: Option<CompiledModules>,
    jobs: Arc<Mutex<Jobs>>,
}

impl Compiler {
    pub fn new(engine: Arc<Engine>) -> Self {
        Self { engine, compiled_modules: None, jobs: Arc::default() }
    }

    /// Stores compiled contracts there, where the engine finds them again.
    pub fn with(self, compiled_modules: Option<CompiledModules>) -> Self {
        Self { compiled_modules, ..self }
    }

    fn jobs(&self) -> MutexGuard<'_, Jobs> {
        self.jobs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn hand_in(&self, put: impl FnOnce(&mut Jobs)) {
        let mut jobs = self.jobs();
        put(&mut jobs);
        if !jobs.is_running {
            let worker = self.clone();
            let spawned =
                thread::Builder::new().name("contracts".into()).spawn(move || worker.work());
            if let Err(error) = spawned {
                fatal::stop(format!("no thread to compile contracts on: {error}"));
            }
            jobs.is_running = true;
        }
    }

    /// Has all approved contracts compiled, and forgets earlier jobs of this kind. The modules are
    /// read here, so the thread does not keep the ledger open.
    pub fn prepare(&self, ledger: &impl StateReader, registry: &Registry, version: u64) {
        let kept = registry
            .contracts
            .iter()
            .filter_map(|(name, contract)| Some((name, contract.kept_module()?.hash)));
        let source = |(contract, hash): (&Name, Hash)| {
            let module = if self.engine.has(&hash) {
                None
            } else {
                state::value(ledger, version, &module_key(&hash)).unwrap_or_else(|error| {
                    log::warn!(
                        contract:%, error:%;
                        "contract {contract} is not compiled ahead: {error}"
                    );
                    None
                })
            };
            Source { contract: contract.clone(), hash, module }
        };
        let sources: VecDeque<Source> = kept.map(source).collect();
        if !sources.is_empty() {
            self.hand_in(|jobs| (jobs.kept, jobs.used) = (sources, BTreeSet::new()));
        }
    }

    /// Asks whether the module in a transaction compiles. A transaction without one passes. Every
    /// question is answered, unless the process is ending.
    pub fn ask(
        &self,
        transaction: SharedTransaction,
        brought: ModuleOrigin,
        until_answered: Option<Guard>,
    ) -> oneshot::Receiver<Result<(), ModuleRefused>> {
        let (answer, answered) = oneshot::channel();
        let question = Question { transaction, answer, _until_answered: until_answered };
        self.hand_in(|jobs| match brought {
            ModuleOrigin::InBlock => jobs.in_block.push_back(question),
            ModuleOrigin::Submitted => jobs.submitted.push_back(question),
        });
        answered
    }

    /// Works until there is nothing more to do.
    fn work(&self) {
        loop {
            let job = {
                let mut jobs = self.jobs();
                let Some(job) = jobs.next() else {
                    jobs.is_running = false;
                    return;
                };
                job
            };
            match job {
                Job::Answer(Question { transaction, answer, _until_answered }) => {
                    // The caller may have stopped waiting, before the answer was made or now.
                    if !answer.is_closed() {
                        let _moved_on = answer.send(self.answer(&transaction));
                    }
                }
                Job::Prepare(source) => match self.make(&source) {
                    Ok(code) => {
                        self.jobs().used.insert(code);
                    }
                    Err(error) => log::warn!(
                        contract:% = source.contract, error:%;
                        "contract {} is not compiled ahead: {error}", source.contract
                    ),
                },
                Job::Tidy(used) => {
                    if let Some(Err(error)) = self
                        .compiled_modules
                        .as_ref()
                        .map(|compiled_modules| compiled_modules.keep_only(&used))
                    {
                        log::warn!(
                            error:%; "compiled contracts that are not used any more could not be \
                                      removed: {error}"
                        );
                    }
                }
            }
        }
    }

    fn answer(&self, transaction: &SharedTransaction) -> Result<(), ModuleRefused> {
        let Effect::Contract(change) = &transaction.effect else { return Ok(()) };
        let Some(module) = change.module() else { return Ok(()) };
        let checked = panics::contain(|| self.engine.check(module.hash(), module.as_slice()));
        match checked.map_err(|_| {
            ModuleRefused::NotCompiled("it panics, and the node's log says where".into())
        })? {
            Ok(compiled) => compiled.check(),
            // Nobody knows whether the module compiles, so no answer would be true.
            Err(error) => fatal::stop(error),
        }
    }

    /// Compiles a contract, or reads it from disk if it was compiled before. Returns the hash that
    /// names what was compiled.
    fn make(&self, Source { hash, module, .. }: &Source) -> Result<Hash, StateError> {
        let compiled = self.engine.get(hash, || Ok(module.clone()))?;
        self.compiled_modules
            .as_ref()
            .map_or(Ok(()), |compiled_modules| compiled_modules.put(&compiled))?;
        Ok(*compiled.code())
    }
}

impl Jobs {
    fn next(&mut self) -> Option<Job> {
        if let Some(question) = self.in_block.pop_front() {
            return Some(Job::Answer(question));
        }
        if let Some(source) = self.kept.pop_front() {
            return Some(Job::Prepare(source));
        }
        if !self.used.is_empty() {
            return Some(Job::Tidy(std::mem::take(&mut self.used)));
        }
        self.submitted.pop_front().map(Job::Answer)
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use minidlt_protocol::contract::ModuleBytes;
    use tempfile::tempdir;

    use super::*;

    fn source(export: &str, is_compiled: bool) -> Source {
        let module = wat::parse_str(format!(
            r#"(module (memory (export "memory") 1) (func (export "{export}")))"#
        ));
        let module = module.unwrap();
        let hash = ModuleBytes::from(module.clone()).hash();
        Source {
            contract: "sample".parse().unwrap(),
            hash,
            module: (!is_compiled).then_some(module),
        }
    }

    fn wait_for(compiler: &Compiler) {
        let started = Instant::now();
        while compiler.jobs().is_running {
            assert!(started.elapsed() < Duration::from_secs(60), "it does not end");
            thread::sleep(Duration::from_millis(5));
        }
    }

    #[test]
    fn compiled_contracts_are_found_on_disk_after_a_restart() {
        let dir = tempdir().unwrap();
        let compiled_modules = CompiledModules::at(dir.path().join("contracts")).unwrap();
        let files = || -> BTreeSet<_> {
            dir.path()
                .join("contracts")
                .read_dir()
                .unwrap()
                .map(|file| file.unwrap().path())
                .collect()
        };
        let start = || {
            let engine = Arc::new(Engine::default().with(compiled_modules.clone()));
            (Compiler::new(engine.clone()).with(Some(compiled_modules.clone())), engine)
        };
        let (compiler, engine) = start();
        compiler.hand_in(|jobs| jobs.kept = [source("f", false), source("g", false)].into());
        wait_for(&compiler);
        let written = files();
        assert_eq!(written.len(), 2);
        assert!(engine.has(&source("f", true).hash));
        // The contract that is still in use stays, the other one is removed.
        compiler.hand_in(|jobs| jobs.kept = [source("g", true)].into());
        wait_for(&compiler);
        let left = files();
        assert!(left.len() == 1 && left.is_subset(&written));
        let (compiler, engine) = start();
        compiler.hand_in(|jobs| jobs.kept = [source("g", false)].into());
        wait_for(&compiler);
        assert!(engine.has(&source("g", true).hash));
        assert_eq!(files(), left);
    }
}
