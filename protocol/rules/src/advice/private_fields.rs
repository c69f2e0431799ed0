//! Derives the fields that a compared row needs to become a private record.
//!
//! The ledger knows such a record by its *tag*: a hash of its key, keyed with a *secret* that its
//! holders share. A *legacy* record dates from before version 5 of the rules, and has not been
//! *upgraded* to allow revisions that only some of its holders endorse. A *renewal* is a revision
//! that changes no field.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    record_view::RecordView,
    sheet::{Comparison, ComparisonContext, RowToCompare, Verdict},
};
use crate::{
    books::organisation_of,
    detail::ErrorDetail,
    edits::Derivation,
    keyed::{EditRefusal, RecordConsent, json},
    private::{PrivateEdit, PrivateRecord, PrivateRefused, without},
    private_keyed::{
        HeldRecord, Holdings, HoldingsError, Scope, Standing, holders_after, is_renewal, needs,
        needs_with_endorsers, privacy_of,
    },
    registry::Policy,
    schema::SchemaMismatch,
};
use minidlt_core::{
    limits::{MAX_HOLDERS, MAX_LIFETIME_MILLIS, PROPOSAL_LIFETIME_MILLIS},
    private::Attachment,
    types::{Hash, Identity, Name, Timestamp},
};
use minidlt_state::StateReader;

/// The time that may pass between comparing a row and signing it.
const SIGNING_MILLIS: u64 = 3_600_000;

/// The fields of the operation `private` that only a holder's node can tell.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PrivateFields {
    /// Left out while the holders have no secret for the type. Submit one, and compare again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyed: Option<PrivateEdit>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needs: Option<Policy>,
    /// Only if a check stops holding within about a day, because all members see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deadline: Option<Timestamp>,
    /// The `deadline` of a transaction that waits for people, and lives for up to 14 days.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proposal_deadline: Option<Timestamp>,
    /// This and the rest come only if the request has `private`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holders: Vec<Name>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Name>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub first_holders: Vec<Name>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub joining: Vec<Name>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leaving: Vec<Name>,
    /// The files that the content must repeat for a joining holder. The node has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attachments: Vec<Attachment>,
    /// Only in a type with moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consent: Option<RecordConsent>,
}

impl PrivateFields {
    /// Sets the deadlines for a content whose checks hold until `until`. A deadline is left out if
    /// the transaction would expire earlier anyway.
    pub fn holding_until(self, until: Timestamp, now: Timestamp) -> Self {
        let within =
            |lifetime: u64| (until < now.plus_millis(lifetime + SIGNING_MILLIS)).then_some(until);
        Self {
            deadline: within(MAX_LIFETIME_MILLIS),
            proposal_deadline: within(PROPOSAL_LIFETIME_MILLIS),
            ..self
        }
    }

    /// Builds the private record with these fields, for the content with this root.
    pub fn record(&self, record_type: &Name, root: Hash) -> PrivateRecord {
        let Self {
            keyed,
            needs,
            holders,
            readers,
            first_holders,
            joining,
            leaving,
            deadline,
            consent,
            ..
        } = self.clone();
        let record_type = Some(record_type.clone());
        PrivateRecord {
            root,
            holders,
            record_type,
            until: None,
            keyed,
            needs,
            readers,
            first_holders,
            joining,
            leaving,
            deadline,
            consent,
        }
    }
}

impl<R: StateReader + ?Sized> ComparisonContext<'_, RecordView<'_, R>> {
    /// The fields for a row that was compared. `None` if it is public, or neither new nor changed.
    pub fn private_fields(
        &self,
        row: &RowToCompare,
        compared: &Comparison,
        author: &Identity,
    ) -> Result<Option<PrivateFields>, HoldingsError> {
        let Some(id) = compared.id.as_ref().filter(|_| compared.is_open()) else { return Ok(None) };
        let edit = self.edit_of(row, compared);
        let derivation = Derivation::new(&edit, id, self.author, self.registry)?;
        self.private_fields_of(&derivation, compared, self.table.held(id)?.as_ref(), author, false)
    }

