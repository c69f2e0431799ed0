//! Follows the links of a record to their end. A node refuses a walk that is too large; then this
//! continues step by step.

use std::collections::{BTreeSet, VecDeque};

use minidlt_protocol::types::Name;
use minidlt_wire::{
    Directions, LinksQuery, MissingRecords, ProblemKind, Record, RecordLink, WithGaps,
};

use crate::{error::ClientError, transport::node::NodeClient};

/// Limit: most records that the client remembers on a walk along links.
const MAX_WALKED: usize = 5_000_000;

/// A record's type and whole name.
type Id = (Name, String);

/// Gives `each` the records that the links of one lead to, the nearest first. All are of one
/// moment. Returns the record itself, and names the private records that the node lacks.
pub async fn walk_with_gaps<E: From<ClientError>>(
    node: &NodeClient,
    (record_type, name): (&Name, &str),
    query: &LinksQuery,
    mut each: impl FnMut(RecordLink) -> Result<(), E>,
) -> Result<WithGaps<Record>, E> {
    let mut missing = MissingRecords::default();
    let probe = LinksQuery {
        direction: Some(Directions::Out),
        depth: Some(1),
        limit: Some(1),
        ..query.clone()
    };
    let first = node.record_links(record_type, name, &probe).await?;
    let start = (record_type.clone(), first.record.name.clone());
    let height = query.time.is_none().then_some(first.height);
    let asked = query.direction.unwrap_or_default();
    for direction in [Directions::Out, Directions::In]
        .into_iter()
        .filter(|one| [*one, Directions::Both].contains(&asked))
    {
        let query = LinksQuery { direction: Some(direction), height, ..query.clone() };
        let mut told = BTreeSet::new();
        let whole = pages(node, &start, query.clone(), &mut missing, |link| {
            told.insert(id(&link));
            each(link)
        });
        match whole.await? {
            Err(error) if error.is(ProblemKind::TooManyLinks) => {
                let untold =
                    |link: RecordLink| if told.contains(&id(&link)) { Ok(()) } else { each(link) };
                step_by_step(node, start.clone(), &query, &mut missing, untold).await?;
            }
            ended => ended?,
        }
    }
    Ok(WithGaps { answer: first.record, gaps: missing.gaps, undelivered: missing.undelivered })
}

async fn step_by_step<E: From<ClientError>>(
    node: &NodeClient,
    start: Id,
    query: &LinksQuery,
    missing: &mut MissingRecords,
    mut each: impl FnMut(RecordLink) -> Result<(), E>,
) -> Result<(), E> {
    let mut seen = BTreeSet::from([start.clone()]);
    let mut open = VecDeque::from([(start, 1)]);
    while let Some((from, depth)) = open.pop_front() {
        let holders = query.holders.clone().filter(|_| depth == 1);
        let step = pages(
            node,
            &from,
            LinksQuery { depth: Some(1), holders, ..query.clone() },
            missing,
            |link| {
                if !seen.insert(id(&link)) {
                    return Ok(());
                }
                if seen.len() > MAX_WALKED {
                    let what = format!(
                        "the links lead to more than {MAX_WALKED} records; the list is incomplete; \
                         use --depth"
                    );
                    return Err(ClientError::Usage(what).into());
                }
                open.extend(
                    query.depth.is_none_or(|most| depth < most).then(|| (id(&link), depth + 1)),
                );
                each(RecordLink { depth, ..link })
            },
        );
        step.await??;
    }
    Ok(())
}

/// The outer error is that of `each`.
async fn pages<E>(
    node: &NodeClient,
    (record_type, name): &Id,
    mut query: LinksQuery,
    missing: &mut MissingRecords,
    mut each: impl FnMut(RecordLink) -> Result<(), E>,
) -> Result<Result<(), ClientError>, E> {
    loop {
        let page = match node.record_links_with_gaps(record_type, name, &query).await {
            Ok(page) => page,
            Err(error) => return Ok(Err(error)),
        };
        missing.gaps.merge(page.gaps);
        missing.undelivered.merge(page.undelivered);
        let page = page.answer;
        page.links.into_iter().try_for_each(&mut each)?;
        if page.next.is_none() {
            return Ok(Ok(()));
        }
        query.after = page.next;
    }
}

fn id(link: &RecordLink) -> Id {
    (link.record.record_type.clone(), link.record.name.clone())
}
