//! A list of balances is the model's. Only a loss or a false restatement justifies a refusal, and a
//! private book shows most members only their own accounts.

use std::collections::BTreeMap;

use minidlt_sandbox::{Error, Result};
use serde_json::Value;

use super::super::census::Census;
use crate::{
    checkers::conservation::hundredths,
    model::{Account, Balance, Org},
    violation::{
        Promise::{Completeness, Confidentiality},
        Violation,
    },
    world::{convert, rows_of, unless_refused},
};

/// Asks for all that a member sees of a book, and then for the parts that concern `other`.
pub fn check(
    book: &str,
    member: Org,
    other: Org,
    census: &Census<'_>,
) -> Result<Option<Violation>> {
    let Census { world, model, .. } = census;
    let keeper = model.definitions.books[book].keeper;
    if keeper.is_some_and(|it| model.dishonest.contains(&it) || !model.has_honest_node(member)) {
        return Ok(None);
    }

    let read = |query: &str| world.read(member, &format!("/v1/books/{book}/balances?{query}"));
    let may_refuse =
        keeper.is_some() && (census.has_losses(member) || model.decisions.is_misstated(book));
    let all = match read("zero=false") {
        Err(Error::Refusal(_)) if may_refuse => return Ok(None),
        Err(Error::Refusal(objection)) => {
            let detail = format!("at {member}: {}", objection.detail);
            return Ok(Some(Completeness.violation("balances are refused without a loss", detail)));
        }
        answer => answer?,
    };

    let compare = |answer: &Value, is_asked: &dyn Fn(&Account) -> bool| {
        let mut expected = model.balances.0.clone();
        expected.retain(|it, _| it.book == book && !it.is_control() && is_asked(it));
        let found = balances_in(answer, book)?;
        Result::Ok((found != expected).then(|| {
            let detail = format!("{member} gets {found:?} instead of {expected:?}");
            Completeness.violation("balances are answered wrongly", detail)
        }))
    };
    let sees = |owner: Org| all["accounts_of"].is_null() || owner == member;
    let is_seen = |account: &Account| Org::of(&account.name).is_some_and(sees);
    if let Some(violation) = compare(&all, &is_seen)? {
        return Ok(Some(violation));
    }

    if let Some(answer) = unless_refused(read(&format!("account={other}")))? {
        if !sees(other) {
            let detail = format!("{member} reads those of {other} in {book}");
            return Ok(Some(
                Confidentiality.violation("a member sees the accounts of others", detail),
            ));
        }
        if let Some(violation) = compare(&answer, &|account| Org::of(&account.name) == Some(other))?
        {
            return Ok(Some(violation));
        }
    }

    if let Some(answer) = unless_refused(read("outstanding=true"))?
        && let Some(violation) = compare(&answer, &|account| account.name.is_empty())?
    {
        return Ok(Some(violation));
    }

    // A name with two readings is refused.
    let Some(asset) = rows_of(&all).last().and_then(|row| row["asset"].as_str()) else {
        return Ok(None);
    };
    let Some(answer) = unless_refused(read(&format!("asset={asset}")))? else { return Ok(None) };
    compare(&answer, &|account| is_seen(account) && account.asset == asset)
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
