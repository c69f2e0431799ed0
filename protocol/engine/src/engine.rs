//! Compiles accepted modules, caches them, and runs their functions.
//!
//! | what could differ between nodes | why it is the same |
//! |---|---|
//! | NaNs | they are converted to one form |
//! | when the fuel is used up | fuel is counted by the instructions of the module, before optimisation |
//! | when the stack is used up | the module counts its own depth ([`super::depth`]); the native stack is larger |
//! | when memory is used up | `memory.grow` fails at a fixed limit, not when the machine has no more |
//! | error texts | errors are mapped to [`Stop`] |
//!
//! The hardware detects accesses outside of a module's memory, as is usual with wasmtime. Each
//! memory is surrounded by pages that cannot be accessed, and a signal handler turns an access into
//! a trap. Therefore an engine reserves 4 GiB of address space for each call that may run at the
//! same time: some 130 GiB in total, but no memory.
//!
//! One module is compiled at a time, and only once, however many threads need it. Others wait. If a
//! module on the ledger does not compile, its calls fail. This is the same on all nodes, because
//! they have the same compiler. If one node has not enough memory to compile a module, this is an
//! error of the node, and never the result of a call.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash as _, Hasher as _},
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
};

use sha2::{Digest as _, Sha256};
use wasmparser::WasmFeatures;
use wasmtime::{
    Config, Enabled, Extern, Inlining, InstancePre, Linker, Module, ModuleExport, OperatorCost,
    OptLevel, OutOfMemory, PoolingAllocationConfig, Store, Trap, TypedFunc, VariableOperatorCost,
};

use super::{
    depth::{self, DEPTH},
    host::{self, Context, Host},
    module_cache::{ModuleCache, Need},
    native::{self, CompiledBefore},
    overlay::{self, Overlay},
};
use minidlt_core::{
    codec,
    limits::contracts::{
        FUEL_PER_PAGE, FUEL_PER_START, MAX_DEPTH_BYTES, MAX_PAGES, MAX_TABLE_ELEMENTS,
        MODULE_BYTES_PER_FUEL, PAGE_BYTES,
    },
    types::{Hash, Name},
};
use minidlt_rules::contract::Stop;
use minidlt_rules::result::CallOutput;
use minidlt_state::StateError;
use minidlt_wasm::{self as wasm, MEMORY, ModuleRefused};

/// Limit: stack that the frames of a module may use: the nested calls, and the one that is about to
/// be stopped. Threads that run contracts have at least the usual 2 MiB.
pub const STACK_BYTES: usize = 2 * MAX_DEPTH_BYTES as usize + (64 << 10);

/// Limit: most calls that an engine can run at the same time. A further call is an error, so
/// whoever has an engine must limit its calls.
pub const MAX_CALLS: u32 = 32;
/// How much memory of a finished call stays in place for the next one.
const KEPT_BYTES: usize = 128 << 10;

/// A module with one function that does nothing.
const SMALLEST: &[u8] = b"\0asm\x01\0\0\0\x01\x04\x01\x60\0\0\x03\x02\x01\0\x0a\x04\x01\x02\0\x0b";

/// How much the compiler optimises. The results of contracts do not depend on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Effort {
    /// Nodes use this. The optimiser copies a computation into each branch that needs it, so 64 KiB
    /// of code could become gigabytes. It would gain less time than it takes, because most of a
    /// call's time is spent in the host.
    #[default]
    None,
    /// For tests that compare the results.
    Speed,
}

/// A compiled module, or the reason why it does not compile.
pub struct CompiledModule {
    bytes: u64,
    pages: u64,
    /// The hash of the compiler's exact version and of the code that it was given.
    code: Hash,
    start: Result<Start, ModuleRefused>,
}

/// A prepared instance, and the exports that calls need.
struct Start {
    instance: InstancePre<Host>,
    memory: Option<ModuleExport>,
    functions: BTreeMap<Name, ModuleExport>,
}

