//! Limits the depth of calls by a counter in the module itself.
//!
//! Where the native stack ends depends on the compiler, its settings and the machine. So it must
//! never be what stops a call. Each function has a *frame*, in bytes, which is computed from its
//! code. [`instrument`] writes a counter into the module. On entry, a function adds its frame, and
//! traps if the sum is over [`MAX_DEPTH_BYTES`]. On exit, it subtracts the frame.
//!
//! ```text
//! (func $f (params) (results)        (func $f (params) (results)
//!   …                                  depth += frame; if depth > MAX_DEPTH_BYTES { unreachable }
//!   return                             block (results)
//!   …)                                   …
//!                                        br BLOCK            ;; was: return
//!                                        …
//!                                      end
//!                                      depth -= frame)
//! ```
//!
//! The computed frame (`frame` in the crate `minidlt-wasm`) is not smaller than the native one, so
//! the native stack never ends first.

use std::collections::BTreeMap;

use minidlt_wasm::{AcceptedModule, FEATURES, MEMORY};
use wasm_encoder::{
    BlockType, CodeSection, ConstExpr, DataCountSection, DataSection, ElementSection, ExportKind,
    ExportSection, FunctionSection, GlobalSection, GlobalType, ImportSection, Instruction as I,
    MemorySection, Module, TableSection, TypeSection, ValType,
    reencode::{self, Reencode, RoundtripReencoder},
};
use wasmparser::{FuncType, FunctionBody, Operator, Parser, Payload};

use minidlt_core::limits::contracts::MAX_DEPTH_BYTES;

/// The name under which the counter is exported.
pub const DEPTH: &str = "minidlt_depth";

/// Writes the counter into an accepted module. Custom sections and exports that are not needed are
/// left out, because the compiler creates an entry point for each export.
pub fn instrument(module: &[u8], accepted: &AcceptedModule) -> Result<Vec<u8>, reencode::Error> {
    let mut parts = Parts::default();
    let mut parser = Parser::new(0);
    parser.set_features(FEATURES);
    for payload in parser.parse_all(module) {
        parts.take(payload?, accepted)?;
    }
    Ok(parts.assemble())
}

#[derive(Default)]
struct Parts {
    types: TypeSection,
    signatures: Vec<FuncType>,
    /// The types that were added for blocks with several results, by type of function.
    blocks: BTreeMap<u32, u32>,
    imports: ImportSection,
    functions: FunctionSection,
    /// The types of the module's own functions, without the imported ones.
    own: Vec<u32>,
    tables: TableSection,
    memories: MemorySection,
    globals: GlobalSection,
    exports: ExportSection,
    elements: ElementSection,
    data_count: Option<u32>,
    code: CodeSection,
    data: DataSection,
}

impl Parts {
    fn take(
        &mut self,
        payload: Payload<'_>,
        accepted: &AcceptedModule,
    ) -> Result<(), reencode::Error> {
        let encoder = &mut RoundtripReencoder;
        match payload {
            Payload::TypeSection(section) => {
                for found in section.clone().into_iter_err_on_gc_types() {
                    self.signatures.push(found?);
                }
                encoder.parse_type_section(&mut self.types, section)?;
            }
            Payload::ImportSection(section) => {
                encoder.parse_import_section(&mut self.imports, section)?
            }
            Payload::FunctionSection(section) => {
                self.own = section.clone().into_iter().collect::<Result<_, _>>()?;
                encoder.parse_function_section(&mut self.functions, section)?;
            }
            Payload::TableSection(section) => {
                encoder.parse_table_section(&mut self.tables, section)?
            }
            Payload::MemorySection(section) => {
                encoder.parse_memory_section(&mut self.memories, section)?
            }
            Payload::GlobalSection(section) => {
                encoder.parse_global_section(&mut self.globals, section)?
            }
            Payload::ExportSection(section) => {
                for export in section {
                    let export = export?;
                    if export.name == MEMORY
                        || accepted.functions.iter().any(|name| name.as_str() == export.name)
                    {
                        encoder.parse_export(&mut self.exports, export)?;
                    }
                }
            }
            Payload::ElementSection(section) => {
                encoder.parse_element_section(&mut self.elements, section)?
            }
            Payload::DataCountSection { count, .. } => self.data_count = Some(count),
            Payload::DataSection(section) => encoder.parse_data_section(&mut self.data, section)?,
            Payload::CodeSectionEntry(body) => self.function(&body, &accepted.frames)?,
            _ => {}
        }
        Ok(())
    }

