//! `minidlt book`: defines the books in which records move amounts.

use std::path::PathBuf;

use minidlt_client::block_on;
use minidlt_protocol::{
    governance::{Change, SetBook},
    registry::{Book, EntryKey, Role},
    types::Name,
};

use super::{book_check::BookCheck, book_restate::BookRestate};
use crate::{
    change::{author::Author, commit::needs_rules},
    entries::{EntryAction, Kind},
    failure::Failure,
    say,
};

/// Define, list and check books, which keep balances
#[derive(Debug, clap::Args)]
pub struct BookCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Set(Box<Set>),
    Check(BookCheck),
    Restate(Box<BookRestate>),
    #[command(flatten)]
    Entry(EntryAction),
}

/// Create a book, or change who issues in it
#[derive(Debug, clap::Args)]
struct Set {
    #[command(flatten)]
    author: Author,
    /// The book's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// Read `decimals`, `issue`, `spend`, `assets` and `keeper` from this YAML file; only `issue` can be changed later
    #[arg(long, value_name = "FILE")]
    from: PathBuf,
}

impl BookCommand {
    pub fn run(self) -> Result<(), Failure> {
        let Set { author, name, from } = match self.action {
            Action::Set(set) => *set,
            Action::Check(check) => return block_on(check.run()),
            Action::Restate(restate) => return block_on(restate.run()),
            Action::Entry(action) => return action.run(Kind::Book),
        };
        let book = minidlt_config::load_book(&from)?;
        if let role @ Role::Own(_) = &book.spend {
            say::warn(format_args!("'spend' is permanent: only users with the custom role '{role}' can pay in {name}"));
        }
        author.make(async |node| {
            let rules = node.status().await?.rules.version;
            if rules < Book::SINCE {
                return Err(needs_rules("a book", Book::SINCE, rules));
            }
            let revision = node.revision(&EntryKey::Book(name.clone())).await?;
            Ok(Change::SetBook(SetBook::new(name, revision, book)))
        })
    }
}
