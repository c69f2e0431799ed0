//! This node as the logic of reads sees it.

use std::cell::OnceCell;

use minidlt_logic::reads::{
    Reader, Result,
    index::{IndexStore, Misses, RecordPage, RecordQuery, View},
    selection::Selection,
};
use minidlt_protocol::{
    contract::SharedReader,
    inventory::Gap,
    keyed::{Moment, RecordId},
    private_keyed::Contents,
    types::{Hash, Height, Identity, Name},
};
use minidlt_storage::{index::PrivateSource, vault::IndexedContents};

use super::shares::may_have_share;
use crate::{State, server::problem::Problem};

pub fn with_reader<T>(
    state: &State,
    caller: &Identity,
    read: impl FnOnce(&Reader<'_>) -> Result<T>,
) -> Result<T, Problem> {
    with_indexes(state, caller, |reader, _| read(reader))
}

/// Reads a selection as it was at a moment. `read` gets the vault's contents if private records
/// count.
pub fn with_view<T>(
    state: &State,
    caller: &Identity,
    selection: &Selection,
    moment: Moment,
    read: impl FnOnce(&Reader<'_>, &View<'_>, Option<&IndexedContents<'_>>) -> Result<T, Problem>,
) -> Result<T, Problem> {
    with_indexes(state, caller, |reader, indexes| {
        selection.read(reader, moment, |view| Ok(read(reader, view, indexes.contents.get())?))
    })
}

fn with_indexes<T>(
    state: &State,
    caller: &Identity,
    read: impl FnOnce(&Reader<'_>, &Indexes<'_>) -> Result<T>,
) -> Result<T, Problem> {
    let node = &state.private.node();
    let own = &caller.organisation;
    let index = &Indexes { state, own, tables: &node.state, contents: OnceCell::new() };
    let reader = Reader {
        node,
        index,
        caller,
        readers: &state.private.reading.readers,
        log: &|id| state.private.log_read(caller, id),
    };
    Ok(read(&reader, index)?)
}

struct Indexes<'a> {
    state: &'a State,
    own: &'a Name,
    tables: &'a SharedReader,
    /// A read of public records does not open them.
    contents: OnceCell<IndexedContents<'a>>,
}

impl IndexStore for Indexes<'_> {
    fn contents(&self) -> &dyn Contents {
        self.contents.get_or_init(|| self.state.api.vault.contents(self.own, self.tables))
    }

    fn take_missed(&self) -> Option<Hash> {
        self.contents.get()?.take_missed()
    }

    fn gaps(&self, record_type: &Name) -> Vec<Gap> {
        let all = self.contents.get().into_iter().flat_map(IndexedContents::all_gaps);
        all.filter(|gap| gap.record_type.as_ref() == Some(record_type)).collect()
    }

    fn lacks_held(&self, record_type: &Name) -> Result<bool> {
        Ok(self.contents.get().map_or(Ok(false), |contents| contents.lacks_held(record_type))?)
    }

    fn records(
        &self,
        view: &View<'_>,
        query: &RecordQuery,
        begin: Option<&RecordId>,
        limit: usize,
    ) -> Result<(RecordPage, Option<Misses>)> {
        let private = self.contents.get().map(|contents| PrivateSource::new(view, contents));
        let page = self.state.api.index.records(query, begin, limit, private.as_ref());
        Ok((page.map_err(Problem::from)?, private.map(|private| private.misses())))
    }

    fn may_have_share(
        &self,
        height: Height,
        is_wanted: &dyn Fn(&Hash) -> Result<bool>,
    ) -> Result<bool> {
        Ok(may_have_share(self.state, self.own, Height::GENESIS, height, |id| Ok(is_wanted(id)?))?)
    }
}
