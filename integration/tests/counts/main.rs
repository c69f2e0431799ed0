//! Bounds the work for one trade, by phase and stage. The day of `minidlt bench --day` runs in the
//! sandbox, so the counts do not depend on the machine's speed. `bounds.txt` is a copy of the table
//! that this prints: replace it to lower them.
//!
//! The sandbox has one chain, so `verification`, `execution` and `state` are the work of each real
//! node. `holder`, `custody` and `audit` are sums over the nodes. `meter.rs` in the sandbox
//! explains the stages and columns.

mod day;
mod table;

use minidlt_integration::fuzz::memory::{CountingAllocator, allocations};
use minidlt_networks::bench::day::{Market, Phase};
use minidlt_sandbox::meter::{Stage, measure};

use self::{day::Day, table::Table};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

const TRADES: usize = 200;

#[test]
fn work_for_one_trade_stays_within_its_bounds() {
    let mut table = Table::default();
    for books in ["public", "private"] {
        let mut day = Day::new(Market { trades: TRADES, firms: 2, private: books == "private" });
        day.run(Phase::Fund);
        for (phase, outcome) in Phase::MEASURED.into_iter().zip(["new", "matched", "stepped"]) {
            let profile = measure(allocations, || {
                assert_eq!(day.run(phase)[0][outcome], TRADES, "{books} {outcome}")
            });
            for stage in Stage::REAL {
                let label = format!("{books} {} {stage:?}", phase.name()).to_lowercase();
                table.add(label, profile.of(stage), TRADES);
            }
        }
        table.add_total(books);
    }
    println!("{table}");
    assert_eq!(table.empty_columns(), [""; 0], "a counter has stopped counting");
    let excesses = table.excesses(&Table::parse(include_str!("bounds.txt")));
    assert!(
        excesses.is_empty(),
        "a trade takes more work than bounds.txt allows:\n{}",
        excesses.join("\n")
    );
}
