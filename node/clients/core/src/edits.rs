//! Checks single edits, public or private, that take effect together in one transaction.
//!
//! Unlike a row of a sheet, an edit already says which revision it replaces. A node only confirms
//! that, and adds what the client cannot know: consent, computed values and private fields. Front
//! ends call [`prepare`] before they sign.

use std::slice;

use minidlt_core::types::Name;
use minidlt_rules::advice::Compute;
use minidlt_rules::{
    advice::ComputedValue,
    api::rows::{ComparedRow, Objection, RowStatus, Rows, SheetRow},
    detail::ErrorDetail,
    keyed::Edit,
    registry::Control,
};
use serde::Deserialize;

use crate::{
    catalog::{TypeCatalog, upgrade_of},
    computed,
    consent::ConsentGuard,
    error::{Error, Result, RowError},
    funding::Funding,
    host::{Host, KeyedTypes, compare_all_under},
    move_fields::locate,
    new_names::{NamingRow, NewNames},
    private::{agree_on_secret, check_holders, content_of},
    publication::{Permission, refusal_of_edit},
    removal::objection_to_removal,
    sheet::{Change, private_fields},
    verdict::replaced,
};

/// An edit with the holders of its record.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HeldEdit {
    pub edit: Edit,
    /// The holders of the record, in order. Empty if it is public, or if its type decides.
    #[serde(default)]
    pub holders: Vec<Name>,
}

/// What the user has stated about some edits.
#[derive(Debug, Clone, Copy, Default)]
pub struct EditOptions {
    /// Whether to accept new keys, assets and sub-accounts that look damaged, or like others.
    pub accept_keys: bool,
    /// Whether the user's organisation agrees to pay what the records say. With `None`, a step or a
    /// change of the moves agrees, a dispute does not, and a mere remark is refused.
    pub consent: Option<bool>,
    /// Whether the edits without holders are meant to be public.
    pub public_only: bool,
    /// With `public_only`: whether a new public record may have the key of a private one.
    pub force: bool,
    /// Whether the changes are only shown. Nothing is then committed, and new private records may
    /// lack their tags.
    pub check: bool,
}

/// Returns the changes of one transaction. A node checks the private edits, and those with moves or
/// computed fields. `commit` is called only for secrets that holders still lack.
///
/// Consent is judged for `organisation`, which is the user's if that is known.
pub async fn prepare<H: Host, T>(
    (host, types, organisation): (&H, &TypeCatalog, Option<&Name>),
    edits: &[HeldEdit],
    options: EditOptions,
    commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
) -> Result<Vec<Change>, H::Error> {
    let has_several_edits = edits.len() > 1;
    let checker = EditChecker { host, types, options, has_several_edits };
    for held_edit in edits {
        checker.check_publication(held_edit).await?;
    }

    let mut changes = Vec::new();
    for (row, held_edit) in edits.iter().enumerate() {
        if !held_edit.needs_comparison(types) {
            let mut change = Change::new(row, held_edit.edit.clone(), ComparedRow::default());

            // A check also tells who must sign. The gateway judges everything else.
            if options.check
                && let Ok(compared) = checker.check(held_edit).await
            {
                change.waits_for = compared.waits_for;
            }
            changes.push(change);
            continue;
        }

        match checker.check(held_edit).await {
            Ok(change) => changes.push(Change { row, ..change }),
            Err(Error::Refused(refusal)) if has_several_edits => {
                return Err(Error::Refused(with_index(refusal, row)));
            }
            Err(error) => return Err(error),
        }
    }

    check_private_books::<H::Error>(types, &changes)?;
    check_holders::<H::Error>(&changes)?;
    check_removals::<H::Error>(types, organisation, &changes)?;
    if let Some(organisation) = organisation {
        check_consent::<H::Error>(types, organisation, edits, &changes, options.consent)?;
    }
    if !options.accept_keys {
        check_names(host, types, &changes).await?;
    }
    check_cover::<H::Error>(types, edits, &changes)?;
    if options.check {
        return Ok(changes);
    }

    // A secret takes a transaction of its own, so it comes after all checks.
    for change in &mut changes {
        if change.lacks_tag() {
            agree_on_secret(host, (&change.edit.record_type, &change.private.holders), &commit)
                .await?;
            change.private = checker.check(&edits[change.row]).await?.private;
        }
    }

    Ok(changes)
}

/// Returns the type of the first edit that only a node of `organisation` can tell may be published.
pub fn type_that_needs_own_node<'a>(
    edits: &'a [HeldEdit],
    types: &TypeCatalog,
    organisation: &Name,
    options: EditOptions,
) -> Option<&'a Name> {
    if options.public_only {
        return None;
    }

    // Where public is the default, any node may see an amendment of the organisation's own record.
    let is_plainly_public = |edit: &Edit| {
        edit.owner.as_ref() == Some(organisation)
            && edit.replaces.is_some()
            && !types.requires_public_only(Some(&edit.record_type))
    };
    let doubtful =
        edits.iter().find(|one| one.may_disclose(types) && !is_plainly_public(&one.edit))?;
    Some(&doubtful.edit.record_type)
}

