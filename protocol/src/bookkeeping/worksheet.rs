//! The worksheet of a [restatement](crate::restatement). The keeper's node fills in what it still
//! knows, and people add the rest.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    entry::Obstacle,
    extract::{Extract, ExtractLine},
    open_days::OpenDays,
    rows::{NumberSet, Rows, Stage},
    stated_move::{self, StatedMove},
    view::Bookkeeping,
    visit::CommittedDecision,
};
use crate::{
    books::{Control, OUTSTANDING, RecordTransfers, Transfer, latest, movements, organisation_of},
    codec,
    decimal::Decimal,
    decision::{Decision, ExtractRoots},
    keyed::{Moment, RecordId, check_key, digest},
    private::{ContentId, PrivateContent},
    private_keyed::TagTable,
    registry::Book,
    restatement::Release,
    state::StateError,
    transaction::{Content, ExtractReaders, Transaction},
    types::{Hash, Identity, Name},
};

/// What a restatement says about one organisation's accounts in one book.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Worksheet {
    pub book: Name,
    pub organisation: Name,
    pub extracts: Vec<StatedExtract>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct StatedExtract {
    /// The private id of the lost extract. Left out if it releases what its record reserves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<Hash>,
    pub readers: Vec<Name>,
    pub records: Vec<StatedRecord>,
}

/// What one revision did to the accounts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct StatedRecord {
    /// Its private id.
    pub id: Hash,
    #[serde(rename = "type")]
    pub record_type: Name,
    pub revision: u64,
    pub transaction: Hash,
    /// Whether the node lacks it. Then `moves` has only what the extracts of others show, and
    /// people must complete it.
    pub lost: bool,
    /// Only for the keeper's accounts: the name under which it became an asset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asset: Option<String>,
    #[serde(with = "stated_move")]
    #[schemars(with = "Vec<StatedMove>")]
    pub moves: Vec<Transfer>,
}

impl StatedExtract {
    pub(super) fn extract(&self, book: &Name, organisation: &Name, keeper: &Name) -> Extract {
        let transfers = |(index, stated): (usize, &StatedRecord)| {
            let record = RecordId {
                record_type: stated.record_type.clone(),
                key: stated.id.to_string(),
                owner: None,
            };
            RecordTransfers {
                index,
                record,
                revision: stated.revision,
                transfers: stated.moves.clone(),
            }
        };
        let mut lines = Vec::new();
        for records in self.records.chunk_by(|record, next| record.transaction == next.transaction)
        {
            let moved: Vec<_> = records.iter().enumerate().map(transfers).collect();
            for (id, movement, _) in movements(records[0].transaction, &moved) {
                if id.book == *book && id.organisation(keeper) == *organisation {
                    lines.push(ExtractLine { account: id.account, asset: id.asset, movement });
                }
            }
        }
        Extract {
            lines,
            assets: self.records.iter().filter_map(|record| record.asset.clone()).collect(),
        }
    }
}

impl Worksheet {
    pub fn new(book: Name, organisation: Name) -> Self {
        Self { book, organisation, extracts: vec![] }
    }

    /// The restatement and its contents, or what is wrong with the worksheet. `seed` must be
    /// random.
    pub fn seal(
        &self,
        book: &Book,
        author: &Identity,
        seed: &Hash,
    ) -> Result<(Decision, Vec<PrivateContent>), String> {
        let keeper = book.keeper.as_ref().ok_or("the book has no keeper")?;
        let mut decision = Decision {
            follows: Hash::ZERO,
            transactions: vec![],
            refused: vec![],
            extracts: vec![],
        };
        let mut contents = Vec::new();
        for (index, stated) in self.extracts.iter().enumerate() {
            for record in &stated.records {
                self.check(record, book, keeper)
                    .map_err(|what| format!("record {}: {what}", record.id))?;
            }
            if let (None, [released]) = (stated.replaces, &stated.records[..]) {
                decision.follows = released.id;
            }
            let extract =
                Content::from_json(&json!(stated.extract(&self.book, &self.organisation, keeper)));
            let content = PrivateContent::new(
                author.clone(),
                *digest(&codec::encode(&(seed, index))).as_bytes(),
                extract,
            );
            decision.extracts.push(ExtractRoots {
                book: self.book.clone(),
                organisation: self.organisation.clone(),
                root: content.root().map_err(|error| error.to_string())?,
                balances: stated.replaces.unwrap_or(Hash::ZERO),
                readers: stated.readers.clone(),
            });
            contents.push(content);
        }
        if contents.is_empty() {
            Err("it has no extracts".into())
        } else {
            Ok((decision, contents))
        }
    }

