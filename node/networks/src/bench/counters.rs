//! Counters of the nodes of a throwaway cluster, from their `/metrics`.

/// Counters of one node since its start, or their sum over several nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Counters {
    pub committed: f64,
    /// Committed, but the execution failed.
    pub failed: f64,
    /// CPU time of the node's `Store` in seconds, by what it did.
    pub execute_s: f64,
    pub state_s: f64,
    pub write_s: f64,
}

impl Counters {
    /// The sum over all nodes, given by their health ports; `None` if one does not answer.
    pub async fn of_all(ports: &[u16]) -> Option<Self> {
        let http = awc::Client::default();
        let mut all = Self::default();
        for port in ports {
            let mut answer =
                http.get(format!("http://127.0.0.1:{port}/metrics")).send().await.ok()?;
            let body = answer.body().await.ok()?;
            let one = Self::parse(std::str::from_utf8(&body).ok()?)?;
            all = all.with(&one, |a, b| a + b);
        }
        Some(all)
    }

    /// What was counted after `before`.
    pub fn since(&self, before: &Self) -> Self {
        self.with(before, |after, before| after - before)
    }

    fn with(&self, other: &Self, of: impl Fn(f64, f64) -> f64) -> Self {
        Self {
            committed: of(self.committed, other.committed),
            failed: of(self.failed, other.failed),
            execute_s: of(self.execute_s, other.execute_s),
            state_s: of(self.state_s, other.state_s),
            write_s: of(self.write_s, other.write_s),
        }
    }

    /// Parses the OpenMetrics text format. A part that was not counted yet has no line.
    fn parse(text: &str) -> Option<Self> {
        let find = |name: &str| {
            let mut lines =
                text.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
            lines
                .next()
                .map(|value| value.split(' ').next().and_then(|value| value.parse::<f64>().ok()))
        };
        let part = |part| {
            find(&format!("minidlt_commit_cpu_seconds_total{{part=\"{part}\"}}"))
                .unwrap_or(Some(0.0))
        };
        Some(Self {
            committed: find("minidlt_transactions_committed_total")??,
            failed: find("minidlt_transactions_failed_total")??,
            execute_s: part("execute")?,
            state_s: part("state")?,
            write_s: part("write")?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_parsed_and_subtracted() {
        let text = "# TYPE minidlt_transactions_committed counter\n\
                    minidlt_transactions_committed_total 12\n\
                    minidlt_transactions_failed_total 1\n\
                    minidlt_commit_cpu_seconds_total{part=\"state\"} 0.5\n";
        let counted = Counters::parse(text).unwrap();
        assert_eq!(
            counted,
            Counters { committed: 12.0, failed: 1.0, state_s: 0.5, ..Counters::default() }
        );
        let before = Counters { committed: 2.0, ..Counters::default() };
        assert_eq!(counted.since(&before).committed, 10.0);
        assert_eq!(Counters::parse(""), None);
    }
}
