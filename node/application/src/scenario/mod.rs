//! Scenarios: who does what on a new network, and what must follow. The format is in
//! node/docs/build/scenarios.md.
//!
//! ```text
//!                                            ┌─ action ─▶ a task of the client core ─┐           ┌─ in memory
//! scenarios/NAME.yaml ─ read ─▶ steps ─ run ─┤                                       ├─ Backend ─┤
//!                        │                   └─ expectation ─▶ records and balances ─┘           └─ real nodes
//!                        └─▶ mistakes
//! ```
//!
//! Values stay text until a step runs, because only then is the version of their type known.

mod backend;
mod fields;
mod read;
mod rows;
mod run;
mod steps;

pub use self::{
    backend::Backend,
    read::{SCENARIOS_FOLDER, read_all},
    run::StepReport,
    steps::Scenario,
};
