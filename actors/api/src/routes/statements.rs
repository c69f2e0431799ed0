//! Statements: proofs that list all records of a period, all revisions of a record, or all
//! movements of a balance. Their size is unbounded, so each piece is made only when the caller has
//! taken the previous one.

use std::io;

use actix_web::{
    HttpResponse,
    http::header,
    web::{self, Bytes},
};
use futures_util::stream;
use minidlt_logic::reads::{cursor::as_of, record::Target};
use minidlt_logic::stores::BookStore as _;
use minidlt_parse::names;
use minidlt_protocol::{
    block::Head,
    books::{BalanceId, BalanceOpening, BalanceTree, Control},
    contract::SharedReader,
    decision::DecisionEntry,
    private::{PrivateContent, PrivateRecord},
    record_proof::ProveError,
    state::{StateError, StateReader},
    statement::{CertifiedHead, RecordName, Source, WriteError, Writer},
    tally::Account,
    transaction::TransactionBytes,
    types::{Hash, Height, Identity, Name},
};
use minidlt_services::{private_records::Access, throttle::Throttle};
use minidlt_storage::{
    ledger::{ChangePosition, reader::ReadError},
    vault::Visibility,
};
use minidlt_wire::{
    BalanceProofQuery, OCTETS, ProblemKind, RecordStatementQuery, StatementQuery,
    limits::SCANNED_MOVEMENTS,
};

use super::{
    books::require_asset,
    private_books::{BookAccess, caught_up, read},
    reader::with_reader,
    wait,
};
use crate::{
    State, blocking,
    server::{
        auth::By,
        parameters::{Query, check_time, part},
        problem::Problem,
    },
};

/// A piece ends with the part with which it has so many bytes.
const PIECE_BYTES: usize = 256 << 10;
const OPENING_ATTEMPTS: usize = 16;

pub async fn of_period(
    state: web::Data<State>,
    By(caller): By,
    name: web::Path<String>,
    Query(StatementQuery { organisation, since, until, disclose }): Query<StatementQuery>,
) -> Result<HttpResponse, Problem> {
    check_time("since", since)?;
    check_time("until", until)?;

    let record_type: Name = part("name", &name)?;
    let caller = &caller.identity;
    let organisation = organisation.unwrap_or_else(|| caller.organisation.clone());
    let account = Account { record_type: record_type.clone(), organisation };
    let disclose = names::of_parameter(disclose.as_deref());

    let view = View::new(&state, caller, !disclose.is_empty())?;
    respond(view, caller, &record_type, move |view| {
        Ok(Writer::period(&*view, account, (since, until), &disclose)?)
    })
    .await
}

/// Sends the statement of all revisions of one keyed record.
pub async fn of_record(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    Query(RecordStatementQuery { holders, disclose, private }): Query<RecordStatementQuery>,
) -> Result<HttpResponse, Problem> {
    let caller = &caller.identity;
    let target = with_reader(&state, caller, |reader| {
        Target::parse(reader, path.into_inner(), holders.as_deref(), private)
    })?;
    let view = View::new(&state, caller, false)?;

    let record_type = target.record_type.clone();
    if state
        .api
        .members
        .registry()
        .record_types
        .get(&record_type)
        .is_some_and(|found| found.keyed.is_none())
    {
        return Err(Problem::bad_request(format!(
            "records of type '{record_type}' have no key; ask for a period"
        )));
    }

    let who = caller.clone();
    respond(view, caller, &record_type, move |view| {
        let latest = as_of(&*view.node.api.ledger, Default::default())?;
        let (record, key) =
            with_reader(&view.node, &who, |reader| target.for_statement(reader, latest))?;
        let mut shown = Vec::new();
        if matches!(record, RecordName::Private { .. }) {
            view.access = Some(view.node.private.access(&who)?);
            shown = [key, names::of_parameter(disclose.as_deref())].concat();
        }
        Ok(Writer::history(&*view, record, &shown)?)
    })
    .await
}

