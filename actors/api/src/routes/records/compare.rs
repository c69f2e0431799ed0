//! Compares the rows of a sheet with the records on the ledger. The route only decides what the
//! caller may read: the comparison itself is in [`minidlt_protocol::comparison`].

use std::collections::{BTreeMap, BTreeSet};

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    advice::ViewedRecord,
    books::{Balance, BalanceId},
    comparison::{ComparingNode, Request, SignedTypes, compare_keyed, compare_unkeyed, tags_of},
    detail::ErrorDetail,
    keyed::{Moment, PrivateBalances},
    record_type,
    registry::RecordType,
    state::StateError,
    transaction::{Refusal, open},
    types::{Hash, Identity, Name},
};
use minidlt_storage::vault::IndexedContents;
use minidlt_wire::{
    CompareQuery, ComparedRows, RecordQuery, Rows,
    limits::{COMPARED_ROWS, PAGE_BYTES, PREPARATION_BYTES},
};

use super::{
    moment,
    selection::{Selection, with_own},
    type_named,
};
use crate::{
    State,
    routes::{
        currency, gaps::explain, prepare::with_json, private_books, signed_types::signed_types,
    },
    server::{
        auth::By,
        body,
        json::{encode, json_text},
        parameters::{Query, member, part},
        problem::Problem,
    },
};

pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    Query(query): Query<CompareQuery>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let name: Name = part("name", &path)?;
    let body = body::read(&state, &caller.identity, &request, payload, PREPARATION_BYTES).await?;

    let head = state.api.ledger.head().height;
    let compare_now = || compare(&state, &caller.identity, &name, &query, &body.bytes);
    let mut answer = compare_now().await?;

    // The funds or the record that a row lacks may be in a block that was committed a moment ago.
    if answer.has_objection {
        currency::fetch_latest(&state).await.map_err(currency::Staleness::refusal)?;
        if state.api.ledger.head().height > head {
            answer = compare_now().await?;
        }
    }
    Ok(json_text(answer.text))
}

struct Answer {
    text: String,
    has_objection: bool,
}

async fn compare(
    state: &web::Data<State>,
    caller: &Identity,
    name: &Name,
    query: &CompareQuery,
    body: &web::Bytes,
) -> Result<Answer, Problem> {
    let keeper = state.api.members.registry().keeper_of(name).cloned();
    // If its copy of the private books is not up to date, the node leaves it to the keeper to
    // detect insufficient balances.
    let has_books = match keeper {
        Some(keeper) => private_books::caught_up(state, &keeper).await.is_ok(),
        None => false,
    };

    // A private type needs `public-only` whatever was signed.
    let is_private = state.api.members.registry().privacy(name).is_some();
    let signed_types = if is_private {
        SignedTypes::default()
    } else {
        signed_types(state, &caller.organisation).await?
    };

    let question = Question {
        state: state.clone(),
        caller: caller.clone(),
        record_type: name.clone(),
        query: query.clone(),
        has_books,
        signed_types,
    };
    let body = body.clone();
    state.preparations.run(caller, move || question.answer(&body)).await
}

/// A request without its body, on its way to a thread that may block.
struct Question {
    state: web::Data<State>,
    caller: Identity,
    record_type: Name,
    query: CompareQuery,
    /// Whether the type moves private books, and this node has followed their keeper up to now.
    has_books: bool,
    signed_types: SignedTypes,
}

impl Question {
    fn answer(&self, body: &[u8]) -> Result<Answer, Problem> {
        let registry = self.state.api.members.registry();
        let looks =
            registry.record_types.get(&self.record_type).map_or(1, RecordType::looks_per_value);
        with_json(&self.state, &self.caller, body, looks, |asked| {
            let compared = self.compare(member("", &asked)?)?;
            let has_objection =
                compared.rows.iter().any(|row| row.refusal.is_some() || row.shortfall.is_some());
            Ok(Answer { text: encode(&compared)?, has_objection })
        })
    }

    fn compare(&self, asked: Rows) -> Result<ComparedRows, Problem> {
        let count = asked.rows.len();
        if count > COMPARED_ROWS {
            return Err(Problem::payload_too_large(format!(
                "{count} rows; at most {COMPARED_ROWS} are compared"
            )));
        }

        let registry = &*self.state.api.members.registry();
        let (moment, height) = moment(&self.state, RecordQuery::default())?;
        let request = Request {
            caller: &self.caller,
            record_type: &self.record_type,
            asked,
            check_keys: self.query.check_keys.unwrap_or(true),
            version: self.query.version,
            registry,
            height,
            now: self.state.api.members.ledger_clock().now,
        };

        let has_no_key =
            registry.record_types.get(&self.record_type).is_some_and(|found| found.keyed.is_none());
        if has_no_key && !request.asked.cancel {
            self.without_key(&request)
        } else {
            self.with_key(request, moment)
        }
    }

