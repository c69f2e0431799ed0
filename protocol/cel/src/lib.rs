//! The language of checks: a subset of CEL with exact decimals. `protocol/docs/checks.md` describes
//! it.
//!
//! A rule is parsed, checked against the [`Shape`] of its type, and evaluated on fuel. Results,
//! failures and the fuel used are part of the protocol, so none may depend on the machine.

#![forbid(unsafe_code)]

mod ambiguity;
mod checker;
mod cost;
mod evaluator;
mod explanation;
mod failure;
mod formula;
mod functions;
mod lexer;
mod offsets;
mod parser;
mod shape;
mod syntax;
mod time;
mod value;

use std::ops::RangeInclusive;

use minidlt_core::types::Timestamp;

pub use self::{
    checker::{Reference, Uses},
    cost::size,
    evaluator::{Input, Record, Referenced},
    failure::{CompileError, Failure, FailureKind, Operand},
    formula::{FormulaError, FormulaInputs, TargetField},
    parser::{MAX_RULE_BYTES, PatternCompiler},
    shape::{Declared, PYDANTIC_DECIMAL, Shape},
    syntax::Pattern,
};

/// The price of compiling a rule, without its patterns.
pub const COMPILE_LOOKS_PER_BYTE: u64 = 32;

pub struct Rule {
    source: String,
    root: syntax::Node,
    uses: Uses,
    cost: cost::Cost,
    ambiguity: Option<CompileError>,
}

#[derive(Debug, PartialEq, Eq)]
pub struct Outcome {
    pub result: Result<(), Box<Failure>>,
    /// For any `now` in this range, the rule passes or fails alike, unless a sum or difference with
    /// `now` overflows.
    pub stable: RangeInclusive<Timestamp>,
}

impl Rule {
    pub fn compile(
        source: &str,
        shape: &Shape,
        refs: &[Reference],
        patterns: &mut PatternCompiler,
    ) -> Result<Self, CompileError> {
        let root = parser::parse(source, patterns)?;
        let ambiguity = checker::check(source, &root, shape, refs)?.ambiguity;
        // Referenced types can change later, so nothing that evaluation uses may depend on them.
        let untyped: Vec<_> =
            refs.iter().map(|one| Reference { field: one.field, shape: None }).collect();
        let checker::Findings { uses, cost, .. } = checker::check(source, &root, shape, &untyped)?;
        Ok(Self { source: source.into(), root, uses, cost, ambiguity })
    }

    /// Its first part that is easily misread, such as a comparison of amounts that the schema lets
    /// be text.
    pub fn ambiguity(&self) -> Option<&CompileError> {
        self.ambiguity.as_ref()
    }

    pub fn uses(&self) -> &Uses {
        &self.uses
    }

    /// The looks to allow for one evaluation, given the total [`size`] of the records that it uses.
    pub fn fuel(&self, size: u64) -> u64 {
        self.cost.fuel(size)
    }

    /// Subtracts the looks that it takes from `fuel`. Explaining a false result takes as many
    /// again, unpaid.
    pub fn evaluate(&self, input: &Input, fuel: &mut u64) -> Outcome {
        let (result, stable) = evaluator::evaluate(&self.root, input, fuel);
        Outcome {
            result: result
                .map_err(|cause| explanation::explain(&self.source, input, &cause).into()),
            stable,
        }
    }

    /// The value that `self.FIELD == FORMULA` asks for, as the schema writes that field. The rule
    /// may also be `CONDITION ? self.FIELD == FORMULA : …`, which asks for none unless the
    /// condition holds.
    pub fn solve(
        &self,
        field: &str,
        input: &Input,
        fuel: &mut u64,
    ) -> Result<Option<serde_json::Value>, FormulaError> {
        formula::solve(&self.source, &self.root, field, input, fuel)
    }
}

/// Whether a rule calls `addMonths`, which earlier releases do not know.
pub fn adds_months(source: &str) -> bool {
    source.contains("addMonths")
        && parser::parse_without_patterns(source)
            .is_ok_and(|root| root.calls(functions::Function::AddMonths))
}

/// Whether a valid rule may give `addMonths` a time with an offset, and not only dates.
pub fn adds_months_to_time(source: &str, shape: &Shape, refs: &[Reference]) -> bool {
    let Ok(root) = parser::parse_without_patterns(source) else { return false };
    checker::check(source, &root, shape, refs).is_ok_and(|findings| findings.adds_months_to_time)
}
