//! Reads a node as a user does.

use minidlt_config::Readers;
use minidlt_protocol::{inventory::Gaps, types::Identity};
use minidlt_sandbox::{Error, Result};
use serde_json::{Value, json};

use super::{World, convert};
use crate::model::Org;

/// The members of a page that may have its rows.
const ROWS: [&str; 3] = ["records", "revisions", "balances"];

impl World {
    /// Answers a `GET` for a member at its own node.
    pub fn read(&self, member: Org, target: &str) -> Result<Value> {
        let user = self.network.reader_of(&member.name()).ok_or_else(|| {
            Error::refusal("forbidden", format!("nobody may read the private records of {member}"))
        })?;
        self.read_at(member, user, target)
    }

    /// Answers a `GET` at the node that serves `member`, with all pages in one. `target` has a
    /// query string.
    pub fn read_at(&self, member: Org, user: &Identity, target: &str) -> Result<Value> {
        let get = |target: &str| self.network.get(&member.name(), user, target);
        let mut all = get(target)?;

        while !all["next"].is_null() {
            let next = all["next"].as_str().map_or_else(|| all["next"].to_string(), Into::into);
            let mut page = get(&format!("{target}&after={next}"))?;
            all["next"] = page["next"].take();

            for name in ROWS {
                if let Some(Value::Array(rows)) = all.get_mut(name) {
                    rows.extend_from_slice(rows_of(&page));
                }
            }
            for name in ["gaps", "undelivered"] {
                let Some(more) = page.get(name) else { continue };
                let mut gaps: Gaps = all.get(name).map(convert).transpose()?.unwrap_or_default();
                gaps.merge(convert(more)?);
                all[name] = json!(gaps);
            }
        }
        Ok(all)
    }

    /// Has all operators let only admins read private records.
    pub fn exclude_clerks(&mut self) -> Result<()> {
        for node in self.network.nodes.values_mut() {
            node.readers = Readers::With(convert(["admin"])?);
        }
        Ok(())
    }
}

/// The rows of a list. An answer with one record is its own row.
pub fn rows_of(answer: &Value) -> &[Value] {
    let rows = ROWS.iter().find_map(|name| answer[name].as_array());
    rows.map_or(std::slice::from_ref(answer), Vec::as_slice)
}

/// `None` for a refusal.
pub fn unless_refused<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(Error::Refusal(_)) => Ok(None),
        other => other.map(Some),
    }
}
