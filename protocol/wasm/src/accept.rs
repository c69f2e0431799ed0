//! Checks modules. A module must be well-formed, and use only features that do the same on every
//! machine. It may import the host interface and nothing else. Its limits keep the time to compile
//! it and the memory of a call small.
//!
//! A node checks a module once, when it gets the transaction. A block with a module that fails the
//! check is invalid.

use std::collections::BTreeSet;

use thiserror::Error;
use wasmparser::{
    ConstExpr, DataKind, Element, ElementItems, ElementKind, ExternalKind, FuncType,
    FuncValidatorAllocations, FunctionBody, Imports, Operator, Parser, Payload, TypeRef, ValType,
    ValidPayload, Validator, WasmFeatures,
};

use super::{
    frame::Frame,
    interface::{self, INTERFACE},
    paths::Paths,
    signature::Signature,
    work::{self, Work},
};
use minidlt_core::{
    codec,
    limits::contracts::{
        MAX_BODY_BYTES, MAX_BRANCHES, MAX_CALLABLE, MAX_DEPTH_BYTES, MAX_FUNCTIONS, MAX_GLOBALS,
        MAX_LOCALS, MAX_LOOPS, MAX_MODULE_BYTES, MAX_OPERANDS, MAX_PAGES, MAX_PARAMETERS,
        MAX_RESULTS, MAX_SEGMENTS, MAX_TABLE_ELEMENTS, MAX_TYPES, MAX_WORK, PAGE_BYTES,
    },
    quotation::quote,
    types::{Name, RulesVersion},
};

/// The name under which a module exports its memory.
pub const MEMORY: &str = "memory";
/// The name of the function that an update can run.
pub const MIGRATE: &str = "migrate";

/// What Rust's target `wasm32-unknown-unknown` uses by default. Reference types are enabled only
/// for the encoding of `call_indirect`. The rest of them is refused below.
pub const FEATURES: WasmFeatures = WasmFeatures::MUTABLE_GLOBAL
    .union(WasmFeatures::SATURATING_FLOAT_TO_INT)
    .union(WasmFeatures::SIGN_EXTENSION)
    .union(WasmFeatures::REFERENCE_TYPES)
    .union(WasmFeatures::MULTI_VALUE)
    .union(WasmFeatures::BULK_MEMORY)
    .union(WasmFeatures::FLOATS);

/// Why a module was refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ModuleRefused {
    #[error("it has {size} bytes, at most {MAX_MODULE_BYTES} are accepted")]
    Oversized { size: usize },
    #[error("it is no WebAssembly module of the features that contracts may use: {0}")]
    Invalid(String),
    #[error(
        "it imports {module}.{name}; contracts import functions of {INTERFACE} alone, with its \
         parameters"
    )]
    Import { module: String, name: String },
    #[error(
        "it has a start function; what must run first belongs into the functions that are called"
    )]
    Start,
    #[error("it does not export its memory as '{MEMORY}'")]
    NoMemory,
    #[error("it exports {}; names that begin with 'minidlt' are not the contract's", quote(.0))]
    Reserved(String),
    #[error("it exports no function that can be called: one of no parameters and no results")]
    NothingToCall,
    #[error("it uses {0}, which contracts may not")]
    Feature(&'static str),
    #[error("a segment of it does not lie within the {0} that it begins with")]
    Segment(&'static str),
    #[error("the compiler does not take it: {0}")]
    NotCompiled(String),
    #[error(
        "compiling it takes {work} units of work, at most {MAX_WORK} are accepted; function \
         {function}, by its index, takes most, {own}"
    )]
    TooDear { work: u64, function: u32, own: u64 },
    #[error("{count} {what}, at most {limit} are accepted")]
    TooMany { what: &'static str, count: u64, limit: u64 },
}

/// An accepted module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcceptedModule {
    /// The exported functions that can be called.
    pub functions: BTreeSet<Name>,
    /// Pages of memory at the start.
    pub pages: u64,
    /// The work to compile it, at most [`MAX_WORK`].
    pub work: u64,
    /// The frame of each of its own functions, in bytes.
    pub frames: Vec<u32>,
    /// The first version of the rules that provides all the functions that the module imports.
    pub since: RulesVersion,
}