/// Sends the statement of one balance in a public or a private book.
pub async fn of_balance(
    state: web::Data<State>,
    By(caller): By,
    book: web::Path<String>,
    Query(query): Query<BalanceProofQuery>,
) -> Result<HttpResponse, Problem> {
    check_time("since", query.since)?;
    check_time("at", query.at)?;
    require_asset(&query.asset, query.control)?;

    let value_date = query.value_date;
    let book: Name = part("book", &book)?;
    let caller = &caller.identity;
    let disclose = query.disclosed();
    let view = View::new(&state, caller, !disclose.is_empty())?;
    let span = query.span(&book);

    let Some(private) = BookAccess::of(&state, caller, &book).await? else {
        if !disclose.is_empty() {
            return Err(Problem::bad_request(format!(
                "book '{book}' is public, so its lines have the keys of their records; leave out \
                 `disclose`"
            )));
        }
        return respond(view, caller, &book, move |view| {
            Ok(Writer::balance_on(&*view, span, value_date)?)
        })
        .await;
    };

    private.check(&span.id(), None)?;
    let (opening, head) = open(&state, &private.keeper, span.id()).await?;
    respond(View { before: Some(head), ..view }, caller, &book, move |view| {
        let writer =
            Writer::private_balance_on(&*view, span, value_date, &private.keeper, opening)?;
        Ok(writer.disclosing(&disclose)?)
    })
    .await
}

/// Returns the Merkle path of a private balance, and a head whose state has the path's root. The
/// node keeps only the latest tree, so it tries again if the keeper changes the balances in
/// between.
async fn open(
    state: &web::Data<State>,
    keeper: &Name,
    id: BalanceId,
) -> Result<(BalanceOpening, Head), Problem> {
    for _ in 0..OPENING_ATTEMPTS {
        let head = state.api.ledger.head();
        let node = state.clone();
        let keeper = keeper.clone();
        let id = id.clone();
        caught_up(state, &keeper).await?;

        let (opening, decision) = blocking(move || {
            let reader = &node.api.vault.books;
            let organisation = &id.organisation(&keeper);
            if read(&node, |books| books.awaits_root(&id.book, organisation))? {
                return Err(Problem::busy(format!(
                    "the accounts of {organisation} were restated; they can be proven again once \
                     {keeper} has accepted another record that {organisation} holds in this book"
                )));
            }

            let _unchanged = reader.hold();
            let opened = BalanceTree { reader, book: &id.book, organisation }.open(&id)?;
            let (opening, number) = opened.ok_or_else(|| Problem::not_found(unused(&id)))?;
            Ok((opening, DecisionEntry::read(&*node.api.ledger.state(), &keeper, number)?))
        })
        .await?;

        if decision.is_some_and(|decision| decision.height <= head.height) {
            return Ok((opening, head));
        }
    }

    Err(Problem::not_ready("the balances changed during each attempt to prove them; try again"))
}

/// Explains why a private book cannot prove a balance, credit limit or freeze that was never used.
fn unused(id: &BalanceId) -> String {
    let control = match Control::of_asset(&id.asset) {
        None => {
            return format!(
                "there was no movement of {id}, and a private book proves only what was moved"
            );
        }
        Some((_, Some(asset))) => format!("a credit limit for {asset}"),
        Some((_, None)) => "a freeze".into(),
    };
    format!(
        "{} never had {control} in book '{}', and a private book cannot prove that",
        id.account, id.book
    )
}

