//! Promise 4: an audit reports what a dishonest keeper has let through, and never accuses an honest one.

use minidlt_sandbox::Result;

use super::consent::UNSIGNED_ISSUE;
use crate::{
    model::{Model, Record},
    violation::{KnownFault, Promise, Violation},
    world::{World, convert},
};

#[derive(Default)]
pub struct Accountability {
    offences: Vec<(Record, Violation)>,
}

impl Accountability {
    /// Notes what the current revision of a record would have violated with an honest keeper.
    pub fn note(&mut self, record: &Record, violations: impl Iterator<Item = Violation>) {
        let offences = violations.filter(|violation| violation.fault.is_none());
        self.offences.extend(offences.map(|violation| (record.clone(), violation)));
    }

    pub fn check(&mut self, world: &World, model: &Model) -> Result<Vec<Violation>> {
        let mut violations = Vec::new();
        for (record, offence) in self.offences.drain(..) {
            let book = convert(&record.type_in(&model.definitions).keyed.moves[0].book)?;
            let readers = record.current().private.iter().flat_map(|custody| &custody.readers);
            for reader in readers.filter(|reader| model.has_honest_node(**reader)) {
                let Ok(node) = world.network.node_of(&reader.name()) else { continue };
                let audit = node.bookkeeping(&world.network.chain, |books| books.audit(&book))?;
                if audit.difference.is_none() && !audit.is_partial {
                    let cause = match offence.summary {
                        UNSIGNED_ISSUE => Some(KnownFault::KeeperIssuesUnnoticed),
                        _ => (offence.promise == Promise::Consent).then_some(KnownFault::AuditSkipsTerms),
                    };
                    let violation =
                        Promise::Accountability.violation("an audit finds nothing", format!("at {reader}; {offence}"));
                    violations.push(violation.caused_by(cause, model.rules));
                }
            }
        }
        Ok(violations)
    }
}
