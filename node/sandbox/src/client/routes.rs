//! The API routes that the client core requests. Answers have only the JSON members that it reads,
//! and each list has a single page.

use minidlt_protocol::{
    advice::may_have_private,
    book_pages::{BalanceList, PageLimits},
    bookkeeping::BookView,
    books::OUTSTANDING,
    keyed::Moment,
    rows::TypeVersions,
    state::StateReader,
    types::{Identity, Name},
    value_dates::DayEnd,
};
use minidlt_wire::{AccountBalance, Completeness};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::{proposals, records};
use crate::{
    error::{Error, Result},
    network::{Cover, Gateway, Network},
};

const MAX_BALANCES: usize = 100_000;

struct Query<'a>(&'a str);

impl Query<'_> {
    fn all(&self, name: &str) -> Vec<String> {
        let values =
            self.0.split('&').filter_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
        values.map(|value| percent_decode_str(value).decode_utf8_lossy().into()).collect()
    }

    fn get(&self, name: &str) -> Option<String> {
        self.all(name).pop()
    }

    fn selection(&self) -> records::Selection {
        records::Selection {
            conditions: self.all("where"),
            with_private: self.get("private").as_deref() != Some("false"),
            with_cancelled: self.get("cancelled").is_some(),
            completeness: self.completeness(),
        }
    }

    fn completeness(&self) -> Completeness {
        match (self.get("partial").as_deref(), self.get("complete").as_deref()) {
            (Some("true"), _) => Completeness::Partial,
            (_, Some("false")) => Completeness::WithGaps,
            _ => Completeness::Whole,
        }
    }
}

impl Network {
    /// Answers `GET /v1/records/TYPE?QUERY` for a member, as its own node does.
    pub fn list_records(&self, member: &Name, record_type: &Name, query: &str) -> Result<Value> {
        records::list(self, &Gateway::Own, member, record_type, &Query(query).selection())
    }
}

/// Answers a user's request with JSON. `target` is the path with its query string.
pub(super) fn answer(
    network: &mut Network,
    gateway: &Gateway,
    user: &Identity,
    target: &str,
    body: Option<String>,
) -> Result<String> {
    let member = &user.organisation;
    network.node_at(gateway, member)?;

    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let query = Query(query);
    let not_found = || Error::refusal("not-found", format!("there is no {path}"));
    let named = |text: &str| text.parse::<Name>().map_err(|_| not_found());
    let registry = network.chain.registry.clone();

    let answer = match path.trim_start_matches("/v1/").split('/').collect::<Vec<_>>()[..] {
        ["record-types"] => {
            let signed = network.signed_types(member);
            let mut types = Vec::new();
            for (name, found) in &registry.record_types {
                let state = &*network.chain.state;
                types.push(json!({
                    "name": name,
                    "keyed": found.keyed,
                    "versions": TypeVersions::of(name, &registry),
                    "checks": found.checks,
                    "computed": registry.computed_fields(name),
                    "checked": registry.checked_fields(name),
                    "may_have_private": may_have_private(state, &registry, name, member)?,
                    "requires_public_only": signed.require_public_only(Some(name), &registry),
                }));
            }
            let requires_public_only = signed.require_public_only(None, &registry);
            json!({"record_types": types, "requires_public_only": requires_public_only})
        }
        ["record-types", name] => {
            json!({"value": registry.record_types.get(&named(name)?).ok_or_else(not_found)?})
        }
        ["record-types", name, "versions", number] => {
            json!(
                registry
                    .type_version(&named(name)?, number.parse().map_err(Error::fault)?)
                    .ok_or_else(not_found)?
            )
        }
        ["record-types", name, "compare"] => {
            let rows = serde_json::from_str(&body.unwrap_or_default()).map_err(Error::fault)?;
            let version =
                query.get("version").map(|text| text.parse()).transpose().map_err(Error::fault)?;
            json!(network.compare(gateway, user, &named(name)?, rows, version, Cover::Previewed)?)
        }
        ["records", name] => {
            records::list(network, gateway, member, &named(name)?, &query.selection())?
        }
        ["organisations"] => {
            let organisations = registry.organisations.keys().map(|name| json!({"name": name}));
            json!({"organisations": Value::from_iter(organisations)})
        }
        ["books"] => {
            let books = registry.books.iter();
            let books = books.map(|(name, book)| {
                json!({
                    "name": name,
                    "keeper": book.keeper,
                    "assets": book.assets,
                    "issue": book.issue,
                    "authority": book.authority.as_ref(),
                })
            });
            json!({"books": Value::from_iter(books)})
        }
        ["books", name, "balances"] => balances(network, gateway, member, &named(name)?, &query)?,
        ["proposals"] => proposals::list(network, gateway, user, query.get("folder").as_deref())?,
        ["proposals", id] => {
            let id = id.parse().map_err(|_| not_found())?;
            let may_have_ended = query.get("ended").is_some();
            proposals::find(network, gateway, user, &id, may_have_ended)?.ok_or_else(not_found)?
        }
        _ => return Err(Error::fault(format!("the sandbox has no route {path}"))),
    };
    Ok(answer.to_string())
}

/// Lists the balances of a book that the organisation `member` may see.
fn balances(
    network: &Network,
    gateway: &Gateway,
    member: &Name,
    book: &Name,
    query: &Query<'_>,
) -> Result<Value> {
    let account = query.get("outstanding").map(|_| OUTSTANDING.into()).or(query.get("account"));
    let definition = network.chain.registry.books.get(book);
    let definition = definition
        .ok_or_else(|| Error::refusal("not-found", format!("there is no book '{book}'")))?;
    let day = query.get("value_date").map(|text| text.parse()).transpose().map_err(Error::fault)?;
    let value_date = day
        .map(|day| DayEnd::read(&*network.chain.state, book, day, Moment::LATEST))
        .transpose()?;

    let page = |reader: &dyn StateReader, view: BookView| {
        let mut list = BalanceList::new(reader, Moment::LATEST, book, definition);
        list.account = account.as_deref();
        list.includes_zero = true;
        list.value_date = value_date;
        let all = list.page(None, PageLimits::new(MAX_BALANCES, MAX_BALANCES, usize::MAX))?.rows;
        let shown = all.into_iter().filter(|row| view.has(&row.id));
        let shown: Vec<_> = shown
            .map(|row| AccountBalance::with_controls(row.id, row.balance, row.controls))
            .collect();
        Ok(json!({"balances": shown, "accounts_of": (view != BookView::Whole).then_some(member)}))
    };

    let chain = &network.chain;
    if definition.keeper.is_none() {
        return page(&*chain.state, BookView::Whole);
    }

    gateway.require_own()?;
    network
        .node_of(member)?
        .bookkeeping(chain, |books| page(books.books, books.view_for(member, book)?))
}
