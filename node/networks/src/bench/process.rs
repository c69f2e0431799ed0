//! CPU time and memory of processes, from `/proc`.

use std::fs;

/// What a process has used.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Usage {
    pub cpu_seconds: f64,
    pub rss_mib: f64,
    pub peak_mib: f64,
}

/// Clock ticks a second in `/proc`. Linux always shows 100 there.
const TICKS_PER_S: f64 = 100.0;
const KIB_PER_MIB: f64 = 1024.0;
/// Fields of `/proc/PID/stat`, counted from 1: the user time of a process, and of its children. The
/// system time follows each.
const UTIME: usize = 14;
const CUTIME: usize = 16;

impl Usage {
    /// What a process has used; zero if it has ended.
    pub fn of(pid: u32) -> Self {
        let file = |name| fs::read_to_string(format!("/proc/{pid}/{name}")).unwrap_or_default();
        Self::parse(&file("stat"), &file("status")).unwrap_or_default()
    }

    pub fn own() -> Self {
        Self::of(std::process::id())
    }

    /// Parses `/proc/PID/stat` and `/proc/PID/status`: see proc_pid_stat(5) and proc_pid_status(5).
    fn parse(stat: &str, status: &str) -> Option<Self> {
        let kib = |name: &str| {
            let line =
                status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))?;
            line.split_whitespace().next()?.parse::<f64>().ok()
        };
        Some(Self {
            cpu_seconds: cpu_seconds(stat, UTIME)?,
            rss_mib: kib("VmRSS")? / KIB_PER_MIB,
            peak_mib: kib("VmHWM")? / KIB_PER_MIB,
        })
    }
}

/// The CPU time of all child processes that have ended and were waited for.
pub fn children_cpu_seconds() -> f64 {
    cpu_seconds(&fs::read_to_string("/proc/self/stat").unwrap_or_default(), CUTIME)
        .unwrap_or_default()
}

fn cpu_seconds(stat: &str, field: usize) -> Option<f64> {
    // The second field is the program's name in parentheses, which may hold any character. The
    // third follows the last one.
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace().skip(field - 3);
    let user: f64 = fields.next()?.parse().ok()?;
    let system: f64 = fields.next()?.parse().ok()?;
    Some((user + system) / TICKS_PER_S)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proc_stat_with_an_odd_program_name_is_parsed() {
        let stat = "12 (a) b (c) S 1 12 12 0 -1 4194560 100 0 0 0 250 50 0 0 20 0 8 0 1 2 3";
        let status = "Name:\ta) b\nVmPeak:\t  9 kB\nVmHWM:\t  4096 kB\nVmRSS:\t  2048 kB\n";
        assert_eq!(
            Usage::parse(stat, status),
            Some(Usage { cpu_seconds: 3.0, rss_mib: 2.0, peak_mib: 4.0 })
        );
        assert_eq!(Usage::parse("", ""), None);
        assert!(Usage::own().rss_mib > 0.1);
    }
}
