//! All about contracts in one place: their rules, the checks of their modules, their limits, and
//! the engine.

pub use minidlt_core::limits::contracts::*;
pub use minidlt_engine::*;
pub use minidlt_rules::{
    contract::*,
    result::{CallOutput, Event},
};
pub use minidlt_wasm::*;