impl HeldEdit {
    /// Has a node check this edit on its own, and returns its change.
    pub async fn check<H: Host>(
        &self,
        host: &H,
        types: &KeyedTypes,
        accept_keys: bool,
    ) -> Result<Change, H::Error> {
        let types = TypeCatalog::from(types.clone());
        let options = EditOptions { accept_keys, ..EditOptions::default() };
        let checker = EditChecker { host, types: &types, options, has_several_edits: false };
        checker.check(self).await
    }

    /// Returns whether only nodes of the user's organisation may see this edit.
    pub fn may_be_private(&self, types: &KeyedTypes) -> bool {
        !self.holders.is_empty() || self.has_private_type(types)
    }

    /// Returns whether this edit publishes something, and may be meant for a private record.
    fn may_disclose(&self, types: &TypeCatalog) -> bool {
        if !self.holders.is_empty() || self.edit.content.is_none() {
            return false;
        }

        // A type that has become private still has its public records.
        let privacy = types.get(&self.edit.record_type).and_then(|rules| rules.private.as_ref());
        match privacy {
            Some(privacy) => privacy.converted && self.edit.replaces.is_some(),
            None => types.is_mixed(&self.edit.record_type),
        }
    }

    fn has_private_type(&self, types: &KeyedTypes) -> bool {
        types.get(&self.edit.record_type).is_some_and(|rules| rules.private.is_some())
    }

    fn needs_comparison(&self, types: &TypeCatalog) -> bool {
        if self.is_incomplete(types) {
            return true;
        }

        // Documents for a public record need no comparison.
        let edit = &self.edit;
        let only_attaches = edit.before == edit.content && !edit.documents.is_empty();
        let may_be_public = self.holders.is_empty()
            && types.get(&edit.record_type).is_none_or(|rules| !rules.is_all_private());
        if only_attaches && may_be_public {
            return false;
        }

        self.may_be_private(types)
    }

    /// Returns whether a comparison may add consent or computed values to this edit. Consent that
    /// it states is left as it is.
    fn is_incomplete(&self, types: &TypeCatalog) -> bool {
        let edit = &self.edit;
        let lacks_consent = edit.consent.is_none() && types.needs_consent(&edit.record_type);
        let may_lack_values = types.computes(&edit.record_type) && edit.content != edit.before;
        lacks_consent || may_lack_values
    }

    /// Returns the type version that the edit's consent chooses for a new or upgraded record.
    fn chosen_version(&self) -> Option<u64> {
        let consent = self.edit.consent.as_ref()?;
        let keeps_version = self.edit.replaces.is_some() && upgrade_of(&self.edit).is_none();
        if keeps_version { None } else { Some(consent.after.terms) }
    }
}

/// Has a node compare the edits of one transaction with the ledger, one at a time.
struct EditChecker<'a, H> {
    host: &'a H,
    types: &'a TypeCatalog,
    options: EditOptions,
    has_several_edits: bool,
}

