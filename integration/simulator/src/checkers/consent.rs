//! Promise 2: whoever loses or issues an amount has signed that revision, or an earlier one whose
//! terms allow it.

use super::upgrades;
use crate::{
    coverage::{give_up, judge},
    model::{
        Breach, Definitions, Fields, Member, Model, Move, Org, Origin, Record, Role, Transition,
    },
    violation::{Promise::Consent, Violation},
};

const TERMS: &str = "consent: a type's terms";

pub const UNSIGNED_ISSUE: &str = "an amount is issued without its issuer";

/// Checks the current revision of a record.
pub fn check(record: &Record, model: &Model) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (route, change) in record.last_change() {
        let spender = |account: &str| {
            Org::of(account).map(|owner| owner.member(model.definitions.books[&route.book].spend))
        };
        if change.posted > 0 || change.reserved > 0 {
            violations.extend(match &route.from {
                Some(_) if route.is_forced => None,
                Some(account) => {
                    spender(account).and_then(|payer| check_payment(record, payer, model))
                }
                None if route.is_limit() => check_issuer(record, &route.book),
                None if route.is_control() => None,
                None => check_issue(record, &route.book, model),
            });
        }
        if change.posted < 0 && !route.is_control() {
            violations.extend(match &route.to {
                Some(account) => {
                    spender(account).and_then(|receiver| check_reversal(record, receiver))
                }
                None => check_issuer(record, &route.book),
            });
        }
    }
    violations.extend(check_succession(record));
    if is_vouched_for(record, model) || model.has_dishonest_keeper(record) {
        violations.extend(check_type(record, model));
        violations.extend(check_parties(record, model));
        violations.extend(check_amended_issue(record, model));
        violations.extend(check_lines(record));
        violations.extend(upgrades::check(record, model));
        judge(TERMS);
    } else {
        give_up(TERMS, "no honest node has seen the revision");
    }
    violations
}

/// Whether an honest node has seen the revision, and the one before.
fn is_vouched_for(record: &Record, model: &Model) -> bool {
    let revision = record.current();
    let Some(custody) = &revision.private else { return true };
    let has_checked = |holder: &Org| {
        let has_signed = model
            .hosts
            .get(holder)
            .is_some_and(|host| host.member(Role::Peer).is_among(&revision.origin.signers));
        has_signed && model.has_honest_node(*holder) && !custody.joining.contains(holder)
    };
    custody.holders.iter().any(has_checked)
}

fn check_payment(record: &Record, payer: Member, model: &Model) -> Option<Violation> {
    let is_allowed = |transition: &Transition<'_>, signed: &Signature<'_>| {
        transition.keeps_terms()
            && transition.check_terms(model).is_ok()
            && has_foreseeable_link(transition, signed, model)
    };
    if is_covered_by_signature(record, payer, is_allowed) {
        return None;
    }

    let detail = format!("{} takes an amount of {}", record.name, payer.organisation);
    Some(Consent.violation("a payer has not agreed", detail))
}

/// Whether no honest holder can have read the linked record as it was at the commit.
fn has_unchecked_link(transition: &Transition<'_>, model: &Model) -> bool {
    let origin = &transition.after.origin;
    let Some(custody) = &transition.after.private else { return false };
    let author = origin.signers[0].organisation;
    // A hosted member may have moved since.
    let is_honest = |member: Org| {
        !model.dishonest.contains(&member) && (member != Org::Shop || model.dishonest.is_empty())
    };
    let [(target, count)] = transition.targets("link", model)[..] else {
        return !is_honest(author);
    };
    let linked = &target.revisions[count - 1];
    let has_checker = custody
        .holders
        .iter()
        .any(|holder| is_honest(*holder) && !custody.joining.contains(holder));
    let is_read = linked
        .private
        .as_ref()
        .map_or(has_checker, |own| is_honest(author) && own.holders.contains(&author));
    !is_read || linked.origin.committed_millis >= origin.signed_millis
}

/// What somebody saw when they signed.
struct Signature<'a> {
    signer: Member,
    origin: &'a Origin,
}