/// Checks a module.
pub fn accept(bytes: &[u8]) -> Result<AcceptedModule, ModuleRefused> {
    if bytes.len() > MAX_MODULE_BYTES {
        return Err(ModuleRefused::Oversized { size: bytes.len() });
    }

    let mut parser = Parser::new(0);
    parser.set_features(FEATURES);
    let mut validator = Validator::new_with_features(FEATURES);
    let mut allocations = FuncValidatorAllocations::default();
    let mut module = Inspection::default();

    for payload in parser.parse_all(bytes) {
        let payload = payload.map_err(invalid)?;
        module.look_at(&payload)?;
        if let ValidPayload::Func(function, body) = validator.payload(&payload).map_err(invalid)? {
            let mut validator = function.into_validator(allocations);
            module.body(&body, &mut validator)?;
            allocations = validator.into_allocations();
        }
    }
    module.finish()
}

fn invalid(error: wasmparser::Error) -> ModuleRefused {
    ModuleRefused::Invalid(codec::clip(&error.to_string()))
}

fn at_most(what: &'static str, count: u64, limit: u64) -> Result<(), ModuleRefused> {
    if count > limit { Err(ModuleRefused::TooMany { what, count, limit }) } else { Ok(()) }
}

/// What is known about a module while it is read.
#[derive(Default)]
struct Inspection {
    types: Vec<FuncType>,
    /// The types of all functions, imported ones first.
    functions: Vec<u32>,
    exported: Vec<(String, u32)>,
    has_memory: bool,
    pages: u64,
    /// Number of elements of its table at the start.
    table: u64,
    segments: u64,
    elements: u64,
    frames: Vec<u32>,
    work: u64,
    /// The function that takes most work to compile: its work and its index.
    dearest: (u64, u32),
    since: RulesVersion,
}