impl Start {
    fn of(instance: InstancePre<Host>, functions: BTreeSet<Name>) -> Result<Self, StateError> {
        let find = |name: &str| instance.module().get_export_index(name);
        let function = |name: Name| match find(name.as_str()) {
            Some(found) => Ok((name, found)),
            None => Err(StateError(format!(
                "the engine of contracts: function '{name}' of a module is gone"
            ))),
        };
        let functions = functions.into_iter().map(function).collect::<Result<_, _>>()?;
        Ok(Self { memory: find(MEMORY), functions, instance })
    }
}

impl CompiledModule {
    /// Whether the module can be called. The error text of the compiler is for people, and is in no
    /// block.
    pub fn check(&self) -> Result<(), ModuleRefused> {
        self.start.as_ref().map(drop).map_err(Clone::clone)
    }

    /// The hash of the module after the depth counter was added, and of the compiler's exact
    /// version and settings. Modules with the same hash have the same native code.
    pub fn code(&self) -> &Hash {
        &self.code
    }

    /// How many bytes it takes in memory.
    pub fn memory(&self) -> u64 {
        let native = self.start.as_ref().map_or(0, |start| {
            let Range { start, end } = start.instance.module().image_range();
            end as usize - start as usize
        });
        self.bytes.max(native as u64)
    }

    /// The native code. It is valid only for this engine, with these settings, on this type of
    /// machine. `None` if the module cannot be called.
    pub fn serialize(&self) -> Result<Option<Vec<u8>>, StateError> {
        let failed =
            |error| StateError(format!("module {} cannot be written down: {error}", self.code));
        self.start
            .as_ref()
            .ok()
            .map(|start| start.instance.module().serialize().map_err(failed))
            .transpose()
    }
}

/// The engine for all contracts of a node.
#[derive(Default)]
pub struct Engine {
    effort: Effort,
    before: Option<Box<dyn CompiledBefore>>,
    /// Created on first use.
    machine: OnceLock<Result<Machine, StateError>>,
}

struct Machine {
    engine: wasmtime::Engine,
    /// The exact version of the compiler, and its settings.
    build: [u8; 8],
    linker: Linker<Host>,
    kept: Mutex<ModuleCache<CompiledModule>>,
    /// Locked while a module is compiled.
    turn: Mutex<()>,
}

/// A call of a contract.
pub struct Call {
    pub contract: Name,
    pub function: Name,
    pub context: Context,
    pub fuel: u64,
    pub overlay: Overlay,
}

/// The result of a call.
pub struct CallResult {
    pub outcome: Result<CallOutput, Stop>,
    /// The fuel that was used.
    pub fuel: u64,
    /// The overlay of the call, with its writes. They must be ignored if the call failed.
    pub overlay: Overlay,
}

impl Engine {
    pub fn new(effort: Effort) -> Self {
        Self { effort, ..Self::default() }
    }

    /// Makes the engine look for a module's native code in `before`, and compile the module only if
    /// none is found.
    pub fn with(self, before: impl CompiledBefore + 'static) -> Self {
        Self { before: Some(Box::new(before)), ..self }
    }

    /// Checks that this node can run contracts. The check is made before any contract exists,
    /// because a node that cannot run them cannot follow the chain.
    pub fn check_node(&self) -> Result<(), StateError> {
        let tried = self.machine()?.translate(SMALLEST)?;
        tried.map(drop).map_err(|refused| StateError(format!("the engine of contracts: {refused}")))
    }

    fn machine(&self) -> Result<&Machine, StateError> {
        let made = self.machine.get_or_init(|| {
            Machine::new(self.effort)
                .map_err(|error| StateError(format!("the engine of contracts: {error}")))
        });
        made.as_ref().map_err(Clone::clone)
    }

    /// A module of the state, ready to be called. `read` is called only if the module must be
    /// compiled.
    pub fn get(
        &self,
        hash: &Hash,
        read: impl FnOnce() -> Result<Option<Vec<u8>>, StateError>,
    ) -> Result<Arc<CompiledModule>, StateError> {
        let machine = self.machine()?;
        if let Some(compiled) = lock(&machine.kept).find(hash, Need::Call) {
            return Ok(compiled);
        }

        let module = read()?.ok_or_else(|| StateError(format!("module {hash} is missing")))?;
        self.compile(*hash, &module, Need::Call)
    }

