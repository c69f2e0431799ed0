//! The rate that a measurement shows.
//!
//! Nodes work on a transaction long before they commit it. So the commits of the measured time
//! stand for its work only if the queue was replaced several times. A shorter run mostly sees the
//! queue being filled, and too few commits. Its rate is taken over the whole run instead, which
//! begins and ends with an empty queue.

use std::time::Duration;

use super::{
    load::Measurement,
    sample::Outcome,
    statistics::{percentile, ratio},
};

/// How many median latencies the measured time must last.
const MIN_TURNOVERS: u32 = 4;

#[derive(Debug, PartialEq)]
pub struct Throughput {
    pub per_s: f64,
    /// Only if the measured time was shorter.
    pub needed_duration: Option<Duration>,
}

impl Throughput {
    /// A load with a `fixed_rate` does not begin by filling a queue.
    pub fn of(measured: &Measurement, fixed_rate: Option<f64>) -> Self {
        let duration = measured.to - measured.from;
        let mut end = measured.to;
        let mut latencies = Vec::new();
        for sample in &measured.sent {
            if let Outcome::Committed(at) = sample.outcome {
                latencies.push(at.saturating_sub(sample.from));
                end = end.max(at);
            }
        }
        latencies.sort_unstable();
        let needed = percentile(&latencies, 50.0).unwrap_or_default() * MIN_TURNOVERS;
        if fixed_rate.is_some() || duration >= needed {
            return Self {
                per_s: ratio(measured.commits() as f64, duration.as_secs_f64()),
                needed_duration: None,
            };
        }
        Self {
            per_s: ratio(latencies.len() as f64, end.as_secs_f64()),
            needed_duration: Some(needed),
        }
    }

    pub fn warning(&self) -> Option<String> {
        let seconds = self.needed_duration?.as_secs_f64().ceil();
        Some(format!(
            "the run was too short for its queue, so the rate includes its start and end; use \
             --duration {seconds}s or more"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::{plan::WARM_UP, sample::Sample};

    /// A cluster that needs 6 s for its queue of 600 transactions, and commits them together.
    fn closed_loop(seconds: u64) -> Measurement {
        let latency = Duration::from_secs(6);
        let to = WARM_UP + Duration::from_secs(seconds);
        let starts = (0..).map(|round| latency * round).take_while(|from| *from < to);
        let sent = starts.flat_map(|from| {
            vec![Sample { from, outcome: Outcome::Committed(from + latency) }; 600]
        });
        Measurement { from: WARM_UP, to, sent: sent.collect(), ..Measurement::default() }
    }

    #[test]
    fn run_shorter_than_its_queue_shows_the_rate_of_a_long_one() {
        assert_eq!(
            Throughput::of(&closed_loop(60), None),
            Throughput { per_s: 100.0, needed_duration: None }
        );
        for seconds in [1, 5, 8, 23] {
            let throughput = Throughput::of(&closed_loop(seconds), None);
            assert_eq!(throughput.per_s, 100.0, "{seconds} s");
            assert!(throughput.warning().unwrap().ends_with("--duration 24s or more"));
        }
    }

    #[test]
    fn fixed_rate_counts_only_the_measured_time() {
        assert_eq!(
            Throughput::of(&closed_loop(8), Some(100.0)),
            Throughput { per_s: 75.0, needed_duration: None }
        );
    }
}
