//! A parameter that a node cannot follow is refused. If it were ignored, the answer would be to
//! another question.

use minidlt_sandbox::Result;

use crate::{
    model::Org,
    violation::{Promise::Completeness, Violation},
    world::{World, unless_refused},
};

const MISTAKES: [&str; 11] = [
    "after=AAAA",
    "heigth=1",
    "height=-1",
    "height=99999",
    "height=1&height=2",
    "height=1&time=1893484800000",
    "holders=Bank,,Mill",
    "limit=0",
    "limit=many",
    "partial=perhaps",
    "where=id:like:D1",
];

/// Adds one mistake to a request that has a query string.
pub fn check(target: &str, turn: usize, member: Org, world: &World) -> Result<Option<Violation>> {
    let target = format!("{target}&{}", MISTAKES[turn % MISTAKES.len()]);
    let answer = unless_refused(world.read(member, &target))?;
    Ok(answer.map(|_| Completeness.violation("a wrong parameter is ignored", target)))
}
