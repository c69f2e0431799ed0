//! The rules of blocks. Tests every refusal, and the rules with random input.

#[path = "../../../tests/common/mod.rs"]
mod common;

mod blocks;
mod evidence;
mod governance;
mod private;
mod record_types;
mod roles;
mod transactions;
