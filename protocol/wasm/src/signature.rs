//! What matters of a function's type.

use wasmparser::{FuncType, ValType};

/// The number of parameters and results of a function, and whether some of them are floating-point
/// numbers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Signature {
    pub params: usize,
    pub results: usize,
    pub has_floats: bool,
}

impl Signature {
    pub fn of(of: &FuncType) -> Self {
        let has_floats = of.params().iter().chain(of.results()).copied().any(is_float);
        Self { params: of.params().len(), results: of.results().len(), has_floats }
    }
}

pub fn is_float(of: ValType) -> bool {
    matches!(of, ValType::F32 | ValType::F64)
}
