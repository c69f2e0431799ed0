//! The records of a type, and those that the links of one lead to.

use std::collections::BTreeSet;

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::reads::{
    Reader, Reading, cursor::Pages, record::Target, records::ListRequest, selection::Selection,
};
use minidlt_protocol::{advice::ViewedRecord, registry::Registry, types::Name};
use minidlt_storage::index::{
    PrivateSource,
    links::{self, Link, LinkQuery},
};
use minidlt_wire::{
    Direction, Directions, LinksQuery, RecordLink, RecordLinks, RecordQuery,
    limits::{DEFAULT_PAGE_LINKS, INDEX_WAIT, PAGE_LINKS, WALKED_RECORDS},
};

use crate::{
    State,
    routes::{
        reader::{with_reader, with_view},
        whole,
    },
    server::{
        auth::By,
        completeness,
        json::encode,
        parameters::{page_limit, query, wrong},
        problem::Problem,
        turns::in_turn,
    },
};

pub async fn of_type(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let completeness = completeness::of(&request);
    let list = with_reader(&state, &caller.identity, |reader| {
        ListRequest::parse(reader, &path, request.query_string())
    })?;
    if list.awaited_block.is_some() {
        state.api.index.reach(list.awaited_block, INDEX_WAIT).await;
    }

    let user = caller.identity.clone();
    let read = move |state: &State| with_reader(state, &user, |reader| list.page(reader));
    let turns = &state.questions;
    let mut page = whole::answer(&state, turns, &caller.identity, completeness, read).await?;
    page.answer.lacking = page.gaps.lacking();
    in_turn(turns, &caller.identity, move || encode(&page)).await
}

pub async fn links(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let completeness = completeness::of(&request);
    let LinksQuery { direction, depth, height, time, limit, after, holders, private } =
        query(request.query_string())?;
    let target = with_reader(&state, &caller.identity, |reader| {
        Target::parse(reader, path.into_inner(), holders.as_deref(), private.or(Some(true)))
    })?;
    let limit = page_limit(limit, DEFAULT_PAGE_LINKS, PAGE_LINKS)?;
    if depth == Some(0) {
        return Err(wrong("depth", "0", "from 1 on; leave it out for any depth").into());
    }
    let path: Vec<_> = request.match_info().iter().collect();
    let when = RecordQuery { height, time };
    let pages: Pages =
        Pages::of(&*state.api.ledger, &path, request.query_string(), when, after.as_deref())?;
    let as_of = pages.as_of;
    let direction = direction.unwrap_or_default();
    if direction != Directions::Out {
        state.api.index.reach(Some(as_of.height), INDEX_WAIT).await;
    }
    let directions: BTreeSet<_> = match direction {
        Directions::Out => [links::Direction::Out].into(),
        Directions::In => [links::Direction::In].into(),
        Directions::Both => [links::Direction::Out, links::Direction::In].into(),
    };

    let user = caller.identity.clone();
    let read = move |state: &State| {
        with_view(state, &user, &target.selection, as_of.moment, |reader, view, contents| {
            let found = target.find(reader, view, (as_of.height, time.is_some()))?;
            let private = contents.map(|contents| PrivateSource::new(view, contents));
            let depth = depth.unwrap_or(u32::MAX);
            let asked = LinkQuery {
                record: found.id.clone(),
                as_of,
                directions: directions.clone(),
                depth,
                most_records: WALKED_RECORDS,
            };
            let begin = pages.begin.clone();
            let begin = begin.map(|(id, is_in)| {
                (if is_in { links::Direction::In } else { links::Direction::Out }, id)
            });
            let page = state.api.index.links(&asked, begin.as_ref(), limit, private.as_ref())?;
            let next = page
                .next
                .map(|(direction, id)| pages.cursor((id, direction == links::Direction::In)));
            let links =
                page.links.into_iter().map(|link| shown(link, reader, &target.selection)).collect();
            let record = target.show(reader, view, found)?;
            let page = RecordLinks { height: as_of.height, record, links, next, lacking: None };
            let referring = referring_types(view.registry);
            // Public records name no private ones.
            let hidden = direction != Directions::Out
                && target.selection.omits(reader, referring, as_of.height)?;
            let misses = private.map(|private| private.misses());
            Ok(Reading { hidden, ..Reading::new(page, as_of.height, misses) })
        })
    };

    let turns = &state.questions;
    let mut page = whole::answer(&state, turns, &caller.identity, completeness, read).await?;
    page.answer.lacking = page.gaps.lacking();
    in_turn(turns, &caller.identity, move || encode(&page)).await
}

fn referring_types(registry: &Registry) -> impl Iterator<Item = &Name> {
    registry.record_types.keys().filter(|name| !registry.references_of(name).is_empty())
}

fn shown(
    Link { direction, depth, via, id, revision, private }: Link,
    reader: &Reader<'_>,
    selection: &Selection,
) -> RecordLink {
    let direction = match direction {
        links::Direction::Out => Direction::Out,
        links::Direction::In => Direction::In,
    };
    RecordLink {
        direction,
        depth,
        via,
        record: selection.show(reader, ViewedRecord { id, revision, private }),
    }
}
