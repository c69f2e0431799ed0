//! Reading and writing files, with errors that name them.

use std::{
    fs::{self, File, Permissions},
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};

use minidlt_config::sync_parent;
use minidlt_import::text::as_utf_8;
use minidlt_protocol::contract::{self, MAX_MODULE_BYTES, ModuleBytes};
use tempfile::NamedTempFile;

use crate::error::ClientError;

/// How each module of WebAssembly begins.
const MAGIC: &[u8] = b"\0asm";
/// Who may do what with a file.
const MODE_BITS: u32 = 0o777;
/// Only the owner may read and write.
const PRIVATE_MODE: u32 = 0o600;
/// The umask decides.
const PUBLIC_MODE: u32 = 0o666;
/// A link to wherever the caller has sent the output. That place is the caller's to protect.
const STANDARD_OUTPUT: &str = "/dev/stdout";

/// Reads a file of at most `limit` bytes.
pub fn read(path: &Path, limit: usize) -> Result<Vec<u8>, ClientError> {
    let failed = |reason| ClientError::Unreadable { path: path.into(), reason };
    let mut bytes = Vec::new();
    let file = File::open(path).map_err(failed)?;
    io::Read::read_to_end(&mut io::Read::take(file, limit as u64 + 1), &mut bytes)
        .map_err(failed)?;
    if bytes.len() > limit {
        return Err(ClientError::Content {
            path: path.into(),
            what: format!("more than {limit} bytes"),
        });
    }
    Ok(bytes)
}

/// Reads a text file of at most `limit` bytes. Some editors save UTF-16, or begin with a byte order
/// mark.
pub fn read_text(path: &Path, limit: usize) -> Result<String, ClientError> {
    String::from_utf8(as_utf_8(&read(path, limit)?).into_owned())
        .map_err(|_| ClientError::Content { path: path.into(), what: "not UTF-8 text".into() })
}

/// Reads a contract's module. One that nodes would refuse is an error here, before a node is asked.
pub fn read_module(path: &Path) -> Result<ModuleBytes, ClientError> {
    let content = |what: String| ClientError::Content { path: path.into(), what };
    let bytes = read(path, MAX_MODULE_BYTES).map_err(|error| match error {
        ClientError::Content { what, .. } => {
            content(format!("{what}; build the contract with --release"))
        }
        other => other,
    })?;
    if !bytes.starts_with(MAGIC) {
        return Err(content(
            "not a WebAssembly module; build the contract with --target wasm32-unknown-unknown"
                .into(),
        ));
    }
    contract::accept(&bytes).map_err(|error| content(error.to_string()))?;
    Ok(bytes.into())
}

/// Writes to what must not be replaced: anything but a regular file, such as `/dev/stdout` or a
/// link.
pub type InPlace = fn(&Path, &[u8]) -> io::Result<()>;

/// The usual [`InPlace`].
pub fn in_place(path: &Path, content: &[u8]) -> io::Result<()> {
    fs::write(path, content)
}

/// A file that gets its name once it is complete and on disk. If it is dropped before, nothing
/// remains of it.
pub struct OutputFile {
    part: NamedTempFile,
    path: PathBuf,
}

impl OutputFile {
    /// Begins a file that only its owner can read.
    pub fn private(path: &Path) -> io::Result<Self> {
        Self::with_mode(path, PRIVATE_MODE)
    }

    /// Begins a file with the mode of the one that it will replace, or else of any new file.
    fn public(path: &Path) -> io::Result<Self> {
        let Ok(existing) = path.metadata() else { return Self::with_mode(path, PUBLIC_MODE) };

        let file = Self::private(path)?;
        set_mode(file.as_file(), existing.mode() & MODE_BITS)?;
        Ok(file)
    }

