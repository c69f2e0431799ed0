//! Delivery versus payment: the cash and the securities of a trade are exchanged together or not at
//! all.
//!
//! A custodian keeps accounts for parties. An organisation acts for each party. A trade is settled
//! only if both parties' organisations sign, as the author or as endorsers of the invocation. These
//! organisations differ from trade to trade. So the contract checks the signatures, and the
//! invocation names the required endorsers in its `needs`.
//!
//! | key | value |
//! |---|---|
//! | `custodian` | the custodian's organisation |
//! | `party/PARTY` | the organisation that acts for the party |
//! | `cash/PARTY` | an amount. No entry means zero |
//! | `held/PARTY/ISIN` | the number of securities. No entry means zero |
//! | `settled/SELLER/REFERENCE` | the trade and its time. Each seller has its own references |

use minidlt_contract::prelude::*;

type Money = Amount<2>;

/// Longest party name, as [`key`] encodes it, and longest reference in the arguments. The reference
/// of a trade from a record is always longer, so the two kinds cannot collide.
const MAX_PARTY: usize = 40;
const MAX_REFERENCE: usize = 64;
/// Length of an ISIN (ISO 6166).
const ISIN_CHARS: usize = 12;

const TOO_MANY: &str = "more than there can be of a security";

object! {
    pub struct Enrol { party: String, organisation: String }

    pub struct Deposit { party: String, cash: Option<Money>, ISIN: Option<String>, volume: Option<u64> }

    /// A trade with the columns of node/samples/trades.csv.
    pub struct Trade { date: String, ISIN: String, price: Money, volume: u64, seller: String, buyer: String }

    pub struct Settle { reference: String, trade: Trade }

    pub struct SettleRecord { transaction: TransactionId, content: u64 }

    pub struct Which { seller: String, reference: String }

    pub struct Settled { trade: Trade, cash: Money, time: u64 }

    pub struct Event { reference: String, ISIN: String, volume: u64, cash: Money, seller: String, buyer: String }

    pub struct Holding { ISIN: String, volume: u64 }

    pub struct Balance { cash: Money, holdings: Vec<Holding> }
}

export!(open, enrol, deposit, settle, settle_record, balance, settled);

/// Makes an organisation the custodian. This is possible only once.
fn open(custodian: String) -> Result<()> {
    ensure!(state::get("custodian").is_none(), "there is a custodian already");
    ensure!(
        caller()?.signed_for(&custodian),
        "{custodian} itself has to sign that it is the custodian"
    );
    state::store("custodian", &custodian);
    Ok(())
}

/// Opens an account. The custodian and the organisation that acts for the party must sign.
fn enrol(account: Enrol) -> Result<()> {
    by_custodian()?;
    let Enrol { party, organisation } = account;
    ensure!(
        (1..=MAX_PARTY).contains(&key(&[&party]).len()),
        "a party's name has 1 to {MAX_PARTY} characters in a key"
    );
    ensure!(
        caller()?.signed_for(&organisation),
        "{organisation} has to sign that it acts for {party}"
    );
    ensure!(state::get(&key(&["party", &party])).is_none(), "{party} has an account already");
    state::store(&key(&["party", &party]), &organisation);
    Ok(())
}

/// Adds cash, a number of securities, or both to a party's account. The custodian has received
/// them. Returns the party's cash, and how many it has of these securities.
fn deposit(received: Deposit) -> Result<Balance> {
    by_custodian()?;
    let party = received.party;
    organisation_of(&party)?;
    if let Some(cash) = received.cash {
        ensure!(cash > Money::ZERO, "{cash} is no deposit");
        let purse = purse(&party);
        keep(&purse, load::<Money>(&purse)?.plus(cash)?);
    }
    let mut holdings = vec![];
    match (received.ISIN, received.volume) {
        (Some(isin), Some(volume)) => {
            ensure!(isin.len() == ISIN_CHARS && volume > 0, "{volume} of {isin} is no deposit");
            let depot = depot(&party, &isin);
            let volume = load::<u64>(&depot)?.checked_add(volume).ok_or(TOO_MANY)?;
            keep(&depot, volume);
            holdings.push(Holding { ISIN: isin, volume });
        }
        (None, None) => {}
        _ => fail!("an ISIN and a volume go together"),
    }
    // Only what has changed: all that a party holds may be larger than a result.
    Ok(Balance { cash: load(&purse(&party))?, holdings })
}

