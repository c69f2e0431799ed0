//! `minidlt book`: defines the books in which records move amounts.

pub mod check;
mod restate;

use std::path::PathBuf;

use minidlt_client::block_on;
use minidlt_protocol::{
    day::Day,
    governance::{Change, CloseBook, SetBook},
    registry::EntryKey,
    types::Name,
};

use self::{check::BookCheck, restate::BookRestate};
use crate::{
    change::author::Author,
    entries::{EntryAction, Kind},
    failure::Failure,
    say,
};

/// Define, list, close and check books, which keep balances
#[derive(Debug, clap::Args)]
pub struct BookCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Set(Box<Set>),
    Close(Box<Close>),
    Check(BookCheck),
    Restate(Box<BookRestate>),
    #[command(flatten)]
    Entry(EntryAction),
}

/// Create a book, or change its issuer or authority
#[derive(Debug, clap::Args)]
struct Set {
    #[command(flatten)]
    author: Author,
    /// The book's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// Read `decimals`, `issue`, `spend`, `assets`, `keeper`, `authority`, `dated` and `unit` from
    /// this YAML file
    ///
    /// Only `issue` and `authority` can be changed later, and only a new book can get an authority.
    /// A `unit`, which is shown beside amounts, can be added once.
    #[arg(long, value_name = "FILE")]
    from: PathBuf,
}

/// Make the balances of a dated book final, up to a past day
///
/// The book's authority signs. This cannot be undone: corrections are new records with later value
/// dates.
#[derive(Debug, clap::Args)]
struct Close {
    #[command(flatten)]
    author: Author,
    /// The book's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// The last day to close, such as 2026-11-30; it must have ended in UTC
    #[arg(long, value_name = "DAY")]
    through: Day,
}

impl Close {
    fn run(self) -> Result<(), Failure> {
        let Self { author, name, through } = self;
        // A script goes on to have the file or the proposal signed, so it must not succeed without
        // one.
        let may_skip = !author.asks_others();
        author.make_if_needed(async |node| {
            if may_skip
                && node
                    .current_book(&name)
                    .await?
                    .is_some_and(|book| book.closed_through == Some(through))
            {
                say::note(format_args!(
                    "book {name} is closed through {through} already: this changes nothing"
                ));
                return Ok(None);
            }
            Ok(Some(Change::CloseBook(CloseBook::new(name, through))))
        })
    }
}

impl BookCommand {
    pub fn run(self) -> Result<(), Failure> {
        let Set { author, name, from } = match self.action {
            Action::Set(set) => *set,
            Action::Close(close) => return close.run(),
            Action::Check(check) => return block_on(check.run()),
            Action::Restate(restate) => return block_on(restate.run()),
            Action::Entry(action) => return action.run(Kind::Book),
        };
        let book = minidlt_config::load_book(&from)?;
        author.make(async |node| {
            let revision = node.revision(&EntryKey::Book(name.clone())).await?;
            Ok(Change::SetBook(SetBook::new(name, revision, book)))
        })
    }
}
