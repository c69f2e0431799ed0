//! Collects a user's inbox, with bounded work.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use actix_web::web;
use minidlt_logic::reads::{query_string::apply_type, selection::Selection};
use minidlt_protocol::{
    keyed::{Moment, RecordId},
    types::{Hash, Identity},
};
use minidlt_storage::index::{
    PrivateSource,
    records::{AsOf, RecordQuery},
};
use minidlt_wire::{
    Completeness, Inbox, Record, WaitingStep, WithGaps,
    limits::{INBOX_BYTES, INBOX_PAGES, INBOX_RECORDS, INDEX_WAIT},
};
use openssl::sha::sha256;

use super::{
    duties::{Duties, Query},
    step_checks::StepChecks,
};
use crate::{
    State,
    routes::{
        proposals::list::asking,
        reader::{with_reader, with_view},
        whole::{self, Reading},
    },
    server::problem::Problem,
};

/// The queries take turns with pages of this size, so that a backlog of one type does not hide
/// another.
const PAGE_RECORDS: usize = 250;

pub async fn inbox_of(
    state: &web::Data<State>,
    user: &Identity,
    completeness: Completeness,
) -> Result<WithGaps<Inbox>, Problem> {
    let head = state.api.ledger.head();
    state.api.index.reach(Some(head.height), INDEX_WAIT).await;
    let as_of =
        AsOf { moment: Moment { created: head.created, height: head.height }, height: head.height };
    let search = Search { state: state.clone(), user: user.clone(), as_of };
    whole::answer(state, &state.questions, user, completeness, move |_| search.run()).await
}

struct Search {
    state: web::Data<State>,
    user: Identity,
    as_of: AsOf,
}

/// A query that has further pages.
struct Cursor {
    query: RecordQuery,
    begin: Option<RecordId>,
}

impl Search {
    fn run(&self) -> Result<Reading<Inbox>, Problem> {
        let selection =
            with_reader(&self.state, &self.user, |reader| Ok(Selection::readable(reader)))?;
        with_view(
            &self.state,
            &self.user,
            &selection,
            self.as_of.moment,
            |reader, view, contents| {
                let duties = Duties { user: &self.user, registry: view.registry };
                let queries = duties.queries();
                let private = contents.map(|contents| PrivateSource::new(view, contents));
                let checks = StepChecks::new(&self.user, view, self.as_of.height, reader.node.now);
                let mut inbox = self.steps(&duties, &checks, &queries, private.as_ref())?;
                inbox.proposals = asking(&self.state, &self.user);
                inbox.acceptances = duties.acceptances();
                inbox.count = inbox.proposals.len() + inbox.step_count;
                let types = queries.iter().map(|query| &query.record_type);
                let hidden = selection.omits(reader, types, self.as_of.height)?;
                let misses = private.map(|private| private.misses());
                Ok(Reading { hidden, ..Reading::new(inbox, self.as_of.height, misses) })
            },
        )
    }

    fn steps(
        &self,
        duties: &Duties<'_>,
        checks: &StepChecks<'_>,
        queries: &BTreeSet<Query>,
        private: Option<&PrivateSource<'_>>,
    ) -> Result<Inbox, Problem> {
        let mut open: VecDeque<_> =
            queries.iter().map(|query| self.cursor(query, duties)).collect();
        let mut found = BTreeMap::new();
        let mut bytes = 0;
        let mut pages_left = open.len() + INBOX_PAGES;
        while pages_left > 0
            && found.len() < INBOX_RECORDS
            && bytes < INBOX_BYTES
            && let Some(Cursor { query, begin }) = open.pop_front()
        {
            pages_left -= 1;
            let page =
                self.state.api.index.records(&query, begin.as_ref(), PAGE_RECORDS, private)?;
            for record in page.records.into_iter().map(Record::from) {
                let next = duties.next_states(&record, checks);
                if !next.is_empty() {
                    let id = id_of(&record);
                    bytes += record.content.as_bytes().len();
                    found.insert(
                        (record.height, record.name.clone(), id),
                        WaitingStep::new(id, record, next),
                    );
                }
            }
            open.extend(page.next.map(|next| Cursor { query, begin: Some(next) }));
        }

        let more = !open.is_empty() || found.len() > INBOX_RECORDS;
        let steps: Vec<_> = found.into_values().take(INBOX_RECORDS).collect();
        Ok(Inbox { more, step_count: steps.len(), steps, ..Inbox::default() })
    }

    fn cursor(
        &self,
        Query { record_type, conditions, owner }: &Query,
        duties: &Duties<'_>,
    ) -> Cursor {
        // A condition that cannot be written only leaves the search wider.
        let mut conditions: Vec<_> =
            conditions.iter().filter_map(|text| text.parse().ok()).collect();
        // These conditions may be those of an earlier version, which the current schema would refuse.
        _ = apply_type(&mut conditions, Some(record_type), duties.registry);
        let query = RecordQuery {
            record_type: record_type.clone(),
            as_of: self.as_of,
            conditions,
            owner: owner.clone(),
            with_cancelled: false,
        };
        Cursor { query, begin: None }
    }
}

fn id_of(Record { private_id, transaction, record_type, name, .. }: &Record) -> Hash {
    private_id.unwrap_or_else(|| {
        Hash::from_bytes(sha256(format!("{transaction} {record_type} {name}").as_bytes()))
    })
}
