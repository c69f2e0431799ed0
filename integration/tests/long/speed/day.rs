//! Performance targets of a settlement day. Without `TEST_SPEED_TARGETS`, days are a tenth as long, and half of each ratio
//! is enough.

use crate::bench::{figure, figures_of};

fn is_strict() -> bool {
    std::env::var_os("TEST_SPEED_TARGETS").is_some()
}

/// Returns trades a second.
fn day(trades: usize, flags: &str) -> f64 {
    let trades = if is_strict() { trades } else { trades / 10 };
    let flags = format!("--day --keys ed25519 --trades {trades} {flags}");
    let figures = figures_of(&flags, &Vec::from_iter(flags.split_whitespace()));
    assert!(figure(&figures, "peak_memory_mib") < 500.0, "{figures}");
    figure(&figures, "trades_per_s")
}

fn check(what: &str, ratio: f64, target: f64) {
    println!("{what}: {ratio:.2}");
    assert!(ratio >= if is_strict() { target } else { target / 2.0 }, "{what}: {ratio:.2}");
}

#[test]
fn private_day_keeps_most_of_the_public_rate() {
    check("private to public", day(20_000, "--private") / day(20_000, ""), 0.6);
}

#[test]
fn day_of_200_000_trades_keeps_its_rate_in_500_mib() {
    for flags in ["", "--private"] {
        check(&format!("a long day to a usual one {flags}"), day(200_000, flags) / day(20_000, flags), 0.8);
    }
}

#[test]
fn day_of_seven_firms_settles_in_500_mib() {
    day(20_000, "--firms 7");
    day(20_000, "--firms 7 --private");
}
