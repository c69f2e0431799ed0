//! The proof of a record's current revision, or of its absence.

use actix_web::{HttpResponse, http::header, web};
use minidlt_logic::reads::{Reader, Result, record::Target, records::type_named};
use minidlt_protocol::{
    block::Head,
    keyed::{RecordId, split_name},
    private_keyed::Standing,
    record_proof::{MAX_PROVEN_OWNERS, ProveError, RecordProof},
};
use minidlt_services::ledger::Ledger;
use minidlt_wire::RecordProofQuery;

use crate::{
    State,
    routes::{reader::with_reader, wait},
    server::{
        auth::By,
        parameters::{Query, wrong},
        problem::Problem,
        turns::made_in_turn,
    },
};

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    Query(RecordProofQuery { holders, private, disclose }): Query<RecordProofQuery>,
) -> Result<HttpResponse, Problem> {
    let target = with_reader(&state, &caller.identity, |reader| {
        Target::parse(reader, path.into_inner(), holders.as_deref(), private)
    })?;
    let file = format!("attachment; filename=\"{}.proof.json\"", target.record_type);

    wait::certified(&state).await;
    let node = state.clone();
    let user = caller.identity.clone();
    let made = made_in_turn(&state.pages, &caller.identity, move || {
        // The reader's registry must not be older than the head.
        let head = node.api.ledger.head();
        with_reader(&node, &user, |reader| {
            Ok(prove(&target, reader, &*node.api.ledger, &head, disclose.as_deref())?.to_text())
        })
    });

    // The text is canonical, so a client must write it to a file unchanged.
    let text = made.await?;
    Ok(HttpResponse::Ok()
        .content_type("application/json")
        .insert_header((header::CONTENT_DISPOSITION, file))
        .body(text))
}

fn prove(
    target: &Target,
    reader: &Reader<'_>,
    ledger: &dyn Ledger,
    head: &Head,
    disclose: Option<&str>,
) -> Result<RecordProof> {
    let certified = head.height.previous().ok_or_else(Problem::nothing_certified)?;

    target.selection.read(reader, ledger.moment(certified)?, |view| {
        let (_, rules) = type_named(&target.record_type, view.registry)?;
        let ids = match target.identify(reader, view)? {
            Some((_, Some(held))) => {
                // A host may have the current revision for another of its members.
                let latest = view.latest(&held)?.map(|found| found.revision.revision);
                if latest != Some(held.last.revision) && held.last.standing != Standing::Purged {
                    return Err(Problem::from(ProveError::NotHeld(held.last.revision)).into());
                }

                let head = ledger.certified_at(head.height, head.certified_version)?;
                let head = head.ok_or_else(Problem::nothing_certified)?;
                let disclose = minidlt_parse::names::of_parameter(disclose);
                let contents = reader.index.contents();
                let (proof, id) =
                    RecordProof::of_private(&**view.reader, head, &held, contents, &disclose)
                        .map_err(Problem::from)?;
                (reader.log)(&id);
                return Ok(proof);
            }
            Some((id, None)) => vec![id],
            // The absence of a private record cannot be proven.
            None if !view.holders.is_empty() || rules.is_all_private() => {
                return target.absent(reader, view, (certified, false));
            }
            None => candidates(target, reader)?,
        };

        Ok(ledger.record_proof(head, &ids)?.ok_or_else(Problem::nothing_certified)?)
    })
}

/// Returns every id that the name could refer to. A proof of absence must cover them all.
fn candidates(target: &Target, reader: &Reader<'_>) -> Result<Vec<RecordId>> {
    let registry = &reader.node.registry;
    let (_, rules) = type_named(&target.record_type, registry)?;
    let (key, owner) = split_name(&target.name, rules, registry);
    let owners = match owner.as_ref().or(rules.common.then_some(reader.organisation())) {
        Some(only) => vec![only],
        None => registry.organisations.keys().collect(),
    };
    if owners.len() > MAX_PROVEN_OWNERS {
        let why = "too many organisations might have it; name one, as in KEY@OWNER";
        return Err(wrong("key", key, why));
    }

    let id = |owner| RecordId::new(&target.record_type, rules, key.into(), owner);
    Ok(owners.into_iter().map(id).collect())
}
