//! The host interface: the functions that a module may import, with their types.
//! `protocol/engine/README.md` describes what each of them does.

use minidlt_core::types::RulesVersion;
use wasmparser::ValType;

/// The only module name that contracts import from.
pub const INTERFACE: &str = "minidlt_v1";

const I32: ValType = ValType::I32;
const I64: ValType = ValType::I64;

type Types = &'static [ValType];

const KEYED_RECORD: &str = "keyed_record";
const BALANCE: &str = "balance";

const FUNCTIONS: &[(&str, Types, Types)] = &[
    ("input", &[I32, I32], &[I32]),
    ("output", &[I32, I32], &[]),
    ("get", &[I32, I32, I32, I32], &[I32]),
    ("put", &[I32, I32, I32, I32], &[]),
    ("delete", &[I32, I32], &[]),
    ("range", &[I32, I32, I32, I32, I32, I32, I32], &[I32]),
    ("record", &[I32, I32, I32], &[I32]),
    (KEYED_RECORD, &[I32; 8], &[I32]),
    (BALANCE, &[I32; 8], &[I32]),
    ("caller", &[I32, I32], &[I32]),
    ("transaction", &[I32], &[]),
    ("height", &[], &[I64]),
    ("time", &[], &[I64]),
    ("emit", &[I32, I32, I32, I32], &[]),
    ("fail", &[I32, I32], &[]),
];

/// Limit: most imports of a module. It may import the same function more than once.
pub const MAX_IMPORTS: u64 = 64;

/// The first version of the rules that has a function of the interface.
pub fn since(name: &str) -> RulesVersion {
    match name {
        KEYED_RECORD => RulesVersion::first_with(RulesVersion::lets_contracts_read_keyed_records),
        BALANCE => RulesVersion::first_with(RulesVersion::lets_contracts_read_balances),
        _ => RulesVersion::default(),
    }
}

/// The parameters and results of a function of the interface.
pub fn signature(name: &str) -> Option<(&'static [ValType], &'static [ValType])> {
    FUNCTIONS
        .iter()
        .find(|(known, ..)| *known == name)
        .map(|(_, params, results)| (*params, *results))
}
