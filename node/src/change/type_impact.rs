//! Fetches what the client core needs to review changed types, and words its findings for authors
//! and signers.

use minidlt_client::{
    ClientError, NodeClient, Progress as _, Session, api::record_types::existing_type, time::now,
};
use minidlt_client_core::{
    impact::{Impact, Report},
    type_review::{CurrentDefinitions, TypeReview},
};
use minidlt_protocol::{
    governance::{Change, SetRecordType},
    types::Name,
};
use minidlt_wire::{RecordsQuery, limits::PAGE_RECORDS};

use crate::progress::Meter;

/// Returns the review of the types that a change sets. Without a node, it has only what follows from
/// the change itself.
pub async fn describe(
    change: &Change,
    connect: impl Fn() -> Result<Session, ClientError>,
) -> Vec<String> {
    let needs_node = |set: &SetRecordType| {
        set.revision.is_some() || set.keyed.iter().any(|rules| rules.private.is_some())
    };

    let mut lines = Vec::new();
    if change.types_set().iter().any(needs_node) {
        match async { describe_with_node(change, &connect()?).await }.await {
            Ok(complete) => return complete,
            Err(error) => lines
                .push(format!("the effect on open records and on other types is unknown: {error}")),
        }
    }

    for (name, review) in &CurrentDefinitions::default().review(change) {
        lines.extend(review_lines(name, review));
    }
    lines
}

/// Reviews the changed types against the ledger, and finds their effect on existing records.
async fn describe_with_node(
    change: &Change,
    session: &Session,
) -> Result<Vec<String>, ClientError> {
    let (node, _) = session.first_alive().await?;
    let current = fetch_definitions(change, &node).await?;
    if current.have_overtaken(change) {
        return Ok(vec!["none, because another change has set one of these types first".into()]);
    }

    let mut lines = Vec::new();
    for (name, review) in &current.review(change) {
        lines.extend(review_lines(name, review));

        let Some(before) = current.types.get(name) else { continue };
        let after = change
            .types_set()
            .iter()
            .find(|set| set.name == *name)
            .and_then(|set| set.compile().ok());
        let mut meter = Meter::new("records");
        let report = match Impact::of_change(
            before,
            after.as_ref().unwrap_or(before),
            review.is_new_version,
            now(),
        ) {
            Ok(None) => continue,
            Ok(Some(impact)) => scan(name, impact, session, &node, &mut meter).await,
            Err(reason) => Err(ClientError::Usage(reason)),
        };
        meter.finish();

        match report {
            Ok(report) => lines.extend(report_lines(name, &report, review)),
            Err(error) => {
                lines.push(format!("the effect on open records of type {name} is unknown: {error}"))
            }
        }
    }
    Ok(lines)
}

async fn fetch_definitions(
    change: &Change,
    node: &NodeClient,
) -> Result<CurrentDefinitions, ClientError> {
    let rules = node.status().await?.rules.version;
    let catalog = node.type_catalog().await?;
    let mut current = CurrentDefinitions { rules: Some(rules), ..CurrentDefinitions::default() };

    for listed in node.record_types().await? {
        let name = listed.name;
        let may_matter = listed
            .keyed
            .is_some_and(|rules| rules.private.is_some() || !rules.references.is_empty());
        if may_matter || change.types_set().iter().any(|set| set.name == name) {
            current.types.insert(name.clone(), existing_type(node, &name).await?);
        }
        current
            .versions
            .extend(catalog.versions(&name).map(|versions| (name.clone(), versions.current)));
    }

    let books = node.books().await?.books.into_iter();
    current.keepers.extend(books.filter_map(|book| Some((book.name, book.entry.keeper?))));
    Ok(current)
}

/// Reads the records of a type page by page, as far as `impact` needs them. It prefers a node of
/// the user's organisation, because only such a node shows its private records.
async fn scan(
    name: &Name,
    mut impact: Impact,
    session: &Session,
    any: &NodeClient,
    meter: &mut Meter,
) -> Result<Report, ClientError> {
    // `Session::own_node` would also bar the other nodes from the transaction that follows.
    let mut own = None;
    for node in [any].into_iter().chain(&session.nodes) {
        if own.is_none() && node.is_own().await.unwrap_or(false) {
            own = Some(node);
        }
    }

    // The report itself says that records are missing.
    let node = own.unwrap_or(any).accepting_gaps();
    let mut query =
        RecordsQuery { private: Some(true), limit: Some(PAGE_RECORDS), ..RecordsQuery::default() };
    loop {
        let page = node.records(name, &query).await?;
        let has_more = impact.add(&page.records, page.next.is_some(), page.lacking, now());
        let mut report = impact.report();
        if !has_more {
            report.notes.extend(
                own.is_none().then(|| "private records need a node of your organisation".into()),
            );
            return Ok(report);
        }
        meter.update(report.read, report.read, "examined so far");
        query.after = page.next;
    }
}

fn review_lines(name: &Name, review: &TypeReview) -> Vec<String> {
    let findings = review.warnings.iter().chain(&review.notes);
    findings.map(|finding| format!("record type {name}: {finding}")).collect()
}

fn report_lines(name: &Name, report: &Report, review: &TypeReview) -> Vec<String> {
    let mut lines = vec![format!("record type {name}: {}", report.summary)];
    for example in &report.examples {
        lines.push(format!("  {}: {}", example.name, example.reason));
    }
    lines.extend(report.notes.iter().map(|note| format!("  ({note})")));

    if review.is_new_version && report.open > 0 {
        lines.push(format!(
            "  (their parties can agree on that afterwards: minidlt record upgrade {name})"
        ));
    }
    lines
}
