//! Who must consent to an edit with moves, and who must sign it, whatever its type's policies say. Nothing here reads the
//! state: the edit repeats the consent that it replaces, and execution compares that.

use std::collections::{BTreeMap, BTreeSet};

use super::moves::{Moves, Transfer, referenced_type, state_of};
use crate::{
    keyed::{
        changes::changes,
        edit::{Edit, RecordConsent, in_place},
        id::RecordId,
        links::references,
        refusal::EditRefusal,
    },
    registry::{KeyRules, Phase, Policy, RecordType, Registry, Role, SignerRole, Step, organisation_of, points_into},
};
use minidlt_core::{content::Content, decimal::Decimal, types::Name};

const CONSENT: &str = "consent";

/// What an edit needs because of its moves.
pub struct Approval {
    /// The parties of the new content, each with the roles that consent for it.
    pub parties: BTreeMap<Name, BTreeSet<Role>>,
    /// Those that the new consent must have.
    pub required: BTreeSet<Name>,
    /// The policies that it must meet with any new consent, each with its reason.
    pub policies: BTreeSet<(String, Policy)>,
    /// Those whose consent lasts through the edit.
    carried: BTreeSet<Name>,
    terms: u64,
}

impl Approval {
    /// Also checks the new moves against their books. `old` is the consent of the revision that the edit replaces.
    pub fn of(
        (edit, id): (&Edit, &RecordId),
        old: Option<&RecordConsent>,
        (of, rules): (&RecordType, &KeyRules),
        author: &Name,
        registry: &Registry,
    ) -> Result<Self, EditRefusal> {
        let [before, after] = Moves::around(rules, id, edit)?;
        let (former, step) = (roles(&before, registry), step(rules, edit));
        edit.content.iter().try_for_each(|content| check_moves(&after, (id, content), rules, registry))?;
        check_members(&after.transfers, |name| former.contains_key(name) || registry.is_active(name))?;
        let (parties, terms) = (roles(&after, registry), of.terms);
        let mut approval = Self { parties, required: [].into(), policies: [].into(), carried: [].into(), terms };
        let lasts =
            old.is_some_and(|old| old.terms == terms) && step.is_some_and(|step| keeps_terms(rules, step, edit));
        // A removed organisation cannot sign, and must not keep the others' amounts reserved.
        for party in old.iter().flat_map(|old| &old.parties).filter(|party| registry.is_active(party)) {
            approval.required.extend(approval.parties.contains_key(party).then(|| party.clone()));
            if lasts {
                approval.carried.insert(party.clone());
            } else {
                approval.policies.extend(signatures(party, former.get(party).ok_or(EditRefusal::ConsentForm)?));
            }
        }
        after.since(&before)?.iter().try_for_each(|change| approval.add(change, registry))?;
        // Otherwise a majority could name one of its own in `amend`, and raise the amounts of others' records.
        if after.raises_own_issue(&before, id, registry) {
            approval.policies.insert(("issue of the record".into(), member(edit.owner(author), Role::Submitter)));
        }
        if step.is_some_and(Step::is_match) {
            approval.add_match();
        } else if edit.before.is_none() && rules.match_steps().next().is_some() {
            approval.parties.get(author).ok_or_else(|| EditRefusal::NotAParty(author.clone()))?;
            approval.required.insert(author.clone());
        }
        Ok(approval)
    }

    /// Adds whoever loses by a change.
    fn add(&mut self, change: &Transfer, registry: &Registry) -> Result<(), EditRefusal> {
        let Some(book) = registry.books.get(&change.book) else { return Ok(()) };
        let [payer, receiver] = [&change.from, &change.to].map(|account| organisation_of(account.as_deref()?));
        let (grows, is_reversed) = (change.amount.max(change.reserved) > Decimal::ZERO, change.amount < Decimal::ZERO);
        if grows || is_reversed {
            check_members(std::slice::from_ref(change), |name| registry.is_active(name))?;
        }
        if (grows && payer.is_none()) || (is_reversed && receiver.is_none()) {
            self.policies.extend(book.issue.clone().map(|policy| (format!("issue in book '{}'", change.book), policy)));
        }
        self.required.extend(payer.filter(|_| grows));
        self.policies
            .extend(receiver.filter(|_| is_reversed).map(|party| ("reversal".to_owned(), member(&party, book.spend))));
        Ok(())
    }

    fn add_match(&mut self) {
        self.required.extend(self.parties.keys().cloned());
        // Otherwise any member could take the step.
        if self.required == self.carried {
            let any = self.required.iter().map(|party| member(party, Role::Submitter)).collect();
            self.policies.insert((CONSENT.into(), Policy::Any { any }));
        }
    }

    /// All policies that the edit must meet if it states this consent.
    pub fn with_consent(mut self, new: &RecordConsent) -> Result<BTreeSet<(String, Policy)>, EditRefusal> {
        if new.terms != self.terms {
            return Err(EditRefusal::StaleTerms { named: new.terms, found: self.terms });
        }
        if !new.parties.is_sorted_by(|one, next| one < next) {
            return Err(EditRefusal::ConsentForm);
        }
        for party in &new.parties {
            let roles = self.parties.get(party).ok_or(EditRefusal::ConsentForm)?;
            self.policies.extend(signatures(party, roles).filter(|_| !self.carried.contains(party)));
            self.required.remove(party);
        }
        self.required.pop_first().map_or(Ok(self.policies), |party| Err(EditRefusal::ConsentMissing(party)))
    }
}

