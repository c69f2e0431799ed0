//! Finds the steps that a check forbids at present, such as enforcing a loan that is not due. They
//! do not wait for anybody. The verdict is the one that the user would get on trying.

use std::cell::Cell;

use minidlt_logic::reads::index::View;
use minidlt_protocol::{
    advice::{Compute, Formula},
    books::{Balance, BalanceId},
    comparison::{ComparingNode, Request, compare_keyed},
    detail::ErrorDetail,
    registry::{CompiledCheck, RecordType, Step},
    rows::SheetRow,
    state::StateError,
    transaction::Content,
    types::{Height, Identity, Timestamp},
};
use minidlt_wire::{Record, Rows};

use crate::server::problem::Problem;

/// Limit: most steps whose checks are tried for one inbox. Further steps are listed untried.
const MAX_TRIALS: usize = 2_000;

pub struct StepChecks<'a> {
    user: &'a Identity,
    view: &'a View<'a>,
    height: Height,
    now: Timestamp,
    trials: Cell<usize>,
}

impl<'a> StepChecks<'a> {
    pub fn new(user: &'a Identity, view: &'a View<'a>, height: Height, now: Timestamp) -> Self {
        Self { user, view, height, now, trials: Cell::new(0) }
    }

    /// Whether a step fails a check, whatever the user enters with it. A lack of funds does not
    /// count, because the user must then act.
    pub fn forbid(&self, record: &Record, version: &RecordType, step: &Step) -> bool {
        let checks = version.compiled_checks().unwrap_or_default();
        let open = open_fields(version, step);
        let obstacles: Vec<_> =
            checks.iter().filter(|check| can_forbid(check, step, &open)).collect();
        if obstacles.is_empty() || self.trials.get() == MAX_TRIALS {
            return false;
        }
        self.trials.set(self.trials.get() + 1);

        let Some(error) = self.first_error(record, version, step) else { return false };
        let name = match (error.values.get("check"), error.values.get("step")) {
            (Some(number), Some(step)) => format!("{number} of {step}"),
            (Some(number), None) => number.clone(),
            (None, _) => return false,
        };
        obstacles.iter().any(|check| check.name == name)
    }

    /// `None` if the step is possible, or if this node cannot tell.
    fn first_error(
        &self,
        record: &Record,
        version: &RecordType,
        step: &Step,
    ) -> Option<ErrorDetail> {
        let field = &version.keyed.as_ref()?.states.as_ref()?.field;
        let mut content = record.content.to_json().ok()?;
        content.as_object_mut()?.insert(field.clone(), step.to.clone().into());

        let row = SheetRow {
            content: Content::from_json(&content),
            revision: Some(record.revision),
            owner: Some(record.owner.clone()),
        };
        let request = Request {
            caller: self.user,
            record_type: &record.record_type,
            asked: Rows {
                rows: vec![row],
                insist: true,
                holders: record.holders.clone(),
                private: !record.holders.is_empty(),
                compute: Some(Compute::Unchanged),
                ..Rows::default()
            },
            check_keys: true,
            version: None,
            registry: self.view.registry,
            height: self.height,
            now: self.now,
        };

        let current = self.view.registry.record_types.get(&record.record_type)?;
        let view = View { holders: &record.holders, ..*self.view };
        let answer = compare_keyed(request, current, current.keyed.as_ref()?, &view, &mut Trial);
        answer.ok()?.rows.pop()?.refusal?.errors.into_iter().next()
    }
}

/// The fields that the user enters with a step, and those that may be computed from them.
fn open_fields(version: &RecordType, step: &Step) -> Vec<String> {
    let mut fields = step.fields.clone();
    if !fields.is_empty() {
        fields.extend(Formula::all(version).into_iter().map(|formula| formula.field));
    }
    fields
}

/// Whether a check is the step's own, or depends on the time or on other records. The user can
/// satisfy any other by an amendment, and one that reads an `open` field by filling that.
fn can_forbid(check: &CompiledCheck, step: &Step, open: &[String]) -> bool {
    let uses = check.rule.uses();
    if open.iter().any(|field| uses.reads(field)) {
        return false;
    }

    match &check.step {
        Some(name) => *name == step.name(),
        None => uses.now || !uses.refs.is_empty(),
    }
}

/// Nobody sees its answer, so it logs no read, and needs no balances.
struct Trial;

impl ComparingNode for Trial {
    type Error = Problem;
    const MAX_READ_BYTES: usize = usize::MAX;

    fn private_balance(&self, _: &BalanceId) -> Result<Option<Balance>, StateError> {
        Ok(None)
    }

    fn explain_missing(&mut self) -> Result<Option<ErrorDetail>, Problem> {
        Ok(None)
    }
}
