//! Tells those who sign for the assets of a book that it has an authority.

use std::{cell::RefCell, collections::BTreeSet};

use minidlt_core::types::Name;
use minidlt_rules::registry::Policy;
use serde::Deserialize;

use crate::{
    error::{Error, Result},
    host::Host,
};

/// Who has powers in a book.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct BookSigners {
    pub name: Name,
    pub authority: Option<Policy>,
    issue: Option<Policy>,
    assets: Option<Name>,
}

impl BookSigners {
    pub async fn fetch_all<H: Host>(host: &H) -> Result<Vec<Self>, H::Error> {
        let answer = host.get("/v1/books").await?;
        let books = answer["books"].as_array().into_iter().flatten();
        books
            .map(|book| {
                Self::deserialize(book).map_err(|_| Error::Node("a book that cannot be read"))
            })
            .collect()
    }

    pub fn issuer(&self) -> Option<&Policy> {
        self.issue.as_ref().or(self.authority.as_ref().filter(|_| self.assets.is_none()))
    }
}

/// Gives the notice of each book only once.
#[derive(Debug, Default)]
pub struct AuthorityNotices {
    seen: RefCell<BTreeSet<Name>>,
}

impl AuthorityNotices {
    /// The node is asked only if one of the books is new.
    pub async fn of_books<H: Host>(
        &self,
        host: &H,
        books: impl IntoIterator<Item = Name>,
        own: &Name,
    ) -> Result<Vec<String>, H::Error> {
        let new: Vec<_> =
            books.into_iter().filter(|book| self.seen.borrow_mut().insert(book.clone())).collect();
        if new.is_empty() {
            return Ok(vec![]);
        }
        let concerned =
            BookSigners::fetch_all(host).await?.into_iter().filter(|book| new.contains(&book.name));
        Ok(concerned.filter_map(|book| notice(&book.name, &book.authority?, own)).collect())
    }
}

/// `None` if the authority is the user's own organisation.
pub fn notice(book: &Name, authority: &Policy, own: &Name) -> Option<String> {
    (!authority.names_only(own)).then(|| powers(book, authority))
}

pub fn powers(book: &Name, authority: &Policy) -> String {
    format!(
        "book {book} has an authority ({}), which can freeze accounts and take from them without \
         their owners' consent",
        people(authority)
    )
}

/// All who may take part, whether alone or together.
fn people(policy: &Policy) -> String {
    match policy {
        Policy::Leaf { organisation, role } | Policy::Several { organisation, role, .. } => {
            format!("{role} of {organisation}")
        }
        Policy::Majority { majority } => format!("{majority} of a majority"),
        _ => policy.parts().iter().map(people).collect::<Vec<_>>().join(", "),
    }
}
