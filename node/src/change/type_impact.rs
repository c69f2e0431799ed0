//! Fetches what the client core needs to review changed types, and prints its findings to authors
//! and signers.

use minidlt_client::{
    ClientError, NodeClient, Progress as _, Session, api::record_types::existing_type, time::now,
};
use minidlt_client_core::{
    impact::{Impact, Report},
    type_review::{CurrentDefinitions, TypeReview},
};
use minidlt_import::{Fields, Type};
use minidlt_protocol::{
    governance::{Change, SetRecordType},
    types::Name,
};
use minidlt_wire::{RecordsQuery, limits::PAGE_RECORDS};

use crate::{progress::Meter, say};

/// Prints the review of the types that a change sets. Without a node, it reports only what follows
/// from the change itself.
pub async fn show(change: &Change, connect: impl Fn() -> Result<Session, ClientError>) {
    change.types_set().iter().for_each(warn_of_compound_holders);

    let needs_node = |set: &SetRecordType| {
        set.revision.is_some() || set.keyed.iter().any(|rules| rules.private.is_some())
    };
    if change.types_set().iter().any(needs_node) {
        let shown = async { show_with_node(change, &connect()?).await }.await;
        let Err(error) = shown else { return };
        say::warn(format_args!(
            "the effect on open records and on other types is unknown: {error}"
        ));
    }

    CurrentDefinitions::default()
        .review(change)
        .iter()
        .for_each(|(name, review)| print_review(name, review));
}

/// Reviews the changed types against the ledger, and prints their effect on existing records.
async fn show_with_node(change: &Change, session: &Session) -> Result<(), ClientError> {
    let (node, _) = session.first_alive().await?;
    let current = fetch_definitions(change, &node).await?;
    if current.have_overtaken(change) {
        say::warn(
            "another change has set one of these types first, so this one would change nothing",
        );
        return Ok(());
    }

    for (name, review) in &current.review(change) {
        print_review(name, review);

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
            Ok(report) => print_report(name, &report, review),
            Err(error) => say::warn(format_args!(
                "the effect on open records of type {name} is unknown: {error}"
            )),
        }
    }
    Ok(())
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

    let mut query =
        RecordsQuery { private: Some(true), limit: Some(PAGE_RECORDS), ..RecordsQuery::default() };
    loop {
        let page = own.unwrap_or(any).records(name, &query).await?;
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

fn print_review(name: &Name, review: &TypeReview) {
    review
        .warnings
        .iter()
        .for_each(|warning| say::warn(format_args!("record type {name}: {warning}")));
    review.notes.iter().for_each(|note| say::note(format_args!("record type {name}: {note}")));
}

fn print_report(name: &Name, report: &Report, review: &TypeReview) {
    say::note(format_args!("record type {name}: {}", report.summary));
    report
        .examples
        .iter()
        .for_each(|example| say::note(format_args!("  {}: {}", example.name, example.reason)));
    report.notes.iter().for_each(|note| say::note(format_args!("  ({note})")));
    if review.is_new_version && report.open > 0 {
        say::note(format_args!(
            "  (their parties can agree on that afterwards: minidlt record upgrade {name})"
        ));
    }
}

/// Warns of holder fields that are lists or objects, and so cannot name an organisation.
fn warn_of_compound_holders(set: &SetRecordType) {
    let Some(privacy) = set.keyed.as_ref().and_then(|rules| rules.private.as_ref()) else { return };
    let fields = Fields::of(&set.schema.to_json().unwrap_or_default());
    for pointer in privacy.pointers() {
        let mut path: Vec<_> = pointer
            .split('/')
            .skip(1)
            .map(|step| step.replace("~1", "/").replace("~0", "~"))
            .collect();
        let name = path.pop().unwrap_or_default();
        let Some(field) = fields.within(&path).into_iter().find(|field| field.name == name) else {
            continue;
        };

        let allows = |kind: Type| field.shape.types.contains(&kind);
        if !allows(Type::Text) && (allows(Type::List) || allows(Type::Object)) {
            say::warn(format_args!(
                "record type {}: the holder field {pointer} is a list or object, which cannot name \
                 an organisation; use one string field for each holder",
                set.name
            ));
        }
    }
}
