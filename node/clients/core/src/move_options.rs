//! Describes the moves of a type that have an option of rules 5, for those who write or sign that
//! type.

use minidlt_rules::registry::{Control, Move};

/// A line for each of them.
pub fn describe(moves: &[Move]) -> Vec<String> {
    moves.iter().filter(|stated| stated.needs_fifth_rules()).map(describe_move).collect()
}

fn describe_move(stated: &Move) -> String {
    let mut text = format!("in book {}, {}", stated.book, action(stated));
    text.extend(stated.each.iter().map(|list| format!(", for each of {list}")));
    text.extend(stated.date.as_deref().map(|date| format!(", with the value date {date}")));
    text.extend(stated.signed.then_some(", reversed if the amount is negative"));
    text.extend(stated.when.as_ref().map(|when| format!(", when {}", when.as_str())));
    text
}

fn action(stated: &Move) -> String {
    let amount =
        format!("{} of {}", stated.amount, stated.asset.as_deref().unwrap_or("the record"));
    let account = stated.to.as_deref().unwrap_or_default();
    let receiver = stated.to.as_ref().map(|to| format!(" to {to}")).unwrap_or_default();
    match (stated.control, &stated.from) {
        (Some(Control::Limit), _) => {
            format!("the authority gives {account} a credit limit of {amount}")
        }
        (Some(Control::Freeze), _) => format!("the authority freezes {account}"),
        (_, Some(payer)) if stated.forced => {
            format!("the authority forces {payer} to pay {amount}{receiver}")
        }
        (_, Some(payer)) => format!("{payer} pays {amount}{receiver}"),
        (_, None) => format!("{amount} is issued{receiver}"),
    }
}
