//! The fuzz targets: one function for each decoder. It panics if the decoder breaks a rule.
//!
//! libFuzzer (`integration/fuzz`) calls them and selects inputs by code coverage. An ordinary test
//! (`tests/fuzz_corpus.rs`) calls them with the same corpus and with mutations of it.
//!
//! Random bytes almost never have a valid signature. So in most targets the first byte selects a
//! *mode*. In some modes, the other bytes are the signed part, and the target signs them with the
//! keys of members before it calls the code under test.
//!
//! | target | input | rules, besides "no panic" |
//! |---|---|---|
//! | `codec` | any CBOR; a CBOR sequence | JSON is the same after encoding and decoding; a sequence is split at the ends of its items |
//! | `message` | a frame; a content, in a signed message; a content with valid inner signatures; a consensus message with valid signatures | an accepted frame is exactly what its sender would sign; a signed message is refused only because of its content; a verified certificate has enough signatures, of distinct validators |
//! | `transaction` | an encoded transaction; a body, signed by a user | a verified transaction is exactly what its author would sign; its id is the hash of its body |
//! | `block` | a block; a certified block with valid roots and certificate | a block has only one encoding; an accepted block follows the head and is within the limits |
//! | `receipt` | the text of a receipt; a receipt whose headers are certified again; the text of a disclosure | each has only one text form; a valid receipt contains a transaction that its author signed |
//! | `state_proof` | the text of a state proof; a state proof whose header is certified again; only an ICS-23 proof | a state proof has only one text form; a value that is proven is the value in the state |
//! | `genesis` | a genesis file | a valid genesis has validators, a state and an id, and is the same after encoding and decoding |
//! | `settings` | a network file, a node's or a user's configuration file | an error is reported in one line |
//! | `json` | the body of a request to prepare a transaction | an accepted text is JSON for any parser, and is the same after writing and reading |
//! | `table` | a file of records: a table, JSON, or JSON lines | reading it twice gives the same records |
//! | `mapping` | a mapping and a document | reading it twice gives the same; a refusal names the file; no entry without `CRDT` is positive |
//! | `cel` | the rule of a check, a schema and a record | the result is the same with just the fuel used, and throughout its stable time; a failure is short |
//! | `core` | events at one height: votes, proposals, timeouts, crashes | the node never equivocates; a decision has a quorum and survives a crash |
//!
//! [`memory::bounded`] limits the memory for decoding to a multiple of the input's size.

mod block;
mod cel;
mod codec;
mod core;
mod fixture;
mod genesis;
mod json;
mod mapping;
pub mod memory;
mod message;
mod mutate;
#[path = "../../../protocol/tests/common/mod.rs"]
mod network;
mod receipt;
mod seeds;
mod settings;
mod state_proof;
mod table;
mod transaction;

pub use mutate::mutate;

/// A decoder with its fuzz function.
pub struct Target {
    pub name: &'static str,
    pub run: fn(&[u8]),
    /// Valid encodings to start from. They are made from the pinned vectors, so they follow each
    /// change of a format.
    pub seeds: fn() -> Vec<Vec<u8>>,
}

pub const TARGETS: [Target; 13] = [
    Target { name: "codec", run: codec::run, seeds: seeds::codec },
    Target { name: "message", run: message::run, seeds: seeds::message },
    Target { name: "transaction", run: transaction::run, seeds: seeds::transaction },
    Target { name: "block", run: block::run, seeds: seeds::block },
    Target { name: "receipt", run: receipt::run, seeds: seeds::receipt },
    Target { name: "state_proof", run: state_proof::run, seeds: seeds::state_proof },
    Target { name: "genesis", run: genesis::run, seeds: seeds::genesis },
    Target { name: "settings", run: settings::run, seeds: seeds::settings },
    Target { name: "json", run: json::run, seeds: seeds::json },
    Target { name: "table", run: table::run, seeds: seeds::table },
    Target { name: "mapping", run: mapping::run, seeds: mapping::seeds },
    Target { name: "cel", run: cel::run, seeds: cel::seeds },
    Target { name: "core", run: core::run, seeds: seeds::core },
];

/// Runs the target of this name. Each libFuzzer program has the name of its target.
pub fn run(name: &str, bytes: &[u8]) {
    let target = TARGETS.iter().find(|target| target.name == name).expect("a target's name");
    (target.run)(bytes);
}