impl<H: Host> EditChecker<'_, H> {
    async fn check(&self, held_edit: &HeldEdit) -> Result<Change, H::Error> {
        let edit = &held_edit.edit;
        let request = self.request(held_edit)?;

        let mut verdict = self.fetch_verdict(held_edit, &request).await?;
        let verdicts = slice::from_mut(&mut verdict);
        computed::verify(self.host, &edit.record_type, &request, verdicts).await?;

        let expected_revision = edit.replaces.unwrap_or(0);
        if replaced(&verdict) != Some(expected_revision) {
            return Err(self.refusal(held_edit, verdict));
        }

        self.complete(held_edit, verdict)
    }

    /// Returns the request that compares an edit as a sheet of one row.
    fn request(&self, held_edit: &HeldEdit) -> Result<Rows, H::Error> {
        let HeldEdit { edit, holders } = held_edit;
        let Some(content) = content_of(edit) else {
            return Err(Error::refused("bad-request", "it has no content"));
        };

        Ok(Rows {
            rows: vec![SheetRow { content, revision: edit.replaces, owner: edit.owner.clone() }],
            insist: self.options.accept_keys || self.options.force || edit.replaces.is_some(),
            cancel: edit.content.is_none(),
            holders: holders.clone(),
            private: held_edit.has_private_type(self.types),
            // An edit repeats the fields that its author has not touched.
            compute: self.types.computes(&edit.record_type).then_some(Compute::Unchanged),
            consent: self.options.consent,
            ..Rows::default()
        })
    }

    /// Refuses a public edit unless it may be published.
    async fn check_publication(&self, held_edit: &HeldEdit) -> Result<(), H::Error> {
        if !held_edit.may_disclose(self.types) {
            return Ok(());
        }

        let edit = &held_edit.edit;
        let request = Rows {
            insist: false,
            accept_keys: true,
            attach: !edit.documents.is_empty(),
            ..self.request(held_edit)?
        };
        let verdict = self.send(held_edit, request).await?;

        let is_new = edit.replaces.is_none();
        let EditOptions { public_only, force, .. } = self.options;
        let permission = Permission { public_only, force: force || !is_new };
        let Some(objection) = permission.objection(&verdict) else { return Ok(()) };

        let record =
            format!("{} {}", edit.record_type, verdict.name.as_deref().unwrap_or_default());
        Err(refusal_of_edit(&record, objection, is_new))
    }

    /// Returns the node's verdict on an edit. It asks again if the first verdict may be due to what
    /// the node has not seen: other records, or attached files.
    async fn fetch_verdict(
        &self,
        held_edit: &HeldEdit,
        request: &Rows,
    ) -> Result<ComparedRow, H::Error> {
        let edit = &held_edit.edit;
        let verdict = self.send(held_edit, request.clone()).await?;

        if let Some(refusal) = &verdict.refusal
            && self.leaves_references_to_gateway(held_edit, refusal)
        {
            return self.send(held_edit, Rows { skip_references: true, ..request.clone() }).await;
        }

        let only_attaches = verdict.status == RowStatus::Unchanged
            && edit.replaces.is_some()
            && !edit.documents.is_empty();
        if !only_attaches {
            return Ok(verdict);
        }

        self.send(held_edit, Rows { attach: true, ..request.clone() }).await
    }

    /// Returns whether a refusal is about references that the gateway should judge instead. Another
    /// edit of the transaction may create their targets, or change what a check reads from `refs`.
    fn leaves_references_to_gateway(&self, held_edit: &HeldEdit, refusal: &Objection) -> bool {
        let is_bad_reference = refusal.kind == "bad-reference";
        if is_bad_reference && held_edit.has_private_type(self.types) {
            return true;
        }
        if !self.has_several_edits {
            return false;
        }

        (is_bad_reference && held_edit.is_incomplete(self.types))
            || refusal.errors.iter().any(reads_references)
    }

    async fn send(&self, held_edit: &HeldEdit, request: Rows) -> Result<ComparedRow, H::Error> {
        let record_type = &held_edit.edit.record_type;
        let version = held_edit.chosen_version();

        let mut verdicts = compare_all_under(self.host, record_type, version, request).await?;
        Ok(verdicts.remove(0))
    }

    /// Makes the change of an edit that the node has confirmed.
    fn complete(&self, held_edit: &HeldEdit, verdict: ComparedRow) -> Result<Change, H::Error> {
        let mut edit = held_edit.edit.clone();

        let is_private_type = held_edit.has_private_type(self.types);
        let mut private =
            private_fields::<H::Error>(&verdict, &held_edit.holders, is_private_type)?;
        if private.consent.is_some()
            && let Some(stated_consent) = &edit.consent
        {
            private.consent = Some(stated_consent.after.clone());
        }

        if let Some(content) = edit.content {
            edit.content = Some(ComputedValue::apply_all(verdict.computed(), content));
        }

        Ok(Change { private, ..Change::new(0, edit, verdict) })
    }

    /// Returns the error for an edit that the node has not confirmed.
    fn refusal(&self, held_edit: &HeldEdit, verdict: ComparedRow) -> Error<H::Error> {
        let edit = &held_edit.edit;

        if let Some(mut refusal) = verdict.refusal {
            if let Some(rules) = self.types.get(&edit.record_type)
                && let Some(content) = &edit.content
            {
                locate(rules, content, &mut refusal);
            }
            return Error::Refused(refusal);
        }

        if verdict.status == RowStatus::Cancelled {
            return Error::refused("record-cancelled", "it was cancelled");
        }
        if edit.replaces.is_none()
            && (held_edit.has_private_type(self.types) || held_edit.is_incomplete(self.types))
        {
            return Error::refused("record-exists", "it exists already");
        }
        if verdict.status == RowStatus::Unchanged {
            return Error::refused("no-change", "it already has this content");
        }

        Error::refused("stale-revision", "it has changed meanwhile; read it again")
    }
}

/// Returns whether an error comes from a check that reads referenced records.
fn reads_references(error: &ErrorDetail) -> bool {
    error.values.get("rule").is_some_and(|rule| rule.contains("refs"))
}

