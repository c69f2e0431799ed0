//! Checks that each balance is the sum of the moves of all current revisions. Execution only
//! applies differences, so replaying the blocks does not show this.
//!
//! To need no memory for each account, every amount is multiplied by a secret, random weight of its
//! balance. The records and the balances of a book must then have the same sum.

use std::collections::BTreeMap;

use minidlt_protocol::{
    books::{Balance, BalanceId, BookTable, Moves, OUTSTANDING, Transfer},
    keyed::{Moment, RecordTable},
    registry::Registry,
    state::{RECORDS, StateError, StateReader},
    types::{Height, Name},
};

use super::{
    Options, Progress, Stage, VerifyError, bad,
    indexes::{Digest, Digests},
};

/// Few, because records can be large.
const ROWS_AT_ONCE: usize = 64;

/// Returns the number of balances, without the amounts outstanding, limits and freezes.
pub fn check(
    state: &(impl StateReader + ?Sized),
    registry: &Registry,
    height: Height,
    options: &Options<'_>,
    failed: impl Fn(StateError) -> VerifyError,
) -> Result<u64, VerifyError> {
    let secret = Digests::new().secret;
    let mut sums = BTreeMap::<Name, [i128; 2]>::new();
    let mut count = 0;
    let mut add = |id: &BalanceId, amounts: Balance, sign: i128| -> Result<(), VerifyError> {
        let weight = sign * i128::from(Digest::short(&secret, &id.key()) | 1);
        for (sum, amount) in sums
            .entry(id.book.clone())
            .or_default()
            .iter_mut()
            .zip([amounts.balance, amounts.reserved])
        {
            let units =
                registry.books.get(&id.book).and_then(|book| amount.to_units(book.decimals));
            let units = units
                .ok_or_else(|| bad(height, format_args!("{amount} {id} does not fit the book")))?;
            *sum = sum.wrapping_add(units.wrapping_mul(weight));
        }
        Ok(())
    };
    let tell = |done: u64| options.tell(Progress::of(Stage::Table("balances"), done, done));
    let moving = registry
        .record_types
        .iter()
        .filter(|(_, of)| of.keyed.iter().any(|rules| !rules.moves.is_empty()));
    for (name, _) in moving {
        // `0` follows `/`.
        let [mut from, to] = ['/', '0'].map(|end| format!("{RECORDS}{name}{end}").into_bytes());
        loop {
            tell(count)?;
            let rows = RecordTable::at(state, Moment::LATEST)
                .between(&from, &to, ROWS_AT_ONCE)
                .map_err(&failed)?;
            let Some((last, _)) = rows.last() else { break };
            from = [last.state_key(), vec![0]].concat();
            for (id, revision) in
                rows.into_iter().filter_map(|(id, revision)| Some((id, revision?)))
            {
                let moved = Moves::of_revision(&id, &revision, registry)
                    .and_then(|it| it.since(&Moves::default()));
                let moved = moved
                    .map_err(|error| bad(height, format_args!("the moves of {id}: {error}")))?;
                moved
                    .iter()
                    .flat_map(Transfer::sides)
                    .try_for_each(|(id, change, _)| add(&id, change, 1))?;
            }
        }
    }
    for (book, account) in
        registry.books.keys().flat_map(|book| [(book, None), (book, Some(OUTSTANDING))])
    {
        let table = BookTable::at(state, Moment::LATEST);
        let mut after = None::<BalanceId>;
        loop {
            tell(count)?;
            let rows = table.list(book, account, after.as_ref(), ROWS_AT_ONCE).map_err(&failed)?;
            let Some((last, _)) = rows.last() else { break };
            after = Some(last.clone());
            for (id, found) in
                rows.into_iter().filter_map(|(id, entry)| Some((id, entry?.balance())))
            {
                // A limit may be lowered below a debt, so only the replay of the blocks can judge
                // credit.
                let may_owe = registry.books[book].authority.is_some() && id.control().is_none();
                if found.balance < found.reserved && !may_owe {
                    return Err(bad(height, format_args!("{id} is overdrawn")).into());
                }
                add(&id, found, -1)?;
                count += u64::from(account.is_none() && id.control().is_none());
            }
        }
    }
    match sums.into_iter().find(|(_, sums)| *sums != [0; 2]) {
        Some((book, _)) => {
            Err(bad(height, format_args!("the balances of book '{book}' differ from its records"))
                .into())
        }
        None => Ok(count),
    }
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::{
        books::BalanceEntry,
        codec,
        state::{self, Empty, Memory, Writes},
        tally::Posting,
        types::{Hash, Timestamp},
        vote::ConsensusMode,
    };
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn balance_without_a_record_or_overdrawn_is_found() {
        let mut registry = Registry::new(ConsensusMode::Bft, []);
        let height = Height::new(1);
        registry.books = from_value(json!({"cash": {"decimals": 0}})).unwrap();
        for (reserved, said) in
            [("0", "book 'cash' differ from its records"), ("6", "is overdrawn")]
        {
            let balance = from_value(json!({"balance": "5", "reserved": reserved})).unwrap();
            let last =
                Posting { height, created: Timestamp::from_millis(1), digest: Hash::ZERO, balance };
            let entry = codec::encode(&BalanceEntry { last, count: 1, peaks: vec![last.leaf()] });
            let writes = Writes::from([(
                BalanceId::new(&"cash".parse().unwrap(), "Bank", "EUR").key(),
                Some(entry),
            )]);
            let state = Memory::of(state::update(&Empty, 0, &writes).unwrap().entries);
            let error =
                check(&state, &registry, height, &Options::default(), |error| panic!("{error}"))
                    .unwrap_err();
            assert!(error.to_string().ends_with(said), "{error}");
        }
    }
}
