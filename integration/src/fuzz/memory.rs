//! Limits the memory that decoding uses. A decoder must not reserve memory for a length that the
//! input only claims.

use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::Cell,
};

/// Most bytes of memory for each byte of input. A CBOR item of one byte becomes a value of about 50
/// bytes, in a list that is copied when it grows.
const PER_BYTE: usize = 128;
/// Memory that is allowed for any input, however short. Most of it is for the buffers of the YAML
/// parser.
const AT_LEAST: usize = 256 << 10;

thread_local! {
    static LIVE: Cell<usize> = const { Cell::new(0) };
    static ALLOCATIONS: Cell<u64> = const { Cell::new(0) };
    static PEAK: Cell<usize> = const { Cell::new(0) };
}

/// The system's allocator, with a count of the memory that each thread holds. [`bounded`] measures
/// only in programs that set it as their global allocator.
pub struct CountingAllocator;

/// How often this thread has allocated or reallocated.
pub fn allocations() -> u64 {
    ALLOCATIONS.get()
}

fn taken(bytes: usize) {
    ALLOCATIONS.set(ALLOCATIONS.get() + 1);
    let live = LIVE.get().saturating_add(bytes);
    LIVE.set(live);
    PEAK.set(PEAK.get().max(live));
}

fn given_back(bytes: usize) {
    LIVE.set(LIVE.get().saturating_sub(bytes));
}

// SAFETY: every call goes to the system's allocator. Counting does not allocate.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        taken(layout.size());
        // SAFETY: the caller keeps the contract of `alloc`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        given_back(layout.size());
        // SAFETY: as above.
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // Counts the old and the new memory at once, since they exist together if the content has
        // to be copied.
        taken(size);
        given_back(layout.size());
        // SAFETY: as above.
        unsafe { System.realloc(pointer, layout, size) }
    }
}

/// Runs `work` on an input of this size. Panics if it uses more memory than such an input may.
pub fn bounded<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    let before = LIVE.get();
    PEAK.set(before);
    let result = work();
    let took = PEAK.get().saturating_sub(before);
    let bound = AT_LEAST + PER_BYTE * bytes;
    assert!(took <= bound, "{bytes} bytes of input took {took} bytes of memory, more than {bound}");
    result
}
