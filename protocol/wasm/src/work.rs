//! The work to compile a function, computed from its code.
//!
//! For most code, the time of the compiler is proportional to the number of instructions, some of
//! which take much longer than others. It can grow faster than the code in functions made for it:
//! with many variables over many blocks, or with locals that differ wherever paths meet. So the
//! work is added up, in units of about a microsecond, and a module has a limit:
//! [`minidlt_core::limits::contracts::MAX_WORK`]. It also limits the native code, which a node
//! keeps in memory: [`NATIVE_BYTES`]. `protocol/engine/tests/contracts/compiling.rs` compares it
//! with the compiler, for the most expensive code that was found.

use wasmparser::Operator;

use super::{paths::JoinPoint, signature::Signature};

/// Most bytes of native code for a unit of work, besides the module's own bytes and what every
/// module takes.
pub const NATIVE_BYTES: u64 = 2;
/// The work for each segment of a module.
pub const SEGMENT: u64 = 200;
/// The work for each function, and for each parameter and result, also of the functions that it
/// calls.
const FUNCTION: u64 = 300;
const PASSED_VALUE: u64 = 5;

pub struct Work {
    sum: u64,
    /// Approximate number of basic blocks. A memory access adds some, because a branch checks its
    /// address.
    blocks: u64,
    /// Locals, and results of blocks, which the compiler treats in the same way.
    variables: u64,
    highest: u64,
    /// The places where paths with different values meet, and the number of values that are passed
    /// there.
    meetings: u64,
    handed: u64,
}

impl Work {
    /// `locals` includes the parameters.
    pub fn new(locals: u32, own: Signature) -> Self {
        let sum = FUNCTION + passed(own);
        Self { sum, blocks: 1, variables: locals.into(), highest: 0, meetings: 0, handed: 0 }
    }

    /// Counts an instruction. `height` is the number of operands after it.
    pub fn add(
        &mut self,
        operator: &Operator<'_>,
        height: u32,
        called: &impl Fn(u32) -> Signature,
        typed: &impl Fn(u32) -> Signature,
    ) {
        let (work, blocks) = match operator {
            Operator::Call { function_index } => (20 + passed(called(*function_index)), 0),
            Operator::CallIndirect { type_index, .. } => (150 + passed(typed(*type_index)), 8),
            Operator::BrTable { targets } => (20 + 2 * u64::from(targets.len()), 1),
            other => weight(other),
        };
        self.sum += work;
        self.blocks += blocks;
        self.highest = self.highest.max(height.into());
    }

    /// Counts a place where paths meet. At the beginning of a loop, the compiler does not know yet
    /// which locals will differ. So it assumes all that are used, and then removes the others one
    /// by one.
    pub fn meet(&mut self, meeting: &JoinPoint) {
        let JoinPoint { is_loop, paths, values, touched, operands } = *meeting;
        self.variables += operands;
        self.meetings += u64::from(values > 0);
        self.handed += values * (1 + paths);
        self.sum += if is_loop { touched + touched * touched / 1_024 } else { 0 };
    }

    pub fn sum(&self) -> u64 {
        // For each variable, the compiler notes its value in each block. This also takes memory.
        let noted = self.blocks * (self.variables + self.highest) / 16;
        // The compiler tries to keep passed values in the same place, and gives up if they are
        // passed too often.
        let joined = self.handed * (1 + self.meetings.min(200) / 8);
        self.sum + noted + joined + self.blocks * self.blocks / 512
    }
}

fn passed(Signature { params, results, .. }: Signature) -> u64 {
    PASSED_VALUE * (params + results) as u64
}

/// For all other instructions: the work, and the number of basic blocks.
fn weight(operator: &Operator<'_>) -> (u64, u64) {
    use Operator as O;
    match operator {
        O::Loop { .. } => (40, 4),
        O::If { .. } => (20, 3),
        O::BrIf { .. } => (20, 1),
        O::Block { .. } => (5, 1),
        O::I32Load { .. }
        | O::I64Load { .. }
        | O::F32Load { .. }
        | O::F64Load { .. }
        | O::I32Load8S { .. }
        | O::I32Load8U { .. }
        | O::I32Load16S { .. }
        | O::I32Load16U { .. }
        | O::I64Load8S { .. }
        | O::I64Load8U { .. }
        | O::I64Load16S { .. }
        | O::I64Load16U { .. }
        | O::I64Load32S { .. }
        | O::I64Load32U { .. }
        | O::I32Store { .. }
        | O::I64Store { .. }
        | O::F32Store { .. }
        | O::F64Store { .. }
        | O::I32Store8 { .. }
        | O::I32Store16 { .. }
        | O::I64Store8 { .. }
        | O::I64Store16 { .. }
        | O::I64Store32 { .. } => (30, 2),
        O::I32DivS
        | O::I32DivU
        | O::I32RemS
        | O::I32RemU
        | O::I64DivS
        | O::I64DivU
        | O::I64RemS
        | O::I64RemU
        | O::I32TruncF32S
        | O::I32TruncF32U
        | O::I32TruncF64S
        | O::I32TruncF64U
        | O::I64TruncF32S
        | O::I64TruncF32U
        | O::I64TruncF64S
        | O::I64TruncF64U => (80, 4),
        O::MemoryCopy { .. } | O::MemoryFill { .. } | O::MemoryInit { .. } => (150, 6),
        O::I32TruncSatF32S
        | O::I32TruncSatF32U
        | O::I32TruncSatF64S
        | O::I32TruncSatF64U
        | O::I64TruncSatF32S
        | O::I64TruncSatF32U
        | O::I64TruncSatF64S
        | O::I64TruncSatF64U => (60, 0),
        O::F32Min | O::F32Max | O::F64Min | O::F64Max => (45, 0),
        // Each of these checks whether its result is a NaN.
        O::F32Add
        | O::F32Sub
        | O::F32Mul
        | O::F32Div
        | O::F32Sqrt
        | O::F32Ceil
        | O::F32Floor
        | O::F32Trunc
        | O::F32Nearest
        | O::F64Add
        | O::F64Sub
        | O::F64Mul
        | O::F64Div
        | O::F64Sqrt
        | O::F64Ceil
        | O::F64Floor
        | O::F64Trunc
        | O::F64Nearest
        | O::F32DemoteF64
        | O::F64PromoteF32
        | O::F32ConvertI64U
        | O::F64ConvertI64U
        | O::MemoryGrow { .. } => (30, 0),
        O::F32Neg | O::F32Abs | O::F32Copysign | O::F64Neg | O::F64Abs | O::F64Copysign => (15, 0),
        O::Nop | O::End | O::Drop | O::LocalGet { .. } | O::I32Const { .. } => (1, 0),
        _ => (5, 0),
    }
}
