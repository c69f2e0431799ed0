//! Format 2. It prints on A4 without cutting a figure, and an account says how it counts.

mod account;
mod content;
mod table;

pub use self::account::account;
use super::page::Layout;

pub const LAYOUT: Layout =
    Layout { style: STYLE, content: content::content, verify_command: "verify" };

/// A cell hides what overflows, so that stacked accents cannot cover another row. Only a word that
/// is marked as long is broken.
const STYLE: &str = "\
@page { size: A4; margin: 15mm; @bottom-right { content: counter(page) ' / ' counter(pages); font: 8pt sans-serif; } }
body { font: 10pt/1.35 system-ui, sans-serif; max-width: 180mm; margin: 2em auto; padding: 0 1em; }
h1 { font-size: 1.5em; }
h2 { font-size: 1.1em; margin-top: 1.6em; break-after: avoid; }
h1, h2, p, caption { overflow-wrap: anywhere; }
table { border-collapse: collapse; width: 100%; margin: .5em 0; font-variant-numeric: tabular-nums; }
caption { text-align: left; color: #555; padding-top: .6em; break-after: avoid; }
th, td { border-bottom: 1px solid #ccc; padding: .2em .7em .2em 0; text-align: left; vertical-align: top; }
th, td, caption { overflow: hidden; unicode-bidi: isolate; }
th:last-child, td:last-child { padding-right: 0; }
th[scope=row] { width: 13em; font-weight: normal; color: #555; }
th[scope=row], th[scope=row] + td { overflow-wrap: anywhere; }
.columns { font-size: 8.5pt; }
.columns tr { break-inside: avoid; }
.number { text-align: right; }
td.number, td.word { white-space: nowrap; }
.long { overflow-wrap: anywhere; min-width: 12em; }
.figure { font-size: 1.3em; font-weight: bold; margin: .4em 0; }
.warning { border: 2px solid; padding: .5em .7em; }
@media screen { .wide { overflow-x: auto; } }
@media print { body { margin: 0; padding: 0; } }
";
