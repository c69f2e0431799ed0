//! What a compared row would do to balances, and the consent that its edit should state. It is
//! advice, and no rule of blocks.

use std::collections::BTreeMap;

use super::sheet::{Comparison, RowToCompare, Sheet, Verdict};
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

/// About what a transfer and its funds add to an answer.
const TRANSFER_BYTES: usize = 512;

/// The balances in private books. `None` for one that the caller may not see.
pub type PrivateBalances<'a> = dyn Fn(&BalanceId) -> Result<Option<Balance>, StateError> + 'a;

/// The same for any book.
type BalanceReader<'a> = dyn FnMut(&BalanceId) -> Result<Option<Balance>, StateError> + 'a;

/// Empty unless a row is new or changed, and its type has moves or several versions.
#[derive(Debug, Default)]
pub struct Preview {
    pub consent: Option<Box<EditConsent>>,
    pub transfers: Vec<Transfer>,
    pub funds: Vec<Funds>,
}

impl Preview {
    /// Why the row would fail if no other row funded it.
    pub fn shortfall(&self) -> Option<EditRefusal> {
        let short = self
            .funds
            .iter()
            .find(|funds| funds.change < Decimal::ZERO && funds.available < -funds.change)?;
        Some(short.shortfall(short.available))
    }

    /// That of a new or changed row. Adds to the verdict what its moves need, or refuses it.
    pub fn of<R: StateReader + ?Sized>(
        derivation: &Derivation<'_>,
        compared: &mut Comparison,
        author: &Identity,
        records: &RecordTable<'_, R>,
        balance_of: &mut BalanceReader<'_>,
    ) -> Result<Self, StateError> {
        let Derivation { edit, registry, .. } = *derivation;
        if !derivation.has_moves() {
            compared.consent = derivation.versions.after.bare_consent();
            // Libraries of 0.4.0 take a consent for a sign of moves, and the current version needs
            // none.
            let current = registry
                .record_types
                .get(&edit.record_type)
                .map(|current| VersionChange::within(current.terms));
            return Ok(Self {
                consent: edit.consent.clone().filter(|_| edit.stated_versions() != current),
                ..Self::default()
            });
        }
        match Self::of_moves(derivation, compared, author, records, balance_of) {
            Ok(preview) => Ok(preview),
            Err(Failure::State(error)) => Err(error),
            Err(Failure::Edit(refusal)) => {
                compared.verdict = Verdict::Refused(refusal);
                Ok(Self::default())
            }
        }
    }

    fn of_moves<R: StateReader + ?Sized>(
        derivation: &Derivation<'_>,
        compared: &mut Comparison,
        author: &Identity,
        records: &RecordTable<'_, R>,
        balance_of: &mut BalanceReader<'_>,
    ) -> Result<Self, Failure<EditRefusal>> {
        let (Verdict::New(demands) | Verdict::Changed(demands)) = &mut compared.verdict else {
            return Ok(Self::default());
        };
        let after = derivation.propose_consent(author, demands)?;
        let transfers = linked_transfers(derivation, compared.current.as_ref(), records)?;
        let funds = funds(&transfers, derivation.registry, balance_of)?;
        compared.read += transfers.len() * TRANSFER_BYTES;
        compared.consent = Some(after.clone());
        let consent = EditConsent { before: derivation.former_consent().cloned(), after };
        Ok(Self { consent: Some(consent.into()), transfers, funds })
    }
}

impl<T> Sheet<'_, T> {
    /// Completes the verdict on a row: its moves may refuse it, or need more signatures.
    pub fn preview<R: StateReader + ?Sized>(
        &self,
        (row, compared): (&RowToCompare, &mut Comparison),
        author: &Identity,
        (reader, moment, private): (&R, Moment, &PrivateBalances<'_>),
    ) -> Result<Preview, StateError> {
        let Some(id) = compared.id.clone().filter(|_| compared.is_open()) else {
            return Ok(Preview::default());
        };
        let edit = self.edit_of(row, compared);
        let Ok(derivation) = Derivation::new(&edit, &id, &author.organisation, self.registry)
        else {
            return Ok(Preview::default());
        };
        let mut balance_of = |id: &BalanceId| match self.record_type.2.private {
            Some(_) => private(id),
            None => BookTable::at(reader, moment).balance(id).map(Some),
        };
        Preview::of(
            &derivation,
            compared,
            author,
            &RecordTable::at(reader, moment),
            &mut balance_of,
        )
    }
}

fn linked_transfers<R: StateReader + ?Sized>(
    derivation: &Derivation<'_>,
    current: Option<&Revision>,
    records: &RecordTable<'_, R>,
) -> Result<Vec<Transfer>, Failure<EditRefusal>> {
    if let Some(known) = derivation.record_transfers(0)? {
        return Ok(known.transfers);
    }
    let Derivation { edit, id, versions, registry, .. } = *derivation;
    let old = current.map(|current| current.links.clone()).unwrap_or_default();
    let new = links(derivation, &old, records)?;
    let moves = derivation.moves()?.clone();
    Ok(RecordTransfers::between(
        moves,
        (0, edit),
        (id, versions.after.rules),
        &[old, new],
        registry,
    )?
    .transfers)
}

