//! The state of a contract: values of its keys, now or at a height, with proofs, and their history.

use actix_web::{HttpResponse, http::header, web};
use minidlt_protocol::{
    contract::{MAX_KEY_BYTES, is_key, prefix, state_key},
    types::{Height, Name},
};
use minidlt_wire::{
    ContractValue, HistoryQuery, KeyQuery, StateEntry, StatePage, StateQuery,
    limits::{PAGE_BYTES, PAGE_KEYS},
};

use super::known;
use crate::{
    State, blocking,
    routes::{history, wait},
    server::{
        auth::By,
        json::encode,
        parameters::{Query, page_limit, part, wrong},
        problem::Problem,
        turns::in_turn,
    },
};

/// The height that was asked for, or else that of the head. An error if there is no such block yet.
fn height_of(state: &State, asked: Option<Height>) -> Result<Height, Problem> {
    let head = state.api.ledger.head().height;
    match asked {
        Some(height) if height > head => Err(Problem::no_such_block(height, head)),
        Some(height) => Ok(height),
        None => Ok(head),
    }
}

pub async fn list(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    Query(query): Query<StateQuery>,
) -> Result<HttpResponse, Problem> {
    let name = part::<Name>("contract", &path)?;
    known(&state.api.members.registry(), &name)?;
    let limit = page_limit(query.limit, PAGE_KEYS, PAGE_KEYS)?;
    let height = height_of(&state, query.height)?;
    let reading = state.clone();
    in_turn(&state.pages, &caller.identity, move || page(&reading, &name, &query, limit, height))
        .await
}

/// Reads up to `limit` rows, and one more to find the next page. A row whose value was removed
/// counts, too, so a page can have fewer entries than `limit`.
fn page(
    state: &State,
    name: &Name,
    query: &StateQuery,
    limit: usize,
    height: Height,
) -> Result<String, Problem> {
    let prefix = prefix(name);
    let start = [prefix.as_slice(), query.from.as_bytes()].concat();
    // Keys are ASCII, so this byte is greater than any in them.
    let end = query.to.as_ref().map_or(&[u8::MAX][..], |to| to.as_bytes());
    let end = [prefix.as_slice(), end].concat();
    let rows = if start < end {
        state.api.ledger.range_at(&start, &end, limit + 1, height)?
    } else {
        vec![]
    };
    let key_of = |key: &[u8]| {
        String::from_utf8_lossy(key.strip_prefix(prefix.as_slice()).unwrap_or(key)).into_owned()
    };
    let mut entries = Vec::new();
    let mut bytes = 0;
    let mut next = None;
    for (at, (key, value)) in rows.into_iter().enumerate() {
        if at == limit || bytes >= PAGE_BYTES {
            next = Some(key_of(&key));
            break;
        }
        bytes += key.len() + value.as_ref().map_or(0, Vec::len);
        if value.is_some() {
            entries.push(StateEntry { key: key_of(&key), value: value.into() });
        }
    }
    encode(&StatePage { height, entries, next })
}

/// Parses the contract and the key in a path.
fn key_in((name, key): (String, String)) -> Result<(Name, String), Problem> {
    let name = part("contract", &name)?;
    if is_key(key.as_bytes()) {
        Ok((name, key))
    } else {
        Err(wrong(
            "key",
            &key,
            format_args!("1 to {MAX_KEY_BYTES} visible ASCII characters are expected"),
        )
        .into())
    }
}

pub async fn get(
    state: web::Data<State>,
    path: web::Path<(String, String)>,
    Query(query): Query<KeyQuery>,
) -> Result<HttpResponse, Problem> {
    let (name, key) = key_in(path.into_inner())?;
    let mut response = HttpResponse::Ok();
    response.content_type("application/json");
    let text = match query {
        KeyQuery { proof: true, height: Some(_) } => {
            return Err(Problem::bad_request(
                "proof with height: only what the head certifies can be proven",
            ));
        }
        KeyQuery { proof: true, height: None } => {
            wait::certified(&state).await;
            // The text is canonical, so a client must write it to a file unchanged.
            let file = format!("attachment; filename=\"state-{name}.proof.json\"");
            response.insert_header((header::CONTENT_DISPOSITION, file));
            let full = state_key(&name, &key);
            blocking(move || {
                Ok(state
                    .api
                    .ledger
                    .state_proof(&full)?
                    .ok_or_else(Problem::nothing_certified)?
                    .to_text())
            })
            .await?
        }
        KeyQuery { proof: false, height } => {
            let height = height_of(&state, height)?;
            blocking(move || value(&state, &name, key, height)).await?
        }
    };
    Ok(response.body(text))
}

fn value(state: &State, name: &Name, key: String, height: Height) -> Result<String, Problem> {
    let full = state_key(name, &key);
    let found = state.api.ledger.value_at(full.as_bytes(), height)?;
    let absent = || Problem::not_found(format!("nothing is under {full} as of block {height}"));
    let found = found.ok_or_else(|| absent().at(height))?;
    encode(&ContractValue { height, entry: StateEntry { key, value: Some(found).into() } })
}

pub async fn key_history(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    Query(query): Query<HistoryQuery>,
) -> Result<HttpResponse, Problem> {
    let (name, key) = key_in(path.into_inner())?;
    let key = state_key(&name, &key);
    history::respond(&state, &caller, key, query).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contract_key_has_only_visible_ascii() {
        let key = |text: &str| key_in(("keeper".into(), text.into())).map(|(_, key)| key).ok();
        assert_eq!(key("a/b~!"), Some("a/b~!".into()));
        for bad in ["", "a b", "ä", &"x".repeat(129)] {
            assert_eq!(key(bad), None, "{bad}");
        }
        assert!(key_in(("a b".into(), "k".into())).is_err());
    }
}