impl Inspection {
    /// Checks one section against the limits, and records what later checks need.
    fn look_at(&mut self, payload: &Payload<'_>) -> Result<(), ModuleRefused> {
        match payload {
            Payload::TypeSection(types) => {
                at_most("types", types.count().into(), MAX_TYPES.into())?;
                for found in types.clone().into_iter_err_on_gc_types() {
                    let found = found.map_err(invalid)?;
                    at_most(
                        "parameters of a function",
                        found.params().len() as u64,
                        MAX_PARAMETERS as u64,
                    )?;
                    at_most(
                        "results of a function",
                        found.results().len() as u64,
                        MAX_RESULTS as u64,
                    )?;
                    found.params().iter().chain(found.results()).try_for_each(|of| number(*of))?;
                    self.types.push(found);
                }
            }
            Payload::ImportSection(imports) => {
                for import in imports.clone() {
                    self.import(&import.map_err(invalid)?)?;
                }
            }
            Payload::FunctionSection(functions) => {
                at_most("functions", functions.count().into(), MAX_FUNCTIONS.into())?;
                for function in functions.clone() {
                    self.functions.push(function.map_err(invalid)?);
                }
            }
            Payload::TableSection(tables) => {
                at_most("tables", tables.count().into(), 1)?;
                for table in tables.clone() {
                    self.table = table.map_err(invalid)?.ty.initial;
                    at_most("elements of a table", self.table, MAX_TABLE_ELEMENTS)?;
                }
            }
            Payload::MemorySection(memories) => {
                at_most("memories", memories.count().into(), 1)?;
                for memory in memories.clone() {
                    self.pages = memory.map_err(invalid)?.initial;
                    at_most("pages of memory to begin with", self.pages, MAX_PAGES)?;
                }
            }
            Payload::GlobalSection(globals) => {
                at_most("globals", globals.count().into(), MAX_GLOBALS.into())?;
                for global in globals.clone() {
                    number(global.map_err(invalid)?.ty.content_type)?;
                }
            }
            Payload::ExportSection(exports) => {
                for export in exports.clone() {
                    let export = export.map_err(invalid)?;
                    match export.kind {
                        _ if export.name.starts_with("minidlt") => {
                            return Err(ModuleRefused::Reserved(codec::clip(export.name)));
                        }
                        ExternalKind::Func => {
                            self.exported.push((export.name.to_owned(), export.index))
                        }
                        ExternalKind::Memory => self.has_memory |= export.name == MEMORY,
                        _ => {}
                    }
                }
            }
            Payload::StartSection { .. } => return Err(ModuleRefused::Start),
            Payload::ElementSection(elements) => {
                self.segments(elements.count())?;
                for element in elements.clone() {
                    self.element(&element.map_err(invalid)?)?;
                }
            }
            Payload::DataSection(segments) => {
                self.segments(segments.count())?;
                for data in segments.clone() {
                    let data = data.map_err(invalid)?;
                    if let DataKind::Active { offset_expr, .. } = data.kind {
                        within(
                            &offset_expr,
                            data.data.len() as u64,
                            self.pages * PAGE_BYTES,
                            "memory",
                        )?;
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn segments(&mut self, count: u32) -> Result<(), ModuleRefused> {
        self.segments += u64::from(count);
        self.work += u64::from(count) * work::SEGMENT;
        at_most("data and element segments", self.segments, MAX_SEGMENTS.into())
    }

    /// Checks an element segment. Only active segments of functions are accepted: toolchains write
    /// these, and the engine copies them into the table. For any other segment, the compiler would
    /// create instructions for each element, which would run at every call.
    fn element(&mut self, Element { kind, items, .. }: &Element<'_>) -> Result<(), ModuleRefused> {
        let (ElementKind::Active { offset_expr, .. }, ElementItems::Functions(functions)) =
            (kind, items)
        else {
            return Err(ModuleRefused::Feature(
                "element segments but for functions that its table begins with",
            ));
        };
        self.elements += u64::from(functions.count());
        at_most("elements of all segments", self.elements, MAX_TABLE_ELEMENTS)?;
        within(offset_expr, functions.count().into(), self.table, "table")
    }

    /// Checks that an import is a function of the host interface, with the right signature.
    fn import(&mut self, imports: &Imports<'_>) -> Result<(), ModuleRefused> {
        let Imports::Single(_, import) = imports else {
            return Err(ModuleRefused::Feature("compact imports"));
        };
        let refused = || ModuleRefused::Import {
            module: codec::clip(import.module),
            name: codec::clip(import.name),
        };
        let TypeRef::Func(at) = import.ty else { return Err(refused()) };

        let signature = usize::try_from(at).ok().and_then(|at| self.types.get(at));
        let known =
            (import.module == INTERFACE).then(|| interface::signature(import.name)).flatten();
        match (signature, known) {
            (Some(found), Some(known)) if (found.params(), found.results()) == known => {
                self.functions.push(at);
                self.since = self.since.max(interface::since(import.name));
                at_most("imports", self.functions.len() as u64, interface::MAX_IMPORTS)
            }
            _ => Err(refused()),
        }
    }

    /// Validates a function's body, and measures its stack frame and the work to compile it.
    fn body<R: wasmparser::WasmModuleResources>(
        &mut self,
        body: &FunctionBody<'_>,
        validator: &mut wasmparser::FuncValidator<R>,
    ) -> Result<(), ModuleRefused> {
        let size = body.range().len();
        at_most("bytes of one function's code", size as u64, MAX_BODY_BYTES as u64)?;
        let mut locals = body.get_binary_reader();
        validator.read_locals(&mut locals).map_err(invalid)?;
        at_most("locals of a function", validator.len_locals().into(), MAX_LOCALS.into())?;

        let signature =
            |of: u32| self.types.get(of as usize).map(Signature::of).unwrap_or_default();
        let called = |function: u32| {
            self.functions.get(function as usize).copied().map(signature).unwrap_or_default()
        };

        let own = called(validator.index());
        let mut frame = Frame::new(validator.len_locals(), own);
        for local in (0..validator.len_locals()).filter_map(|at| validator.get_local_type(at)) {
            number(local)?;
            frame.see(local);
        }

        let mut work = Work::new(validator.len_locals(), own);
        let mut paths = Paths::new(validator.len_locals(), own.results);
        let mut operators = body.get_operators_reader().map_err(invalid)?;
        while !operators.eof() {
            let (operator, at) = operators.read_with_offset().map_err(invalid)?;
            allowed(&operator)?;
            let is_reachable =
                validator.get_control_frame(0).is_some_and(|within| !within.unreachable);
            validator.op(at, &operator).map_err(invalid)?;

            let height = validator.operand_stack_height();
            at_most("operands of a function at once", height.into(), MAX_OPERANDS.into())?;
            frame.add(&operator, height, &called, &signature);
            validator.get_operand_type(0).flatten().into_iter().for_each(|last| frame.see(last));
            work.add(&operator, height, &called, &signature);
            if let Some(meeting) = paths.follow(&operator, is_reachable, &signature) {
                frame.meet(&meeting);
                work.meet(&meeting);
            }
            at_most("loops within each other", paths.loops().into(), MAX_LOOPS.into())?;
        }
        operators.finish().map_err(invalid)?;

        at_most("bytes of one function's frame", frame.bytes(), MAX_DEPTH_BYTES.into())?;
        self.frames.push(frame.bytes() as u32);
        self.work += work.sum();
        self.dearest = self.dearest.max((work.sum(), validator.index()));
        Ok(())
    }

    /// Makes the checks that need the whole module.
    fn finish(self) -> Result<AcceptedModule, ModuleRefused> {
        if !self.has_memory {
            return Err(ModuleRefused::NoMemory);
        }

        let callable = |function: &u32| {
            let of =
                self.functions.get(*function as usize).and_then(|of| self.types.get(*of as usize));
            of.is_some_and(|of| of.params().is_empty() && of.results().is_empty())
        };
        let names = self.exported.iter().filter(|(_, function)| callable(function));
        let functions: BTreeSet<Name> = names.filter_map(|(name, _)| name.parse().ok()).collect();
        at_most("functions that can be called", functions.len() as u64, MAX_CALLABLE as u64)?;
        if functions.is_empty() {
            return Err(ModuleRefused::NothingToCall);
        }

        if self.work > MAX_WORK {
            let (own, function) = self.dearest;
            return Err(ModuleRefused::TooDear { work: self.work, function, own });
        }

        Ok(AcceptedModule {
            functions,
            pages: self.pages,
            work: self.work,
            frames: self.frames,
            since: self.since,
        })
    }
}

/// Checks that a segment lies within the initial memory or table. Otherwise, every call would fail
/// at its start.
fn within(
    offset: &ConstExpr<'_>,
    len: u64,
    of: u64,
    what: &'static str,
) -> Result<(), ModuleRefused> {
    match offset.get_operators_reader().read().map_err(invalid)? {
        Operator::I32Const { value } if u64::from(value as u32) + len <= of => Ok(()),
        _ => Err(ModuleRefused::Segment(what)),
    }
}

/// Refuses every value type except the four numeric ones.
fn number(of: ValType) -> Result<(), ModuleRefused> {
    match of {
        ValType::I32 | ValType::I64 | ValType::F32 | ValType::F64 => Ok(()),
        ValType::V128 => Err(ModuleRefused::Feature("vectors")),
        ValType::Ref(_) => Err(ModuleRefused::Feature("references as values")),
    }
}

fn allowed(operator: &Operator<'_>) -> Result<(), ModuleRefused> {
    use Operator as O;
    match operator {
        O::BrTable { targets } => {
            at_most("targets of one br_table", targets.len().into(), MAX_BRANCHES.into())
        }
        O::TableGet { .. }
        | O::TableSet { .. }
        | O::TableGrow { .. }
        | O::TableSize { .. }
        | O::TableFill { .. }
        | O::TableCopy { .. }
        | O::TableInit { .. }
        | O::ElemDrop { .. } => Err(ModuleRefused::Feature("instructions on tables")),
        O::RefNull { .. } | O::RefFunc { .. } | O::RefIsNull => {
            Err(ModuleRefused::Feature("references as values"))
        }
        _ => Ok(()),
    }
}
