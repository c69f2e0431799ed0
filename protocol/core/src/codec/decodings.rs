//! Counts what each thread decodes, so that tests can bound repeated work.

use std::cell::Cell;

use super::major;

thread_local! {
    static CONTENTS: Cell<u64> = const { Cell::new(0) };
    static BYTES: Cell<u64> = const { Cell::new(0) };
}

/// How many objects this thread has decoded into JSON values. Single fields and reading in place do
/// not count.
pub fn contents() -> u64 {
    CONTENTS.get()
}

/// How many bytes this thread has decoded, into values of any type.
pub fn bytes() -> u64 {
    BYTES.get()
}

pub(super) fn add_if_content(scanned: &[u8]) {
    if scanned.first().is_some_and(|head| head >> 5 == major::MAP) {
        CONTENTS.set(CONTENTS.get().wrapping_add(1));
    }
}

pub(super) fn add_bytes(count: usize) {
    BYTES.set(BYTES.get().wrapping_add(count as u64));
}
