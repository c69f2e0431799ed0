//! Runs the steps of a scenario, and compares what happens with what it says.

mod acceptance;
mod actions;
mod expectations;
mod ledger;
mod proposals;

use minidlt_protocol::{calendar::rfc3339, types::Timestamp};

use self::{
    expectations::Findings,
    ledger::{Ledger, Result, StepError},
    proposals::Inbox,
};
use super::{
    backend::Backend,
    steps::{Act, Action, Outcome, Scenario, Step},
};

/// What became of a step, or of one of its keywords.
pub struct StepReport {
    place: String,
    pub is_met: bool,
    pub text: String,
}

struct Runner<'a> {
    ledger: Ledger<'a>,
    inbox: Inbox,
}

impl Scenario {
    /// Stops after an action with another outcome, because later steps build on it. A wrong
    /// expectation stops nothing.
    pub fn run(&self, backend: &mut dyn Backend) -> minidlt_sandbox::Result<Vec<StepReport>> {
        let mut runner = Runner { ledger: Ledger::new(backend)?, inbox: Inbox::default() };
        let mut reports = Vec::new();
        for (at, step) in self.steps.iter().enumerate() {
            let mut findings = Findings::default();
            if let Err(error) = runner.run(step, &mut findings) {
                findings.add("", false, error.to_string());
            }
            let is_met = findings.0.iter().all(|finding| finding.is_met);
            if !is_met {
                for cause in acceptance::missing(&mut runner.ledger, step) {
                    findings.add("", false, cause);
                }
            }

            reports.extend(findings.0.into_iter().map(|finding| StepReport {
                place: format!("steps.{at}.{}", finding.place),
                is_met: finding.is_met,
                text: finding.text,
            }));
            if !is_met && matches!(step, Step::Act(_) | Step::Time(_)) {
                break;
            }
        }
        Ok(reports)
    }

    /// With its file and line.
    pub fn describe(&self, report: &StepReport) -> String {
        let line = self.source.line_of(&report.place).unwrap_or(1);
        format!("{}:{line}: {}", self.source.path.display(), report.text)
    }
}

impl Runner<'_> {
    fn run(&mut self, step: &Step, findings: &mut Findings) -> Result<()> {
        match step {
            Step::Record(expected) => expectations::record(&mut self.ledger, expected, findings),
            Step::Balance(expected) => expectations::balance(&mut self.ledger, expected, findings),
            Step::Time(time) => self.advance_to(*time),
            Step::Act(act) => {
                let found = match self.act(act) {
                    Err(StepError::Refusal(causes)) => Outcome::Refusal(causes),
                    outcome => outcome?,
                };
                findings.judge(
                    "",
                    act.author.name.as_str(),
                    found.meets(&act.expected),
                    &act.expected,
                    &found,
                );
                Ok(())
            }
        }
    }

    fn act(&mut self, act: &Act) -> Result<Outcome> {
        let Act { author, signers, action, .. } = act;
        let ledger = &mut self.ledger;
        let proposals = actions::perform(ledger, &self.inbox, act)?;
        self.inbox.add(&proposals);
        for signer in signers {
            proposals::sign(ledger, signer, &proposals)?;
        }
        if matches!(action, Action::Apply(_) | Action::Accept(_) | Action::Sign(_)) {
            ledger.registry = ledger.backend.registry()?;
        }
        proposals::outcome(ledger, author, &proposals)
    }

    fn advance_to(&mut self, time: Timestamp) -> Result<()> {
        let now = self.ledger.backend.now();
        if time < now {
            return Err(format!(
                "the earlier steps took until {}; give a later time",
                rfc3339(now)
            )
            .into());
        }
        Ok(self.ledger.backend.advance_to(time)?)
    }
}
