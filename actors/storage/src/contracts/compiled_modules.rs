//! Compiled contracts on disk, so that a node need not compile them again when it starts. Each
//! module has a file, in a directory beside the ledger. This is only a cache: a file that is
//! missing, damaged or from another version of this program is made again.
//!
//! The name of a file is the hash of the compiler's exact version and of its input, which is the
//! module with the code that this program adds to it. So a program with another compiler, or that
//! adds other code, finds no old files. The content is executed as it is. So each file begins with
//! a checksum over its name and its content, which detects damage. It does not stop somebody who
//! can write to the node's directory, but such a person has the node's keys, too.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Read as _},
    path::PathBuf,
};

use minidlt_protocol::{
    contract::{CompiledBefore, CompiledModule},
    state::StateError,
    types::Hash,
};
use openssl::sha::Sha256;

use crate::{atomic_file, own_files::own_files};

/// Limit: the largest file of a compiled contract that is read. Even the largest module compiles to
/// much less. There is one for each contract that is more than proposed.
const MAX_FILE_BYTES: u64 = 64 << 20;

const SEAL_BYTES: usize = 32;

#[derive(Debug, Clone)]
pub struct CompiledModules(PathBuf);

impl CompiledModules {
    /// Opens the directory. Creates it if it does not exist.
    pub fn at(directory: PathBuf) -> io::Result<Self> {
        fs::create_dir_all(&directory)?;
        Ok(Self(directory))
    }

    fn name(code: &Hash) -> String {
        format!("{code}.native")
    }

    /// Stores a compiled contract, unless it is already there.
    pub fn put(&self, compiled: &CompiledModule) -> Result<(), StateError> {
        let code = compiled.code();
        let name = Self::name(compiled.code());
        if self.0.join(&name).exists() {
            return Ok(());
        }
        let Some(native) = compiled.serialize()? else { return Ok(()) };
        let file = [&seal(code, &native)[..], &native].concat();
        let failed = |error: io::Error| StateError(format!("{}: {error}", self.0.display()));
        atomic_file::write(&self.0, &name, 0o600, &file).map_err(failed)
    }

    /// Removes all other contracts.
    pub fn keep_only(&self, used: &BTreeSet<Hash>) -> io::Result<()> {
        let names: BTreeSet<String> = used.iter().map(Self::name).collect();
        for path in own_files(&self.0, |name| name.parse::<Hash>().is_ok())? {
            if !names.contains(&*path.file_name().unwrap_or_default().to_string_lossy()) {
                fs::remove_file(path)?;
            }
        }
        Ok(())
    }
}

impl CompiledBefore for CompiledModules {
    fn read(&self, code: &Hash) -> Option<Vec<u8>> {
        let mut file = Vec::new();
        let found = File::open(self.0.join(Self::name(code))).ok()?;
        found.take(MAX_FILE_BYTES).read_to_end(&mut file).ok()?;
        let (seal, native) = file.split_first_chunk::<SEAL_BYTES>()?;
        (*seal == self::seal(code, native)).then(|| native.to_vec())
    }

    fn remove(&self, code: &Hash) {
        let _was_not_there = fs::remove_file(self.0.join(Self::name(code)));
    }
}

fn seal(code: &Hash, native: &[u8]) -> [u8; SEAL_BYTES] {
    let mut seal = Sha256::new();
    seal.update(b"minidlt/native/v2\0");
    seal.update(code.as_bytes());
    seal.update(native);
    seal.finish()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use minidlt_protocol::contract::{Engine, ModuleBytes};
    use tempfile::tempdir;

    use super::*;

    const CONTRACT: &str = r#"(module (memory (export "memory") 1) (func (export "f")))"#;

    fn compile(engine: &Engine) -> Arc<CompiledModule> {
        let module = wat::parse_str(CONTRACT).unwrap();
        engine.check(ModuleBytes::from(module.clone()).hash(), &module).unwrap()
    }

    #[test]
    fn compiled_contract_is_read_back_unless_it_is_damaged() {
        let dir = tempdir().unwrap();
        let compiled_modules = CompiledModules::at(dir.path().join("contracts")).unwrap();
        let compiled = compile(&Engine::default());
        let code = compiled.code();
        let file = compiled_modules.0.join(CompiledModules::name(compiled.code()));
        compiled_modules.put(&compiled).unwrap();
        let whole = fs::read(&file).unwrap();
        // A second engine uses the file. If it had compiled the module, the file would have been
        // removed.
        compile(&Engine::default().with(compiled_modules.clone()));
        assert_eq!(fs::read(&file).unwrap(), whole);
        for at in (0..whole.len()).step_by(97) {
            let mut damaged = whole.clone();
            damaged[at] ^= 1;
            fs::write(&file, damaged).unwrap();
            assert!(compiled_modules.read(code).is_none(), "byte {at}");
        }
        compile(&Engine::default().with(compiled_modules.clone()));
        assert!(!file.exists(), "damaged");
        compiled_modules.put(&compiled).unwrap();
        compiled_modules.keep_only(&BTreeSet::new()).unwrap();
        assert!(!file.exists());
    }
}
