//! Reads and writes the files of an application.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use minidlt_config::{TypeFile, network::NetworkFile, parse_book};
use minidlt_protocol::{registry::Book, types::Name};

use crate::{
    mistake::{Mistake, Mistakes},
    source::{Document, Source},
};

pub const NETWORK_FILE: &str = "network.yaml";

/// The definitions in a folder, without those that cannot be read.
#[derive(Debug, Clone)]
pub struct Application {
    pub(crate) network: Document<NetworkFile>,
    pub(crate) books: BTreeMap<Name, Document<Book>>,
    pub(crate) types: BTreeMap<Name, Document<TypeFile>>,
}

impl Application {
    /// `None` if not even the list of its files can be read.
    pub fn read(folder: &Path, mistakes: &mut Mistakes) -> Option<Self> {
        let file = folder.join(NETWORK_FILE);
        let source = match Source::read(file.clone()) {
            Ok(source) => source,
            Err(error) => {
                let cause = format!("{}. `minidlt app new` creates such a folder", error.problem());
                mistakes.add(Mistake { file, line: 1, cause });
                return None;
            }
        };
        let network =
            source.parse(NetworkFile::parse, "{organisations: [], nodes: []}", mistakes)?;
        let open = |place: String, file: &Path, mistakes: &mut Mistakes| {
            let source = Source::read(folder.join(file));
            source.inspect_err(|error| mistakes.add(network.source.mistake(&place, error))).ok()
        };
        let mut books = BTreeMap::new();
        for (name, file) in &network.value.books {
            let source = open(format!("books.{name}"), file, mistakes);
            let book =
                source.and_then(|source| source.parse(parse_book, "{decimals: 0}", mistakes));
            books.extend(book.map(|book| (name.clone(), book)));
        }
        let mut types = BTreeMap::new();
        for (name, file) in &network.value.record_types {
            let source = open(format!("record_types.{name}"), file, mistakes);
            let found = source.and_then(|source| {
                source.parse(TypeFile::parse, "{schema: {}, key: []}", mistakes)
            });
            types.extend(found.map(|found| (name.clone(), found)));
        }
        Some(Self { network, books, types })
    }
}

/// The texts of a folder's files, by their paths within it.
#[derive(Debug, Clone, Default)]
pub struct Files(pub BTreeMap<PathBuf, String>);

impl Files {
    /// Files that are there stay: the user may have edited them.
    pub fn write_missing(&self, folder: &Path) -> io::Result<()> {
        for (name, text) in &self.0 {
            let path = folder.join(name);
            if !path.exists() {
                fs::create_dir_all(path.parent().unwrap_or(folder))?;
                fs::write(path, text)?;
            }
        }
        Ok(())
    }
}
