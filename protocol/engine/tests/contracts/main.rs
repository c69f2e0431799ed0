//! Tests of contracts: which modules are accepted, what each function of the host interface does
//! with any input, what stops a call, and that results do not depend on the settings of the engine.

#[path = "../../../tests/common/mod.rs"]
mod common;

mod blocks;
mod books;
#[path = "../../../tests/common/cash.rs"]
mod cash;
#[path = "../../../tests/common/clearing.rs"]
mod clearing;
mod compiling;
mod consent;
mod depth;
mod host;
mod keyed;
mod lifecycle;
mod modules;
mod support;
