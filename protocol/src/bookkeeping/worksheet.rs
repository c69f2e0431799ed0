//! The worksheet of a [restatement](crate::restatement). The keeper's node enters what it still
//! knows, in `prefill`, and people add the rest. [`Worksheet::seal`] then checks its form, and
//! turns it into a restatement. Whether its moves are true is for `restatement_check`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    extract::{Extract, ExtractLine},
    stated_move::{self, StatedMove},
};
use crate::{
    books::{Control, RecordTransfers, Transfer, ordered_movements, organisation_of},
    codec,
    decimal::Decimal,
    decision::{Decision, ExtractRoots},
    keyed::{RecordId, check_key, digest},
    private::PrivateContent,
    registry::Book,
    transaction::Content,
    types::{Hash, Identity, Name, RulesVersion},
};

/// What a restatement says about one organisation's accounts in one book.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Worksheet {
    pub book: Name,
    pub organisation: Name,
    pub extracts: Vec<StatedExtract>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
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

impl Worksheet {
    pub fn new(book: Name, organisation: Name) -> Self {
        Self { book, organisation, extracts: vec![] }
    }

    /// Returns the restatement and the contents of its extracts, or says what is wrong with the
    /// worksheet. `seed` must be random.
    pub fn seal(
        &self,
        book: &Book,
        author: &Identity,
        seed: &Hash,
    ) -> Result<(Decision, Vec<PrivateContent>), String> {
        let keeper = book.keeper.as_ref().ok_or("the book has no keeper")?;
        if self.extracts.is_empty() {
            return Err("it has no extracts".into());
        }

        let mut follows = Hash::ZERO;
        let mut extracts = Vec::new();
        let mut contents = Vec::new();
        for (index, stated) in self.extracts.iter().enumerate() {
            for record in &stated.records {
                self.check_record(record, book, keeper)
                    .map_err(|reason| format!("record {}: {reason}", record.id))?;
            }

            let extract = stated.extract(&self.book, &self.organisation, keeper);
            let extract = Content::from_json(&json!(extract));
            let extract_seed = digest(&codec::encode(&(seed, index)));
            let content = PrivateContent::new(author.clone(), *extract_seed.as_bytes(), extract);

            // A release names its record in `follows`, and a replacement its extract in `balances`.
            if stated.replaces.is_none()
                && let [released_record] = stated.records.as_slice()
            {
                follows = released_record.id;
            }
            extracts.push(ExtractRoots {
                book: self.book.clone(),
                organisation: self.organisation.clone(),
                root: content.root().map_err(|error| error.to_string())?,
                balances: stated.replaces.unwrap_or(Hash::ZERO),
                readers: stated.readers.clone(),
            });
            contents.push(content);
        }

        let restatement = Decision { follows, transactions: vec![], refused: vec![], extracts };
        Ok((restatement, contents))
    }

    fn check_record(
        &self,
        record: &StatedRecord,
        book: &Book,
        keeper: &Name,
    ) -> Result<(), String> {
        let may_be_asset = self.may_list_as_asset(record, book);
        if may_be_asset && record.lost && record.asset.is_none() {
            return Err("it became an asset; give its name as `asset`, in the form KEY@OWNER or \
                        as its common key"
                .into());
        }
        if !may_be_asset && record.asset.is_some() {
            return Err("only a new record of the book's type of assets has `asset`, in the \
                        keeper's accounts"
                .into());
        }

        for transfer in &record.moves {
            check_accounts(transfer)?;
            check_asset(&transfer.asset)?;
            check_options(transfer, book)?;
            check_amounts(transfer, book)?;
            if !self.is_moved_by(transfer, keeper) {
                return Err(format!(
                    "a move changes no account of {} in book {}",
                    self.organisation, self.book
                ));
            }
        }
        Ok(())
    }

