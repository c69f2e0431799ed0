//! Rehearsing a change of an application, on networks in memory.

mod acceptance;
mod changes;
mod export;
mod hosted;
mod manual;
mod months;
mod remainder;
mod step_fields;

use std::{fs, path::Path};

use minidlt_application::{Application, Files, Mistakes, examples, scenario};
use minidlt_protocol::{registry::Registry, types::Timestamp};
use tempfile::TempDir;

const NOW: Timestamp = Timestamp::from_millis(1_800_000_000_000);

/// The folder of an application.
struct Folder(TempDir);

impl Folder {
    fn of(files: &Files) -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        files.write_missing(folder.path()).unwrap();
        folder
    }

    fn example(name: &str) -> Self {
        Self::of(&examples::files(name))
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path().join(file)).unwrap()
    }

    fn write(&self, file: &str, text: &str) {
        let path = self.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text.trim_start_matches('\n')).unwrap();
    }

    fn edit(&self, file: &str, from: &str, to: &str) {
        let text = self.read(file);
        assert!(text.contains(from), "{file} lacks {from}");
        self.write(file, &text.replacen(from, to, 1));
    }

    /// Adds a type to a folder that lists its types in one line.
    fn add_type(&self, name: &str, text: &str) {
        self.write(&format!("{name}.yaml"), text);
        let list = "record_types: {";
        self.edit("network.yaml", list, &format!("{list}{name}: {name}.yaml, "));
    }

    fn application(&self) -> Application {
        Application::read(self.path(), &mut Mistakes::default()).unwrap()
    }

    fn registry(&self) -> Registry {
        let mut mistakes = Mistakes::default();
        let network = self.application().found(NOW, &mut mistakes);
        Registry::clone(&mistakes.or(network).unwrap().chain.registry)
    }

    /// Returns a line for each warning, mistake and failed step, as `app test` prints them.
    fn test(&self) -> String {
        let mut mistakes = Mistakes::default();
        let scenarios = scenario::read_all(self.path(), &mut mistakes);

        let mut lines = String::new();
        for warning in mistakes.warnings() {
            lines += &format!("warning: {warning}\n");
        }
        for mistake in mistakes.iter() {
            lines += &format!("{mistake}\n");
        }

        for scenario in mistakes.or(scenarios).unwrap_or_default() {
            let reports = scenario.run(&mut scenario.network_in_memory(NOW).unwrap()).unwrap();
            for report in reports.iter().filter(|report| !report.is_met) {
                lines += &format!("{}\n", scenario.describe(report));
            }
        }
        lines.replace(&format!("{}/", self.path().display()), "")
    }
}
