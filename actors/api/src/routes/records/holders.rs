//! The holders that a request names: it then means their private records.

use std::{collections::BTreeSet, fmt};

use minidlt_protocol::{
    contract::SharedReader,
    keyed::{Moment, Revision},
    limits::MAX_HOLDERS,
    tagged::{Holdings, Scope},
    types::{Identity, Name},
};
use minidlt_services::private_records::Access;

use crate::{State, server::problem::Problem};

pub struct Holders {
    access: Access,
    pub scope: Scope,
}

/// Adds the caller's organisation.
pub fn scope(caller: &Identity, record_type: &Name, named: Vec<Name>) -> Result<Scope, Problem> {
    let holders: BTreeSet<Name> = named.into_iter().chain([caller.organisation.clone()]).collect();
    if holders.len() > MAX_HOLDERS {
        return Err(Problem::bad_request(format!("{} holders; a record has at most {MAX_HOLDERS}", holders.len())));
    }
    Ok(Scope { record_type: record_type.clone(), holders: Vec::from_iter(holders) })
}

impl Holders {
    /// Refuses a caller who may not read private records here.
    pub fn new(state: &State, caller: &Identity, record_type: &Name, named: Vec<Name>) -> Result<Self, Problem> {
        Ok(Self { access: state.private.access(caller)?, scope: scope(caller, record_type, named)? })
    }

    pub fn at<'a>(&'a self, state: &'a SharedReader, moment: Moment) -> Result<Holdings<'a, SharedReader>, Problem> {
        Ok(self.access.holdings(state, self.scope.clone(), moment)?)
    }

    /// Tells the log that the caller reads this revision, if the operator wants that.
    pub fn log(&self, revision: &Revision) {
        self.access.log(&revision.transaction);
    }
}

impl fmt::Display for Holders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&listed(&self.scope.holders))
    }
}

pub fn listed(holders: &[Name]) -> String {
    holders.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}