    /// Whether a module is compiled and can be called at once.
    pub fn has(&self, hash: &Hash) -> bool {
        let machine = self.machine.get().and_then(|machine| machine.as_ref().ok());
        machine.is_some_and(|machine| lock(&machine.kept).find(hash, Need::Call).is_some())
    }

    /// Whether a new module compiles. The result is cached.
    pub fn check(&self, hash: Hash, module: &[u8]) -> Result<Arc<CompiledModule>, StateError> {
        self.compile(hash, module, Need::Check)
    }

    fn compile(
        &self,
        hash: Hash,
        module: &[u8],
        need: Need,
    ) -> Result<Arc<CompiledModule>, StateError> {
        let machine = self.machine()?;
        let _turn = lock(&machine.turn);
        if let Some(compiled) = lock(&machine.kept).find(&hash, need) {
            return Ok(compiled);
        }

        let compiled = Arc::new(machine.compile(module, self.before.as_deref())?);
        lock(&machine.kept).put(hash, compiled.memory(), compiled.clone(), need);
        Ok(compiled)
    }

    /// Runs a function. This can take seconds if the call has much fuel.
    pub fn run(&self, compiled: &CompiledModule, call: Call) -> Result<CallResult, StateError> {
        let Call { contract, function, context, fuel, overlay } = call;
        let needed = compiled.pages * FUEL_PER_PAGE;
        let cost = FUEL_PER_START + compiled.bytes / MODULE_BYTES_PER_FUEL;
        let stopped = |stop, fuel, overlay| Ok(CallResult { outcome: Err(stop), fuel, overlay });
        let start = match &compiled.start {
            Err(_) => return stopped(Stop::NotCompiled, 0, overlay),
            _ if needed > fuel => {
                return stopped(Stop::Memory { pages: compiled.pages, needed }, 0, overlay);
            }
            _ if cost > fuel => return stopped(Stop::OutOfFuel, fuel, overlay),
            Ok(start) => start,
        };
        let Some(entry) = start.functions.get(&function) else {
            return stopped(Stop::NoFunction(function), 0, overlay);
        };

        let host = Host {
            context,
            prefix: overlay::prefix(&contract),
            overlay,
            events: vec![],
            output: None,
            memory: None,
            memory_limit: ((fuel / FUEL_PER_PAGE).min(MAX_PAGES) * PAGE_BYTES) as usize,
            written: 0,
            record: None,
            record_looks: 0,
            keyed_record: None,
        };
        let mut store = Store::new(&self.machine()?.engine, host);
        store.limiter(|host| host);
        store.set_fuel(fuel - cost).map_err(broken)?;

        let stopped = call_in(&mut store, start, entry)?;
        let used = match stopped {
            // All fuel counts as used. If the native stack did overflow, the exact place would
            // differ between machines.
            Some(Stop::TooDeep { .. }) => fuel,
            _ => fuel - store.get_fuel().map_err(broken)?,
        };

        let Host { overlay, events, output, .. } = store.into_data();
        let outcome = match stopped {
            None => Ok(CallOutput { result: output.unwrap_or_default(), events, fuel: used }),
            Some(stop) => Err(stop),
        };
        Ok(CallResult { outcome, fuel: used, overlay })
    }
}

fn lock<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
}

fn broken(error: wasmtime::Error) -> StateError {
    StateError(format!("the engine of contracts: {error}"))
}

