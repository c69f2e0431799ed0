//! The actors that bring transactions into blocks, each with a real ledger.

#[path = "../../../protocol/tests/common/cash.rs"]
mod cash;
mod mempool;
mod reporter;
mod store;
#[path = "../../storage/tests/storage/support.rs"]
mod support;
mod sync;
