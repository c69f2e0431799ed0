//! Aims for speed, memory and disk usage. These depend on the machine and its load, so a miss fails
//! no test.

// Each test program uses only a part.
#![allow(dead_code)]

use std::time::Duration;

/// The value that a measured figure should have.
#[derive(Debug, Clone, Copy)]
pub enum Aim {
    AtLeast(f64),
    AtMost(f64),
}

impl Aim {
    /// Prints a line such as `AIM missed: restart, ms: 2400.00 (at most 2000)`.
    pub fn report(self, name: &str, figure: f64) {
        let is_met = match self {
            Self::AtLeast(least) => figure >= least,
            Self::AtMost(most) => figure <= most,
        };
        let aim = match self {
            Self::AtLeast(least) => format!("at least {least}"),
            Self::AtMost(most) => format!("at most {most}"),
        };
        let verdict = if is_met { "met" } else { "missed" };
        println!("AIM {verdict}: {name}: {figure:.2} ({aim})");
    }
}

/// Reports a time that should be at most `aim`.
pub fn report_time(name: &str, took: Duration, aim: Duration) {
    let millis = |time: Duration| time.as_micros() as f64 / 1_000.0;
    Aim::AtMost(millis(aim)).report(&format!("{name}, ms"), millis(took));
}