/// Refuses the first change that would agree to more than the user has stated. An edit that states
/// its own consent is taken as it is.
fn check_consent<E>(
    types: &TypeCatalog,
    organisation: &Name,
    edits: &[HeldEdit],
    changes: &[Change],
    choice: Option<bool>,
) -> Result<(), E> {
    if choice == Some(true) {
        return Ok(());
    }

    let guard = ConsentGuard::for_edits(organisation, choice == Some(false));
    let guard = guard.with_powers(types.book_signers());
    for Change { row, edit, name, last_author, .. } in changes {
        if edits[*row].edit.consent.is_some() || !guard.concerns(edit) {
            continue;
        }

        let moves = types.edit_moves(edit, organisation).map_err(Error::<E>::unfit)?;
        if let Some(reason) = guard.objection_to_edit(edit, &moves, last_author.as_ref()) {
            let error = RowError { row: *row, name: name.clone(), changes: Vec::new(), reason };
            return Err(named_refusal(error));
        }
    }
    Ok(())
}

/// Refuses the first change that would show more than its removal to a holder that it removes.
fn check_removals<E>(
    types: &TypeCatalog,
    organisation: Option<&Name>,
    changes: &[Change],
) -> Result<(), E> {
    for change in changes {
        let Some(current) = types.get(&change.edit.record_type) else { continue };
        let rules = types.of_edit(&change.edit).unwrap_or(current);
        if let Some(reason) = objection_to_removal(rules, current, change, organisation) {
            let name = change.name.clone();
            let error = RowError { row: change.row, name, changes: Vec::new(), reason };
            return Err(named_refusal(error));
        }
    }
    Ok(())
}

/// Refuses a transaction in which some changes move a private book, and others do not.
fn check_private_books<E>(types: &TypeCatalog, changes: &[Change]) -> Result<(), E> {
    let mover = changes.iter().find(|change| moves_private_book(types, change));
    let other = changes.iter().find(|change| !moves_private_book(types, change));
    let (Some(mover), Some(other)) = (mover, other) else { return Ok(()) };

    let detail = format!(
        "type {} moves a private book, and type {} does not; send them separately",
        mover.edit.record_type, other.edit.record_type
    );
    Err(Error::refused("bad-move", detail))
}

fn moves_private_book(types: &TypeCatalog, change: &Change) -> bool {
    change.is_private() && types.has_moves(&change.edit.record_type)
}

/// Refuses the first change that names an asset or a sub-account which is probably misspelt.
async fn check_names<H: Host>(
    host: &H,
    types: &TypeCatalog,
    changes: &[Change],
) -> Result<(), H::Error> {
    let mut names = NewNames::default();
    for change in changes {
        let Some(rules) = types.of_edit(&change.edit) else { continue };
        let Some(content) = &change.edit.content else { continue };

        let naming_row = NamingRow {
            number: change.row,
            record: change.name.as_deref(),
            content,
            before: change.edit.before.as_ref(),
            funds: &change.funds,
        };
        names.add(rules, &naming_row);
    }

    match names.errors(host).await?.into_values().next() {
        Some(error) => Err(named_refusal(error)),
        None => Ok(()),
    }
}

/// Refuses changes that balances are known not to cover.
fn check_cover<E>(types: &TypeCatalog, edits: &[HeldEdit], changes: &[Change]) -> Result<(), E> {
    let mut funding = Funding::default();
    for change in changes {
        funding.add(change.row, &change.name, &change.funds, &[]);
    }

    match funding.cover().shortfalls.pop() {
        Some(shortfall) if are_funds_known(types, edits) => Err(named_refusal(shortfall)),
        _ => Ok(()),
    }
}

fn are_funds_known(types: &TypeCatalog, edits: &[HeldEdit]) -> bool {
    // It is not known what an edit pays that states its own consent.
    if edits.iter().any(|held_edit| held_edit.edit.consent.is_some()) {
        return false;
    }

    // Nor is it known what a credit limit lets the other edits pay.
    let sets_credit_limit = edits
        .iter()
        .flat_map(|held_edit| types.all_rules(&held_edit.edit.record_type))
        .flat_map(|rules| &rules.moves)
        .any(|definition| definition.control == Some(Control::Limit));
    edits.len() == 1 || !sets_credit_limit
}

/// Adds to a refusal which of several edits it is about.
fn with_index(mut refusal: Objection, index: usize) -> Objection {
    refusal.detail = format!("record {index}: {}", refusal.detail);
    for error in &mut refusal.errors {
        error.index = Some(index);
    }
    refusal
}

/// Turns the error of a row into a refusal that begins with the name of its record.
fn named_refusal<E>(error: RowError) -> Error<E> {
    let mut refusal = error.reason.into_objection();
    refusal.detail = format!("{}: {}", error.name.unwrap_or_default(), refusal.detail);
    Error::Refused(refusal)
}