/// What a holder that joins a private record checks of its own consent. It lacks the old content, in which it had no part.
pub fn check_joining(
    own: &Name,
    moves: &Moves,
    (consent, needs): (&RecordConsent, Option<&Policy>),
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let is_own = |account: &String| organisation_of(account).as_ref() == Some(own);
    let pays = moves.phase != Phase::Idle && moves.transfers.iter().any(|it| it.from.as_ref().is_some_and(is_own));
    // Every joining holder signs as a submitter.
    let signs = |role: &Role| *role == Role::Submitter || needs.is_some_and(|it| requires(it, own, (*role).into()));
    match consent.parties.contains(own) {
        true if roles(moves, registry).get(own).is_some_and(|roles| roles.iter().all(signs)) => Ok(()),
        false if !pays => Ok(()),
        _ => Err(EditRefusal::ConsentMissing(own.clone())),
    }
}

/// Whether a policy cannot be met without this signature.
pub fn requires(policy: &Policy, party: &Name, role: SignerRole) -> bool {
    match policy.role() {
        Some(asked) => asked == role && policy.organisations().any(|it| it == party),
        None => policy.parts().iter().filter(|part| !requires(part, party, role)).count() < policy.least(),
    }
}

fn member(organisation: &Name, role: Role) -> Policy {
    Policy::Leaf { organisation: organisation.clone(), role: role.into() }
}

fn signatures(party: &Name, roles: &BTreeSet<Role>) -> impl Iterator<Item = (String, Policy)> {
    roles.iter().map(move |role| (CONSENT.to_owned(), member(party, *role)))
}

/// For each party the `spend` of the books in which it pays, or `submitter` if it only receives.
fn roles(moves: &Moves, registry: &Registry) -> BTreeMap<Name, BTreeSet<Role>> {
    let mut roles: BTreeMap<Name, BTreeSet<Role>> = BTreeMap::new();
    let payer = |it: &Transfer| Some((organisation_of(it.from.as_deref()?)?, registry.books.get(&it.book)?.spend));
    for (payer, role) in moves.transfers.iter().filter_map(payer) {
        roles.entry(payer).or_default().insert(role);
    }
    for receiver in moves.transfers.iter().filter_map(|it| organisation_of(it.to.as_deref()?)) {
        roles.entry(receiver).or_insert_with(|| [Role::Submitter].into());
    }
    roles
}

/// The step that an edit takes.
pub fn step<'a>(rules: &'a KeyRules, edit: &Edit) -> Option<&'a Step> {
    let state = |content: &Content| Some(state_of(in_place(content).ok()?, &rules.states.as_ref()?.field));
    let (from, to) = (state(edit.before.as_ref()?)?, state(edit.content.as_ref()?)?);
    rules.steps().find(|step| step.from == from && step.to == to)
}

/// Whether a step changes nothing that parties consent to.
pub fn keeps_terms(rules: &KeyRules, step: &Step, edit: &Edit) -> bool {
    let [before, after] = [&edit.before, &edit.content].map(|content| content.as_ref()?.to_json().ok());
    before
        .zip(after)
        .is_some_and(|(before, after)| !changes(&before, &after).iter().any(|it| rules.is_term(&it.field, step)))
}

fn check_members(transfers: &[Transfer], is_member: impl Fn(&Name) -> bool) -> Result<(), EditRefusal> {
    let mut accounts = transfers.iter().flat_map(Transfer::accounts);
    let stranger = accounts.find(|account| organisation_of(account).is_none_or(|name| !is_member(&name)));
    stranger.map_or(Ok(()), |account| Err(EditRefusal::NotAMember(account.into())))
}

fn check_moves(
    moves: &Moves,
    (id, content): (&RecordId, &Content),
    rules: &KeyRules,
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let comes_later =
        |pointer: &String| rules.steps().flat_map(|step| &step.fields).any(|field| points_into(pointer, field));
    if let Some((pointer, _)) =
        moves.missing.iter().find(|(pointer, each)| !each.iter().chain([pointer]).any(comes_later))
    {
        return Err(EditRefusal::MoveField(pointer.clone()));
    }
    // Only a name that stands in a reference keeps its link, and so means the same asset in later revisions.
    let named = if rules.references.is_empty() { BTreeSet::new() } else { references(rules, content)? };
    let named: BTreeSet<_> = named.iter().map(|(_, target, name)| (*target, name)).collect();
    for transfer @ Transfer { book, asset, amount, .. } in &moves.transfers {
        if referenced_type(transfer, id, registry).is_some_and(|assets| !named.contains(&(assets, asset))) {
            return Err(EditRefusal::UnclearAsset(asset.clone()));
        }
        match registry.books.get(book) {
            Some(found) if found.holds(*amount) => {}
            Some(found) if amount.places() > found.decimals => {
                return Err(EditRefusal::Decimals {
                    amount: amount.to_string(),
                    book: book.clone(),
                    limit: found.decimals,
                });
            }
            _ => return Err(EditRefusal::Overflow(book.clone())),
        }
    }
    Ok(())
}