/// Settles a trade that is given in the arguments.
fn settle(given: Settle) -> Result<Money> {
    let Settle { reference, trade } = given;
    ensure!(
        (1..=MAX_REFERENCE).contains(&reference.len()),
        "a reference has 1 to {MAX_REFERENCE} characters"
    );
    exchange(reference, trade)
}

/// Settles a trade that is a record on the ledger. `content` is the index of the record in its
/// transaction.
fn settle_record(which: SettleRecord) -> Result<Money> {
    let SettleRecord { transaction, content } = which;
    let record = record(&transaction)?
        .ok_or_else(|| format!("there are no records of transaction {transaction}"))?;
    let trade = usize::try_from(content).ok().and_then(|at| record.contents.into_iter().nth(at));
    let trade =
        trade.ok_or_else(|| format!("transaction {transaction} has no content {content}"))?;
    exchange(format!("{transaction}.{content}"), trade.to()?)
}

/// Returns a party's cash and securities.
fn balance(party: String) -> Result<Balance> {
    organisation_of(&party)?;
    let prefix = prefix(&["held", &party]);
    let holding = |found: Result<(String, u64)>| {
        found.map(|(key, volume)| Holding { ISIN: key[prefix.len()..].to_owned(), volume })
    };
    let holdings = state::under(&prefix).load().map(holding).collect::<Result<_>>()?;
    Ok(Balance { cash: load(&purse(&party))?, holdings })
}

/// Returns a settled trade, if there is one with this reference.
fn settled(which: Which) -> Result<Option<Settled>> {
    state::load(&key(&["settled", &which.seller, &which.reference]))
}

fn exchange(reference: String, trade: Trade) -> Result<Money> {
    let done = key(&["settled", &trade.seller, &reference]);
    ensure!(state::get(&done).is_none(), "{reference} is settled already");
    ensure!(trade.seller != trade.buyer, "{} trades with itself", trade.seller);
    ensure!(trade.volume > 0 && trade.price >= Money::ZERO, "a trade of nothing, or below nothing");
    let signed = caller()?;
    for party in [&trade.seller, &trade.buyer] {
        let organisation = organisation_of(party)?;
        ensure!(
            signed.signed_for(&organisation),
            "{organisation}, which acts for {party}, did not sign"
        );
    }
    let cash = trade.price.times(trade.volume)?;
    let Trade { ISIN: isin, volume, seller, buyer, .. } = &trade;
    let [payer, payee] = [buyer, seller].map(|party| purse(party));
    let [from, to] = [seller, buyer].map(|party| depot(party, isin));
    let volume = *volume;
    let paid: Money = load(&payer)?;
    let delivered: u64 = load(&from)?;
    ensure!(paid >= cash, "{buyer} has {paid}, {cash} is to be paid");
    ensure!(
        delivered >= volume,
        "{seller} has {delivered} of {isin}, {volume} are to be delivered"
    );
    let received = load::<u64>(&to)?.checked_add(volume).ok_or(TOO_MANY)?;

    keep(&payer, paid.minus(cash)?);
    keep(&payee, load::<Money>(&payee)?.plus(cash)?);
    keep(&from, delivered - volume);
    keep(&to, received);
    let seller = seller.clone();
    let buyer = buyer.clone();
    emit("settled", &Event { reference, ISIN: isin.clone(), volume, cash, seller, buyer });
    state::store(&done, &Settled { trade, cash, time: time() });
    Ok(cash)
}

fn by_custodian() -> Result<()> {
    let custodian: String = state::load("custodian")?.ok_or("there is no custodian yet")?;
    ensure!(
        caller()?.author.organisation == custodian,
        "only {custodian}, the custodian, may do this"
    );
    Ok(())
}

fn organisation_of(party: &str) -> Result<String> {
    state::load(&key(&["party", party]))?.ok_or_else(|| format!("{party} has no account").into())
}

/// The key of a party's cash. `depot` returns the key of its holding of one security.
fn purse(party: &str) -> String {
    key(&["cash", party])
}

fn depot(party: &str, isin: &str) -> String {
    key(&["held", party, isin])
}

fn load<T: FromJson + Default>(key: &str) -> Result<T> {
    Ok(state::load(key)?.unwrap_or_default())
}

fn keep<T: ToJson + Default + PartialEq>(key: &str, value: T) {
    if value == T::default() {
        state::delete(key)
    } else {
        state::store(key, &value)
    }
}
