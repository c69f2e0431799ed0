//! Measures the compiler. Of each kind of expensive code, about as much is compiled as is accepted.

use std::{fs, time::Duration};

use minidlt_protocol::contract::{MAX_MODULE_BYTES, MAX_WORK, accept};

use crate::compiling::{SHAPES, Shape, compile, module};

/// Many times what the worst module takes on an idle core.
const LONGEST: Duration = Duration::from_secs(40);
const MOST_MEMORY_MIB: u64 = 2_048;

/// The largest accepted module. Each further function adds the same amount of work and bytes.
fn most(shape: Shape, size: usize) -> Vec<u8> {
    let [(first, bytes), (second, more)] = [1, 2].map(|count| {
        let module = module(shape, size, count);
        (accept(&module).map(|accepted| accepted.work), module.len())
    });
    let first = first.unwrap_or_else(|refused| panic!("one is too many: {refused}"));
    let further = second.map_or(0, |second| {
        let work = (MAX_WORK - first) / (second - first);
        work.min(((MAX_MODULE_BYTES - bytes) / (more - bytes)) as u64)
    });
    module(shape, size, 1 + further as usize)
}

/// The CPU time of this thread. Other load does not change it.
fn cpu_time() -> Duration {
    let line = fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    Duration::from_nanos(
        line.split(' ').next().and_then(|time| time.parse().ok()).unwrap_or_default(),
    )
}

/// The peak memory of this process since the last call. Other tests in the process count, too.
fn peak_mib() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let peak = line
        .and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok())
        .unwrap_or_default();
    fs::write("/proc/self/clear_refs", "5").expect("the peak is forgotten");
    peak >> 10
}

#[test]
fn cost_of_compiling_the_most_expensive_modules_is_limited() {
    for (what, size, shape) in SHAPES {
        let module = most(*shape, *size);
        peak_mib();
        let before = peak_mib();
        let started = cpu_time();
        compile(what, &module);
        let took = cpu_time() - started;
        let peak = peak_mib().saturating_sub(before);
        println!("  {took:.2?}, {peak} MiB");
        assert!(took < LONGEST && peak < MOST_MEMORY_MIB, "{what}");
    }
}
