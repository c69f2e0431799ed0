//! What a compared row would do to balances, and the consent that its edit should state. It is advice, and no rule of
//! blocks.

use std::collections::BTreeMap;

use super::{
    apply::Failure,
    books::{Balance, BalanceId, BookTable, Funds, OUTSTANDING, RecordTransfers, Transfer},
    compare::{Comparison, RowToCompare, Sheet, Verdict, json},
    demand::Demand,
    edit::{Edit, EditConsent, keyed_type},
    id::RecordId,
    links::{EarlierLinks, references, resolve},
    refusal::EditRefusal,
    revision::{Moment, Revision},
    signers::Case,
    table::{RecordTable, split_name},
    versions::EditVersions,
};
use crate::registry::{KeyRules, Registry};
use minidlt_core::{
    content::Content,
    decimal::Decimal,
    types::{Identity, Name},
};
use minidlt_state::{StateError, StateReader};

/// About what a transfer and its funds add to an answer.
const TRANSFER_BYTES: usize = 512;

/// The balances in private books. `None` for one that the caller may not see.
pub type PrivateBalances<'a> = dyn Fn(&BalanceId) -> Result<Option<Balance>, StateError> + 'a;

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
        let short = self.funds.iter().find(|funds| funds.available < -funds.change)?;
        Some(short.id().shortfall(short.available, -short.change))
    }

    /// Also adds to `demands` what the moves need.
    fn of<R: StateReader + ?Sized>(
        (edit, id): (&Edit, &RecordId),
        current: Option<&Revision>,
        (author, demands): (&Identity, &mut Vec<Demand>),
        (reader, moment, private): (&R, Moment, &PrivateBalances<'_>),
        registry: &Registry,
    ) -> Result<Self, Failure<EditRefusal>> {
        let rules = EditVersions::of(edit, registry)?.after.rules;
        if rules.moves.is_empty() {
            // Libraries of 0.4.0 take a consent for a sign of moves, and the current version needs none.
            let current = registry.record_types.get(&edit.record_type).map(|current| [current.terms; 2]);
            return Ok(Self {
                consent: edit.consent.clone().filter(|_| edit.stated_terms() != current),
                ..Self::default()
            });
        }
        let before = current.and_then(|current| current.consent.as_deref().cloned());
        let after = Case::new(edit, id, &author.organisation, registry)?.propose_consent(author, demands)?;

        let old = current.map(|current| current.links.clone()).unwrap_or_default();
        let new = links(
            &RecordTable::at(reader, moment),
            (edit, rules),
            (edit.owner(&author.organisation), old.as_slice()),
            registry,
        )?;
        let transfers = RecordTransfers::of((0, edit), (id, rules), &[old, new], registry)?.transfers;
        let mut funds = Vec::new();
        for (id, change) in available_changes(&transfers, registry)? {
            let balance = match rules.private {
                Some(_) => private(&id)?,
                None => Some(BookTable::at(reader, moment).balance(&id)?),
            };
            let Some(available) = balance.map(|balance| balance.available()) else { continue };
            funds.push(Funds { book: id.book, account: id.account, asset: id.asset, available, change });
        }
        Ok(Self { consent: Some(EditConsent { before, after }.into()), transfers, funds })
    }
}

impl<T> Sheet<'_, T> {
    /// Completes the verdict on a row: its moves may refuse it, or need more signatures.
    pub fn preview<R: StateReader + ?Sized>(
        &self,
        (row, compared): (&RowToCompare, &mut Comparison),
        author: &Identity,
        state: (&R, Moment, &PrivateBalances<'_>),
    ) -> Result<Preview, StateError> {
        let (name, _, rules) = self.record_type;
        let has_moves = !rules.moves.is_empty();
        let id =
            compared.id.as_ref().filter(|_| has_moves || self.registry.type_versions(name).any(|number| number > 0));
        let (Some(id), Verdict::New(demands) | Verdict::Changed(demands)) = (id, &mut compared.verdict) else {
            return Ok(Preview::default());
        };
        let mut edit = Edit::create(name.clone(), row.content.clone());
        if let Some(current) = &compared.current {
            let mut content = json(&current.content).as_object().cloned().unwrap_or_default();
            for change in &compared.changes {
                content.remove(&change.field);
                content.extend(change.to.clone().map(|to| (change.field.clone(), to)));
            }
            edit = current.edit(name.clone(), (!self.cancel).then(|| Content::from_json(&content.into())));
        }
        let edit = self.with_versions(edit, compared.current.as_ref());
        match Preview::of((&edit, id), compared.current.as_ref(), (author, demands), state, self.registry) {
            Ok(preview) => {
                compared.read += preview.transfers.len() * TRANSFER_BYTES;
                let after = preview.consent.as_ref().or(edit.consent.as_ref()).map(|consent| consent.after.clone());
                compared.consent = after.filter(|after| has_moves || after.terms > 0);
                Ok(preview)
            }
            Err(Failure::State(error)) => Err(error),
            Err(Failure::Edit(refusal)) => {
                compared.verdict = Verdict::Refused(refusal);
                Ok(Preview::default())
            }
        }
    }
}

impl From<EditRefusal> for Failure<EditRefusal> {
    fn from(refusal: EditRefusal) -> Self {
        Self::Edit(refusal)
    }
}

/// The `change` of each entry of [`Funds`].
fn available_changes(transfers: &[Transfer], registry: &Registry) -> Result<Vec<(BalanceId, Decimal)>, EditRefusal> {
    #[derive(Default)]
    struct RunningSum {
        lowest: Decimal,
        total: Decimal,
    }
    let overflow = |id: &BalanceId| EditRefusal::Overflow(id.book.clone());
    let mut sides = Vec::from_iter(transfers.iter().flat_map(|transfer| transfer.posted_sides(registry.rules)));
    sides.sort_by_key(|side| side.turn);
    let mut sums = BTreeMap::<BalanceId, RunningSum>::new();
    for side in sides.iter().filter(|side| side.id.account != OUTSTANDING) {
        let sum = sums.entry(side.id.clone()).or_default();
        sum.total = sum.total.checked_add(side.change.available()).map_err(|_| overflow(&side.id))?;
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

/// The links after an edit. A record that is not there yet is taken to be the owner's: another row may bring it.
fn links<R: StateReader + ?Sized>(
    table: &RecordTable<'_, R>,
    (edit, rules): (&Edit, &KeyRules),
    (owner, old): (&Name, &[RecordId]),
    registry: &Registry,
) -> Result<Vec<RecordId>, StateError> {
    let (kept, mut links) = (EarlierLinks::before(edit, old, registry), Vec::new());
    for (field, target, name) in edit.content.iter().flat_map(|content| references(rules, content).unwrap_or_default())
    {
        let Ok((_, of_target)) = keyed_type(target, registry) else { continue };
        let (key, named_owner) = split_name(&name, of_target, registry);
        let awaited = RecordId::new(target, of_target, key.into(), named_owner.as_ref().unwrap_or(owner));
        links.extend(resolve(table, [(field, target, name)], owner, &kept, None, registry)?.unwrap_or(vec![awaited]));
    }
    links.sort_unstable();
    links.dedup();
    Ok(links)
}