    fn with_mode(path: &Path, mode: u32) -> io::Result<Self> {
        let directory = path.parent().ok_or(io::ErrorKind::InvalidFilename)?;
        // The errors of `tempfile_in` would name the temporary file, which the user does not know.
        let part = tempfile::Builder::new().make_in(Path::new(".").join(directory), |part| {
            File::options().read(true).write(true).create_new(true).mode(mode).open(part)
        })?;
        Ok(Self { part, path: path.into() })
    }

    pub fn as_file(&self) -> &File {
        self.part.as_file()
    }

    /// Gives the file its name. Fails with `AlreadyExists` if another file has that name.
    pub fn finish(self) -> io::Result<()> {
        self.as_file().sync_all()?;
        persist_new(self.part, &self.path)?;
        sync_parent(&self.path)
    }

    /// Gives the file its name, in place of any file that has it.
    pub fn replace(self) -> io::Result<()> {
        self.as_file().sync_all()?;
        Ok(self.part.into_temp_path().persist(&self.path)?)
    }

    fn replace_with(self, content: &[u8]) -> io::Result<()> {
        self.as_file().write_all(content)?;
        self.replace()
    }
}

/// Opens or creates a private file that is written in place, such as one that a later run
/// continues.
pub fn open_private(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    let file = options
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .mode(PRIVATE_MODE)
        .open(path)?;

    // Some file systems have no modes that can be set. Their mount decides who may read.
    let _is_set = set_mode(&file, PRIVATE_MODE);
    Ok(file)
}

fn set_mode(file: &File, mode: u32) -> io::Result<()> {
    if file.metadata()?.mode() & MODE_BITS == mode {
        return Ok(());
    }
    file.set_permissions(Permissions::from_mode(mode))
}

/// Writes a file with nothing private in it, atomically: if the program is interrupted, the file is
/// as before. One that exists keeps its mode.
pub fn write_atomic(
    path: &Path,
    content: impl AsRef<[u8]>,
    in_place: InPlace,
) -> Result<(), ClientError> {
    let content = content.as_ref();
    let written = if is_special(path) {
        in_place(path, content)
    } else {
        OutputFile::public(path).and_then(|file| file.replace_with(content))
    };
    written.map_err(unwritable(path))
}

/// Does the same for a file that only its owner may read, whatever mode it had.
pub fn write_private(
    path: &Path,
    content: impl AsRef<[u8]>,
    in_place: InPlace,
) -> Result<(), ClientError> {
    let content = content.as_ref();
    let written = if is_special(path) {
        protect_target(path).and_then(|()| in_place(path, content))
    } else {
        OutputFile::private(path).and_then(|file| file.replace_with(content))
    };
    written.map_err(unwritable(path))
}

/// Refuses a path at which a file exists. A proof may be all that is left of a purged record.
pub fn check_new(path: &Path) -> Result<(), ClientError> {
    if path.is_file() && path != Path::new(STANDARD_OUTPUT) {
        let what = "the file already exists; remove it, or use another --out".into();
        return Err(ClientError::Content { path: path.into(), what });
    }
    Ok(())
}

fn is_special(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| !found.is_file())
}

/// Makes the file behind a link private. Devices and pipes stay as they are.
fn protect_target(link: &Path) -> io::Result<()> {
    if link == Path::new(STANDARD_OUTPUT) || link.metadata().is_ok_and(|found| !found.is_file()) {
        return Ok(());
    }
    set_mode(&open_private(link)?, PRIVATE_MODE)
}

fn unwritable(path: &Path) -> impl FnOnce(io::Error) -> ClientError {
    move |reason| ClientError::File { path: path.into(), action: "be written", reason }
}

/// Gives a temporary file its name. Fails with `AlreadyExists` if another file has that name.
pub fn persist_new(file: NamedTempFile, path: &Path) -> io::Result<()> {
    // Closed first: a mount of an object store uploads a file only then.
    file.into_temp_path()
        .persist_noclobber(path)
        .or_else(|failed| rename_if_free(&failed.path, path))
}