    /// Checks rows of a type without a key. The answer reveals nothing about stored private
    /// records, so anyone who submits may ask.
    fn without_key(&self, request: &Request<'_>) -> Result<ComparedRows, Problem> {
        let found = record_type::active(&self.record_type, request.registry);
        let found = found.map_err(|refused| Problem::refused(&Refusal::from(refused)))?;
        let holders = with_own(&self.caller, request.asked.holders.clone())?;
        Ok(compare_unkeyed(request, found, &holders))
    }

    /// Compares rows with the keyed records that the caller may read.
    fn with_key(&self, request: Request<'_>, moment: Moment) -> Result<ComparedRows, Problem> {
        let Self { state, caller, record_type, .. } = self;
        let holders = request.asked.holders.clone();
        let mut selection =
            Selection::new(state, caller, record_type, holders, Some(request.has_private()))?;
        if !request.has_private() {
            selection.include_keys(state, caller);
        }
        let requires_public_only =
            self.signed_types.require_public_only(Some(record_type), request.registry);

        let (definition, rules) = type_named(record_type, request.registry)?;
        let own = &caller.organisation;
        let known = private_books::balances(state, own, moment);
        let balances = (self.has_books && selection.access.is_some())
            .then_some(&known as &PrivateBalances<'_>);

        selection.read(state, moment, |view, contents| {
            let mut node = LocalNode {
                state,
                own,
                selection: &selection,
                contents,
                balances,
                requires_public_only,
                causes: BTreeMap::new(),
            };
            compare_keyed(request, definition, rules, view, &mut node)
        })
    }
}

struct LocalNode<'a, 'v> {
    state: &'a State,
    own: &'a Name,
    selection: &'a Selection,
    contents: Option<&'a IndexedContents<'v>>,
    balances: Option<&'a PrivateBalances<'a>>,
    requires_public_only: bool,
    /// Why contents are missing. Many rows may need the same one.
    causes: BTreeMap<Hash, ErrorDetail>,
}

impl ComparingNode for LocalNode<'_, '_> {
    type Error = Problem;
    const MAX_READ_BYTES: usize = PAGE_BYTES / 2;

    fn private_balance(&self, id: &BalanceId) -> Result<Option<Balance>, StateError> {
        self.balances.map_or(Ok(None), |balances| balances(id))
    }

    fn explain_missing(&mut self) -> Result<Option<ErrorDetail>, Problem> {
        let Some(id) = self.contents.and_then(IndexedContents::take_missed) else {
            return Ok(None);
        };
        if !self.causes.contains_key(&id) {
            self.causes.extend(explain(self.state, &id, self.own)?.map(|cause| (id, cause)));
        }
        Ok(self.causes.get(&id).cloned())
    }

    fn proposed_tags(&self, record_type: &Name) -> BTreeMap<Hash, BTreeSet<Identity>> {
        let proposals = self.state.api.proposals.inbox.store.now().all();
        tags_of(proposals.iter().map(AsRef::as_ref), record_type)
    }

    fn signers_of(&self, id: &Hash) -> Result<Vec<Identity>, StateError> {
        let Some(committed) = self.state.api.ledger.state().committed(id)? else {
            return Ok(Vec::new());
        };
        let (signed, body) = open(committed.transaction.as_slice())
            .map_err(|error| StateError(format!("transaction {id}: {error}")))?;

        let endorsers = signed.endorsements.into_iter().map(|endorsement| endorsement.endorser);
        Ok(endorsers.chain([body.author]).collect())
    }

    fn requires_public_only(&self, _: &Name) -> bool {
        self.requires_public_only
    }

    fn shows_holders(&self) -> bool {
        self.selection.access.is_some()
    }

    /// Forgets the content that this row lacked, so that it is not blamed for another row's
    /// failure.
    fn finish_row(&mut self) {
        if let Some(contents) = self.contents {
            contents.take_missed();
        }
    }

    fn log_read(&self, found: &ViewedRecord) {
        self.selection.log(found);
    }
}
