//! Counts what was reached. A run in which nearly everything is refused tests nothing.

use std::{collections::BTreeMap, fmt};

use minidlt_sandbox::{Error, Result};

use crate::history::Action;

#[derive(Debug, Clone, Default)]
pub struct Coverage {
    /// By action and result.
    actions: BTreeMap<String, BTreeMap<String, u64>>,
}

impl Coverage {
    pub fn count_action(&mut self, action: &Action, result: &Result<()>) {
        let text = if let Action::Submit(transaction) = action {
            format!("{:?}", transaction.request)
        } else {
            format!("{action:?}")
        };
        let name = text.chars().take_while(char::is_ascii_alphabetic).collect();
        let result = if let Err(Error::Refusal(objection)) = result { &objection.kind } else { "accepted" };
        *self.actions.entry(name).or_default().entry(result.into()).or_default() += 1;
    }

    pub fn merge(&mut self, other: Self) {
        for (action, results) in other.actions {
            let own = self.actions.entry(action).or_default();
            results.into_iter().for_each(|(result, count)| *own.entry(result).or_default() += count);
        }
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.actions.iter().try_for_each(|(action, results)| writeln!(f, "{action}: {results:?}"))
    }
}
