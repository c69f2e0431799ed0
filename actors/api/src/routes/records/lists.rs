//! The records of a type, and those that the links of one lead to.

use std::collections::BTreeSet;

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{advice::ViewedRecord, registry::Registry, types::Name};
use minidlt_storage::index::{
    PrivateSource,
    links::{self, Link, LinkQuery},
    records,
};
use minidlt_wire::{
    Direction, Directions, LinksQuery, RecordLink, RecordLinks, RecordPage, RecordQuery,
    RecordsQuery,
    limits::{
        DEFAULT_PAGE_LINKS, DEFAULT_PAGE_RECORDS, INDEX_WAIT, PAGE_LINKS, PAGE_RECORDS,
        WALKED_RECORDS,
    },
};

use super::{
    Target,
    cursor::Pages,
    references::Names,
    selection::{Selection, may_have_private, named},
    type_named,
};
use crate::{
    State,
    routes::{
        query::{apply_type, with_conditions},
        whole::{self, Reading},
    },
    server::{
        auth::By,
        completeness,
        json::encode,
        parameters::{page_limit, part, query, wrong},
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
    let record_type: Name = part("type", &path)?;
    let completeness = completeness::of(&request);
    let (
        RecordsQuery { owner, cancelled, height, time, limit, after, holders, private, .. },
        mut conditions,
    ) = with_conditions(request.query_string())?;
    let limit = page_limit(limit, DEFAULT_PAGE_RECORDS, PAGE_RECORDS)?;
    let selection = Selection::new(
        &state,
        &caller.identity,
        &record_type,
        named(holders.as_deref())?,
        private.or(Some(true)),
    )?;
    let pages: Pages = Pages::of(&state, &request, RecordQuery { height, time }, after.as_deref())?;
    let registry = state.api.members.registry();
    apply_type(&mut conditions, Some(&record_type), &registry)?;
    let names = Names::widen(&mut conditions, type_named(&record_type, &registry)?.1, &registry);
    let as_of = pages.as_of;
    if !conditions.is_empty()
        || selection.depends_on_shares(&state.api.ledger.state(), &record_type)?
    {
        state.api.index.reach(Some(as_of.height), INDEX_WAIT).await;
    }
    let asked = records::RecordQuery {
        record_type,
        as_of,
        conditions,
        owner,
        with_cancelled: cancelled == Some(true),
    };
    let own = caller.identity.organisation.clone();
    let read = move |state: &State| {
        selection.read(state, as_of.moment, |view, contents| {
            let private_omitted = (private == Some(false)).then(|| {
                may_have_private((view.reader, view.registry), [&asked.record_type], &own)
            });
            let private_omitted = private_omitted.transpose()?;
            let private = contents.map(|contents| PrivateSource::new(view, contents));
            let page = state.api.index.records(
                &asked,
                pages.begin.as_ref().map(|(id, _)| id),
                limit,
                private.as_ref(),
            )?;
            let records = page.records.into_iter().filter(|found| names.are_in(&found.revision));
            let records = records.map(|found| selection.show(found)).collect();
            let next = page.next.map(|id| pages.cursor((id, false)));
            let page =
                RecordPage { height: as_of.height, records, next, lacking: None, private_omitted };
            let hidden = selection.omits(state, view, [&asked.record_type], as_of.height)?;
            Ok(Reading { hidden, ..Reading::new(page, as_of.height, private.as_ref()) })
        })
    };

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
    let target = Target::new(path.into_inner(), &caller.identity)?;
    let target =
        target.held_by(&state, &caller.identity, holders.as_deref(), private.or(Some(true)))?;
    let limit = page_limit(limit, DEFAULT_PAGE_LINKS, PAGE_LINKS)?;
    if depth == Some(0) {
        return Err(wrong("depth", "0", "from 1 on; leave it out for any depth"));
    }
    let pages: Pages = Pages::of(&state, &request, RecordQuery { height, time }, after.as_deref())?;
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
    let read = move |state: &State| {
        target.selection.read(state, as_of.moment, |view, contents| {
            let found = target.find(view, contents, (as_of.height, time.is_some()))?;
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
            let links = page.links.into_iter().map(|link| shown(link, &target.selection)).collect();
            let record = target.show(view, found)?;
            let page = RecordLinks { height: as_of.height, record, links, next, lacking: None };
            let referring = referring_types(view.registry);
            // Public records name no private ones.
            let hidden = direction != Directions::Out
                && target.selection.omits(state, view, referring, as_of.height)?;
            Ok(Reading { hidden, ..Reading::new(page, as_of.height, private.as_ref()) })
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
        record: selection.show(ViewedRecord { id, revision, private }),
    }
}
