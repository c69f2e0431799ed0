//! The records of the load.

use serde_json::{Value, json};

const ISINS: [&str; 4] = ["US5949181045", "DE0007164600", "GB0002374006", "FR0000120271"];
const PARTIES: [&str; 6] = [
    "Larkspur Capital",
    "Quayside Brokers",
    "Harbour Securities",
    "Meridian Custody",
    "Fjord Asset Management",
    "Baltic Clearing",
];

/// Rules that every trade meets: a range, arithmetic, two fields, a pattern and a date.
pub const CHECKS: [&str; 5] = [
    "self.volume > 0 && self.volume % 100 == 0",
    "round(self.price * self.volume, 2) <= 1000000",
    "self.seller != self.buyer",
    "self.ISIN.matches('^[A-Z]{2}[A-Z0-9]{9}[0-9]$')",
    "timestamp(self.date) <= now",
];

/// A record in the shape of the sample data: a trade of a security between two parties.
pub fn trade(number: usize) -> Value {
    let pick = |salt: usize| number.wrapping_add(salt).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 33;
    let seller = pick(1) % PARTIES.len();
    let buyer = (seller + 1 + pick(2) % (PARTIES.len() - 1)) % PARTIES.len();
    json!({
        "date": format!("20{:02}-{:02}-01", pick(3) % 26, 1 + pick(4) % 12),
        "ISIN": ISINS[pick(5) % ISINS.len()],
        "price": (1_000 + pick(6) % 9_000) as f64 / 100.0,
        "volume": (1 + pick(7) % 100) * 100,
        "seller": PARTIES[seller],
        "buyer": PARTIES[buyer],
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_trades_have_one_shape_and_differ() {
        let trades: std::collections::BTreeSet<String> =
            (0..1000).map(|number| trade(number).to_string()).collect();
        assert!(trades.len() > 900);
        for number in 0..1000 {
            let trade = trade(number);
            assert_eq!(trade.as_object().unwrap().len(), 6);
            assert_ne!(trade["seller"], trade["buyer"]);
            assert!(
                trade["price"].as_f64().unwrap() >= 10.0
                    && trade["volume"].as_u64().unwrap() >= 100
            );
        }
    }
}
