#![no_main]

use minidlt_integration::fuzz::{memory::CountingAllocator, run};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| run("mapping", bytes));
