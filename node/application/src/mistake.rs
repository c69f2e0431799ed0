//! What is wrong in a folder, and where.

use std::{collections::BTreeSet, error::Error, fmt, path::PathBuf};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mistake {
    pub file: PathBuf,
    /// From 1.
    pub line: usize,
    pub cause: String,
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.file.display(), self.line, self.cause)
    }
}

/// In the order of files and lines.
#[derive(Debug, Clone, Default)]
pub struct Mistakes {
    errors: BTreeSet<Mistake>,
    /// These do not make a folder invalid.
    warnings: BTreeSet<Mistake>,
}

impl Mistakes {
    pub fn add(&mut self, mistake: Mistake) {
        self.errors.insert(mistake);
    }

    pub fn warn(&mut self, warning: Mistake) {
        self.warnings.insert(warning);
    }

    pub fn warnings(&self) -> impl Iterator<Item = &Mistake> {
        self.warnings.iter()
    }

    pub fn is_empty(&self) -> bool {
        self.errors.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Mistake> {
        self.errors.iter()
    }

    /// The result of a stage counts only if no stage has found a mistake.
    pub fn or<T>(self, result: Option<T>) -> Result<T, Self> {
        result.filter(|_| self.is_empty()).ok_or(self)
    }
}

impl fmt::Display for Mistakes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.errors.len() {
            1 => f.write_str("the folder has 1 mistake; correct it and run this again"),
            count => write!(f, "the folder has {count} mistakes; correct them and run this again"),
        }
    }
}

impl Error for Mistakes {}