/// Finds a signer's last signature on a record, and judges all later revisions by the type as it
/// was then.
fn is_covered_by_signature(
    record: &Record,
    signer: Member,
    is_allowed: impl Fn(&Transition<'_>, &Signature<'_>) -> bool,
) -> bool {
    let mut revisions = record.revisions.iter();
    let Some(signed) = revisions.rposition(|revision| signer.is_among(&revision.origin.signers))
    else {
        return false;
    };

    let origin = &record.revisions[signed].origin;
    let signature = Signature { signer, origin };
    (signed + 1..record.revisions.len())
        .all(|index| is_allowed(&record.transition_in(index, &origin.definitions), &signature))
}

/// The record that a check reads must have got there in a way that the payer could foresee.
fn has_foreseeable_link(
    transition: &Transition<'_>,
    signed: &Signature<'_>,
    model: &Model,
) -> bool {
    if !transition.reads_link() && !transition.sets_later_link() {
        return true;
    }
    let [(target, count)] = transition.targets("link", model)[..] else { return true };
    if target.revisions[count - 1].is_cancelled {
        return false;
    }

    for (index, revision) in target.revisions[..count].iter().enumerate() {
        let origin = &revision.origin;
        let foreseen = target.transition_in(index, &signed.origin.definitions);
        let changes_state =
            foreseen.before.is_none_or(|before| before.content.state() != revision.content.state());
        let is_unseen =
            origin.sequence > signed.origin.sequence && !signed.signer.is_among(&origin.signers);
        let is_valid_now = || target.transition_in(index, &origin.definitions).check(model).is_ok();
        if is_unseen && changes_state && foreseen.check_terms(model).is_err() && is_valid_now() {
            return false;
        }
    }
    true
}

fn check_reversal(record: &Record, receiver: Member) -> Option<Violation> {
    let detail = || format!("{} takes an amount of {}", record.name, receiver.organisation);
    (!receiver.is_among(&record.current().origin.signers))
        .then(|| Consent.violation("a payment is taken back without its receiver", detail()))
}

fn check_issue(record: &Record, book: &str, model: &Model) -> Option<Violation> {
    check_issuer(record, book).or_else(|| check_owner(record, book, model))
}

fn check_issuer(record: &Record, book: &str) -> Option<Violation> {
    let origin = &record.current().origin;
    let issuer = origin.definitions.issuer(book)?;
    let people: Vec<_> =
        origin.signers.iter().copied().filter(|signer| signer.role != Role::Peer).collect();
    if issuer.is_met(&people, &Fields::default()) {
        return None;
    }
    Some(Consent.violation(UNSIGNED_ISSUE, &record.name))
}

/// Whoever has issued an amount is a party to its record, and so is the owner of an asset.
fn check_amended_issue(record: &Record, model: &Model) -> Option<Violation> {
    let transition = record.last_transition();
    let is_asset = model
        .definitions
        .books
        .values()
        .any(|book| book.assets.as_ref() == Some(&record.name.record_type));
    let has_owner = record.owner.member(Role::Submitter).is_among(&transition.after.origin.signers);
    if is_asset && transition.is_upgrade() && !has_owner {
        return Some(Consent.violation("an asset is upgraded without its owner", &record.name));
    }
    transition.amended_issues(model).iter().find_map(|book| check_issuer(record, book))
}

/// In a book that began without an issuer, each record's owner issues it.
fn check_owner(record: &Record, book: &str, model: &Model) -> Option<Violation> {
    let first = record.revisions[0].origin.definitions.books.get(book)?;
    if first.issue.is_some() || first.assets.is_none() {
        return None;
    }
    let is_allowed = |transition: &Transition<'_>, _: &Signature<'_>| {
        let amount = transition.after.content.amount("/amount");
        let is_raised =
            transition.before.is_some_and(|before| before.content.amount("/amount") < amount);
        !is_raised && transition.check_terms(model).is_ok()
    };
    if is_covered_by_signature(record, record.owner.member(Role::Submitter), is_allowed) {
        return None;
    }
    Some(Consent.violation("a record issues what its owner has not agreed to", &record.name))
}

