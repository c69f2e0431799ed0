//! Format 1. Files that were handed over must stay valid, so nothing in it may change.

mod account;
mod content;

pub use self::account::account;
use super::page::Layout;

pub const LAYOUT: Layout =
    Layout { style: STYLE, content: content::content, verify_command: "verify-receipt" };

const STYLE: &str = "\
body { font: 11pt/1.4 system-ui, sans-serif; max-width: 52em; margin: 2em auto; padding: 0 1em; }
h1 { font-size: 1.5em; }
h2 { font-size: 1.1em; margin-top: 2em; break-after: avoid; }
h1, h2, p, td { overflow-wrap: anywhere; }
table { border-collapse: collapse; width: 100%; margin: .5em 0; font-variant-numeric: tabular-nums; }
tr { break-inside: avoid; }
th, td { border-bottom: 1px solid #ccc; padding: .25em .75em .25em 0; text-align: left; vertical-align: top; }
th, td { overflow: hidden; unicode-bidi: isolate; }
th[scope=row] { width: 11em; font-weight: normal; color: #555; }
.number { text-align: right; }
td.number { white-space: nowrap; }
";
