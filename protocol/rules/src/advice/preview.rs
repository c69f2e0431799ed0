//! Predicts what a compared row would do to balances, and the consent that its edit should state.
//! `comparison` in `minidlt-protocol` calls [`Preview::with_choice`] for a new or changed row.
//!
//! This is advice, and no block validity rule. A shortfall here leaves the verdict as it is,
//! because another row may bring the funds. An overdraft is refused in `books::cover`.

use std::collections::BTreeMap;

use super::sheet::{Comparison, ComparisonContext, RowToCompare, Verdict};
use crate::{
    books::{
        Balance, BalanceId, BookTable, Controls, Funds, OUTSTANDING, RecordTransfers, Transfer,
    },
    edits::{Derivation, Failure},
    keyed::{
        EarlierLinks, EditConsent, EditRefusal, Moment, RecordId, RecordTable, Revision,
        VersionChange, keyed_type, references, resolve, split_name,
    },
    registry::Registry,
};
use minidlt_core::{decimal::Decimal, types::Identity};
use minidlt_state::{StateError, StateReader};

/// The approximate number of bytes that a transfer and its funds add to an answer.
const TRANSFER_BYTES: usize = 512;

/// Reads a balance in a private book. Returns `None` if the caller may not see it.
pub type PrivateBalances<'a> = dyn Fn(&BalanceId) -> Result<Option<Balance>, StateError> + 'a;

/// Reads a balance in any book. Returns `None` if the caller may not see it.
type BalanceReader<'a> = dyn FnMut(&BalanceId) -> Result<Option<Balance>, StateError> + 'a;

/// What a row's edit would state and move. A preview is empty unless the row is new or changed, and
/// its type has moves or several versions.
#[derive(Debug, Default)]
pub struct Preview {
    /// The consent that the edit should state.
    pub consent: Option<Box<EditConsent>>,
    pub transfers: Vec<Transfer>,
    /// The funds of the affected accounts that the caller may see.
    pub funds: Vec<Funds>,
}

impl Preview {
    /// Previews a new or changed row. Adds to its verdict the signatures that its moves need, or
    /// replaces the verdict by a refusal.
    pub fn of<R: StateReader + ?Sized>(
        derivation: &Derivation<'_>,
        comparison: &mut Comparison,
        author: &Identity,
        records: &RecordTable<'_, R>,
        balance_of: &mut BalanceReader<'_>,
    ) -> Result<Self, StateError> {
        Self::with_choice(derivation, comparison, author, None, records, balance_of)
    }

    /// Previews a row like [`Self::of`]. `choice` says whether the author wants to consent.
    pub fn with_choice<R: StateReader + ?Sized>(
        derivation: &Derivation<'_>,
        comparison: &mut Comparison,
        author: &Identity,
        choice: Option<bool>,
        records: &RecordTable<'_, R>,
        balance_of: &mut BalanceReader<'_>,
    ) -> Result<Self, StateError> {
        if !derivation.has_moves() {
            comparison.consent = derivation.versions.after.bare_consent();
            return Ok(Self::without_moves(derivation));
        }

        match Self::with_moves(derivation, comparison, author, choice, records, balance_of) {
            Ok(preview) => Ok(preview),
            Err(Failure::State(error)) => Err(error),
            Err(Failure::Edit(refusal)) => {
                comparison.verdict = Verdict::Refused(refusal);
                Ok(Self::default())
            }
        }
    }

    fn without_moves(derivation: &Derivation<'_>) -> Self {
        let Derivation { edit, registry, .. } = *derivation;

        // An edit within the current version needs no consent.
        let current_type = registry.record_types.get(&edit.record_type);
        if edit.stated_versions()
            == current_type.map(|current| VersionChange::within(current.terms))
        {
            return Self::default();
        }
        Self { consent: edit.consent.clone(), ..Self::default() }
    }

    fn with_moves<R: StateReader + ?Sized>(
        derivation: &Derivation<'_>,
        comparison: &mut Comparison,
        author: &Identity,
        choice: Option<bool>,
        records: &RecordTable<'_, R>,
        balance_of: &mut BalanceReader<'_>,
    ) -> Result<Self, Failure<EditRefusal>> {
        let (Verdict::New(demands) | Verdict::Changed(demands)) = &mut comparison.verdict else {
            return Ok(Self::default());
        };

        let after = derivation.propose_consent(author, choice, demands)?;
        for asset in derivation.issued_assets()? {
            if let Some(balance) = balance_of(&asset.balance)? {
                asset.check(balance)?;
            }
        }

        let transfers = predict_transfers(derivation, comparison.current.as_ref(), records)?;
        let funds = predict_funds(&transfers, derivation.registry, balance_of)?;

        comparison.read += transfers.len() * TRANSFER_BYTES;
        comparison.consent = Some(after.clone());
        let consent = EditConsent { before: derivation.former_consent().cloned(), after };
        Ok(Self { consent: Some(consent.into()), transfers, funds })
    }

