//! Brings a key file under the current wrapping key.
//!
//! The new file is written as `.rewrapping`. Renaming the old one to `.replaced` commits the
//! change. Then the new one gets its name, and the old one is overwritten. After a crash, the next
//! start undoes or completes this.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use minidlt_config::WrappingKeys;

use super::{keys::Keys, wrapping::Wrapping};

const NEW: &str = "rewrapping";
const OLD: &str = "replaced";

pub struct KeyFile<'a> {
    pub directory: &'a Path,
    pub name: &'a str,
    pub keys: &'a WrappingKeys,
}

impl KeyFile<'_> {
    pub fn wrapping(&self) -> Wrapping {
        Wrapping::new(self.keys.current.as_deref())
    }

    /// Returns the path of the file, which need not exist. `before` runs only if the wrapping
    /// changes.
    pub fn rewrap(&self, before: impl FnOnce() -> io::Result<()>) -> io::Result<PathBuf> {
        self.complete()?;
        let to = self.directory.join(self.wrapping().file_name(self.name));
        if let Some((from, former)) = self.find()?.filter(|(from, _)| *from != to) {
            log::info!(
                path:% = from.display();
                "{}: private.wrapping_key has changed, so its keys are rewritten", from.display()
            );
            before()?;
            Keys::open(&from, former)?
                .copy_to(&Keys::open(&to.with_added_extension(NEW), self.wrapping())?)?;
            self.sync()?;
            fs::rename(&from, from.with_added_extension(OLD))?;
            self.complete()?;
        }
        Ok(to)
    }

    /// The file as it is now, and how it is wrapped. Changes nothing.
    pub fn find(&self) -> io::Result<Option<(PathBuf, Wrapping)>> {
        let path = match &self.files("")?[..] {
            [] => return Ok(None),
            [path] => path.clone(),
            [one, other, ..] => {
                let one = one.display();
                let other = other.display();
                return Err(io::Error::other(format!(
                    "{one} and {other} both exist; move away the one that does not belong to this \
                     data"
                )));
            }
        };
        let mut known = [self.keys.current.as_deref(), self.keys.former.as_deref(), None]
            .into_iter()
            .map(Wrapping::new);
        match known.find(|wrapping| path.ends_with(wrapping.file_name(self.name))) {
            Some(wrapping) => Ok(Some((path, wrapping))),
            None => Err(io::Error::other(format!(
                "{} is encrypted with a wrapping key that the settings lack, and was left \
                 unchanged. Name that key in private.wrapping_key or, to replace it, in \
                 private.former_wrapping_key",
                path.display()
            ))),
        }
    }

    fn complete(&self) -> io::Result<()> {
        let replaced = self.files(&format!(".{OLD}"))?;
        for new in self.files(&format!(".{NEW}"))? {
            self.sync()?;
            if replaced.is_empty() {
                Keys::erase(&new)
            } else {
                fs::rename(&new, new.with_extension(""))
            }?;
            self.sync()?;
        }
        replaced.iter().try_for_each(|old| {
            self.sync().and_then(|()| Keys::erase(old)).and_then(|()| self.sync())
        })
    }

    fn files(&self, ending: &str) -> io::Result<Vec<PathBuf>> {
        let mut found = Vec::new();
        for entry in fs::read_dir(self.directory)? {
            let name = entry?.file_name();
            let stem = name.to_str().and_then(|name| name.strip_suffix(ending));
            found.extend(
                stem.filter(|stem| Wrapping::is_file_of(self.name, stem))
                    .map(|_| self.directory.join(&name)),
            );
        }
        Ok(found)
    }

    fn sync(&self) -> io::Result<()> {
        File::open(self.directory)?.sync_all()
    }
}
