//! The assets and sub-accounts that a book has, and which names look like them.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::types::Name;
use minidlt_rules::{
    advice::lookalikes::plain,
    registry::{Control, organisation_of},
};
use serde::Deserialize as _;

use crate::{
    error::{Error, Result},
    host::{Host, escaped},
};

/// Limit: most pages of a book's assets, or of an organisation's balances, in which a client looks
/// for similar names. Names on later pages count as new.
const SEARCHED_PAGES: usize = 100;
const OUTSTANDING: &str = "outstanding=true";

/// The names in a book that could be confused with each other.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    Assets,
    /// Assets that are written as references. Their keys are right, because the records exist.
    References,
    SubAccounts(Name),
    /// Sub-accounts that are to be frozen. After a typing mistake, the right one would stay open.
    Freezes(Name),
}

impl Scope {
    /// `None` for an organisation's main account, whose name the rules check.
    pub fn of_account(account: &str) -> Option<Self> {
        organisation_of(account).filter(|_| account.contains('/')).map(Self::SubAccounts)
    }

    /// The organisation whose sub-accounts these are. `None` for assets.
    pub fn owner(&self) -> Option<&Name> {
        match self {
            Self::SubAccounts(owner) | Self::Freezes(owner) => Some(owner),
            Self::Assets | Self::References => None,
        }
    }

    /// Also the member of a balance that has the name.
    pub fn noun(&self) -> &'static str {
        if self.owner().is_some() { "account" } else { "asset" }
    }

    /// The two parts of `KEY@OWNER`.
    pub fn split<'a>(&self, name: &'a str) -> (&'a str, Option<&'a str>) {
        match (self, name.rsplit_once('@')) {
            (Self::Assets | Self::References, Some((key, owner))) => (key, Some(owner)),
            _ => (name, None),
        }
    }

    fn plain_key(&self, name: &str) -> String {
        let (key, _) = self.split(name);
        if *self == Self::References { key.into() } else { folded(key) }
    }
}

fn folded(name: &str) -> String {
    name.split('/').map(plain).collect::<Vec<_>>().join("/").to_lowercase()
}

/// Whether one character is added, left out or replaced, or two neighbours are swapped.
fn differ_by_a_keystroke(one: &str, other: &str) -> bool {
    let mut one: &[char] = &one.chars().collect::<Vec<_>>();
    let mut other: &[char] = &other.chars().collect::<Vec<_>>();
    while !one.is_empty() && one.first() == other.first() {
        one = &one[1..];
        other = &other[1..];
    }
    while !one.is_empty() && one.last() == other.last() {
        one = &one[..one.len() - 1];
        other = &other[..other.len() - 1];
    }

    let is_swap = one.len() == 2 && one.iter().rev().eq(other);
    is_swap || one.len().max(other.len()) == 1
}

/// Names by their plain form.
pub(crate) struct NameIndex<'a> {
    scope: &'a Scope,
    names: BTreeMap<String, Vec<&'a str>>,
}

impl<'a> NameIndex<'a> {
    pub fn new(scope: &'a Scope) -> Self {
        Self { scope, names: BTreeMap::new() }
    }

    pub fn add(&mut self, name: &'a str) {
        self.names.entry(self.scope.plain_key(name)).or_default().push(name);
    }

    /// `B-1` looks like `B-1@Farm`, but `B-1@Mill` does not.
    pub fn like(&self, name: &str) -> impl Iterator<Item = &'a str> {
        let owner = |name: &str| self.scope.split(name).1.map(folded);
        let same_key = self.names.get(&self.scope.plain_key(name)).into_iter().flatten().copied();
        same_key.filter(move |other| {
            owner(name).zip(owner(other)).is_none_or(|(one, other)| one == other)
        })
    }
}

/// The names that a book lacks, each with one that it has and that looks the same.
pub(crate) type UnknownNames<'a> = BTreeMap<&'a str, Option<String>>;

/// A book, as far as the user may read it.
pub(crate) struct BookNames<'a> {
    book: &'a Name,
    /// Whether its assets are records. The rules then find each by its key.
    pub has_records: bool,
    has_authority: bool,
    access: Access,
}

enum Access {
    Whole,
    AccountsOf(Name),
    None,
}

impl<'a> BookNames<'a> {
    pub async fn open<H: Host>(host: &H, book: &'a Name) -> Result<Self, H::Error> {
        // The route of a single book is one block behind.
        let all = host.get("/v1/books").await?;
        let entry = all["books"]
            .as_array()
            .into_iter()
            .flatten()
            .find(|entry| entry["name"] == book.as_str());
        let entry = entry.ok_or(Error::Node("a list of books that lacks one"))?;
        let mut access = Access::Whole;
        if !entry["keeper"].is_null() {
            access = match host.get(&format!("/v1/books/{book}/balances?zero=true&limit=1")).await {
                Ok(page) => Name::deserialize(&page["accounts_of"])
                    .map_or(Access::Whole, Access::AccountsOf),
                // A load does not need the node's copy of a private book.
                Err(error) if error.is("forbidden") || error.is("not-ready") => Access::None,
                Err(error) => return Err(error),
            };
        }
        Ok(Self {
            book,
            has_records: !entry["assets"].is_null(),
            has_authority: !entry["authority"].is_null(),
            access,
        })
    }