impl From<EditRefusal> for Failure<EditRefusal> {
    fn from(refusal: EditRefusal) -> Self {
        Self::Edit(refusal)
    }
}

impl Funds {
    /// Why its change is refused if only this much is available.
    pub fn shortfall(&self, available: Decimal) -> EditRefusal {
        if self.is_forced() {
            return self.id().forced_shortfall(available, -self.change);
        }
        self.id().over_limit(available, -self.change, self.limit().unwrap_or_default())
    }
}

/// Those of the accounts that the caller may see. It refuses a payment from a frozen one.
fn funds(
    transfers: &[Transfer],
    registry: &Registry,
    balance_of: &mut BalanceReader<'_>,
) -> Result<Vec<Funds>, Failure<EditRefusal>> {
    let controlled = transfers.iter().filter(|transfer| registry.has_authority(&transfer.book));
    let by_force = net_changes(controlled.clone().filter(|transfer| transfer.is_forced()));
    let otherwise = net_changes(controlled.filter(|transfer| !transfer.is_forced()));
    let mut funds = Vec::new();
    for (id, change) in available_changes(transfers, registry)? {
        let Some(balance) = balance_of(&id)? else { continue };
        let is_forced = by_force.get(&id).is_some_and(|change| change.available() < Decimal::ZERO);
        let mut available = balance.available();
        let mut controls = Controls::default();
        if registry.has_authority(&id.book) {
            controls = Controls::read(&id, |memo| {
                let before = balance_of(memo)?.unwrap_or_default();
                Ok::<_, StateError>(
                    otherwise.get(memo).and_then(|change| before.plus(*change)).unwrap_or(before),
                )
            })?;
            available = if is_forced { available } else { controls.available(balance) };
        }
        if controls.is_frozen && otherwise.get(&id).is_some_and(Balance::is_loss) {
            return Err(id.frozen().into());
        }
        funds.push(Funds {
            book: id.book,
            account: id.account,
            asset: id.asset,
            available,
            change,
            #[cfg(feature = "unstable-types")]
            limit: Some(controls.limit).filter(|limit| *limit != Decimal::ZERO && !is_forced),
            #[cfg(feature = "unstable-types")]
            forced: is_forced,
        });
    }
    Ok(funds)
}

fn net_changes<'a>(transfers: impl Iterator<Item = &'a Transfer>) -> BTreeMap<BalanceId, Balance> {
    let mut sums = BTreeMap::<_, Balance>::new();
    for (id, change, _) in transfers.flat_map(Transfer::sides) {
        let sum = sums.entry(id).or_default();
        *sum = sum.plus(change).unwrap_or(*sum);
    }
    sums
}

/// The `change` of each entry of [`Funds`].
fn available_changes(
    transfers: &[Transfer],
    registry: &Registry,
) -> Result<Vec<(BalanceId, Decimal)>, EditRefusal> {
    #[derive(Default)]
    struct RunningSum {
        lowest: Decimal,
        total: Decimal,
    }
    let overflow = |id: &BalanceId| EditRefusal::Overflow(id.book.clone());
    let mut sides: Vec<_> =
        transfers.iter().flat_map(|transfer| transfer.posted_sides(registry.rules)).collect();
    sides.sort_by_key(|side| side.turn);
    let mut sums = BTreeMap::<BalanceId, RunningSum>::new();
    for side in
        sides.iter().filter(|side| side.id.account != OUTSTANDING && side.id.control().is_none())
    {
        let sum = sums.entry(side.id.clone()).or_default();
        sum.total =
            sum.total.checked_add(side.change.available()).map_err(|_| overflow(&side.id))?;
        sum.lowest = sum.lowest.min(sum.total);
    }
    let mut changes = Vec::new();
    for (id, RunningSum { lowest, total }) in sums {
        if lowest < total.min(Decimal::ZERO) {
            let returned = total.checked_add(-lowest).map_err(|_| overflow(&id))?;
            changes.extend([(id.clone(), lowest), (id, returned)]);
        } else {
            changes.push((id, total));
        }
    }
    Ok(changes)
}

/// The links after an edit. A record that is not there yet is taken to be the owner's: another row
/// may bring it.
fn links<R: StateReader + ?Sized>(
    derivation: &Derivation<'_>,
    old: &[RecordId],
    table: &RecordTable<'_, R>,
) -> Result<Vec<RecordId>, StateError> {
    let Derivation { edit, author, registry, .. } = *derivation;
    let rules = derivation.versions.after.rules;
    let owner = edit.owner(author);
    let kept = EarlierLinks::before(edit, old, registry);
    let mut links = Vec::new();
    for (field, target, name) in
        edit.content.iter().flat_map(|content| references(rules, content).unwrap_or_default())
    {
        let Ok((_, of_target)) = keyed_type(target, registry) else { continue };
        let (key, named_owner) = split_name(&name, of_target, registry);
        let awaited =
            RecordId::new(target, of_target, key.into(), named_owner.as_ref().unwrap_or(owner));
        links.extend(
            resolve(table, [(field, target, name)], owner, &kept, None, registry)?
                .unwrap_or(vec![awaited]),
        );
    }
    links.sort_unstable();
    links.dedup();
    Ok(links)
}
