//! Why calls are stopped. The texts are the same on every node, because results are certified.

use minidlt_core::{limits::contracts::MAX_KEY_BYTES, types::Name};
use minidlt_state::StateError;
use minidlt_wasm::INTERFACE;
use thiserror::Error;

use crate::detail::coded;

/// Why a call was stopped.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Stop {
    Failed(String),
    OutOfFuel,
    /// Stopped by the module's own counter. `by_count` is false if the native stack ended, which
    /// should not happen. The text is the same in both cases.
    TooDeep {
        by_count: bool,
    },
    Memory {
        pages: u64,
        needed: u64,
    },
    OutOfBounds,
    Key,
    EmptyValue,
    EventName,
    NotText {
        what: &'static str,
    },
    TooLong {
        what: &'static str,
        limit: usize,
    },
    TooMany {
        what: &'static str,
        limit: usize,
    },
    Query,
    Trap(&'static str),
    NoFunction(Name),
    NotCompiled,
    /// An error of this node, not of the contract. The result of the call is unknown.
    Unreadable(StateError),
}

coded! { Stop:
    Failed(message) => "contract-failed", "{message}";
    OutOfFuel => "out-of-fuel", "its fuel is used up";
    TooDeep {} => "too-deep", "its calls nest too deep";
    Memory { pages, needed } => "memory-needs-fuel",
        "{pages} pages of memory to begin with need more fuel declared: {needed}";
    OutOfBounds => "out-of-bounds", "a pointer or length that it gave is not within its memory";
    Key => "bad-state-key",
        "a key that it gave is not 1 to {limit} visible ASCII characters", limit = MAX_KEY_BYTES;
    EmptyValue => "empty-value",
        "an empty value, which could not be proven; delete the key instead";
    EventName => "bad-event-name",
        "an event's name that is none: letters, digits, '.', '_' or '-', a letter or digit first";
    NotText { what } => "not-text", "{what} that is not UTF-8";
    TooLong { what, limit } => "too-long", "{what} of more than {limit} bytes";
    TooMany { what, limit } => "call-limit", "more than {limit} {what}";
    Query => "query-writes", "a query writes nothing and emits no events";
    Trap(what) => "trap", "it trapped: {what}";
    NoFunction(function) => "no-function", "it offers no function '{function}'";
    NotCompiled => "not-compiled", "its module cannot be compiled";
    Unreadable(reason) => "unreadable", "{reason}", reason = format!("{INTERFACE}: {reason}");
}
