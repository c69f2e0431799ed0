//! Reading and writing files, with errors that name them.

use std::{
    fs,
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _},
    path::Path,
    process,
};

use minidlt_import::text::as_utf_8;
use minidlt_protocol::contract::{self, MAX_MODULE_BYTES, ModuleBytes};
use tempfile::NamedTempFile;

use crate::error::ClientError;

/// How each module of WebAssembly begins.
const MAGIC: &[u8] = b"\0asm";
/// Who may do what with a file.
const MODE_BITS: u32 = 0o777;

/// Reads a file of at most `limit` bytes.
pub fn read(path: &Path, limit: usize) -> Result<Vec<u8>, ClientError> {
    let failed = |reason| ClientError::Unreadable { path: path.into(), reason };
    let mut bytes = Vec::new();
    let file = fs::File::open(path).map_err(failed)?;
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

/// Writes a file atomically: if the program is interrupted, the file is as before. One that exists
/// keeps its mode.
pub fn write_atomic(
    path: &Path,
    content: impl AsRef<[u8]>,
    in_place: InPlace,
) -> Result<(), ClientError> {
    let mode = path.metadata().ok().map(|found| found.mode() & MODE_BITS);
    write_as(mode, path, content.as_ref(), in_place)
}

/// Does the same for a file that only its owner may read.
pub fn write_private(
    path: &Path,
    content: impl AsRef<[u8]>,
    in_place: InPlace,
) -> Result<(), ClientError> {
    write_as(Some(0o600), path, content.as_ref(), in_place)
}

fn write_as(
    mode: Option<u32>,
    path: &Path,
    content: &[u8],
    in_place: InPlace,
) -> Result<(), ClientError> {
    let is_special = path.symlink_metadata().is_ok_and(|found| !found.is_file());
    let written = if is_special { in_place(path, content) } else { replace(path, mode, content) };
    written.map_err(|reason| ClientError::File { path: path.into(), action: "be written", reason })
}

fn replace(path: &Path, mode: Option<u32>, content: &[u8]) -> io::Result<()> {
    let name = path.file_name().ok_or(io::ErrorKind::InvalidFilename)?;
    let part = path.with_file_name(format!(".{}.part-{}", name.to_string_lossy(), process::id()));
    // Process ids are reused, so this file may be left over from a process that was killed.
    let _ = fs::remove_file(&part);
    write_synced(&part, mode, content).and_then(|()| fs::rename(&part, path)).inspect_err(|_| {
        // The file may not exist. The first error is the one to report.
        let _ = fs::remove_file(&part);
    })
}

/// Without a mode, the file gets that of any new one.
fn write_synced(path: &Path, mode: Option<u32>, content: &[u8]) -> io::Result<()> {
    let mut options = fs::OpenOptions::new();
    let mut file = options.write(true).create_new(true).mode(mode.unwrap_or(0o666)).open(path)?;
    // The umask may have taken away some of it. Not every file system has modes that can be set.
    if let Some(mode) = mode
        && file.metadata()?.mode() & MODE_BITS != mode
    {
        file.set_permissions(fs::Permissions::from_mode(mode))?;
    }
    file.write_all(content)?;
    file.sync_all()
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
            fs::set_permissions(&path, fs::Permissions::from_mode(kept)).unwrap();
            write_atomic(&path, "two", in_place).unwrap();
            assert_eq!(mode(), kept);
        }
        write_private(&path, "three", in_place).unwrap();
        assert_eq!(mode(), 0o600);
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
