// cargo run --example tour network/users/trader

use std::{env, error::Error, path::Path};

use minidlt_client::{Client, block_on, wire::TransactionsQuery};
use serde_json::json;

fn main() -> Result<(), Box<dyn Error>> {
    let user = env::args_os().nth(1).ok_or("give a user's directory")?;
    println!("{}", block_on(tour(user.as_ref()))?);
    Ok(())
}

/// Commits a record, finds it again, and returns its receipt.
pub async fn tour(user: &Path) -> Result<String, Box<dyn Error>> {
    let client = Client::connect(user).await?;
    let commit = client.submit(&json!({"symbol": "ACME", "price": 39.81}), None).await?;
    eprintln!("transaction {} is in block {}", commit.id, commit.height);

    // This would go on with each later block.
    let block = client.follow(Some(commit.height)).next().await?;
    assert!(block.text.contains("ACME"));

    let receipt = client.receipt(&commit.id).await?;

    let query = TransactionsQuery { conditions: Some(vec!["symbol:eq:ACME".into()]), ..Default::default() };
    let page = client.find(&query).await?;
    assert!(!page.transactions.is_empty());
    Ok(receipt)
}
