//! Single edits that take effect together, public or private.

use std::slice;

use minidlt_core::types::Name;
#[cfg(feature = "unstable-types")]
use minidlt_rules::advice::Compute;
use minidlt_rules::{
    advice::ComputedValue,
    api::rows::{ComparedRow, RowStatus, Rows, SheetRow},
    detail::ErrorDetail,
    keyed::Edit,
    registry::Control,
};
use serde::Deserialize;

use crate::{
    catalog::{TypeCatalog, upgrade_of},
    computed,
    error::{Error, Result, RowError},
    funding::Funding,
    host::{Host, KeyedTypes, compare_all_under},
    move_fields::locate,
    new_names::{NamingRow, NewNames},
    private::{agree_on_secret, check_holders, content_of},
    sheet::{Change, fields_of},
    verdict::replaced,
};

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HeldEdit {
    pub edit: Edit,
    /// Those of its record, in order. Empty if that is public, or if its type decides.
    #[serde(default)]
    pub holders: Vec<Name>,
}

impl HeldEdit {
    fn has_private_type(&self, types: &KeyedTypes) -> bool {
        types.get(&self.edit.record_type).is_some_and(|rules| rules.private.is_some())
    }

    /// An edit that states its consent is left as it is.
    fn lacks_consent(&self, types: &TypeCatalog) -> bool {
        self.edit.consent.is_none() && types.needs_consent(&self.edit.record_type)
    }

    /// Whether a comparison may add to it.
    fn is_incomplete(&self, types: &TypeCatalog) -> bool {
        self.lacks_consent(types)
            || (types.computes(&self.edit.record_type) && self.edit.content != self.edit.before)
    }

    /// The version that its own consent chooses for a new or upgraded record.
    fn chosen_version(&self) -> Option<u64> {
        let chooses = self.edit.replaces.is_none() || upgrade_of(&self.edit).is_some();
        self.edit.consent.as_ref().filter(|_| chooses).map(|consent| consent.after.terms)
    }

    /// Whether only nodes of the user's organisation may see it.
    pub fn may_be_private(&self, types: &KeyedTypes) -> bool {
        !self.holders.is_empty() || self.has_private_type(types)
    }

    /// Has the node check it.
    pub async fn check<H: Host>(
        &self,
        host: &H,
        types: &KeyedTypes,
        accept_keys: bool,
    ) -> Result<Change, H::Error> {
        self.compare(host, &types.clone().into(), accept_keys, &[]).await
    }

    /// Checks with `refs` are left to the gateway if one of `all` edits of its transaction may
    /// change what they read.
    async fn compare<H: Host>(
        &self,
        host: &H,
        types: &TypeCatalog,
        accept_keys: bool,
        all: &[Self],
    ) -> Result<Change, H::Error> {
        let Self { edit, holders } = self.clone();
        let private = self.has_private_type(types);
        let content =
            content_of(&edit).ok_or_else(|| Error::refused("bad-request", "it has no content"))?;
        let rows = vec![SheetRow { content, revision: edit.replaces, owner: edit.owner.clone() }];
        let insist = accept_keys || edit.replaces.is_some();
        let cancel = edit.content.is_none();
        let asked =
            Rows { rows, insist, cancel, holders: holders.clone(), private, ..Rows::default() };
        // An edit repeats the fields that its author has not touched.
        #[cfg(feature = "unstable-types")]
        let asked = Rows {
            compute: types.computes(&edit.record_type).then_some(Compute::Unchanged),
            ..asked
        };
        let ask =
            |asked| compare_all_under(host, &self.edit.record_type, self.chosen_version(), asked);
        let mut verdict = ask(asked.clone()).await?.remove(0);
        let reads_refs = |error: &ErrorDetail| {
            error.values.get("rule").is_some_and(|rule| rule.contains("refs"))
        };
        if let Some(refusal) = &verdict.refusal
            && (((private || (all.len() > 1 && self.is_incomplete(types)))
                && refusal.kind == "bad-reference")
                || (all.len() > 1 && refusal.errors.iter().any(reads_refs)))
        {
            verdict = ask(Rows { skip_references: true, ..asked.clone() }).await?.remove(0);
        } else if verdict.status == RowStatus::Unchanged
            && edit.replaces.is_some()
            && !edit.documents.is_empty()
        {
            match ask(Rows { attach: true, ..asked.clone() }).await {
                // Nodes of release 0.3 need a change of the content.
                Err(error) if error.is("bad-request") => {}
                again => verdict = again?.remove(0),
            }
        }
        computed::verify(host, &edit.record_type, &asked, slice::from_mut(&mut verdict)).await?;
        if replaced(&verdict) == Some(edit.replaces.unwrap_or(0)) {
            let mut private = fields_of::<H::Error>(&verdict, &holders, private)?;
            private.consent = private
                .consent
                .map(|found| edit.consent.as_ref().map_or(found, |it| it.after.clone()));
            let content =
                edit.content.map(|content| ComputedValue::apply_all(verdict.computed(), content));
            return Ok(Change { private, ..Change::new(0, Edit { content, ..edit }, verdict) });
        }
        if let Some(refusal) = &mut verdict.refusal
            && let Some((rules, content)) = types.get(&edit.record_type).zip(edit.content.as_ref())
        {
            locate(rules, content, refusal);
        }
        Err(verdict.refusal.map(Error::Refused).unwrap_or_else(|| match verdict.status {
            RowStatus::Cancelled => Error::refused("record-cancelled", "it was cancelled"),
            _ if (private || self.is_incomplete(types)) && edit.replaces.is_none() => {
                Error::refused("record-exists", "it exists already")
            }
            RowStatus::Unchanged => Error::refused("no-change", "it already has this content"),
            _ => Error::refused("stale-revision", "it has changed meanwhile; read it again"),
        }))
    }
}

