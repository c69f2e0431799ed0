//! `minidlt app`: the books, record types and policies in a folder, as one application.

mod apply;
mod create;
mod explain;
mod nodes;
mod test;

use crate::failure::Failure;

/// Test, compare and apply a folder of books and record types
///
/// The folder's network.yaml names its books, record types and policies. Every mistake in them is
/// reported with its file and line.
#[derive(Debug, clap::Args)]
pub struct AppCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    New(create::New),
    Test(test::Test),
    Explain(explain::Explain),
    Diff(apply::Diff),
    Apply(apply::Apply),
    Export(create::Export),
}

impl AppCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::New(command) => command.run(),
            Action::Test(command) => command.run(),
            Action::Explain(command) => command.run(),
            Action::Diff(command) => command.run(),
            Action::Apply(command) => command.run(),
            Action::Export(command) => command.run(),
        }
    }
}
