//! A list of balances is the model's. Only a loss or a false restatement justifies a refusal.

use std::collections::BTreeMap;

use minidlt_sandbox::{Error, Result};
use serde_json::Value;

use super::super::census::Census;
use crate::{
    checkers::conservation::hundredths,
    model::{Account, Balance, Org},
    violation::{Promise::Completeness, Violation},
    world::{convert, rows_of},
};

pub fn check(book: &str, member: Org, census: &Census<'_>) -> Result<Option<Violation>> {
    let Census { world, model, .. } = census;
    let keeper = model.definitions.books[book].keeper;
    if keeper.is_some_and(|it| model.dishonest.contains(&it) || !model.has_honest_node(member)) {
        return Ok(None);
    }

    let may_refuse =
        keeper.is_some() && (census.has_losses(member) || model.decisions.is_misstated(book));
    let answer = match world.read(member, &format!("/v1/books/{book}/balances?zero=false")) {
        Err(Error::Refusal(_)) if may_refuse => return Ok(None),
        Err(Error::Refusal(objection)) => {
            let detail = format!("at {member}: {}", objection.detail);
            return Ok(Some(Completeness.violation("balances are refused without a loss", detail)));
        }
        answer => answer?,
    };

    let is_whole = answer["accounts_of"].is_null();
    let mut expected = model.balances.0.clone();
    expected.retain(|account, _| {
        account.book == book
            && !account.is_control()
            && Org::of(&account.name).is_some_and(|owner| is_whole || owner == member)
    });

    let found = balances_in(&answer, book)?;
    Ok((found != expected).then(|| {
        let detail = format!("{member} gets {found:?} instead of {expected:?}");
        Completeness.violation("balances are answered wrongly", detail)
    }))
}

/// Those that are not zero.
fn balances_in(answer: &Value, book: &str) -> Result<BTreeMap<Account, Balance>> {
    let mut balances = BTreeMap::new();
    for row in rows_of(answer) {
        let name = convert(&row["account"])?;
        let account = Account { book: book.into(), name, asset: convert(&row["asset"])? };
        let posted = hundredths(convert(&row["balance"])?);
        let reserved = hundredths(convert(&row["reserved"])?);
        balances.insert(account, Balance { posted, reserved });
    }
    balances.retain(|_, balance| *balance != Balance::default());
    Ok(balances)
}