    /// What selects the balances that have all names of a scope. `None` if the user may not read
    /// them.
    fn filter(&self, scope: &Scope) -> Option<String> {
        match (scope.owner(), &self.access) {
            (_, Access::None) => None,
            (Some(of), Access::AccountsOf(own)) if of != own => None,
            (Some(of), _) | (_, Access::AccountsOf(of)) => Some(format!("account={of}")),
            (_, Access::Whole) => Some(OUTSTANDING.into()),
        }
    }

    /// Reads balances until it has found all these names. The names themselves are not sent.
    pub async fn unknown<'n, H: Host>(
        &self,
        host: &H,
        scope: &Scope,
        names: BTreeSet<&'n str>,
    ) -> Result<UnknownNames<'n>, H::Error> {
        let mut unknown = UnknownNames::from_iter(names.iter().map(|name| (*name, None)));
        let Some(filter) = self.filter(scope) else { return Ok(unknown) };
        self.search(host, scope, &format!("&{filter}"), SEARCHED_PAGES, &mut unknown).await?;
        // Of an asset that is only paid on credit, nothing is outstanding. The first accounts
        // probably have it.
        if filter == OUTSTANDING && self.has_authority && !self.has_records && !unknown.is_empty() {
            self.search(host, scope, "", 1, &mut unknown).await?;
        }
        Ok(unknown)
    }

    async fn search<H: Host>(
        &self,
        host: &H,
        scope: &Scope,
        filter: &str,
        most_pages: usize,
        unknown: &mut UnknownNames<'_>,
    ) -> Result<(), H::Error> {
        let mut index = NameIndex::new(scope);
        unknown.keys().copied().for_each(|name| index.add(name));
        let mut after = String::new();
        for _ in 0..most_pages {
            let page = host
                .get(&format!("/v1/books/{}/balances?zero=true{filter}{after}", self.book))
                .await?;
            let balances = page["balances"].as_array().ok_or(Error::Node("no list of balances"))?;
            let names = balances.iter().filter_map(|balance| balance[scope.noun()].as_str());
            for known in names.filter(|name| Control::of_asset(name).is_none()) {
                unknown.remove(known);
                if self.has_records {
                    unknown.remove(scope.split(known).0);
                }
                for name in index.like(known) {
                    if let Some(similar) = unknown.get_mut(name) {
                        *similar = Some(known.into());
                    }
                }
                if matches!(scope, Scope::Freezes(_)) {
                    let misspelt = unknown.iter_mut();
                    for (_, similar) in
                        misspelt.filter(|(name, _)| differ_by_a_keystroke(name, known))
                    {
                        *similar = Some(known.into());
                    }
                }
            }
            let Some(next) = page["next"].as_str().filter(|_| !unknown.is_empty()) else { break };
            after = format!("&after={}", escaped(next));
        }
        Ok(())
    }
}

/// Explains an empty answer, if the book has the account or the asset only in another spelling.
pub async fn misspelling<H: Host>(
    host: &H,
    book: &Name,
    account: Option<&str>,
    asset: Option<&str>,
) -> Result<Option<String>, H::Error> {
    let sub_account = account.and_then(Scope::of_account).zip(account);
    for (scope, name) in sub_account.into_iter().chain(asset.map(|asset| (Scope::Assets, asset))) {
        let mut unknown =
            BookNames::open(host, book).await?.unknown(host, &scope, [name].into()).await?;
        if let Some(known) = unknown.remove(name).flatten() {
            let noun = scope.noun();
            return Ok(Some(format!(
                "book '{book}' has no {noun} {}; did you mean {}?",
                quoted(name),
                quoted(&known)
            )));
        }
    }
    Ok(None)
}

/// With escapes, so that the difference between two names shows.
pub(crate) fn quoted(name: &str) -> String {
    format!("\"{}\"", name.escape_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_keystroke_is_told_from_two() {
        for near in ["A/clents", "A/cliennts", "A/cleints", "A/clientz", "A/client", "B/clients"] {
            assert!(differ_by_a_keystroke(near, "A/clients"), "{near}");
        }
        for far in ["A/clients", "A/clens", "A/celints", "A/house", "A"] {
            assert!(!differ_by_a_keystroke(far, "A/clients"), "{far}");
        }
    }
}
