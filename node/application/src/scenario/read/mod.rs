//! Reads a folder and its scenarios, and finds all mistakes that need no run.

mod mapping;
mod names;
mod step;
mod verbatim;

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use minidlt_config::{ConfigError, Problem, network::Network};
use minidlt_protocol::types::Timestamp;
use serde_json::{Map, Value};

use self::{
    mapping::Mapping,
    names::Names,
    step::{StepReader, other_folder, time},
};
use super::steps::Scenario;
use crate::{
    folder::Application,
    mistake::{Mistake, Mistakes},
    source::Source,
};

pub const SCENARIOS_FOLDER: &str = "scenarios";
/// Limit: most steps of a scenario.
const MAX_STEPS: usize = 1_000;

/// What could be read of the application under test.
struct Folder<'a> {
    path: &'a Path,
    application: Option<&'a Application>,
    members: Option<Network>,
    layout: Option<Network>,
}

/// In the order of their names.
pub fn read_all(path: &Path, mistakes: &mut Mistakes) -> Option<Vec<Scenario>> {
    let application = Application::read(path, mistakes);
    let mut folder =
        Folder { path, application: application.as_ref(), members: None, layout: None };
    folder.members =
        folder.application.filter(|own| own.network.is_whole).and_then(|own| own.members(mistakes));
    folder.layout = folder.layout_with(folder.application, mistakes);
    let directory = path.join(SCENARIOS_FOLDER);
    let files = files_in(&directory).unwrap_or_else(|error| {
        mistakes.add(Mistake {
            file: directory,
            line: 1,
            cause: format!("cannot be read: {error}"),
        });
        vec![]
    });
    if !files.is_empty() {
        folder.check_nodes(mistakes);
    }
    let scenarios: Vec<_> = files.into_iter().map(|file| folder.read(file, mistakes)).collect();
    scenarios.into_iter().collect()
}

fn files_in(directory: &Path) -> io::Result<Vec<PathBuf>> {
    if !directory.exists() {
        return Ok(vec![]);
    }
    let mut files =
        fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    files.retain(|file| {
        file.extension().is_some_and(|extension| extension == "yaml" || extension == "yml")
    });
    files.retain(|file| !name_of(file).starts_with('.'));
    files.sort();
    Ok(files)
}

fn name_of(file: &Path) -> String {
    file.file_stem().unwrap_or_default().to_string_lossy().into()
}

impl Folder<'_> {
    fn layout_with(
        &self,
        definitions: Option<&Application>,
        mistakes: &mut Mistakes,
    ) -> Option<Network> {
        let own = self.application?;
        let layout = own.layout_with(definitions?, mistakes)?;
        own.found_as(&layout, Timestamp::default(), mistakes).map(|_| layout)
    }

    /// Each organisation is asked what it sees.
    fn check_nodes(&self, mistakes: &mut Mistakes) {
        let Some((own, members)) = self.application.zip(self.members.as_ref()) else { return };
        for name in &members.organisations {
            let home = members.host_of(name);
            if members.nodes.iter().all(|node| node.organisation != *home) {
                let cause = format!(
                    "scenarios need a node for each organisation; add one for {name}, or list it \
                     under `hosted`"
                );
                mistakes.add(own.network.source.mistake("nodes", cause));
            }
        }
    }

    fn read(&self, file: PathBuf, mistakes: &mut Mistakes) -> Option<Scenario> {
        let unreadable = |error: &ConfigError| Mistake {
            file: file.clone(),
            line: 1,
            cause: error.problem().to_string(),
        };
        let source =
            Source::read(file.clone()).inspect_err(|error| mistakes.add(unreadable(error))).ok()?;
        let document = verbatim::parse(&source.text);
        let document =
            document.map_err(|error| ConfigError::file(&file, Problem::Syntax(error.to_string())));
        let document = document.inspect_err(|error| mistakes.add(source.mistake_of(error))).ok()?;

        let empty = Map::new();
        let mut top =
            Mapping::new(&source, String::new(), document.as_object().unwrap_or(&empty), mistakes);
        let start = top.optional("start", time);
        let items = top.required("steps", items_of).unwrap_or_default();
        let earlier = other_folder(&mut top, "begin_with", self.path);
        let mut names = Names::new(self.members.as_ref());
        let layout = if top.has("begin_with") {
            names.add(earlier.as_ref());
            self.layout_with(earlier.as_ref(), top.mistakes)
        } else {
            names.add(self.application);
            self.layout.clone()
        };
        let clock = top.has("start").then(|| start.unwrap_or_default());
        top.finish();

        let mut reader = StepReader { folder: self.path, names, clock };
        let mut steps = Vec::new();
        for (at, item) in items.iter().enumerate() {
            let members = item.as_object().unwrap_or(&empty);
            steps.push(reader.read(Mapping::new(
                &source,
                format!("steps.{at}."),
                members,
                mistakes,
            )));
        }
        let steps = steps.into_iter().collect::<Option<_>>()?;
        Some(Scenario { name: name_of(&file), layout: layout?, start, source, steps })
    }
}

fn items_of(steps: &Value) -> Result<Vec<Value>, String> {
    let items = steps.as_array().filter(|items| (1..=MAX_STEPS).contains(&items.len()));
    items
        .cloned()
        .ok_or_else(|| format!("expected a list of 1 to {MAX_STEPS} steps, each after a dash"))
}
