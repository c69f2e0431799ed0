//! Tells a client who must sign a row besides the caller. For a type without a key, that is the
//! whole comparison: [`compare_unkeyed`]. The comparison of keyed rows ends with it.
//!
//! The rules say which policies a row must meet. This module only finds the signatures that those
//! policies lack if the caller signs alone.

use std::{collections::BTreeMap, slice};

use super::{
    request::Request,
    verdicts::{Signers, objection, open_row, private_objection, refused_row},
};
use crate::{
    keyed::{Calculator, Demand},
    private_keyed::needs,
    registry::{
        Explanation, Policy, PolicyContext, RecordType, Registry, Requirement, SignerRole,
        waits_for,
    },
    rows::{ComparedRow, ComparedRows, NeededSigner, Objection, PrivateFields, RowStatus},
    transaction::Content,
    types::{Hash, Identity, Name, Timestamp},
};

/// Returns the verdict on each row of a type without a key. Such rows are always new, so only their
/// signers are of interest.
///
/// `holders` is empty for public rows, and otherwise includes the caller's organisation.
pub fn compare_unkeyed(
    request: &Request<'_>,
    record_type: &RecordType,
    holders: &[Name],
) -> ComparedRows {
    let calculator = match request.asked.compute {
        Some(_) => Calculator::new(record_type),
        None => None,
    };
    let signers = SignerFinder::new(request);
    let mut comparer = UnkeyedComparer { request, record_type, holders, calculator, signers };

    let rows = request.asked.rows.iter().map(|row| comparer.compare(&row.content)).collect();
    ComparedRows::new(request.height, rows)
}

struct UnkeyedComparer<'a> {
    request: &'a Request<'a>,
    record_type: &'a RecordType,
    holders: &'a [Name],
    /// The calculator of the type's computed fields, if it has any and the request asks for them.
    calculator: Option<Calculator>,
    signers: SignerFinder<'a>,
}

impl UnkeyedComparer<'_> {
    fn compare(&mut self, content: &Content) -> ComparedRow {
        let Some(calculator) = &self.calculator else {
            return open_row(RowStatus::New, self.check(content));
        };

        let mut record = content.to_json().unwrap_or_default();
        let computed_values = match calculator.fill(&mut record) {
            Ok(values) => values,
            Err(error) => {
                return refused_row(objection("record-does-not-fit", &error, error.details()));
            }
        };

        let signers = self.check(&Content::from_json(&record));
        open_row(RowStatus::New, signers).with_computed(computed_values)
    }

    /// Checks a content against its type, and returns who must sign it.
    fn check(&mut self, content: &Content) -> Result<Signers, Objection> {
        let valid_until = self
            .record_type
            .check_content(None, content, self.request.now)
            .map_err(|error| objection("record-does-not-fit", &error, error.details()))?;

        if self.holders.is_empty() {
            self.public_signers(content)
        } else {
            self.private_signers(content, valid_until)
        }
    }

    fn public_signers(&mut self, content: &Content) -> Result<Signers, Objection> {
        let Some(policy) = &self.record_type.policy else { return self.signers.of_public(&[]) };

        let demand = Demand {
            record_type: self.request.record_type.clone(),
            rule: String::new(),
            policy: policy.for_content(&content.to_json().unwrap_or_default()),
        };
        self.signers.of_public(&[demand])
    }

    fn private_signers(
        &mut self,
        content: &Content,
        valid_until: Timestamp,
    ) -> Result<Signers, Objection> {
        let Request { record_type: name, caller, registry, now, .. } = *self.request;
        let holders = self.holders;

        let policy = self.record_type.policy_for_private(content);
        let needs =
            needs(name, policy, holders, &caller.organisation).map_err(private_objection)?;
        let fields = PrivateFields { needs, holders: holders.to_vec(), ..PrivateFields::default() };
        fields.record(name, Hash::ZERO).permit(caller, registry).map_err(private_objection)?;

        let fields = fields.holding_until(valid_until, now);
        Ok(self.signers.of_private(fields, Records::Unkeyed))
    }
}

/// Whether the records of a type have a key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Records {
    Keyed,
    Unkeyed,
}