    /// The index of the counter: after all globals of the module, because none is imported.
    fn counter(&self) -> u32 {
        self.globals.len()
    }

    fn function(&mut self, body: &FunctionBody<'_>, frames: &[u32]) -> Result<(), reencode::Error> {
        let encoder = &mut RoundtripReencoder;
        let at = self.code.len() as usize;
        let frame = I::I32Const(
            frames.get(at).copied().unwrap_or(MAX_DEPTH_BYTES).min(MAX_DEPTH_BYTES + 1) as i32,
        );
        let block = self.block_of(self.own.get(at).copied().unwrap_or_default());
        let counter = self.counter();
        let mut function = encoder.new_function_with_parsed_locals(body)?;
        let mut write = |instruction: &I<'_>| {
            function.instruction(instruction);
        };
        let get = I::GlobalGet(counter);
        let set = I::GlobalSet(counter);
        let limit = I::I32Const(MAX_DEPTH_BYTES as i32);
        [&get, &frame, &I::I32Add, &set, &get, &limit, &I::I32GtU].into_iter().for_each(&mut write);
        [&I::If(BlockType::Empty), &I::Unreachable, &I::End, &I::Block(block)]
            .into_iter()
            .for_each(&mut write);
        let mut open = 0u32;
        let mut operators = body.get_operators_reader()?;
        while !operators.eof() {
            let operator = operators.read()?;
            match operator {
                Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. } => open += 1,
                Operator::Return => {
                    write(&I::Br(open));
                    continue;
                }
                // The last `end` closed the function. Now it closes the block around the code.
                Operator::End => open = open.saturating_sub(1),
                _ => {}
            }
            write(&encoder.instruction(operator)?);
        }
        [&get, &frame, &I::I32Sub, &set, &I::End].into_iter().for_each(&mut write);
        self.code.function(&function);
        Ok(())
    }

    /// The type of a block that has the results of this type of function.
    fn block_of(&mut self, function: u32) -> BlockType {
        let Some(signature) = self.signatures.get(function as usize) else {
            return BlockType::Empty;
        };
        let encoder = &mut RoundtripReencoder;
        let results: Vec<ValType> =
            signature.results().iter().filter_map(|of| encoder.val_type(*of).ok()).collect();
        match results.as_slice() {
            [] => BlockType::Empty,
            [one] => BlockType::Result(*one),
            _ => {
                let next = self.types.len();
                let types = &mut self.types;
                BlockType::FunctionType(*self.blocks.entry(function).or_insert_with(|| {
                    types.ty().function([], results);
                    next
                }))
            }
        }
    }

    fn assemble(mut self) -> Vec<u8> {
        let counter = self.counter();
        let ty = GlobalType { val_type: ValType::I32, mutable: true, shared: false };
        self.globals.global(ty, &ConstExpr::i32_const(0));
        self.exports.export(DEPTH, ExportKind::Global, counter);
        let mut module = Module::new();
        module.section(&self.types).section(&self.imports).section(&self.functions);
        module
            .section(&self.tables)
            .section(&self.memories)
            .section(&self.globals)
            .section(&self.exports);
        module.section(&self.elements);
        if let Some(count) = self.data_count {
            module.section(&DataCountSection { count });
        }
        module.section(&self.code).section(&self.data);
        module.finish()
    }
}
