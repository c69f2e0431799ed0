//! Reads what an account has in the book `cash`.

use minidlt_contract::prelude::*;

export!(cover);

fn cover(account: String) -> Result<Vec<Amount<2>>> {
    let books::Balance { balance, reserved, available } = books::balance::<2>("cash", &account, "EUR")?;
    Ok(vec![balance, reserved, available])
}
