//! The limits of contracts, which are the same on every node. `protocol/engine/README.md` lists
//! them for authors.

use super::{MAX_BULK_TRANSACTION_BYTES, MAX_TRANSACTION_BYTES};

/// Largest module, in bytes.
pub const MAX_MODULE_BYTES: usize = 512 << 10;
/// Most contracts of a network.
pub const MAX_CONTRACTS: usize = 256;
/// Most bytes of modules of all contracts that are more than proposed. So a node can keep these
/// modules compiled.
pub const MAX_MODULES_BYTES: u64 = 8 << 20;
/// Most contracts of one organisation, so that it cannot use up those of the network.
pub const MAX_CONTRACTS_PER_ORGANISATION: usize = 64;
/// Most bytes of their modules.
pub const MAX_MODULES_BYTES_PER_ORGANISATION: u64 = 2 << 20;
/// Most bytes of new modules in one block.
pub const MAX_MODULE_BYTES_PER_BLOCK: u64 = 1 << 20;

/// Most functions of a module.
pub const MAX_FUNCTIONS: u32 = 10_000;
/// Most types of a module.
pub const MAX_TYPES: u32 = 2_000;
/// Most globals of a module.
pub const MAX_GLOBALS: u32 = 1_000;
/// Most segments of a module.
pub const MAX_SEGMENTS: u32 = 2_000;
/// Most elements of a module's table.
pub const MAX_TABLE_ELEMENTS: u64 = 10_000;
/// Most functions of a module that users can call.
pub const MAX_CALLABLE: usize = 64;
/// Most bytes of code in one function. This limits the time to compile it, and its frame.
pub const MAX_BODY_BYTES: usize = 64 << 10;
/// Most locals of a function.
pub const MAX_LOCALS: u32 = 1_000;
/// Most parameters of a function.
pub const MAX_PARAMETERS: usize = 32;
/// Most results of a function.
pub const MAX_RESULTS: usize = 16;
/// Most operands that a function has on its stack at the same time.
pub const MAX_OPERANDS: u32 = 10_000;

/// Most targets of one `br_table`. The compiler's own limit is higher.
pub const MAX_BRANCHES: u32 = 10_000;
/// Deepest nesting of loops. For each loop, the compiler looks at all loops around it.
pub const MAX_LOOPS: u32 = 100;
/// Most work to compile one module, in the units of the crate `minidlt-wasm`.
pub const MAX_WORK: u64 = 3_000_000;
/// The same for all modules that a block brings or approves.
pub const MAX_WORK_PER_BLOCK: u64 = 2 * MAX_WORK;
/// The same for all contracts that are more than proposed.
pub const MAX_MODULES_WORK: u64 = 16 * MAX_WORK;
/// The same for those that one organisation deployed.
pub const MAX_MODULES_WORK_PER_ORGANISATION: u64 = 4 * MAX_WORK;

/// Most memory of a call, in pages of [`PAGE_BYTES`].
pub const MAX_PAGES: u64 = 256;
/// The fuel that must be declared for each page. Fresh memory takes time.
pub const FUEL_PER_PAGE: u64 = 4_000;
pub const PAGE_BYTES: u64 = 64 << 10;

/// Deepest nesting of calls, as the sum of their frames in bytes. See `depth` in the crate
/// `minidlt-wasm`.
pub const MAX_DEPTH_BYTES: u32 = 512 << 10;

/// Most fuel that one transaction may declare.
pub const MAX_FUEL: u64 = 100_000_000;
/// Most fuel of all transactions of a block together.
pub const MAX_FUEL_PER_BLOCK: u64 = 500_000_000;
/// The fuel that a client declares if the user does not.
pub const DEFAULT_FUEL: u64 = 1_000_000;
/// The fuel that a migration may use. A block counts all of it.
pub const MIGRATION_FUEL: u64 = MAX_FUEL;

/// Most bytes of the arguments as JSON text.
pub const MAX_ARGUMENTS_BYTES: usize = 48 << 10;
/// Longest key in the state of a contract.
pub const MAX_KEY_BYTES: usize = 128;
/// Largest value in the state of a contract.
pub const MAX_VALUE_BYTES: usize = 64 << 10;
/// Most keys that one transaction may write.
pub const MAX_WRITES: usize = 1_000;
/// Most bytes of these keys and their values.
pub const MAX_WRITTEN_BYTES: usize = 1 << 20;
/// Most entries in one result of `range`.
pub const MAX_RANGE: u32 = 1_000;
/// Most events of a transaction.
pub const MAX_EVENTS: usize = 16;
/// Most bytes of the data of one event.
pub const MAX_EVENT_BYTES: usize = 4 << 10;
/// Most bytes of a result.
pub const MAX_OUTPUT_BYTES: usize = 32 << 10;
/// Most records that one transaction may read.
pub const MAX_RECORD_LOOKS: usize = 16;

/// Fuel to start a call, and one more for each [`MODULE_BYTES_PER_FUEL`] of the module.
pub const FUEL_PER_START: u64 = 2_000;
pub const MODULE_BYTES_PER_FUEL: u64 = 16;
/// Fuel to call a host function, and one more for each [`BYTES_PER_FUEL`] that it returns.
pub const FUEL_PER_HOST_CALL: u64 = 200;
pub const BYTES_PER_FUEL: u64 = 4;
/// Fuel to read the state, and [`FUEL_PER_RANGE_KEY`] for each key that `range` visits.
pub const FUEL_PER_GET: u64 = 2_000;
pub const FUEL_PER_RANGE_KEY: u64 = 1_000;
/// Fuel to find a record's transaction, and [`FUEL_PER_RECORD_BYTE`] for each byte of it, which is
/// parsed and written as text. This can take half a microsecond a byte if the records consist of
/// small objects. So the largest transactions cannot be read.
pub const FUEL_PER_RECORD: u64 = 100_000;
pub const FUEL_PER_RECORD_BYTE: u64 = 100;
/// Fuel to find a record by its key. Each byte of its content costs [`FUEL_PER_RECORD_BYTE`], and
/// each record that it names [`FUEL_PER_LINK`].
pub const FUEL_PER_KEYED_RECORD: u64 = 20_000;
pub const FUEL_PER_LINK: u64 = 1_000;
/// Fuel to read a balance.
pub const FUEL_PER_BALANCE: u64 = 20_000;
/// Fuel for a write, and [`FUEL_PER_KEPT_BYTE`] for each byte that the ledger keeps for ever.
pub const FUEL_PER_WRITE: u64 = 20_000;
pub const FUEL_PER_KEPT_BYTE: u64 = 100;

const _: () = {
    assert!(
        MAX_MODULE_BYTES + MAX_TRANSACTION_BYTES <= MAX_BULK_TRANSACTION_BYTES,
        "a deploy fits a transaction"
    );
    assert!(MAX_MODULE_BYTES as u64 <= MAX_MODULE_BYTES_PER_BLOCK, "any module fits a block");
    assert!(MAX_WORK <= MAX_WORK_PER_BLOCK, "any module can be compiled for a block");
    assert!(
        MAX_FUEL <= MAX_FUEL_PER_BLOCK && MIGRATION_FUEL <= MAX_FUEL_PER_BLOCK,
        "any transaction fits a block"
    );
    assert!(MAX_ARGUMENTS_BYTES < MAX_TRANSACTION_BYTES);
};