    /// Returns whether the worksheet is for the keeper's accounts, and the record is a new one of
    /// the book's type of assets.
    pub(super) fn may_list_as_asset(&self, record: &StatedRecord, book: &Book) -> bool {
        book.keeper.as_ref() == Some(&self.organisation)
            && book.assets.as_ref() == Some(&record.record_type)
            && record.revision == 1
    }

    /// Returns whether a move changes one of the worksheet's accounts.
    pub(super) fn is_moved_by(&self, transfer: &Transfer, keeper: &Name) -> bool {
        transfer.book == self.book
            && transfer.sides().any(|(id, ..)| id.organisation(keeper) == self.organisation)
    }
}

impl StatedExtract {
    /// Turns the stated moves into the extract of one organisation's accounts.
    pub(super) fn extract(&self, book: &Name, organisation: &Name, keeper: &Name) -> Extract {
        // Restatements commit to this order of lines, whatever the rules of their blocks.
        let rules = RulesVersion::last_without(RulesVersion::self_transfer_needs_cover);

        let mut lines = Vec::new();
        let by_transaction =
            self.records.chunk_by(|record, next| record.transaction == next.transaction);
        for records in by_transaction {
            let transfers: Vec<_> =
                records.iter().enumerate().map(|(index, record)| record.transfers(index)).collect();
            for (id, movement, _) in ordered_movements(rules, records[0].transaction, &transfers) {
                if id.book == *book && id.organisation(keeper) == *organisation {
                    lines.push(ExtractLine { account: id.account, asset: id.asset, movement });
                }
            }
        }

        let assets = self.records.iter().filter_map(|record| record.asset.clone()).collect();
        Extract { lines, assets }
    }
}

impl StatedRecord {
    /// Returns the record's moves under its private id, as an extract names it.
    fn transfers(&self, index: usize) -> RecordTransfers {
        let key = self.id.to_string();
        let record = RecordId { record_type: self.record_type.clone(), key, owner: None };
        RecordTransfers { index, record, revision: self.revision, transfers: self.moves.clone() }
    }
}

fn check_accounts(transfer: &Transfer) -> Result<(), &'static str> {
    for account in [&transfer.from, &transfer.to].into_iter().flatten() {
        if check_key(account).is_err() || organisation_of(account).is_none() {
            return Err("write each account as ORGANISATION or ORGANISATION/NAME");
        }
    }
    Ok(())
}

fn check_asset(asset: &str) -> Result<(), String> {
    let name = match Control::of_asset(asset) {
        None => asset,
        Some((_, Some(limited_asset))) => limited_asset,
        // A freeze names no asset.
        Some((_, None)) => return Ok(()),
    };

    for part in name.rsplitn(2, '@') {
        check_key(part).map_err(|reason| format!("an asset {reason}"))?;
    }
    Ok(())
}

/// Checks a move's `control`, `forced` and `date`.
fn check_options(transfer: &Transfer, book: &Book) -> Result<(), &'static str> {
    if transfer.needs_authority() && book.authority.is_none() {
        return Err("the book has no authority, so no move has `control` or `forced`");
    }
    if transfer.date.is_some() && (!book.dated || transfer.amount == Decimal::ZERO) {
        return Err("only an amount that is posted in a dated book has a `date`");
    }

    let has_control_form = transfer.from.is_none()
        && transfer.reserved == Decimal::ZERO
        && transfer.date.is_none()
        && !transfer.forced;
    if transfer.control().is_some() && !has_control_form {
        return Err(
            "a move with `control` has no `from`, `date` or `forced`, and reserves nothing",
        );
    }
    Ok(())
}

fn check_amounts(transfer: &Transfer, book: &Book) -> Result<(), String> {
    for amount in [transfer.amount, transfer.reserved] {
        let magnitude = amount.max(-amount);
        if !book.holds(magnitude) {
            return Err(format!(
                "an amount is too large, or has more than {} decimals",
                book.decimals
            ));
        }
    }
    Ok(())
}
