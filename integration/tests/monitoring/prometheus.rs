//! A real Prometheus on the loopback.

use std::{fs, path::Path, process::Command};

use minidlt_integration::{Foreground, PATIENCE, curl, free_base_port};
use serde_json::Value;

pub struct Prometheus {
    address: String,
    _process: Foreground,
}

impl Prometheus {
    /// Starts it with this `prometheus.yml`, and keeps its files in the directory.
    pub fn start(directory: &Path, settings: &str) -> Self {
        let often = "global: {scrape_interval: 250ms, evaluation_interval: 250ms}\n";
        fs::write(directory.join("prometheus.yml"), [often, settings].concat()).expect("written");
        let address = format!("127.0.0.1:{}", free_base_port(1));
        let mut command = Command::new("prometheus");
        command.args([
            "--config.file=prometheus.yml",
            "--storage.tsdb.path=samples",
            "--web.listen-address",
            &address,
        ]);
        command.current_dir(directory);
        let mut process = Foreground::start(command);
        process.wait_for("Server is ready", PATIENCE);
        Self { address, _process: process }
    }

    /// The `data` of an answer of its API, which must not refuse.
    pub fn get(&self, path: &str, parameters: &[&str]) -> Value {
        let mut command = Command::new("curl");
        command.args(["--silent", "--get", &format!("http://{}/api/v1/{path}", self.address)]);
        command.args(parameters.iter().flat_map(|parameter| ["--data-urlencode", parameter]));
        let mut answer: Value =
            serde_json::from_slice(&curl(&mut command, &[]).stdout).expect("it answers");
        assert_eq!(answer["status"], "success", "{parameters:?}: {answer}");
        answer["data"].take()
    }

    /// Whether a query gives a number now.
    pub fn has_data(&self, query: &str) -> bool {
        let found = self.get("query", &[&format!("query={query}")]);
        let is_number = |series: &Value| {
            series["value"][1]
                .as_str()
                .and_then(|text| text.parse().ok())
                .is_some_and(f64::is_finite)
        };
        found["result"].as_array().expect("series").iter().any(is_number)
    }
}
