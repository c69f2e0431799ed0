//! Scenarios: calls with their expected results, as JSON. The same file can be played here and with
//! the real engine.

use std::collections::BTreeMap;

use super::{Ledger, Returned, Signers};
use crate::{
    json::{self, Json},
    ledger::TransactionId,
    object,
};

object! {
    /// A whole scenario.
    pub struct Scenario {
        /// The steps in order, each in a block of its own.
        pub steps: Vec<Step>,
        /// The expected state of the contract at the end, with each value as text.
        pub state: BTreeMap<String, String>,
    }

    /// A step: either a call, or records that are committed.
    pub struct Step {
        /// A description for error messages.
        pub about: String,
        /// The signers, as `name@organisation`, the author first.
        pub by: Vec<String>,
        /// The records to commit.
        pub record: Option<Committed>,
        /// The function to invoke.
        pub invoke: Option<String>,
        /// The function to query.
        pub query: Option<String>,
        /// The arguments.
        pub arguments: Json,
        /// The expected result, if the call succeeds.
        pub result: Option<Json>,
        /// The expected reason, if the call fails.
        pub fails: Option<String>,
        /// The expected events.
        pub events: Option<Vec<Told>>,
    }

    /// Records to commit.
    pub struct Committed {
        /// The id of their transaction.
        pub id: TransactionId,
        /// The records.
        pub contents: Vec<Json>,
    }

    /// An expected event.
    #[derive(Debug, PartialEq)]
    pub struct Told {
        /// Its name.
        pub name: String,
        /// Its data.
        pub data: Json,
    }
}

impl Ledger {
    /// Plays a scenario, given as JSON text. Panics if a result differs from the expected one.
    pub fn play(&mut self, scenario: &str) {
        let scenario =
            json::read::<Scenario>(scenario).unwrap_or_else(|failure| panic!("{failure}"));
        for step in &scenario.steps {
            self.step(step);
        }
        assert_eq!(self.state(), scenario.state, "the state at the end");
    }

    fn step(&mut self, step: &Step) {
        let about = &step.about;
        let author = step.by.first().unwrap_or_else(|| panic!("{about}: by whom?"));
        let signers =
            step.by.iter().skip(1).fold(Signers::of(author), |signers, by| signers.endorsed_by(by));
        let arguments = step.arguments.write();
        let outcome = match (&step.record, &step.invoke, &step.query) {
            (Some(record), None, None) => {
                return self.record_as(record.id, author, None, record.contents.clone());
            }
            (None, Some(function), None) => self.invoke(&signers, function, &arguments),
            (None, None, Some(function)) => self.query(&signers, function, &arguments),
            _ => panic!("{about}: one of record, invoke, query"),
        };
        match (&step.fails, outcome) {
            (None, Ok(returned)) => check(step, &returned),
            (Some(expected), Err(reason)) => assert_eq!(reason, *expected, "{about}"),
            (None, Err(reason)) => panic!("{about}: failed: {reason}"),
            (Some(_), Ok(returned)) => panic!("{about}: did not fail: {returned:?}"),
        }
    }
}

fn check(step: &Step, returned: &Returned) {
    let about = &step.about;
    let result = step.result.as_ref().map_or(String::new(), Json::write);
    assert_eq!(returned.result, result, "{about}");
    let read = |text: &str| Json::read(text).unwrap_or_else(|failure| panic!("{about}: {failure}"));
    let told = returned
        .events
        .iter()
        .map(|event| Told { name: event.name.clone(), data: read(&event.data) });
    let told: Vec<Told> = told.collect();
    assert_eq!(told.as_slice(), step.events.as_deref().unwrap_or_default(), "{about}");
}
