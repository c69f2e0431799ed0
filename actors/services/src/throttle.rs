//! Spreads large transfers over time, so that no vote waits for them.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

/// Limit: the most that one attachment travels in a second. If it were faster, it would take so
/// much of the processor and the disk that commits take longer.
const BYTES_A_SECOND: u32 = 24 << 20;
/// What was late by up to this time is made up for.
const CATCHING_UP: Duration = Duration::from_millis(50);

/// The rate of one transfer.
pub struct Throttle {
    next: Instant,
}

impl Default for Throttle {
    fn default() -> Self {
        Self { next: Instant::now() }
    }
}

impl Throttle {
    /// Call this after a part was handled. Returns when the next one may be.
    pub async fn after(&mut self, bytes: usize) {
        let now = Instant::now();
        let earliest = now.checked_sub(CATCHING_UP).unwrap_or(now);
        self.next = self.next.max(earliest) + Duration::from_secs(bytes as u64) / BYTES_A_SECOND;
        sleep_until(self.next).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[actix_rt::test]
    async fn transfer_takes_its_time_and_little_of_a_delay_is_made_up_for() {
        let begun = Instant::now();
        let mut throttle = Throttle::default();
        throttle.after(1 << 20).await;
        throttle.after(1 << 20).await;
        assert!(begun.elapsed() >= Duration::from_millis(83), "2 of 24 MiB");
        throttle.next = begun.checked_sub(Duration::from_secs(9)).unwrap();
        let resumed = Instant::now();
        throttle.after(3 << 20).await;
        assert!(
            resumed.elapsed() >= Duration::from_millis(74),
            "125 ms, of which 50 are made up for"
        );
    }
}
