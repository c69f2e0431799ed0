//! The flags that say whether a file gets private records.

use minidlt_client::export::PrivateRecords;

#[derive(Debug, Clone, Copy, clap::Args)]
pub struct PrivateFlags {
    /// Also export the private records that you can read, each with its holders [default: only with
    /// --type, if that has always been private]
    #[arg(long, requires = "out", conflicts_with = "public_only", help_heading = "Privacy")]
    private: bool,
    /// Leave out private records; without either flag, the first one refuses the export
    #[arg(long, requires = "out", help_heading = "Privacy")]
    public_only: bool,
}

impl PrivateFlags {
    pub fn choice(self) -> PrivateRecords {
        choice(self.private, self.public_only)
    }
}

pub fn choice(private: bool, public_only: bool) -> PrivateRecords {
    match (private, public_only) {
        (true, _) => PrivateRecords::Included,
        (false, true) => PrivateRecords::LeftOut,
        (false, false) => PrivateRecords::Unstated,
    }
}