    fn check(&self, record: &StatedRecord, book: &Book, keeper: &Name) -> Result<(), String> {
        let is_asset = self.has_assets_of(record, book);
        if record.asset.is_some() != is_asset {
            return Err(if is_asset {
                "it became an asset; give its name as `asset`, in the form KEY@OWNER or as its \
                 common key"
                    .into()
            } else {
                "only a new record of the book's type of assets has `asset`, in the keeper's \
                 accounts"
                    .into()
            });
        }
        for transfer @ Transfer { asset, from, to, amount, reserved, .. } in &record.moves {
            if from
                .iter()
                .chain(to)
                .any(|account| check_key(account).is_err() || organisation_of(account).is_none())
            {
                return Err("write each account as ORGANISATION or ORGANISATION/NAME".into());
            }
            if let Some(asset) =
                Control::of_asset(asset).map_or(Some(asset.as_str()), |(_, limited)| limited)
            {
                asset
                    .rsplitn(2, '@')
                    .try_for_each(check_key)
                    .map_err(|why| format!("an asset {why}"))?;
            }
            check_options(transfer, book)?;
            if ![amount, reserved].into_iter().all(|amount| book.holds((*amount).max(-*amount))) {
                return Err(format!(
                    "an amount is too large, or has more than {} decimals",
                    book.decimals
                ));
            }
            if !self.is_moved_by(transfer, keeper) {
                return Err(format!(
                    "a move changes no account of {} in book {}",
                    self.organisation, self.book
                ));
            }
        }
        Ok(())
    }

    /// Whether the extract must name this record among its new assets.
    fn has_assets_of(&self, record: &StatedRecord, book: &Book) -> bool {
        book.keeper.as_ref() == Some(&self.organisation)
            && book.assets.as_ref() == Some(&record.record_type)
            && record.revision == 1
            && (record.lost || record.asset.is_some())
    }

    fn is_moved_by(&self, transfer: &Transfer, keeper: &Name) -> bool {
        transfer.book == self.book
            && transfer.sides().any(|(id, ..)| id.organisation(keeper) == self.organisation)
    }
}

impl<'a> Bookkeeping<'a> {
    /// The number of the next decision whose extract for these accounts is missing.
    pub fn next_missing(
        &self,
        book: &Name,
        organisation: &Name,
        mut after: u64,
    ) -> Result<Option<u64>, StateError> {
        while let Some(number) =
            NumberSet::unposted(book, organisation).after(&Rows::new(self.books), after)?
        {
            let mut extracts = self.progress(book, number)?.extracts.into_values();
            let own = extracts
                .find(|extract| extract.book == *book && extract.organisation == *organisation);
            if own.is_some_and(|extract| extract.stage == Stage::Missing) {
                return Ok(Some(number));
            }
            after = number;
        }
        Ok(None)
    }

    /// Adds what a keeper's node knows of the worksheet's extract in a decision.
    pub fn add_lost(
        &self,
        sheet: &mut Worksheet,
        committed: &CommittedDecision<'a>,
    ) -> Result<(), StateError> {
        let CommittedDecision { entry, decision, .. } = committed;
        let mut stated = StatedExtract { replaces: None, readers: vec![], records: vec![] };
        let mut shown = BTreeMap::<String, Vec<Transfer>>::new();
        let extracts = decision.extracts.iter().zip(decision.records(entry.transaction, self.own));
        for (roots, (record, _)) in extracts.filter(|(roots, _)| roots.book == sheet.book) {
            if roots.organisation == sheet.organisation {
                stated.replaces = Some(record);
                stated.readers.clone_from(&roots.readers);
            } else {
                let original = self.stored_extract(&ContentId { record, root: roots.root })?;
                for line in original.or(self.replacement(roots, &record)?).unwrap_or_default().lines
                {
                    shown
                        .entry(line.movement.key.clone())
                        .or_default()
                        .push(transfer_of(&sheet.book, line));
                }
            }
        }
        if let Some(restatement) = decision.restatement() {
            stated.records = self.released_by(&restatement)?.records;
        }
        let mut days = OpenDays::new(self, entry.moment());
        for transaction in &committed.accepted {
            stated.records.extend(self.stated_records(
                sheet,
                transaction,
                &mut days,
                &mut shown,
            )?);
        }
        sheet.extracts.push(stated);
        Ok(())
    }

