//! Asks again where a node is busy for a moment.

use std::time::Duration;

use tokio::time::sleep;

use crate::error::ClientError;

/// Limit: how often a node that is busy, or whose index is behind, is asked again about records or
/// proposals.
const TRIES: u32 = 10;
const TRY_AFTER: Duration = Duration::from_secs(1);

pub async fn patiently<T>(ask: impl AsyncFn() -> Result<T, ClientError>) -> Result<T, ClientError> {
    for _ in 0..TRIES {
        match ask().await {
            Err(error) if error.is_transient() => {
                sleep(error.retry_after().unwrap_or(TRY_AFTER)).await
            }
            answer => return answer,
        }
    }
    ask().await
}
