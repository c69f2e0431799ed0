//! Why an authority, a date, a sign or a condition is refused in a definition, or a closing fails.

use thiserror::Error;

use crate::{day::Day, detail::coded};
use minidlt_core::types::{Name, RulesVersion};

/// The codes and values are in results of blocks.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum OptionError {
    Rules(RulesVersion),
    SeveralDefinitions(RulesVersion),
    Permanent,
    AuthorityOfNodes,
    AuthorityNotKeeper(Name),
    AuthorityPolicy(String),
    NoAuthority(Name),
    NotDated(Name),
    Date(String),
    ForcedForm,
    ControlForm,
    RecordAssets(Name),
    Condition(String),
    NotPast(Day),
    Closed(Day),
    SixthRules(RulesVersion),
    Unit(usize),
    OtherUnit(String),
    KeyFormat(String),
    FilledField(String),
    PrivateRead { formula: String, reference: String },
}

coded! { OptionError:
    SeveralDefinitions(in_force) => "several-definitions",
        "a transaction sets several definitions from version 5 of the rules on, and version \
         {in_force} is in force; run `minidlt rules adopt 5`, or set them one by one";
    Rules(version) => "options-too-new",
        "'authority', 'dated', 'limits', 'freezes', and 'when', 'signed', 'date' and 'forced' in a \
         move need version 5 of the rules, and version {version} is in force; run `minidlt rules \
         adopt 5`";
    Permanent => "book-options-changed",
        "only a new book can get 'authority' or 'dated', and it keeps them; make a book with \
         another name";
    AuthorityOfNodes => "authority-of-nodes",
        "'authority' needs a role of people, because nodes sign for anybody";
    AuthorityNotKeeper(keeper) => "authority-not-keeper",
        "in a private book, 'authority' can name only people of its keeper {keeper}, which alone \
         holds all its records";
    AuthorityPolicy(cause) => "bad-authority", "'authority': {cause}";
    NoAuthority(name) => "no-authority",
        "limits, freezes, forced moves and closings need an 'authority', which book '{name}' \
         lacks; make a new book";
    NotDated(name) => "not-dated",
        "value dates and closings need 'dated: true', which book '{name}' lacks; make a new book";
    Date(entry) => "bad-move-date",
        "the 'date' of a move is {entry:?}; write a field as /field, or a date as 2026-11-30";
    ForcedForm => "bad-forced-move", "a forced move needs 'from', and cannot be 'signed'";
    ControlForm => "bad-control",
        "a limit has an account, an asset and an amount, and a freeze only an account; neither has \
         'from', 'date', 'signed' or 'forced'";
    RecordAssets(name) => "option-issues-records",
        "the assets of book '{name}' are records, which issue their own amounts; so it has no \
         limits, a 'signed' move needs 'from' and 'to', and an issue with 'when' needs the book's \
         'issue'";
    Condition(entry) => "bad-condition",
        "the 'when' {entry:?} is no valid condition on the record or its item; `minidlt \
         record-type check` says why";
    NotPast(day) => "day-not-past", "only past days can be closed, and {day} has not ended in UTC";
    Closed(day) => "already-closed", "it is closed through {day} already, and a closing is final";
    SixthRules(in_force) => "needs-rules-6",
        "a book's 'unit', and accepting holders with a change or a request, need version 6 of the \
         rules, and version {in_force} is in force; run `minidlt rules adopt 6`";
    Unit(limit) => "bad-unit",
        "'unit' is a word or a sign of 1 to {limit} characters that does not begin like a number, \
         such as t, kWh or €";
    OtherUnit(unit) => "unit-changed",
        "its 'unit' is {unit:?}, and never changes; make a book with another name";
    KeyFormat(field) => "key-format",
        "{field:?} is in the key, so it keeps its 'type' and 'format': an old file would get other \
         keys, and pay again; use a pattern or a check";
    FilledField(field) => "filled-field",
        "{field:?} decides who gets a record, or which private one it reads, so a change cannot \
         give it another formula or state; write a check, so that users give the value themselves";
    PrivateRead { formula, reference } => "private-read",
        "the formula of {formula:?} would copy more of the private record in {reference:?} than \
         before; write a check instead, so that users give the value themselves";
}