    /// Returns why the row would fail if no other row funded it.
    pub fn shortfall(&self) -> Option<EditRefusal> {
        for funds in &self.funds {
            if funds.change < Decimal::ZERO && funds.available < -funds.change {
                return Some(funds.shortfall(funds.available));
            }
        }
        None
    }
}

impl<T> ComparisonContext<'_, T> {
    /// Completes the verdict on a row: its moves may refuse it, or need more signatures.
    pub fn preview<R: StateReader + ?Sized>(
        &self,
        (row, comparison): (&RowToCompare, &mut Comparison),
        author: &Identity,
        (reader, moment, private_balance): (&R, Moment, &PrivateBalances<'_>),
    ) -> Result<Preview, StateError> {
        if !comparison.is_open() {
            return Ok(Preview::default());
        }
        let Some(id) = comparison.id.clone() else { return Ok(Preview::default()) };

        let edit = self.edit_of(row, comparison);
        let Ok(derivation) = Derivation::new(&edit, &id, &author.organisation, self.registry)
        else {
            return Ok(Preview::default());
        };

        let records = RecordTable::at(reader, moment);
        let mut balance_of = |id: &BalanceId| match self.rules().private {
            Some(_) => private_balance(id),
            None => BookTable::at(reader, moment).balance(id).map(Some),
        };
        Preview::of(&derivation, comparison, author, &records, &mut balance_of)
    }
}

impl From<EditRefusal> for Failure<EditRefusal> {
    fn from(refusal: EditRefusal) -> Self {
        Self::Edit(refusal)
    }
}

impl Funds {
    /// Returns the refusal that the change gets if only this much is available.
    pub fn shortfall(&self, available: Decimal) -> EditRefusal {
        if self.forced {
            return self.id().forced_shortfall(available, -self.change);
        }
        self.id().over_limit(available, -self.change, self.limit.unwrap_or_default())
    }
}

/// Returns the transfers of an edit. Reads records only if an asset is another record.
fn predict_transfers<R: StateReader + ?Sized>(
    derivation: &Derivation<'_>,
    current: Option<&Revision>,
    records: &RecordTable<'_, R>,
) -> Result<Vec<Transfer>, Failure<EditRefusal>> {
    if let Some(RecordTransfers { transfers, .. }) = derivation.record_transfers(0)? {
        return Ok(transfers);
    }

    let old_links = current.map(|current| current.links.clone()).unwrap_or_default();
    let new_links = predict_links(derivation, &old_links, records)?;
    let links = [old_links, new_links];

    let Derivation { edit, id, versions, registry, .. } = *derivation;
    let moves = derivation.moves()?.clone();
    let RecordTransfers { transfers, .. } =
        RecordTransfers::between(moves, (0, edit), (id, versions.after.rules), &links, registry)?;
    Ok(transfers)
}

/// Returns the links of a record after an edit. A target that does not exist yet is assumed to be
/// the owner's, unless its name says otherwise: another row may create it.
fn predict_links<R: StateReader + ?Sized>(
    derivation: &Derivation<'_>,
    old_links: &[RecordId],
    records: &RecordTable<'_, R>,
) -> Result<Vec<RecordId>, StateError> {
    let Derivation { edit, author, versions, registry, .. } = *derivation;
    let Some(content) = &edit.content else { return Ok(Vec::new()) };
    let references = references(versions.after.rules, content).unwrap_or_default();
    let owner = edit.owner(author);
    let earlier_links = EarlierLinks::before(edit, old_links, registry);

    let mut links = Vec::new();
    for (field, target_type, name) in references {
        let Ok((_, target_rules)) = keyed_type(target_type, registry) else { continue };
        let (key, explicit_owner) = split_name(&name, target_rules, registry);
        let target_owner = explicit_owner.as_ref().unwrap_or(owner);
        let assumed_target = RecordId::new(target_type, target_rules, key.into(), target_owner);

        let reference = (field, target_type, name);
        match resolve(records, [reference], owner, &earlier_links, None, registry)? {
            Ok(targets) => links.extend(targets),
            Err(_) => links.push(assumed_target),
        }
    }

    links.sort_unstable();
    links.dedup();
    Ok(links)
}