/// Calls a function in a fresh instance. Returns the reason if the call was stopped. Returns an
/// error if the module did not cause it.
fn call_in(
    store: &mut Store<Host>,
    start: &Start,
    function: &ModuleExport,
) -> Result<Option<Stop>, StateError> {
    let instance = match start.instance.instantiate(&mut *store) {
        Ok(instance) => instance,
        Err(error) => return why(error, false).map(Some),
    };

    let memory =
        start.memory.as_ref().and_then(|memory| instance.get_module_export(&mut *store, memory));
    store.data_mut().memory = memory.and_then(Extern::into_memory);
    let function = instance.get_module_export(&mut *store, function).and_then(Extern::into_func);
    let function =
        function.ok_or_else(|| StateError("the engine of contracts: a function is gone".into()))?;
    let function: TypedFunc<(), ()> = function.typed(&*store).map_err(broken)?;

    let Err(error) = function.call(&mut *store, ()) else { return Ok(None) };
    let depth =
        instance.get_global(&mut *store, DEPTH).and_then(|depth| depth.get(&mut *store).i32());
    why(error, depth.is_none_or(|depth| depth as u32 > MAX_DEPTH_BYTES)).map(Some)
}

/// Returns the reason why a call was stopped. Only a stop that the module or the host interface
/// caused is a result of the call; anything else is an error of this node.
fn why(error: wasmtime::Error, is_too_deep: bool) -> Result<Stop, StateError> {
    match (error.downcast_ref::<Stop>(), error.downcast_ref::<Trap>()) {
        (Some(Stop::Unreadable(error)), _) => Err(error.clone()),
        (Some(stop), _) => Ok(stop.clone()),
        (None, Some(Trap::UnreachableCodeReached)) if is_too_deep => {
            Ok(Stop::TooDeep { by_count: true })
        }
        (None, Some(trap)) => Ok(words(*trap)),
        (None, None) => Err(broken(error)),
    }
}

fn words(trap: Trap) -> Stop {
    match trap {
        Trap::OutOfFuel => Stop::OutOfFuel,
        // This cannot happen, as the module `depth` explains. If it did, the depth counter would
        // have stopped the same call.
        Trap::StackOverflow => Stop::TooDeep { by_count: false },
        Trap::MemoryOutOfBounds => Stop::Trap("access outside of its memory"),
        Trap::TableOutOfBounds => Stop::Trap("access outside of its table"),
        Trap::IndirectCallToNull => Stop::Trap("call of an element that is no function"),
        Trap::BadSignature => Stop::Trap("call of a function of another type"),
        Trap::IntegerOverflow => Stop::Trap("integer overflow"),
        Trap::IntegerDivisionByZero => Stop::Trap("integer division by zero"),
        Trap::BadConversionToInteger => Stop::Trap("conversion of what is no integer"),
        Trap::UnreachableCodeReached => Stop::Trap("unreachable code, as a panic reaches"),
        _ => Stop::Trap("for another reason"),
    }
}

impl Machine {
    fn new(effort: Effort) -> wasmtime::Result<Self> {
        let engine = wasmtime::Engine::new(&config(effort))?;
        let mut linker = Linker::new(&engine);
        host::link(&mut linker)?;

        let mut build = DefaultHasher::new();
        engine.precompile_compatibility_hash().hash(&mut build);
        let build = build.finish().to_be_bytes();
        Ok(Self { engine, build, linker, kept: Mutex::default(), turn: Mutex::default() })
    }

    /// Validates a module, adds the depth counter, and compiles it unless `before` has its native
    /// code. A refused module is returned as `Ok`, with the reason inside; `Err` is an error of
    /// this node.
    fn compile(
        &self,
        module: &[u8],
        before: Option<&dyn CompiledBefore>,
    ) -> Result<CompiledModule, StateError> {
        let bytes = module.len() as u64;
        let refused =
            |refused| CompiledModule { bytes, pages: 0, code: Hash::ZERO, start: Err(refused) };
        let accepted = match wasm::accept(module) {
            Ok(accepted) => accepted,
            Err(reason) => return Ok(refused(reason)),
        };
        let code = match depth::instrument(module, &accepted) {
            Ok(code) => code,
            Err(error) => return Ok(refused(not_compiled(&error))),
        };

        // The hash covers the compiler's exact version. Wasmtime accepts native code from any
        // release with the same major version, but a later release may fix a compiler bug, and then
        // no node may keep using the old code.
        let hash = Hash::from_bytes(
            Sha256::new().chain_update(self.build).chain_update(&code).finalize().into(),
        );
        let native = match before.and_then(|before| native::find(before, &hash, &self.engine)) {
            Some(native) => Ok(native),
            None => self.translate(&code)?,
        };

        let start = match native.map(|native| self.linker.instantiate_pre(&native)) {
            Ok(Ok(instance)) => Ok(Start::of(instance, accepted.functions)?),
            Ok(Err(error)) if error.is::<OutOfMemory>() => return Err(broken(error)),
            Ok(Err(error)) => Err(not_compiled(&error)),
            Err(refused) => Err(refused),
        };
        Ok(CompiledModule { bytes, pages: accepted.pages, code: hash, start })
    }

