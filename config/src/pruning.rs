//! When a node drops the pages of old versions of the state.

use std::time::Duration;

use crate::{
    error::Problem,
    raw::{MAX_PRUNE_AFTER_SECONDS, RawSeconds},
};

impl RawSeconds {
    /// `None` for `never`.
    pub(crate) fn check(self) -> Result<Option<Duration>, Problem> {
        let text = match self {
            Self::Text(text) if text == "never" => return Ok(None),
            Self::Text(text) => text,
            Self::Seconds(seconds) => seconds.to_string(),
        };
        let seconds =
            text.parse().ok().filter(|seconds| (1..=MAX_PRUNE_AFTER_SECONDS).contains(seconds));
        seconds.map(|seconds| Some(Duration::from_secs(seconds))).ok_or(Problem::PruneAfter(text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pruning_waits_for_some_seconds_or_for_ever() {
        let text = |text: &str| RawSeconds::Text(text.into()).check();
        assert_eq!(text("never").unwrap(), None);
        assert_eq!(text("5").unwrap(), Some(Duration::from_secs(5)));
        assert!(text("5s").is_err());
        assert!(
            [0, MAX_PRUNE_AFTER_SECONDS + 1]
                .iter()
                .all(|wrong| RawSeconds::Seconds(*wrong).check().is_err())
        );
    }
}
