//! Performance targets of a settlement day. Without `TEST_LONG`, days are a tenth as long.

use minidlt_integration::figures::{Aim, size};

use crate::bench::{figure, figures_of};

/// Returns trades a second.
fn day(trades: usize, flags: &str) -> f64 {
    let trades = size(trades / 10, trades);
    let flags = format!("--day --keys ed25519 --trades {trades} {flags}");
    let figures = figures_of(&flags, &flags.split_whitespace().collect::<Vec<_>>());
    Aim::AtMost(500.0).report(
        &format!("peak memory of {}, MiB", flags.trim_end()),
        figure(&figures, "peak_memory_mib"),
    );
    figure(&figures, "trades_per_s")
}

#[test]
fn private_day_keeps_most_of_the_public_rate() {
    let ratio = day(20_000, "--private") / day(20_000, "");
    Aim::AtLeast(0.6).report("rate of a private day to that of a public one", ratio);
}

#[test]
fn day_of_200_000_trades_keeps_its_rate_in_500_mib() {
    for flags in ["", "--private"] {
        let ratio = day(200_000, flags) / day(20_000, flags);
        Aim::AtLeast(0.8)
            .report(format!("rate of a long day to that of a usual one {flags}").trim_end(), ratio);
    }
}

#[test]
fn day_of_seven_firms_settles_in_500_mib() {
    day(20_000, "--firms 7");
    day(20_000, "--firms 7 --private");
}
