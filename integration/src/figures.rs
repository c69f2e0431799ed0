//! Measured values of a test run. They are printed, and appended to the file that `TEST_FIGURES`
//! names. `faults.sh` makes its table from that file. A figure with an [`Aim`] is only printed,
//! beside that aim.

#[path = "../../protocol/tests/common/aim.rs"]
mod aim;

use std::{fmt::Display, fs::File, io::Write, time::Duration};

pub use aim::{Aim, report_time};

/// Reports a number. `faults.sh` adds up the numbers of the same name.
pub fn count(name: &str, number: impl Display) {
    println!("{name} {number}");
    if let Some(path) = std::env::var_os("TEST_FIGURES") {
        let file = File::options().create(true).append(true).open(&path);
        // A single write, so that lines of parallel tests do not mix.
        let written =
            file.and_then(|mut file| file.write_all(format!("{name} {number}\n").as_bytes()));
        written.unwrap_or_else(|error| panic!("TEST_FIGURES {}: {error}", path.display()));
    }
}

/// Reports one of several measured times.
pub fn time(name: &str, took: Duration) {
    count(&format!("{name}_ms"), took.as_millis());
}

/// Reads from an environment variable how much a test does. The long run sets it higher than the
/// default.
pub fn knob(name: &str, ordinary: u64) -> u64 {
    let Ok(text) = std::env::var(name) else { return ordinary };
    text.parse().unwrap_or_else(|error| panic!("{name}={text}: {error}"))
}

/// Whether tests run at their full size.
pub fn is_long() -> bool {
    std::env::var_os("TEST_LONG").is_some()
}

/// Chooses the size of a test: `long` if `TEST_LONG` is set.
pub fn size(everyday: usize, long: usize) -> usize {
    if is_long() { long } else { everyday }
}