/// Streams a statement as a file download. `begin` creates its writer, on a blocking thread.
async fn respond(
    mut view: View,
    caller: &Identity,
    name: &Name,
    begin: impl FnOnce(&mut View) -> Result<Writer, Problem> + Send + 'static,
) -> Result<HttpResponse, Problem> {
    let turn = view.node.transfers.wait(caller).await?;
    wait::certified(&view.node).await;

    // The work holds the turn, because it continues if the caller disconnects.
    let mut work = blocking(move || Ok((begin(&mut view)?, view, turn))).await?;
    let mut is_prepared = false;
    while !is_prepared {
        let (mut writer, view, turn) = work;
        (is_prepared, work) =
            blocking(move || Ok((writer.prepare(&view, SCANNED_MOVEMENTS)?, (writer, view, turn))))
                .await?;
    }

    let pieces = stream::try_unfold(
        (work, Throttle::default()),
        async |((mut writer, view, turn), mut throttle)| {
            let made =
                blocking(move || Ok((writer.next(&view, PIECE_BYTES)?, (writer, view, turn))));
            let (piece, work) =
                made.await.map_err(|problem| io::Error::other(problem.to_string()))?;
            throttle.after(piece.len()).await;
            Ok::<_, io::Error>(
                (!piece.is_empty()).then_some((Bytes::from(piece), (work, throttle))),
            )
        },
    );

    Ok(HttpResponse::Ok()
        .content_type(OCTETS)
        .insert_header((
            header::CONTENT_DISPOSITION,
            format!("attachment; filename=\"{name}.statement\""),
        ))
        .streaming(pieces))
}

/// The ledger as one caller sees it.
struct View {
    node: web::Data<State>,
    tables: SharedReader,
    access: Option<Access>,
    /// For a private balance: the head whose state is proven.
    before: Option<Head>,
}

impl View {
    fn new(state: &web::Data<State>, caller: &Identity, discloses: bool) -> Result<Self, Problem> {
        let access = discloses.then(|| state.private.access(caller)).transpose()?;
        Ok(Self { node: state.clone(), tables: state.api.ledger.state(), access, before: None })
    }
}

fn unread(error: impl ToString) -> StateError {
    StateError(error.to_string())
}

impl Source for View {
    fn state(&self) -> &dyn StateReader {
        &self.tables
    }

    fn head(&self) -> Result<Option<CertifiedHead>, StateError> {
        let ledger = &self.node.api.ledger;
        match &self.before {
            Some(head) if head.certified_version == head.state_version => {
                ledger.certified_at(head.height, head.state_version)
            }
            Some(head) => ledger.certified_at(head.height.next(), head.state_version),
            None => ledger.certified_head(),
        }
        .map_err(unread)
    }

    fn books(&self) -> &dyn StateReader {
        if self.before.is_some() { &self.node.api.vault.books } else { &self.tables }
    }

    fn transaction(
        &self,
        height: Height,
        position: u32,
    ) -> Result<Option<TransactionBytes>, StateError> {
        self.node
            .api
            .ledger
            .transaction_at(ChangePosition { height, position: position.into() })
            .map_err(unread)
    }

    fn transaction_by_id(&self, id: &Hash) -> Result<Option<TransactionBytes>, StateError> {
        let found = self.node.api.ledger.transaction(id).map_err(unread)?;
        Ok(found.map(|(_, bytes)| bytes))
    }

    fn content(
        &self,
        id: &Hash,
        private: &PrivateRecord,
    ) -> Result<Option<PrivateContent>, StateError> {
        let Some(access) = &self.access else { return Ok(None) };
        let Visibility::Content(content) = access.view().content(id, private).map_err(unread)?
        else {
            return Ok(None);
        };
        access.log(id);
        Ok(Some(*content))
    }
}

impl From<WriteError> for Problem {
    fn from(error: WriteError) -> Self {
        let kind = match error {
            WriteError::State(error) => return ReadError::from(error).into(),
            WriteError::NoBlock | WriteError::AfterHead(_) | WriteError::OtherRoot => {
                ProblemKind::NothingCertified
            }
            WriteError::Unknown(_) | WriteError::NoTally(_) => ProblemKind::NotFound,
            WriteError::BeforeTally(..)
            | WriteError::Empty
            | WriteError::Fields
            | WriteError::Span(_) => ProblemKind::BadRequest,
        };
        Self::new(kind, error.to_string())
    }
}

impl From<ProveError> for Problem {
    fn from(error: ProveError) -> Self {
        let kind = match error {
            ProveError::State(error) => return ReadError::from(error).into(),
            ProveError::NotCertified => ProblemKind::NothingCertified,
            ProveError::Purged | ProveError::NotHeld(_) => ProblemKind::NotFound,
            ProveError::NoField(_) | ProveError::NestedKey(_) => ProblemKind::BadRequest,
        };
        Self::new(kind, error.to_string())
    }
}
