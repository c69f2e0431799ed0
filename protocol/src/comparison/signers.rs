//! Who must sign a row.

use std::{collections::BTreeMap, slice};

use super::{
    request::Request,
    verdicts::{Signers, Signing, objection, private_objection, refused, row_of},
};
use crate::{
    keyed::{Calculator, Demand},
    private_keyed::needs,
    registry::{
        Explanation, Policy, PolicyContext, RecordType, Registry, Requirement, SignerRole,
        waits_for,
    },
    rows::{ComparedRow, ComparedRows, NeededSigner, PrivateFields, RowStatus},
    transaction::Content,
    types::{Hash, Identity, Name, Timestamp},
};

/// Rows without a key are always new, so only their signers are of interest. `holders` include the
/// caller's organisation.
pub fn compare_unkeyed(
    request: &Request<'_>,
    record_type: &RecordType,
    holders: &[Name],
) -> ComparedRows {
    let mut signers = SignerFinder::of(request);
    let mut judge = |content: &Content| {
        signers.without_key(content, (request.record_type, record_type), holders)
    };
    let calculator = request.asked.compute().and_then(|_| Calculator::new(record_type));
    let rows = request.asked.rows.iter().map(|row| {
        let Some(calculator) = &calculator else { return judge(&row.content) };
        let mut record = row.content.to_json().unwrap_or_default();
        match calculator.fill(&mut record) {
            Ok(values) => judge(&Content::from_json(&record)).with_computed(values),
            Err(misfit) => refused(objection("record-does-not-fit", &misfit, misfit.details())),
        }
    });
    ComparedRows::new(request.height, rows.collect())
}

/// Tells who must sign a row. One that nobody could sign is refused.
pub(super) struct SignerFinder<'a> {
    caller: &'a Identity,
    registry: &'a Registry,
    now: Timestamp,
    /// Whether the client understands holders for each row.
    tells_holders: bool,
    /// The last policies that were explained, and who is missing for them. Most rows need the same
    /// as the one before.
    last: (Vec<Policy>, Signers),
}

impl<'a> SignerFinder<'a> {
    pub fn of(request: &Request<'a>) -> Self {
        let Request { caller, registry, now, .. } = *request;
        Self {
            caller,
            registry,
            now,
            tells_holders: request.asked.private,
            last: Default::default(),
        }
    }

    pub fn public(&mut self, demands: &[Demand]) -> Signing {
        let meetable = demands.iter().try_for_each(|demand| demand.check_meetable(self.registry));
        meetable.map_err(|refusal| objection(refusal.kind(), &refusal, refusal.details()))?;
        Ok(self.missing(demands.iter().map(|demand| &demand.policy)))
    }

    pub fn private(&mut self, name: &Name, fields: PrivateFields, is_keyed: bool) -> Signers {
        let mut policies = fields.record(name, Hash::ZERO).policies(self.registry);
        // People are named before the holders' peers.
        policies.rotate_left(1);
        let mut missing = self.missing(policies.iter().map(|(_, policy)| policy));
        missing.needs.retain(|signer| fields.holders.contains(&signer.organisation));
        let PrivateFields { keyed, deadline, proposal_deadline, .. } = fields;
        let private = match keyed {
            _ if self.tells_holders => Some(fields),
            None if is_keyed => None,
            _ => Some(PrivateFields {
                keyed,
                needs: fields.needs,
                consent: fields.consent,
                deadline,
                proposal_deadline,
                ..Default::default()
            }),
        };
        Signers { private, ..missing }
    }

    fn private_without_key(
        &mut self,
        name: &Name,
        policy: Option<Policy>,
        holders: &[Name],
        until: Timestamp,
    ) -> Signing {
        let needs =
            needs(name, policy, holders, &self.caller.organisation).map_err(private_objection)?;
        let fields = PrivateFields { needs, holders: holders.to_vec(), ..PrivateFields::default() };
        fields
            .record(name, Hash::ZERO)
            .permit(self.caller, self.registry)
            .map_err(private_objection)?;
        Ok(self.private(name, fields.holding_until(until, self.now), false))
    }

    fn without_key(
        &mut self,
        content: &Content,
        of: (&Name, &RecordType),
        holders: &[Name],
    ) -> ComparedRow {
        let (name, record_type) = of;
        let fits = record_type.check_content(None, content, self.now);
        let fits =
            fits.map_err(|misfit| objection("record-does-not-fit", &misfit, misfit.details()));
        let demand = |policy: &Policy| {
            let policy = policy.for_content(&content.to_json().unwrap_or_default());
            Demand { record_type: name.clone(), rule: String::new(), policy }
        };
        let signing = fits.and_then(|until| match holders {
            [] => self.public(record_type.policy.as_ref().map(demand).as_slice()),
            _ => self.private_without_key(
                name,
                record_type.policy_for_private(content),
                holders,
                until,
            ),
        });
        row_of(RowStatus::New, signing)
    }

    fn missing<'p>(&mut self, policies: impl Iterator<Item = &'p Policy> + Clone) -> Signers {
        let (explained, _) = &self.last;
        if !policies.clone().eq(explained) {
            self.last = (policies.clone().cloned().collect(), self.explain(policies));
        }
        let (_, signers) = &self.last;
        signers.clone()
    }

    fn explain<'p>(&self, policies: impl Iterator<Item = &'p Policy>) -> Signers {
        let context = PolicyContext::without_content(slice::from_ref(self.caller), self.registry);
        let explained: Vec<Explanation> = policies.map(|policy| policy.explain(&context)).collect();
        let mut missing = BTreeMap::new();
        explained.iter().for_each(|policy| count_missing(policy, &mut missing));
        let needed = |((organisation, role), count)| NeededSigner {
            organisation,
            role,
            count: (count > 1).then_some(count),
        };
        Signers {
            needs: missing.into_iter().map(needed).collect(),
            waits_for: waits_for(&explained),
            private: None,
        }
    }
}

/// Notes for each organisation and role the most signatures that a part of a policy lacks.
fn count_missing(part: &Explanation, missing: &mut BTreeMap<(Name, SignerRole), usize>) {
    let lacks = match part.asks {
        _ if part.met => return,
        Requirement::Member { count, .. } => count.saturating_sub(part.by.len()),
        Requirement::Majority { .. } => 1,
        _ => return part.parts.iter().for_each(|part| count_missing(part, missing)),
    };
    for signer in part.missing_signers() {
        let most = missing.entry(signer).or_default();
        *most = lacks.max(*most);
    }
}
