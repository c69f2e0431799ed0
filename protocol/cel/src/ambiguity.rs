//! Finds the parts of a valid rule that would silently mean something other than what they seem to.
//! From version 5 of the rules on, this decides whether a new check is valid. It never changes how
//! a rule is evaluated.

use minidlt_core::decimal::Decimal;

use crate::{
    failure::CompileError,
    functions::Function::{Add, Compare, Extreme, In, ToText},
    shape::{Kinds, LIST, NUMBER, Place, TEXT},
    syntax::{Loop, Node, Op},
    time::DAY,
    value::Value,
};

const AMOUNT_AS_TEXT: &str = "this would treat amounts as text, where '95.00' is more than \
                              '900.00'; give the fields `format: decimal` (or `date`) in the \
                              schema, or write decimal(FIELD); if they are text, write \
                              string(FIELD)";
const MINUTES_BESIDE_DATE: &str = "'m' means minutes, not months; beside a date, write days, as in \
                                   duration('365d'), or minutes with their hours, as in \
                                   duration('0h12m')";
const DATE_AS_SECONDS: &str =
    "a number means seconds since 1970; write a date as timestamp('2026-12-31')";

/// A part of a rule, with what the schema says about its value. An operand that is a list stands
/// for its items.
#[derive(Clone, Copy)]
pub struct Term<'a> {
    pub node: &'a Node,
    pub kinds: Kinds,
    pub place: Place<'a>,
}

impl Term<'_> {
    fn may_be_undeclared_text(&self) -> bool {
        self.kinds & TEXT != 0 && self.place.field().is_none_or(|field| field.format == 0)
    }

    /// This is how generators of schemas describe a decimal.
    fn is_number_or_text(&self) -> bool {
        self.kinds == NUMBER | TEXT && self.may_be_undeclared_text()
    }
}

#[derive(Default)]
pub struct Finder {
    /// Whether the rule has read a referenced record whose schema is not known.
    pub has_untyped_refs: bool,
    /// Bytes of the rule.
    last_date: Option<usize>,
    last_minutes: Option<usize>,
    first: Option<(usize, &'static str)>,
}

impl Finder {
    /// Takes each part after its operands.
    pub fn visit(&mut self, term: Term, operands: &[Term]) {
        let node = term.node;
        if term.place.field().is_some_and(|field| field.is_date)
            || matches!(node.literal(), Some(Value::Date(_)))
        {
            self.last_date = Some(node.at);
        }
        if is_in_minutes(node) {
            self.last_minutes = Some(node.at);
        }
        let within = |byte: Option<usize>| byte.filter(|byte| node.span.contains(byte));
        if matches!(node.op, Op::Call(Compare(_)))
            && let Some(minutes) = within(self.last_date).and(within(self.last_minutes))
        {
            self.first.get_or_insert((minutes, MINUTES_BESIDE_DATE));
        }
        if is_number_in_1970(node) {
            self.first.get_or_insert((node.at, DATE_AS_SECONDS));
        }
        if treats_amount_as_text(term, operands) && !(self.has_untyped_refs && may_read_refs(node))
        {
            self.first.get_or_insert((node.at, AMOUNT_AS_TEXT));
        }
    }

    pub fn finish(self, source: &str) -> Option<CompileError> {
        self.first.map(|(byte, reason)| CompileError::at(source, byte, reason))
    }
}

fn treats_amount_as_text(term: Term, operands: &[Term]) -> bool {
    let may_all_be_text = operands.iter().all(Term::may_be_undeclared_text);
    let has_amount = operands.iter().any(Term::is_number_or_text);
    let is_ambiguous = match term.node.op {
        Op::Call(Compare([less, _, greater])) if less != greater => may_all_be_text,
        Op::Call(Extreme(_)) => may_all_be_text,
        Op::Call(Compare(_) | In) => has_amount,
        Op::Call(Add) => term.kinds != LIST && has_amount && may_all_be_text,
        _ => false,
    };
    is_ambiguous && !term.node.arguments.iter().any(is_no_amount)
}

/// Whether the rule itself shows this.
fn is_no_amount(node: &Node) -> bool {
    match &node.op {
        Op::Call(ToText) | Op::Literal(Value::Null) => true,
        Op::Literal(Value::Text(text)) => text.parse::<Decimal>().is_err(),
        Op::Literal(Value::List(_)) | Op::List | Op::Call(Extreme(_)) => {
            node.arguments.iter().all(is_no_amount)
        }
        Op::Call(Add) => node.arguments.iter().any(is_no_amount),
        Op::Loop(Loop::Map) => node.arguments.last().is_some_and(is_no_amount),
        _ => false,
    }
}

fn may_read_refs(node: &Node) -> bool {
    matches!(node.op, Op::Refs | Op::Variable(_)) || node.arguments.iter().any(may_read_refs)
}

/// Such as `duration('12m')` or `duration('1m15d')`: no other unit shows that a part of a day is
/// meant.
fn is_in_minutes(node: &Node) -> bool {
    let (Some(Value::Duration(_)), [argument]) = (node.literal(), &node.arguments[..]) else {
        return false;
    };
    argument.text().is_some_and(|text| text.contains('m') && !text.contains(['h', 's']))
}

/// Such as `timestamp(20261231)`.
fn is_number_in_1970(node: &Node) -> bool {
    let (Some(Value::Time(time)), [argument]) = (node.literal(), &node.arguments[..]) else {
        return false;
    };
    matches!(argument.literal(), Some(Value::Number(_))) && (1..365 * DAY).contains(time)
}