/// The changes of one transaction. The node checks private ones and those with moves. `commit` gets
/// missing secrets.
pub async fn prepare<H: Host, T>(
    (host, types): (&H, &TypeCatalog),
    edits: &[HeldEdit],
    accept_keys: bool,
    commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
) -> Result<Vec<Change>, H::Error> {
    let mut changes = Vec::new();
    for (row, one) in edits.iter().enumerate() {
        // Documents for a public record need no comparison.
        let only_attaches = one.holders.is_empty()
            && one.edit.before == one.edit.content
            && !one.edit.documents.is_empty()
            && types.get(&one.edit.record_type).is_none_or(|rules| !rules.is_all_private());
        let mut checked =
            if (one.may_be_private(types) && !only_attaches) || one.is_incomplete(types) {
                one.compare(host, types, accept_keys, edits).await
            } else {
                Ok(Change::new(row, one.edit.clone(), ComparedRow::default()))
            };
        if let (Err(Error::Refused(refusal)), 2..) = (&mut checked, edits.len()) {
            refusal.detail = format!("record {row}: {}", refusal.detail);
            refusal.errors.iter_mut().for_each(|error| error.index = Some(row));
        }
        changes.push(Change { row, ..checked? });
    }
    check_kept::<H::Error>(types, &changes)?;
    check_holders::<H::Error>(&changes)?;
    if !accept_keys {
        check_names(host, types, &changes).await?;
    }
    let mut funding = Funding::default();
    changes.iter().for_each(|change| funding.add(change.row, &change.name, &change.funds, &[]));
    if let Some(short) = funding.cover().shortfalls.pop()
        && are_funds_known(types, edits)
    {
        return Err(refused(short));
    }
    for change in changes.iter_mut().filter(|change| change.lacks_tag()) {
        agree_on_secret(host, (&change.edit.record_type, &change.private.holders), &commit).await?;
        change.private = edits[change.row].compare(host, types, accept_keys, edits).await?.private;
    }
    Ok(changes)
}

/// What an edit with its own consent pays is not known, nor what a credit limit lets the other
/// edits pay.
fn are_funds_known(types: &TypeCatalog, edits: &[HeldEdit]) -> bool {
    let rules = edits.iter().flat_map(|held| types.all_rules(&held.edit.record_type));
    let has_limits =
        rules.flat_map(|rules| &rules.moves).any(|stated| stated.control() == Some(Control::Limit));
    edits.iter().all(|held| held.edit.consent.is_none()) && (edits.len() == 1 || !has_limits)
}

fn check_kept<E>(types: &TypeCatalog, changes: &[Change]) -> Result<(), E> {
    let is_kept =
        |change: &&Change| change.is_private() && types.has_moves(&change.edit.record_type);
    let Some(kept) = changes.iter().find(is_kept) else { return Ok(()) };
    let Some(other) = changes.iter().find(|change| !is_kept(change)) else { return Ok(()) };
    let [kept, other] = [kept, other].map(|change| &change.edit.record_type);
    let detail = format!(
        "type {kept} moves a private book, and type {other} does not; send them separately"
    );
    Err(Error::refused("bad-move", detail))
}

async fn check_names<H: Host>(
    host: &H,
    types: &TypeCatalog,
    changes: &[Change],
) -> Result<(), H::Error> {
    let mut names = NewNames::default();
    for Change { row, edit, name, funds, .. } in changes {
        if let Some((rules, content)) = types.of_edit(edit).zip(edit.content.as_ref()) {
            let before = edit.before.as_ref();
            names.add(
                rules,
                &NamingRow { number: *row, record: name.as_deref(), content, before, funds },
            );
        }
    }
    names.errors(host).await?.into_values().next().map_or(Ok(()), |error| Err(refused(error)))
}

fn refused<E>(error: RowError) -> Error<E> {
    let mut refusal = error.reason.into_objection();
    refusal.detail = format!("{}: {}", error.name.unwrap_or_default(), refusal.detail);
    Error::Refused(refusal)
}
