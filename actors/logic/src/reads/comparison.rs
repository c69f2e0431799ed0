//! Decides what a comparison of rows may read for its caller. The comparison itself is in
//! [`minidlt_protocol::comparison`].

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    advice::ViewedRecord,
    books::{Balance, BalanceId},
    comparison::{ComparingNode, Request, SignedTypes, compare_keyed, compare_unkeyed},
    detail::ErrorDetail,
    keyed::PrivateBalances,
    record_type,
    state::StateError,
    transaction::open,
    types::{Hash, Identity, Name},
};
use minidlt_wire::{
    CompareQuery, ComparedRows,
    ProblemKind::PayloadTooLarge,
    Rows,
    limits::{COMPARED_ROWS, PAGE_BYTES},
};

use super::{
    error::{Error, Result},
    gaps::explain,
    index::AsOf,
    private_books::known_balances,
    reader::Reader,
    records::type_named,
    selection::{Selection, with_own},
};

/// The tags of private records that wait in proposals, each with its signers.
type ProposedTags = BTreeMap<Hash, BTreeSet<Identity>>;

pub struct Comparison<'a> {
    pub record_type: &'a Name,
    pub query: &'a CompareQuery,
    pub as_of: AsOf,
    /// Whether the type moves private books, and this node has followed their keeper up to now.
    pub has_books: bool,
    pub signed_types: &'a SignedTypes,
    /// Finds them for a type.
    pub proposed_tags: &'a dyn Fn(&Name) -> ProposedTags,
}

impl Comparison<'_> {
    pub fn run(&self, reader: &Reader<'_>, asked: Rows) -> Result<ComparedRows> {
        let count = asked.rows.len();
        if count > COMPARED_ROWS {
            let detail = format!("{count} rows; at most {COMPARED_ROWS} are compared");
            return Err(Error::new(PayloadTooLarge, detail));
        }

        let registry = &*reader.node.registry;
        let request = Request {
            caller: reader.caller,
            record_type: self.record_type,
            asked,
            check_keys: self.query.check_keys.unwrap_or(true),
            version: self.query.version,
            registry,
            height: self.as_of.height,
            now: reader.node.now,
        };

        let has_no_key =
            registry.record_types.get(self.record_type).is_some_and(|found| found.keyed.is_none());
        if has_no_key && !request.asked.cancel {
            without_key(&request)
        } else {
            self.with_key(reader, request)
        }
    }

    /// Compares rows with the keyed records that the caller may read.
    fn with_key(&self, reader: &Reader<'_>, request: Request<'_>) -> Result<ComparedRows> {
        let holders = request.asked.holders.clone();
        let mut selection =
            Selection::new(reader, self.record_type, holders, Some(request.has_private()))?;
        if !request.has_private() {
            selection.include_keys(reader);
        }

        let (definition, rules) = type_named(self.record_type, request.registry)?;
        let known = known_balances(reader, self.as_of.moment);
        let has_books = self.has_books && selection.shows_private();
        let mut node = ServingNode {
            reader,
            selection: &selection,
            balances: has_books.then_some(&known as &PrivateBalances<'_>),
            proposed_tags: self.proposed_tags,
            requires_public_only: self
                .signed_types
                .require_public_only(Some(self.record_type), request.registry),
            causes: BTreeMap::new(),
        };
        selection.read(reader, self.as_of.moment, |view| {
            compare_keyed(request, definition, rules, view, &mut node)
        })
    }
}

/// Checks rows of a type without a key. The answer reveals nothing about stored private records, so
/// anyone who submits may ask.
fn without_key(request: &Request<'_>) -> Result<ComparedRows> {
    let found = record_type::active(request.record_type, request.registry);
    let found = found.map_err(|refused| Error::refused(&refused.into()))?;
    let holders = with_own(request.caller, request.asked.holders.clone())?;
    Ok(compare_unkeyed(request, found, &holders))
}

struct ServingNode<'a> {
    reader: &'a Reader<'a>,
    selection: &'a Selection,
    balances: Option<&'a PrivateBalances<'a>>,
    proposed_tags: &'a dyn Fn(&Name) -> ProposedTags,
    requires_public_only: bool,
    /// Why contents are missing. Many rows may need the same one.
    causes: BTreeMap<Hash, ErrorDetail>,
}

impl ComparingNode for ServingNode<'_> {
    type Error = Error;
    const MAX_READ_BYTES: usize = PAGE_BYTES / 2;

    fn private_balance(&self, id: &BalanceId) -> Result<Option<Balance>, StateError> {
        self.balances.map_or(Ok(None), |balances| balances(id))
    }

    fn explain_missing(&mut self) -> Result<Option<ErrorDetail>> {
        let Some(id) = self.reader.index.take_missed() else { return Ok(None) };
        if !self.causes.contains_key(&id) {
            self.causes.extend(explain(self.reader, &id)?.map(|cause| (id, cause)));
        }
        Ok(self.causes.get(&id).cloned())
    }

    fn proposed_tags(&self, record_type: &Name) -> ProposedTags {
        (self.proposed_tags)(record_type)
    }

    fn signers_of(&self, id: &Hash) -> Result<Vec<Identity>, StateError> {
        let Some(committed) = self.reader.node.state.committed(id)? else {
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
        self.selection.shows_private()
    }

    /// Forgets the content that this row lacked, so that it is not blamed for another row's
    /// failure.
    fn finish_row(&mut self) {
        self.reader.index.take_missed();
    }

    fn log_read(&self, found: &ViewedRecord) {
        self.selection.log(self.reader, found);
    }
}