/// Finds the missing signers for the rows of one request.
pub(super) struct SignerFinder<'a> {
    caller: &'a Identity,
    record_type: &'a Name,
    registry: &'a Registry,
    /// Whether the client understands holders for each row.
    has_holders_per_row: bool,

    /// The policies of the previous row. Most rows need the same as the one before.
    cached_policies: Vec<Policy>,
    /// The signers that `cached_policies` lack.
    cached_signers: Signers,
}

impl<'a> SignerFinder<'a> {
    pub fn new(request: &Request<'a>) -> Self {
        Self {
            caller: request.caller,
            record_type: request.record_type,
            registry: request.registry,
            has_holders_per_row: request.asked.private,
            cached_policies: Vec::new(),
            cached_signers: Signers::default(),
        }
    }

    /// Returns who must sign a public row. Refuses a row that nobody could sign.
    pub fn of_public(&mut self, demands: &[Demand]) -> Result<Signers, Objection> {
        for demand in demands {
            if let Err(refusal) = demand.check_meetable(self.registry) {
                return Err(objection(refusal.kind(), &refusal, refusal.details()));
            }
        }

        Ok(self.missing_signers(demands.iter().map(|demand| &demand.policy)))
    }

    /// Returns who among the holders must sign a private row, and the fields that the client gets.
    pub fn of_private(&mut self, fields: PrivateFields, records: Records) -> Signers {
        let mut policies = fields.record(self.record_type, Hash::ZERO).policies(self.registry);
        // People are named before the holders' peers.
        policies.rotate_left(1);

        let mut signers = self.missing_signers(policies.iter().map(|(_, policy)| policy));
        signers.needs.retain(|signer| fields.holders.contains(&signer.organisation));
        signers.private = self.fields_for_client(fields, records);
        signers
    }

    /// Returns as much of a row's private fields as the client understands.
    fn fields_for_client(&self, fields: PrivateFields, records: Records) -> Option<PrivateFields> {
        if self.has_holders_per_row {
            return Some(fields);
        }

        let lacks_secret = records == Records::Keyed && fields.keyed.is_none();
        if lacks_secret {
            return None;
        }

        Some(PrivateFields {
            keyed: fields.keyed,
            needs: fields.needs,
            consent: fields.consent,
            deadline: fields.deadline,
            proposal_deadline: fields.proposal_deadline,
            ..PrivateFields::default()
        })
    }

    /// Returns the signers that these policies lack if the caller signs alone.
    fn missing_signers<'p>(
        &mut self,
        policies: impl Iterator<Item = &'p Policy> + Clone,
    ) -> Signers {
        let is_cached = policies.clone().eq(&self.cached_policies);
        if !is_cached {
            self.cached_policies = policies.cloned().collect();
            self.cached_signers = self.evaluate(&self.cached_policies);
        }

        self.cached_signers.clone()
    }

    fn evaluate(&self, policies: &[Policy]) -> Signers {
        let context = PolicyContext::without_content(slice::from_ref(self.caller), self.registry);
        let explanations: Vec<_> = policies.iter().map(|policy| policy.explain(&context)).collect();

        let mut counts = BTreeMap::new();
        for explanation in &explanations {
            count_missing(explanation, &mut counts);
        }

        let mut needs = Vec::with_capacity(counts.len());
        for ((organisation, role), count) in counts {
            let count = if count > 1 { Some(count) } else { None };
            needs.push(NeededSigner { organisation, role, count });
        }

        Signers { needs, waits_for: waits_for(&explanations), private: None }
    }
}

/// Notes for each organisation and role the largest number of signatures that any part of a policy
/// lacks.
fn count_missing(policy: &Explanation, counts: &mut BTreeMap<(Name, SignerRole), usize>) {
    if policy.met {
        return;
    }

    let missing = match policy.asks {
        Requirement::Member { count, .. } => count.saturating_sub(policy.by.len()),
        Requirement::Majority { .. } => 1,
        _ => {
            for part in &policy.parts {
                count_missing(part, counts);
            }
            return;
        }
    };

    for signer in policy.missing_signers() {
        let count = counts.entry(signer).or_default();
        *count = missing.max(*count);
    }
}