    /// Returns the fields for a compared row whose edit is already derived. `None` if the row is
    /// public, or neither new nor changed.
    ///
    /// `held` is the row's record, if that is private. `is_upgrade` is the result of
    /// [`Self::upgrade_legacy`].
    pub fn private_fields_of(
        &self,
        derivation: &Derivation<'_>,
        compared: &Comparison,
        held: Option<&HeldRecord>,
        author: &Identity,
        is_upgrade: bool,
    ) -> Result<Option<PrivateFields>, HoldingsError> {
        let (Some(holdings), Verdict::New(demands) | Verdict::Changed(demands)) =
            (self.table.private, &compared.verdict)
        else {
            return Ok(None);
        };

        let (name, ..) = self.record_type;
        let privacy = self.registry.privacy(name);
        let mut fields = match (&compared.current, held) {
            (None, _) if privacy.is_none() && self.table.holders.is_empty() => return Ok(None),
            (None, _) => self.of_creation(holdings, derivation)?,
            (Some(_), None) => return Ok(None),
            (Some(_), Some(held)) if held.holders().contains(self.author) => {
                self.of_revision(holdings, held, derivation)?
            }
            (Some(_), Some(_)) => return Err(PrivateRefused::Author(author.clone()).into()),
        };

        if !fields.holders.contains(self.author) {
            return Err(PrivateRefused::Author(author.clone()).into());
        }
        if fields.holders == fields.leaving || fields.holders.len() > MAX_HOLDERS {
            return Err(PrivateRefused::Claim("it would have no holder, or too many").into());
        }

        fields.readers =
            privacy.iter().flat_map(|it| it.readers_for(&fields.holders, self.registry)).collect();
        fields.needs = needs(
            name,
            demands.iter().map(|demand| demand.policy.clone()),
            &fields.holders,
            self.author,
        )?;
        fields.consent.clone_from(&compared.consent);
        let mut record = fields.record(name, Hash::ZERO);

        // A legacy record names its endorsers only in its upgrade, and no other record does so in a
        // renewal.
        let is_legacy = |held: &HeldRecord| {
            holdings.table().is_legacy(&held.scope, &held.tag, held.last.revision, self.registry)
        };
        let may_name_endorsers = is_upgrade
            || (!is_renewal(&record, derivation) && !held.map_or(Ok(false), is_legacy)?);
        if may_name_endorsers
            && let Some(needs) = needs_with_endorsers(&record, derivation, demands)
        {
            record.needs = Some(needs.clone());
            fields.needs = Some(needs);
        }

        record.permit(author, self.registry)?;
        let [_, moves] = derivation.moves()?;
        let holders = record.holders_after();
        if let Err(refusal) = moves.check_private(derivation.id, &holders, self.registry) {
            let cause = self.unaccepted_holder(&refusal, derivation, &holders);
            return Err(cause.unwrap_or(refusal).into());
        }
        Ok(Some(fields.holding_until(compared.deadline, self.now)))
    }

    /// Explains why an account's organisation does not hold a record, if the type does list it.
    fn unaccepted_holder(
        &self,
        refusal: &EditRefusal,
        derivation: &Derivation<'_>,
        holders: &[Name],
    ) -> Option<EditRefusal> {
        let EditRefusal::NotAHolder(account) = refusal else { return None };
        let name = &derivation.id.record_type;
        let party = organisation_of(account)?;
        let content = derivation.edit.content.as_ref()?.to_json().ok()?;

        let privacy = self.registry.privacy(name)?;
        let entry = privacy.entry_naming(&party, &content, self.registry)?;
        let late = holders.iter().filter(|holder| privacy.awaits(entry, holder));
        let late: Vec<_> = late.map(Name::as_str).collect();
        if late.is_empty() {
            return None;
        }

        let message = format!(
            "it moves the account {account}, but the holder {entry} is not accepted yet by {}; an \
             admin of each must run: minidlt record-type accept {name}",
            late.join(" and ")
        );
        let error = ErrorDetail { message, ..refusal.detail() };
        Some(EditRefusal::Schema(SchemaMismatch::Check(error.into())))
    }

