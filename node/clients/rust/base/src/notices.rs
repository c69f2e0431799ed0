//! How the library tells its caller what people may want to know. It prints nothing itself.

use std::{
    fmt::{self, Display},
    sync::Arc,
};

use minidlt_wire::BlockIds;

/// Something that is no error and no result. The texts quote what nodes say, so escape them for a
/// terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    /// What is being done, or was decided for the user.
    Note(String),
    /// Something may be wrong, and the work goes on.
    Warning(String),
    /// What a request waits for, once it has waited for three seconds.
    Wait(String),
}

impl Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Note(text) | Self::Warning(text) => f.write_str(text),
            Self::Wait(what) => write!(f, "waiting for {what}"),
        }
    }
}

/// Who gets the notices. By default, nobody does.
#[derive(Clone, Default)]
pub struct Notices(Option<Arc<dyn Fn(Notice) + Send + Sync>>);

impl Notices {
    pub fn to(receiver: impl Fn(Notice) + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(receiver)))
    }

    pub fn tell(&self, notice: Notice) {
        if let Some(receiver) = &self.0 {
            receiver(notice);
        }
    }

    pub fn note(&self, text: impl Display) {
        self.tell(Notice::Note(text.to_string()));
    }

    pub fn warn(&self, text: impl Display) {
        self.tell(Notice::Warning(text.to_string()));
    }
}

/// Follows long work: a submission, an export, or the fetching of many receipts. `()` ignores all
/// of it.
pub trait Progress {
    /// So many things are done, of those that are known so far.
    fn update(&mut self, _done: u64, _known: u64, _message: &str) {}
    /// What became of one of them, or what they wait for.
    fn note(&self, _text: &str) {}
    /// A block that was committed during a submission.
    fn block(&self, _block: &BlockIds) {}
    fn finish(&self) {}
}

impl Progress for () {}

/// A number of things, such as "1 record" or "2 records".
pub fn counted(count: impl TryInto<u64>, what: &str) -> String {
    let count = count.try_into().unwrap_or(u64::MAX);
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}
