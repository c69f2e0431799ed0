//! The frame of a function: an upper bound for what a call of it takes of the native stack,
//! computed from its code.
//!
//! The computed frame must not be smaller than the native one, whatever the settings of the
//! compiler are. Then the native frames of nested calls take at most `MAX_DEPTH_BYTES`. The
//! function that is about to trap may take as much again, because no larger frame is accepted. The
//! native stack has room for both (`STACK_BYTES` of the engine).
//!
//! A function keeps values on the stack, of 8 bytes each, or 16 if it uses floating-point numbers.
//! These are locals, operands, results of instructions that are computed early or kept for later,
//! and the values that are created where paths meet ([`super::paths`]). The compiler need not reuse
//! a place when its value is no longer needed, so the frame counts all of them. `BASE_BYTES` covers
//! what every function needs. The weight of a call instruction covers what a call needs.

use wasmparser::{Operator, ValType};

use super::{
    paths::JoinPoint,
    signature::{Signature, is_float},
};

/// What every frame has: the return address, saved registers, alignment.
const BASE_BYTES: u64 = 160;
const VALUE_BYTES: u64 = 8;
/// The compiler uses the size of a vector for each floating-point number.
const FLOAT_BYTES: u64 = 16;

/// The frame of a function, as far as its code was read.
pub struct Frame {
    fixed: u64,
    highest: u64,
    computed: u64,
    has_floats: bool,
}

impl Frame {
    /// `locals` includes the parameters.
    pub fn new(locals: u32, own: Signature) -> Self {
        let fixed = u64::from(locals) + own.results as u64;
        Self { fixed, highest: 0, computed: 0, has_floats: own.has_floats }
    }

    /// Notes the type of a local or an operand.
    pub fn see(&mut self, of: ValType) {
        self.has_floats |= is_float(of);
    }

    /// Counts an instruction. `height` is the number of operands after it.
    pub fn add(
        &mut self,
        operator: &Operator<'_>,
        height: u32,
        called: &impl Fn(u32) -> Signature,
        typed: &impl Fn(u32) -> Signature,
    ) {
        self.highest = self.highest.max(height.into());
        let (own, called) = match operator {
            Operator::Call { function_index } => (2, called(*function_index)),
            Operator::CallIndirect { type_index, .. } => (4, typed(*type_index)),
            other => (weight(other), Signature::default()),
        };
        self.computed += own + (called.params + called.results) as u64;
        self.has_floats |= called.has_floats;
    }

    /// Counts the values that are created where paths meet.
    pub fn meet(&mut self, meeting: &JoinPoint) {
        self.computed += meeting.values;
    }

    pub fn bytes(&self) -> u64 {
        let value = if self.has_floats { FLOAT_BYTES } else { VALUE_BYTES };
        BASE_BYTES + value * (self.fixed + self.highest + self.computed)
    }
}

/// How many values an instruction may add to the frame: its result, intermediate values that others
/// may share, or one value for each path that meets another.
fn weight(operator: &Operator<'_>) -> u64 {
    use Operator as O;
    match operator {
        O::Nop
        | O::Unreachable
        | O::End
        | O::Else
        | O::Return
        | O::Drop
        | O::Br { .. }
        | O::LocalGet { .. }
        | O::I32Const { .. }
        | O::I64Const { .. } => 0,
        O::Block { .. } | O::Loop { .. } | O::If { .. } | O::BrTable { .. } => 2,
        // The address, its base, and its bound if the compiler checks it by instructions.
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
        | O::I64Store32 { .. } => 4,
        O::MemoryCopy { .. }
        | O::MemoryFill { .. }
        | O::MemoryInit { .. }
        | O::MemoryGrow { .. } => 6,
        // For floating-point numbers, this includes the conversion of NaNs to one form.
        _ => 2,
    }
}
