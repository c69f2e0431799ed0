//! Edits that bring in somebody who has not seen what came before. There, private books differ most
//! from public ones.

use super::Generator;
use crate::{
    history::{Action, Row, RowChange},
    model::{Fields, Model, Org, RecordName},
    world::World,
};

impl Generator {
    /// Replaces a party of a record that has posted or reserved an amount.
    pub(super) fn replace_party(&mut self, _: &World, model: &Model) -> Option<Action> {
        let name = self.pick(model.definitions.types.keys())?;
        let record = self.record(model, |record| {
            record.name.record_type == *name && !record.flows(record.current()).is_empty()
        })?;
        let holders = record.holders();
        let newcomer = self.pick(model.hosts.keys().filter(|member| !holders.contains(member)))?;
        let change =
            Fields::default().with(self.one_of(["to", "to", "to", "from"]), newcomer.as_str());
        let author = self.pick(holders)?;
        let author = self.person(author);
        Some(self.submit(
            author,
            Row { record: record.name.clone(), change: RowChange::Set(change) }.into(),
        ))
    }

    /// Somebody passes on a part of a lot, if possible to a member that does not hold its record.
    pub(super) fn pass_on(&mut self, _: &World, model: &Model) -> Option<Action> {
        let owned = model
            .balances
            .0
            .iter()
            .filter(|(account, balance)| account.book == "goods" && balance.available() > 0);
        let (payer, account) =
            self.pick(owned.filter_map(|(account, _)| Some((Org::of(&account.name)?, account))))?;
        let holders =
            model.records.iter().find(|lot| lot.name.reference() == account.asset)?.holders();
        let buyer = self.pick(
            model
                .hosts
                .keys()
                .copied()
                .filter(|member| *member != payer && !holders.contains(member)),
        );
        let buyer = buyer.unwrap_or_else(|| self.organisation(model));
        let (_, Row { record, change: RowChange::Create(fields) }) =
            self.creation("trade", model)?
        else {
            return None;
        };
        let fields = fields
            .with("from", account.name.as_str())
            .with("to", buyer.as_str())
            .with("lot", account.asset.as_str());
        let record = RecordName { owner: record.owner.and(Some(payer)), ..record };
        let author = self.person(payer);
        Some(self.submit(author, Row { record, change: RowChange::Create(fields) }.into()))
    }
}
