//! An answer about a past moment never changes. So a public list that was begun some actions ago
//! continues as it would have then, on any node.

use minidlt_sandbox::Result;
use serde_json::{Value, json};

use crate::{
    model::{Org, Role},
    violation::{Promise::Completeness, Violation},
    world::{World, rows_of},
};

/// The members of a row that no later change of its type or book may affect.
const FACTS: [&str; 7] = ["name", "revision", "content", "account", "asset", "balance", "reserved"];

#[derive(Clone)]
pub struct OpenList {
    target: String,
    /// It has at most one row.
    first_page: Value,
    /// All rows at that moment.
    rows: Vec<Value>,
}

impl OpenList {
    pub fn begin(target: String, member: Org, world: &World) -> Result<Self> {
        let rows = facts_in(&world.read(member, &target)?);
        let first_page = page(&format!("{target}&limit=1"), member, world)?;
        Ok(Self { target, first_page, rows })
    }

    pub fn check(&self, member: Org, world: &World) -> Result<Option<Violation>> {
        let Self { target, first_page, rows } = self;
        let mut continued = facts_in(first_page);
        let mut last = first_page.clone();
        while let Some(next) = last["next"].as_str() {
            last = page(&format!("{target}&after={next}"), member, world)?;
            continued.extend(facts_in(&last));
        }

        let height = &first_page["height"];
        let repeated = facts_in(&world.read(member, &format!("{target}&height={height}"))?);

        let Some(found) = [continued, repeated].into_iter().find(|found| found != rows) else {
            return Ok(None);
        };
        let detail = format!("{target} at block {height}: {} was {}", json!(found), json!(rows));
        Ok(Some(Completeness.violation("an answer about the past has changed", detail)))
    }
}

fn page(target: &str, member: Org, world: &World) -> Result<Value> {
    world.network.get(&member.name(), &member.member(Role::Admin).identity(), target)
}

fn facts_in(answer: &Value) -> Vec<Value> {
    rows_of(answer).iter().map(|row| json!(FACTS.map(|name| &row[name]))).collect()
}