    /// Turns an unchanged row into the upgrade of its record, if that is a legacy record. Returns
    /// whether it did.
    pub fn upgrade_legacy(&self, compared: &mut Comparison) -> Result<bool, HoldingsError> {
        let (Some(holdings), Some(id), Verdict::Unchanged) =
            (self.table.private, &compared.id, &compared.verdict)
        else {
            return Ok(false);
        };

        let owner = compared.current.as_ref().map(|current| &current.owner);
        let Some(held) = self.table.held_of(id, owner)? else { return Ok(false) };
        let is_legacy = holdings.table().is_legacy(
            &held.scope,
            &held.tag,
            held.last.revision,
            self.registry,
        )?;
        if is_legacy {
            self.amend_unchanged(compared)?;
        }
        Ok(is_legacy)
    }

    /// Derives the holders and the tag of a new record, and checks that its key is free.
    fn of_creation(
        &self,
        holdings: &Holdings<'_, R>,
        derivation: &Derivation<'_>,
    ) -> Result<PrivateFields, HoldingsError> {
        let id = derivation.id;
        let given = self.table.holders;
        let privacy = privacy_of(self.record_type.0, self.record_type.2, self.registry);
        let named = privacy.as_deref().map(|privacy| holders_after(privacy, derivation, &[]));
        let holders = named.transpose()?.unwrap_or_else(|| given.to_vec());
        if !given.is_empty() && given != holders {
            return Err(PrivateRefused::OtherHolders.into());
        }

        let scope = Scope { record_type: id.record_type.clone(), holders };
        let tag = holdings.tag(&scope, id)?;

        // If no holders were given, the comparison has already searched all records for the key.
        if privacy.is_some() && !given.is_empty() {
            holdings.check_unique(id, &scope, tag.as_ref(), self.author)?;
        } else if privacy.is_some() {
            holdings.check_keys_known(id)?;
        }
        if privacy.is_some() {
            holdings.check_not_purged(id, self.author)?;
        }

        // The node's index lacks purged records and those that it is still fetching, so the state
        // is read, too.
        match tag.map(|tag| holdings.table().last(&scope, Some(&tag))).transpose()?.flatten() {
            Some(last) if last.standing == Standing::Purged => Err(EditRefusal::Purged.into()),
            Some(last) if last.moment() <= self.table.moment => {
                // The read is attempted so that the node can name the missing content.
                holdings.contents.content(&last.content())?;
                Err(PrivateRefused::NotHere.into())
            }
            _ => Ok(PrivateFields {
                keyed: tag.map(|tag| PrivateEdit::Create { tag }),
                holders: scope.holders,
                ..PrivateFields::default()
            }),
        }
    }

    /// Derives the fields of an amendment or a cancellation, including who joins and leaves the
    /// holders.
    fn of_revision(
        &self,
        holdings: &Holdings<'_, R>,
        held: &HeldRecord,
        derivation: &Derivation<'_>,
    ) -> Result<PrivateFields, HoldingsError> {
        let before = held.holders();
        let tag = held.tag;
        let replaces = held.last.revision;
        let after = match privacy_of(self.record_type.0, self.record_type.2, self.registry) {
            Some(privacy) => holders_after(&privacy, derivation, before)?,
            None => before.to_vec(),
        };
        let holders: Vec<_> =
            before.iter().chain(&after).cloned().collect::<BTreeSet<_>>().into_iter().collect();

        let keyed = if self.cancel {
            PrivateEdit::Cancel { tag, replaces }
        } else {
            PrivateEdit::Amend { tag, replaces }
        };
        Ok(PrivateFields {
            keyed: Some(keyed),
            first_holders: if holders == held.scope.holders {
                vec![]
            } else {
                held.scope.holders.clone()
            },
            attachments: match &derivation.edit.content {
                Some(content) if holders != before => holdings.attachments(held, &json(content))?,
                _ => vec![],
            },
            joining: without(&after, before),
            leaving: without(before, &after),
            holders,
            ..PrivateFields::default()
        })
    }
}
