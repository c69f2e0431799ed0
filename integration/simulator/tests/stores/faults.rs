//! What happens to a node's files between a kill and the next start. The twin loses only what the
//! real stores cannot make up for.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use fastrand::Rng;
use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::private::ContentId;
use minidlt_sandbox::Node;
use minidlt_simulator::history::Action;
use rocksdb::{DB, Options};

use super::{Result, real::RealNode};

const CONTENTS: &str = "private";
const KEYS: &str = "private.keys";
const PRIVATE_INDEX: &str = "private.index";
const BOOKS: &str = "private.books";
const INDEX: &str = "index";

#[derive(Debug, Clone, Copy)]
enum Fault {
    /// Keeps a copy of all stores, to put it back later.
    KeepCopy,
    PutBackAll,
    PutBack(&'static str),
    Remove(&'static str),
    FlipBit(&'static str),
}

/// The stores must recover from these by themselves. A rebuilt index or book knows less than the
/// twin's if a content is lost, so these come only while nothing is lacking.
const OF_DERIVED_STORES: [Fault; 8] = [
    Fault::PutBack(INDEX),
    Fault::PutBack(PRIVATE_INDEX),
    Fault::PutBack(BOOKS),
    Fault::Remove(INDEX),
    Fault::Remove(PRIVATE_INDEX),
    Fault::Remove(BOOKS),
    Fault::FlipBit(PRIVATE_INDEX),
    Fault::FlipBit(BOOKS),
];
/// The vault may refuse to open after these.
const OF_THE_VAULT: [Fault; 3] =
    [Fault::PutBack(CONTENTS), Fault::Remove(CONTENTS), Fault::Remove(KEYS)];

pub struct Faults {
    /// In the index and the books. No read may have met them yet.
    pub flipped_bits: u32,
    /// The twin as it was when the files were copied.
    older_twin: Option<Node>,
    random: Rng,
}

impl Faults {
    pub fn new(random: Rng) -> Self {
        Self { flipped_bits: 0, older_twin: None, random }
    }

    /// Repeats the losses of the source.
    pub fn repeat(
        &mut self,
        action: &Action,
        source: &Node,
        real: &mut RealNode,
        twin: &mut Node,
    ) -> Result {
        if let Action::Wipe(organisation) | Action::Restore(organisation) = action
            && organisation.name() == twin.identity.organisation
        {
            return self.wipe(real, twin);
        }

        let mut lost = source.vault.lacking();
        lost.retain(|id| twin.vault.content(id).is_some());
        if lost.is_empty() {
            return Ok(());
        }

        println!("  {}: loses {} contents", twin.identity, lost.len());
        real.kill();
        self.damage_contents(&real.data(), &lost)?;
        lost.iter().for_each(|id| twin.lose(id));
        if matches!(action, Action::LoseBooks(_)) {
            remove(&real.data().join(BOOKS))?;
            twin.lose_books();
        }

        real.start()?;
        find_damage(real, &lost).map(drop)
    }

    pub fn inject(&mut self, real: &mut RealNode, twin: &mut Node) -> Result {
        let fault = self.choose(twin);
        println!("  {}: {fault:?}", twin.identity);
        real.kill();
        self.apply(fault, real, twin)?;

        let before = files(&real.data())?;
        if let Err(refusal) = real.start() {
            println!("  {}: {refusal}", twin.identity);
            if !matches!(fault, Fault::PutBack(CONTENTS) | Fault::Remove(CONTENTS | KEYS)) {
                return Err(refusal);
            }
            if files(&real.data())? != before {
                return Err(format!("files were changed before the refusal: {refusal}").into());
            }
            return self.wipe(real, twin);
        }

        // One key is that of one content.
        match (fault, &find_damage(real, &twin.vault.stored())?[..]) {
            (_, []) => {}
            (Fault::FlipBit(KEYS), [id]) => twin.lose(id),
            (_, lost) => return Err(format!("{fault:?} loses {} contents", lost.len()).into()),
        }
        Ok(())
    }

    fn choose(&mut self, twin: &Node) -> Fault {
        if self.older_twin.is_none() {
            return Fault::KeepCopy;
        }

        let mut faults = vec![Fault::KeepCopy, Fault::PutBackAll, Fault::FlipBit(KEYS)];
        if twin.vault.lacking().is_empty() {
            faults.extend(OF_DERIVED_STORES);
        }
        if !twin.vault.stored().is_empty() {
            faults.extend(self.random.choice(OF_THE_VAULT));
        }
        faults[self.random.usize(..faults.len())]
    }

    fn apply(&mut self, fault: Fault, real: &RealNode, twin: &mut Node) -> Result {
        let data = real.data();
        let older = real.directory().join("older");

        match fault {
            Fault::KeepCopy => {
                self.older_twin = Some(twin.clone());
                replace(&older, &data)
            }
            Fault::PutBackAll => {
                *twin = self.older_twin.clone().expect("there is a copy");
                replace(&data, &older)
            }
            Fault::PutBack(store) => replace(&data.join(store), &older.join(store)),
            Fault::Remove(store) => remove(&data.join(store)),
            Fault::FlipBit(store) => {
                let mut files = files(&data.join(store))?;
                files.retain(|path, bytes| !bytes.is_empty() && !is_diagnostic(path));
                let Some((path, mut bytes)) = self.random.choice(files) else { return Ok(()) };

                println!("    in {}", path.display());
                self.flipped_bits += u32::from(store != KEYS);
                self.flip_bit(&mut bytes);
                Ok(fs::write(path, bytes)?)
            }
        }
    }

    /// Removes the encrypted bytes of each content, or flips one of their bits.
    fn damage_contents(&mut self, data: &Path, ids: &[ContentId]) -> Result {
        let mut options = Options::default();
        options.set_track_and_verify_wals_in_manifest(true);
        let db = DB::open(&options, data.join(CONTENTS))?;

        for id in ids {
            let key = [b"v".as_slice(), &id.to_bytes()].concat();
            let mut bytes = db.get(&key)?.ok_or("a stored content has no row")?;
            self.flip_bit(&mut bytes);
            if self.random.bool() { db.put(key, bytes)? } else { db.delete(key)? }
        }
        Ok(())
    }

    fn flip_bit(&mut self, bytes: &mut [u8]) {
        // The sizes of RocksDB's files vary from run to run, which must not change later choices.
        let bit = self.random.fork().usize(..8 * bytes.len());
        bytes[bit / 8] ^= 1 << (bit % 8);
    }

    fn wipe(&mut self, real: &mut RealNode, twin: &mut Node) -> Result {
        self.older_twin = None;
        twin.wipe();

        real.kill();
        remove(&real.data())?;
        real.start()
    }
}

/// Reads contents, as a scrub would. Returns those that are gone.
fn find_damage(real: &RealNode, ids: &[ContentId]) -> Result<Vec<ContentId>> {
    let mut gone = Vec::new();
    for id in ids {
        if real.vault().get(id)?.is_none() {
            gone.push(*id);
        }
    }
    Ok(gone)
}

/// No answer depends on these files of RocksDB.
fn is_diagnostic(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    ["IDENTITY", "LOG", "OPTIONS"].iter().any(|start| name.starts_with(start))
}

/// All files at or under a path, with their bytes.
fn files(path: &Path) -> Result<BTreeMap<PathBuf, Vec<u8>>> {
    let mut found = BTreeMap::new();
    if path.is_file() {
        found.insert(path.to_owned(), fs::read(path)?);
    } else if path.is_dir() {
        for entry in fs::read_dir(path)? {
            found.extend(files(&entry?.path())?);
        }
    }
    Ok(found)
}

fn remove(path: &Path) -> Result {
    if path.is_file() {
        fs::remove_file(path)?;
    } else if path.is_dir() {
        fs::remove_dir_all(path)?;
    }
    Ok(())
}

/// Makes one directory a copy of another, which need not exist.
fn replace(directory: &Path, original: &Path) -> Result {
    remove(directory)?;
    for (path, bytes) in files(original)? {
        let copy = directory.join(path.strip_prefix(original)?);
        fs::create_dir_all(copy.parent().expect("it is in the directory"))?;
        fs::write(copy, bytes)?;
    }
    Ok(())
}