    /// Compiles a module. The inner error is caused by the module, so it is the same on every node.
    fn translate(&self, code: &[u8]) -> Result<Result<Module, ModuleRefused>, StateError> {
        let error = match Module::from_binary(&self.engine, code) {
            Ok(native) => return Ok(Ok(native)),
            Err(error) => error,
        };

        // The reason may be a lack of memory for the native code. The compiler alone does not need
        // this memory, so it tells whether the module is the cause.
        match self.engine.precompile_module(code) {
            Err(again) if !again.is::<OutOfMemory>() => Ok(Err(not_compiled(&again))),
            _ => Err(broken(error)),
        }
    }
}

fn not_compiled(error: &dyn std::fmt::Display) -> ModuleRefused {
    ModuleRefused::NotCompiled(codec::clip(&error.to_string()))
}

fn config(effort: Effort) -> Config {
    let mut config = Config::new();
    config.wasm_features(WasmFeatures::all(), false);
    config.wasm_features(wasm::FEATURES, true);
    config.consume_fuel(true).operator_cost(costs()).cranelift_nan_canonicalization(true);
    config.cranelift_opt_level(match effort {
        Effort::Speed => OptLevel::Speed,
        Effort::None => OptLevel::None,
    });
    config.max_wasm_stack(STACK_BYTES);
    config.wasm_backtrace_max_frames(None).native_unwind_info(false).generate_address_map(false);
    config.compiler_inlining(Inlining::No);
    config.memory_init_cow(false);
    config.allocation_strategy(places());
    config
}

/// Configures the pool that reuses memory and tables for later calls. Mapping them again, with a
/// page fault for each page, would take longer than most calls.
fn places() -> PoolingAllocationConfig {
    let mut places = PoolingAllocationConfig::new();
    places.total_core_instances(MAX_CALLS).total_memories(MAX_CALLS).total_tables(MAX_CALLS);
    places
        .max_memory_size((MAX_PAGES * PAGE_BYTES) as usize)
        .table_elements(MAX_TABLE_ELEMENTS as usize);
    // Only as many slots are used as calls run at the same time, and each keeps this much memory.
    places
        .max_unused_warm_slots(0)
        .linear_memory_keep_resident(KEPT_BYTES)
        .table_keep_resident(KEPT_BYTES);
    // With the scan, only the pages that the kernel reports as written would be cleared, and a page
    // that is swapped out at that moment would be missed.
    places.pagemap_scan(Enabled::No);
    places
}

/// The fuel that each instruction costs: 1, or more if it takes much longer. All nodes must have
/// the same costs.
fn costs() -> OperatorCost {
    const CALL_OF_THE_ENGINE: u8 = 200;
    const SLOW: u8 = 5;
    let mut costs = OperatorCost::new();
    for cost in
        [&mut costs.MemoryCopy, &mut costs.MemoryFill, &mut costs.MemoryInit, &mut costs.MemoryGrow]
    {
        *cost = CALL_OF_THE_ENGINE;
    }

    let slow = [
        &mut costs.I32DivS,
        &mut costs.I32DivU,
        &mut costs.I32RemS,
        &mut costs.I32RemU,
        &mut costs.I64DivS,
        &mut costs.I64DivU,
        &mut costs.I64RemS,
        &mut costs.I64RemU,
        &mut costs.F32Div,
        &mut costs.F64Div,
        &mut costs.F32Sqrt,
        &mut costs.F64Sqrt,
    ];
    slow.into_iter().for_each(|cost| *cost = SLOW);

    costs.variable = by_size();
    costs
}