/// A signature is for one revision of a record that is still open.
fn check_succession(record: &Record) -> Option<Violation> {
    let has_ended =
        record.is_purged() || record.previous().is_some_and(|previous| previous.is_cancelled);
    (has_ended || record.current().replaces + 1 != record.revisions.len()).then(|| {
        Consent.violation("an edit replaces another revision than its signers saw", &record.name)
    })
}

fn check_type(record: &Record, model: &Model) -> Option<Violation> {
    let breach = record.last_transition().check(model).err()?;
    let transition = record.last_transition();
    let allows = |former: &Definitions| {
        former.types.contains_key(&record.name.record_type)
            && record.transition_in(record.revisions.len() - 1, former).check(model).is_ok()
    };
    let was_allowed =
        record.tag.is_some() && model.definitions_since(&transition.after.origin).any(allows);
    let is_outdated = matches!(breach, Breach::Check(check) if check.reads_link())
        && has_unchecked_link(&transition, model);
    // Without moves there is no keeper, so an edit is judged only as of its endorsement.
    if (was_allowed || is_outdated) && transition.terms.keyed.moves.is_empty() {
        return None;
    }
    Some(Consent.violation("a type does not allow an edit", format!("{}: {breach}", record.name)))
}

/// The schema gives lines a receiver, but no payer. So checks and people see only the record's.
fn check_lines(record: &Record) -> Option<Violation> {
    let transition = record.last_transition();
    let content = &transition.after.content;
    if transition.after.is_cancelled || transition.is_agreed_step() {
        return None;
    }

    let payer = content.0.get("from")?;
    let reads_payer = |rule: &&Move| rule.sources().any(|source| source == "/from");
    let of_lines = transition.terms.keyed.moves.iter().filter(|rule| rule.each.is_some());
    let mut lines = of_lines.filter(reads_payer).flat_map(|rule| rule.subjects(content));
    lines.find(|line| line.get("from").is_some_and(|own| own != payer))?;

    Some(Consent.violation("a line hides another account", &record.name))
}

/// Consent is given by a signature, and what was agreed changes only with all who agreed.
fn check_parties(record: &Record, model: &Model) -> Option<Violation> {
    let transition = record.last_transition();
    if transition.is_cancelled_by_authority() {
        return None;
    }
    let earlier = transition.before.map_or(&[][..], |before| &before.consent);
    let mut parties = [earlier, &transition.after.consent].concat();
    if transition.step().is_some_and(|step| step.is_match) {
        for (route, _) in record.moves(transition.after) {
            parties.extend(route.consenting_payer().into_iter().chain(route.receiver()));
        }
    }
    let is_carried = |party: &Org| {
        earlier.contains(party)
            && transition.after.consent.contains(party)
            && transition.keeps_terms()
    };
    let has_signed =
        |party: &Org| party.member(Role::Submitter).is_among(&transition.after.origin.signers);
    if transition.step().is_some_and(|step| step.is_match) && !parties.iter().any(has_signed) {
        return Some(Consent.violation("a record is matched by none of its parties", &record.name));
    }
    // A forged consent is a violation of the revision that states it first, and protects nobody.
    let was_given = |party: &Org| {
        let mut signers = record.revisions.iter().map(|revision| &revision.origin.signers);
        signers.any(|signers| party.member(Role::Submitter).is_among(signers))
    };
    // A dishonest keeper can also accept a party whose accounts the record does not name.
    let was_party = |party: &Org| {
        let routes = transition.before.into_iter().flat_map(|before| record.moves(before));
        let mut accounts = routes.flat_map(|(route, _)| [route.from, route.to]).flatten();
        !model.has_dishonest_keeper(record) || accounts.any(|it| Org::of(&it) == Some(*party))
    };
    parties.retain(|party| !earlier.contains(party) || (was_given(party) && was_party(party)));
    let missing = parties
        .iter()
        .find(|party| model.is_member(**party) && !has_signed(party) && !is_carried(party))?;
    Some(Consent.violation(
        "a party's consent is assumed",
        format!("{missing} has not signed {}", record.name),
    ))
}