/// For file systems with neither hard links nor `RENAME_NOREPLACE`, such as mounts of rclone. They
/// refuse those with various errors. This is not atomic: a file that appears between the check and
/// the rename is replaced.
pub fn rename_if_free(file: &Path, path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Ok(_) => Err(io::ErrorKind::AlreadyExists.into()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => fs::rename(file, path),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn new_file_replaces_no_other_with_or_without_hard_links() {
        let ways: [fn(NamedTempFile, &Path) -> io::Result<()>; 2] =
            [persist_new, |file, path| rename_if_free(file.path(), path)];
        for persist in ways {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("file");
            let results = ["first", "second"].map(|text| {
                let file = NamedTempFile::new_in(&directory).unwrap();
                fs::write(&file, text).unwrap();
                persist(file, &path).map_err(|error| error.kind())
            });
            assert_eq!(results, [Ok(()), Err(io::ErrorKind::AlreadyExists)]);
            assert_eq!(fs::read_to_string(&path).unwrap(), "first");
            assert_eq!(fs::read_dir(&directory).unwrap().count(), 1);
        }
    }

    #[test]
    fn refused_module_is_named_with_the_reason() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("keeper.wasm");
        fs::write(&path, b"\0asm\x01\0\0\0").unwrap();
        let said = read_module(&path).unwrap_err().to_string();
        assert!(said.contains("keeper.wasm: ") && said.contains("memory"), "{said}");
        fs::write(&path, vec![0; MAX_MODULE_BYTES + 1]).unwrap();
        let said = read_module(&path).unwrap_err().to_string();
        assert!(
            said.ends_with(&format!(
                "more than {MAX_MODULE_BYTES} bytes; build the contract with --release"
            )),
            "{said}"
        );
        fs::write(&path, b"\x7fELF").unwrap();
        assert!(
            read_module(&path)
                .unwrap_err()
                .to_string()
                .ends_with("with --target wasm32-unknown-unknown")
        );
    }

    #[test]
    fn replaced_file_keeps_its_mode() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("deal.json");
        let mode = || path.metadata().unwrap().mode() & MODE_BITS;
        write_private(&path, "one", in_place).unwrap();
        assert_eq!(mode(), 0o600);
        for kept in [0o600, 0o640, 0o666] {
            fs::set_permissions(&path, Permissions::from_mode(kept)).unwrap();
            write_atomic(&path, "two", in_place).unwrap();
            assert_eq!(mode(), kept);
        }
        write_private(&path, "three", in_place).unwrap();
        assert_eq!(mode(), 0o600);
    }

    #[test]
    fn private_file_behind_a_link_is_its_owners() {
        let directory = tempfile::tempdir().unwrap();
        let [file, link] = ["file", "link"].map(|name| directory.path().join(name));
        symlink(&file, &link).unwrap();

        // The link first leads to no file, and then to one that everybody can read.
        for text in ["one", "two"] {
            write_private(&link, text, in_place).unwrap();
            assert_eq!(file.metadata().unwrap().mode() & MODE_BITS, 0o600);
            assert_eq!(fs::read_to_string(&file).unwrap(), text);
            fs::set_permissions(&file, Permissions::from_mode(0o644)).unwrap();
        }
        assert!(check_new(&link).is_err());
    }

    #[test]
    fn file_is_replaced_atomically_and_a_link_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let [file, link] = ["file", "link"].map(|name| directory.path().join(name));
        write_atomic(&file, "one", in_place).unwrap();
        write_atomic(&file, "two", in_place).unwrap();
        symlink(&file, &link).unwrap();
        write_atomic(&link, "three", in_place).unwrap();
        assert!(link.is_symlink());
        assert_eq!(fs::read_to_string(&file).unwrap(), "three");
        assert!(write_atomic(directory.path(), "four", in_place).is_err());
        assert!(write_atomic(&directory.path().join("none/file"), "five", in_place).is_err());
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 2, "no part is left");
    }
}