/// The fuel that instructions cost for each byte, page or element. Every cost is set explicitly,
/// because later versions of wasmtime have other defaults. Contracts may not use the instructions
/// on tables and arrays.
fn by_size() -> VariableOperatorCost {
    VariableOperatorCost {
        memory_copy_per_byte: 1,
        memory_fill_per_byte: 1,
        memory_init_per_byte: 1,
        memory_grow_per_page: 0,
        table_copy_per_element: 1,
        table_fill_per_element: 1,
        table_init_per_element: 1,
        table_grow_per_element: 1,
        array_copy_per_element: 1,
        array_fill_per_element: 1,
        array_new_data_per_element: 1,
        array_init_data_per_element: 1,
        array_new_elem_per_element: 1,
        array_init_elem_per_element: 1,
        array_new_default_per_element: 1,
        array_new_per_element: 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn native_code_of_another_compiler_has_another_name() {
        let module =
            wat::parse_str(r#"(module (memory (export "memory") 1) (func (export "f")))"#).unwrap();
        let [one, same, other] = [Effort::None, Effort::None, Effort::Speed]
            .map(|effort| *Engine::new(effort).check(Hash::ZERO, &module).unwrap().code());
        assert!(one == same && one != other);
    }

    #[test]
    fn module_that_does_not_compile_is_refused_and_cached() {
        let engine = Engine::default();
        let machine = engine.machine().unwrap();
        // One target more than the compiler accepts, besides the default target. `accept` refuses
        // such a module earlier.
        let targets = "0 ".repeat(65_522);
        let code =
            wat::parse_str(format!("(module (func (block (br_table {targets} (i32.const 0)))))"))
                .unwrap();
        let refused = machine.translate(&code).unwrap().err().unwrap();
        assert!(
            matches!(&refused, ModuleRefused::NotCompiled(reason) if !reason.is_empty()),
            "{refused}"
        );
        let hash = Hash::from_bytes([1; 32]);
        let first = engine.check(hash, &code).unwrap();
        assert!(first.check().is_err() && first.serialize().unwrap().is_none());
        assert!(Arc::ptr_eq(
            &first,
            &engine.get(&hash, || panic!("it is not read again")).unwrap()
        ));
    }

    #[test]
    fn module_needed_by_several_threads_is_compiled_once() {
        struct CountingCache(Arc<Mutex<usize>>);
        impl CompiledBefore for CountingCache {
            fn read(&self, _: &Hash) -> Option<Vec<u8>> {
                *lock(&self.0) += 1;
                None
            }

            fn remove(&self, _: &Hash) {}
        }
        let compiled = Arc::new(Mutex::new(0));
        let engine = Engine::default().with(CountingCache(compiled.clone()));
        let module =
            wat::parse_str(r#"(module (memory (export "memory") 1) (func (export "f")))"#).unwrap();
        std::thread::scope(|scope| {
            for n in 0..8 {
                let engine = &engine;
                let module = module.clone();
                scope.spawn(move || match n % 2 {
                    0 => engine.check(Hash::ZERO, &module).unwrap(),
                    _ => engine.get(&Hash::ZERO, || Ok(Some(module))).unwrap(),
                });
            }
        });
        assert_eq!(*lock(&compiled), 1);
    }

    #[test]
    fn stop_reasons_exclude_errors_of_the_node() {
        let reason = |error: wasmtime::Error| why(error, false);
        assert_eq!(reason(Trap::OutOfFuel.into()), Ok(Stop::OutOfFuel));
        assert_eq!(reason(wasmtime::Error::new(Stop::Query)), Ok(Stop::Query));
        let unreadable = StateError("no disk".into());
        assert_eq!(
            reason(wasmtime::Error::new(Stop::Unreadable(unreadable.clone()))),
            Err(unreadable)
        );
        assert!(reason(wasmtime::Error::msg("memory cannot be mapped")).is_err());
    }
}