    /// `shown` has what the extracts of others show of each record.
    fn stated_records(
        &self,
        sheet: &Worksheet,
        transaction: &'a Transaction,
        days: &mut OpenDays<'_>,
        shown: &mut BTreeMap<String, Vec<Transfer>>,
    ) -> Result<Vec<StatedRecord>, StateError> {
        let mut entries = match self.committed_entries(transaction, days, |_| true, &mut Vec::new())
        {
            Ok(entries) => entries
                .into_iter()
                .map(|entry| (entry.moved.index, entry))
                .collect::<BTreeMap<_, _>>(),
            Err(Obstacle::State(error)) => return Err(error),
            Err(Obstacle::Invalid) => return Ok(vec![]),
        };
        let mut records = Vec::new();
        for (index, (id, private)) in transaction.private_ids().enumerate() {
            let Some((record_type, keyed)) = private.record_type.clone().zip(private.keyed) else {
                continue;
            };
            if !private.holders.contains(&sheet.organisation)
                || !self.books_of(private).contains(&sheet.book)
            {
                continue;
            }
            let entry = entries.remove(&index);
            let lost = entry.is_none();
            let asset = entry.as_ref().and_then(|entry| self.asset(&sheet.book, entry));
            let asset = asset.filter(|_| sheet.organisation == *self.own).map(String::from);
            let moves =
                entry.map(|entry| entry.moved.transfers).or_else(|| shown.remove(&id.to_string()));
            let moves = moves
                .into_iter()
                .flatten()
                .filter(|transfer| sheet.is_moved_by(transfer, self.own))
                .collect();
            let revision = keyed.revision();
            let mut record = StatedRecord {
                id,
                record_type,
                revision,
                transaction: transaction.id,
                lost,
                asset,
                moves,
            };
            if lost
                && self
                    .registry
                    .books
                    .get(&sheet.book)
                    .is_some_and(|book| sheet.has_assets_of(&record, book))
            {
                record.asset = only_issue(&record.moves);
            }
            records.push(record);
        }
        Ok(records)
    }

    /// Adds the release of what a record of this transaction reserves, or says why there is none.
    /// The accounts must not be blocked.
    pub fn add_release(
        &self,
        sheet: &mut Worksheet,
        transaction: &Transaction,
        record: &Hash,
    ) -> Result<Result<(), &'static str>, StateError> {
        let Worksheet { book, organisation, extracts } = sheet;
        let named = transaction.private_ids().find(|(id, _)| id == record);
        let release = named.map(|(_, private)| {
            Release::of(record, private, &TagTable::at(self.ledger, Moment::LATEST))
        });
        let Some(release) = release.transpose()?.flatten() else {
            return Ok(Err(Release::NOT_PURGED));
        };
        if latest::<Release>(self.ledger, &Release::key(book, organisation, record))?.is_some() {
            return Ok(Err(Release::REPEATED));
        }
        let stated = self.release(book, organisation, &release)?;
        if stated.records.iter().all(|record| record.moves.is_empty()) {
            return Ok(Err(
                "it reserves nothing in these accounts, and sets no credit limit or freeze",
            ));
        }
        let mut readers = ExtractReaders::new();
        transaction.add_extracts(&mut readers, self.registry);
        let mut readers: BTreeSet<_> =
            readers.remove(&(&*book, &*organisation)).into_iter().flatten().collect();
        // A party that no longer reads the record's type may still check the whole book.
        let holders = named.iter().flat_map(|(_, private)| &private.holders);
        readers.extend(
            holders.filter(|holder| **holder != *organisation && self.is_reader(holder, book)),
        );
        extracts.push(StatedExtract { readers: readers.into_iter().cloned().collect(), ..stated });
        Ok(Ok(()))
    }
}

fn check_options(transfer: &Transfer, book: &Book) -> Result<(), &'static str> {
    let has_control_form = transfer.from.is_none()
        && transfer.reserved == Decimal::ZERO
        && transfer.date().is_none()
        && !transfer.is_forced();
    if transfer.needs_authority() && book.authority().is_none() {
        Err("the book has no authority, so no move has `control` or `forced`")
    } else if transfer.date().is_some() && (!book.is_dated() || transfer.amount == Decimal::ZERO) {
        Err("only an amount that is posted in a dated book has a `date`")
    } else if transfer.control().is_some() && !has_control_form {
        Err("a move with `control` has no `from`, `date` or `forced`, and reserves nothing")
    } else {
        Ok(())
    }
}

/// The move of which a line is one side. What the other side reserved does not show.
fn transfer_of(book: &Name, ExtractLine { account, asset, movement }: ExtractLine) -> Transfer {
    let gain = if account == OUTSTANDING { -movement.amount } else { movement.amount };
    let own = Some(account).filter(|account| account != OUTSTANDING);
    if Control::of_asset(&asset).is_some() {
        return Transfer {
            to: own.or(movement.counterparty),
            ..Transfer::new(book.clone(), asset, movement.amount)
        };
    }
    let [from, to] = if gain > Decimal::ZERO {
        [movement.counterparty, own]
    } else {
        [own, movement.counterparty]
    };
    Transfer {
        from,
        to,
        #[cfg(feature = "unstable-types")]
        date: movement.date,
        #[cfg(feature = "unstable-types")]
        forced: movement.forced,
        ..Transfer::new(book.clone(), asset, gain.abs())
    }
}

/// The asset that these moves issue, if it is just one.
fn only_issue(moves: &[Transfer]) -> Option<String> {
    let issues = moves.iter().filter(|transfer| transfer.is_issue());
    let mut assets: BTreeSet<_> = issues.map(|transfer| transfer.asset.clone()).collect();
    assets.pop_first().filter(|_| assets.is_empty())
}