/// Returns the funds of the accounts that the caller may see. Refuses a payment from such an
/// account if it is frozen.
fn predict_funds(
    transfers: &[Transfer],
    registry: &Registry,
    balance_of: &mut BalanceReader<'_>,
) -> Result<Vec<Funds>, Failure<EditRefusal>> {
    let net = NetChanges::of(transfers, registry);

    let mut funds = Vec::new();
    for AvailableChange { id, change } in available_changes(transfers, registry)? {
        let Some(balance) = balance_of(&id)? else { continue };

        let has_authority = registry.has_authority(&id.book);
        let controls =
            if has_authority { net.controls_after(&id, balance_of)? } else { Controls::default() };
        if controls.is_frozen && net.unforced.get(&id).is_some_and(Balance::is_loss) {
            return Err(id.frozen().into());
        }

        let is_forced = net.forced.get(&id).is_some_and(|sum| sum.available() < Decimal::ZERO);
        let has_credit = controls.limit != Decimal::ZERO && !is_forced;
        funds.push(Funds {
            book: id.book,
            account: id.account,
            asset: id.asset,
            available: if has_credit { controls.available(balance) } else { balance.available() },
            change,
            limit: if has_credit { Some(controls.limit) } else { None },
            forced: is_forced,
        });
    }
    Ok(funds)
}

/// The net effect of an edit on each balance in the books that have an authority.
#[derive(Default)]
struct NetChanges {
    forced: BTreeMap<BalanceId, Balance>,
    unforced: BTreeMap<BalanceId, Balance>,
}

impl NetChanges {
    fn of(transfers: &[Transfer], registry: &Registry) -> Self {
        let mut net = Self::default();
        for transfer in transfers {
            if !registry.has_authority(&transfer.book) {
                continue;
            }

            let sums = if transfer.forced { &mut net.forced } else { &mut net.unforced };
            for (id, change, _) in transfer.sides() {
                let sum = sums.entry(id).or_default();
                *sum = sum.plus(change).unwrap_or(*sum);
            }
        }
        net
    }

    /// Returns the controls on a balance as the edit would leave them.
    fn controls_after(
        &self,
        id: &BalanceId,
        balance_of: &mut BalanceReader<'_>,
    ) -> Result<Controls, StateError> {
        Controls::read(id, |memo| {
            let before = balance_of(memo)?.unwrap_or_default();
            let Some(change) = self.unforced.get(memo) else { return Ok(before) };
            Ok(before.plus(*change).unwrap_or(before))
        })
    }
}

/// A change of what an account has available. Each becomes one entry of [`Funds`].
struct AvailableChange {
    id: BalanceId,
    change: Decimal,
}

/// Returns how the transfers change what each account has available. An account that needs more
/// than it loses, because it pays itself, gets two entries: what it needs, and what comes back.
fn available_changes(
    transfers: &[Transfer],
    registry: &Registry,
) -> Result<Vec<AvailableChange>, EditRefusal> {
    #[derive(Default)]
    struct RunningSum {
        lowest: Decimal,
        total: Decimal,
    }

    let mut sides: Vec<_> =
        transfers.iter().flat_map(|transfer| transfer.posted_sides(registry.rules)).collect();
    sides.sort_by_key(|side| side.turn);

    let mut sums = BTreeMap::<BalanceId, RunningSum>::new();
    for side in &sides {
        if side.id.account == OUTSTANDING || side.id.control().is_some() {
            continue;
        }
        let sum = sums.entry(side.id.clone()).or_default();
        sum.total =
            sum.total.checked_add(side.change.available()).map_err(|_| overflow(&side.id))?;
        sum.lowest = sum.lowest.min(sum.total);
    }

    let mut changes = Vec::new();
    for (id, RunningSum { lowest, total }) in sums {
        if lowest < total.min(Decimal::ZERO) {
            let refund = total.checked_add(-lowest).map_err(|_| overflow(&id))?;
            changes.push(AvailableChange { id: id.clone(), change: lowest });
            changes.push(AvailableChange { id, change: refund });
        } else {
            changes.push(AvailableChange { id, change: total });
        }
    }
    Ok(changes)
}

fn overflow(id: &BalanceId) -> EditRefusal {
    EditRefusal::Overflow(id.book.clone())
}
