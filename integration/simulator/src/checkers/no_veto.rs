//! Promise 3: a step that the signed terms allow stays possible. It is tried in a copy of the
//! world, in which nobody else signs, and then also with the others' nodes switched off. The same
//! goes for a cancellation by a book's authority.

use std::collections::BTreeSet;

use minidlt_protocol::{calendar::rfc3339, rows::Objection};
use minidlt_sandbox::{Error, Result};

use crate::{
    coverage::{give_up, judge},
    history::{Row, RowChange, Transaction, listed},
    model::{Fields, Model, Movement, Org, Origin, PADDING, Record, RecordName, Revision, Role},
    violation::{Promise::NoVeto, Violation},
    world::World,
};

const CHECKER: &str = "no veto";

/// Tries the step for each record with this name. It is refused if it is promised for none.
pub fn check(
    name: &RecordName,
    state: Option<&str>,
    world: &World,
    model: &Model,
) -> Result<Option<Violation>> {
    let mut verdict = Err(not_promised());
    for record in model.namesakes(name) {
        match check_record(record, state, world, model) {
            Ok(None) => verdict = Ok(None),
            Err(Error::Refusal(_)) => {}
            failure => return failure,
        }
    }
    verdict
}

fn check_record(
    record: &Record,
    state: Option<&str>,
    world: &World,
    model: &Model,
) -> Result<Option<Violation>> {
    if !record.is_open() || model.has_dishonest_keeper(record) {
        return Err(not_promised());
    }

    let stepped = after_step(record, state, world);
    let is_agreed =
        !record.current().consent.is_empty() && has_enough_people(&stepped, world, model);
    let groups =
        [signers(&stepped, model).filter(|_| is_agreed), overruling_authority(&stepped, model)];
    let mut verdict = Err(not_promised());
    for signers in
        groups.into_iter().flatten().filter(|signers| is_promised(&stepped, signers, model))
    {
        verdict = try_step(record, state, signers, world, model);
        if !matches!(verdict, Ok(None)) {
            break;
        }
    }
    verdict
}

fn not_promised() -> Error {
    Error::refusal(
        "not-promised",
        "the signed terms do not allow it, or an exception of promise 3 applies",
    )
}

fn try_step(
    record: &Record,
    state: Option<&str>,
    signers: BTreeSet<Org>,
    world: &World,
    model: &Model,
) -> Result<Option<Violation>> {
    let name = &record.name;
    let author = signers.first().ok_or_else(not_promised)?.member(Role::Admin);
    let change =
        state.map_or(RowChange::Cancel, |state| RowChange::Set(step_fields(record, state)));
    let row = Row { record: name.clone(), change };
    let mut transaction = Transaction::new(author, row.clone().into());
    transaction.refusing = &BTreeSet::from(Org::ALL) - &signers;
    let holders = if model.is_ambiguous(name) { record.first_holders() } else { &[] };
    let trial = Trial { transaction, row, holders };

    let mut together = world.clone();
    together.network.mempool = Default::default();
    together.network.nodes.values_mut().for_each(|node| node.is_running = true);
    together.network.catch_up()?;
    // What a loss may stop is a matter of promise 6.
    let has_losses = together.network.nodes.values().any(|node| !node.vault.lacking().is_empty());
    let is_misstated = record.books().iter().any(|book| model.decisions.is_misstated(book));
    let mut needed = signers.clone();
    needed.extend(model.definitions.keeper_of(&name.record_type));
    let Some(refusal) = trial.attempt(together.clone(), &needed, model)? else {
        judge(CHECKER);
        return Ok(None);
    };
    if refusal.kind == "ambiguous-key" && has_twin(record, model) {
        give_up(CHECKER, "a namesake has the same holders");
        return Err(not_promised());
    }

    needed.extend(record.holders());
    let refusal = match trial.attempt(together, &needed, model)? {
        None => refusal,
        Some(_) if has_losses && record.tag.is_some() => {
            give_up(CHECKER, "a node lacks private contents");
            return Err(not_promised());
        }
        Some(refusal) if is_misstated && refusal.detail.contains("has refuted") => {
            give_up(CHECKER, "a false restatement blocks accounts");
            return Err(not_promised());
        }
        Some(refusal) => refusal,
    };

    judge(CHECKER);
    let detail = format!("{} would sign, but {}", listed(&signers), refusal.detail);
    Ok(Some(NoVeto.violation("an agreed step is refused", detail)))
}

/// Whether a record's first holders are also the first or current holders of a namesake.
fn has_twin(record: &Record, model: &Model) -> bool {
    let holders = record.first_holders();
    let mut others = model.namesakes(&record.name).filter(|other| other.tag != record.tag);
    others.any(|other| other.first_holders() == holders || other.holders() == holders)
}

struct Trial<'a> {
    transaction: Transaction,
    /// The transaction's only row.
    row: Row,
    /// They tell its record from namesakes. Empty if there is no need.
    holders: &'a [Org],
}

impl Trial<'_> {
    /// Why it is refused, if it is, while only the nodes of these organisations run.
    fn attempt(
        &self,
        mut world: World,
        running: &BTreeSet<Org>,
        model: &Model,
    ) -> Result<Option<Objection>> {
        let hosts: BTreeSet<_> =
            running.iter().filter_map(|member| Some(model.hosts.get(member)?.name())).collect();
        for (host, node) in &mut world.network.nodes {
            node.is_running = hosts.contains(host);
        }

        let draft = world.draft_among(self.transaction.author, &self.row, self.holders);
        match draft.and_then(|draft| world.submit_draft(&self.transaction, draft)) {
            Err(Error::Refusal(objection)) => Ok(Some(objection)),
            other => other.map(|()| None),
        }
    }
}

/// An organisation that must sign may have suspended its own people.
fn has_enough_people(record: &Record, world: &World, model: &Model) -> bool {
    let registry = &world.network.chain.registry;
    let mut active = model.everybody();
    active.retain(|member| {
        member.role == Role::Peer || registry.active_user(&member.identity()).is_some()
    });
    record.last_transition().policy(model).is_met(&active, &record.current().content)
}

/// The organisation whose admin alone can make the last revision, as the authority of a book.
fn overruling_authority(record: &Record, model: &Model) -> Option<BTreeSet<Org>> {
    let transition = record.last_transition();
    let is_enough = |founder: &Org| {
        let admin = [founder.member(Role::Admin)];
        transition.is_authority_cancellation(&admin, &model.definitions)
            && transition
                .controlled_books()
                .iter()
                .all(|book| model.definitions.is_authorised(book, &admin))
    };
    Org::FOUNDERS.into_iter().find(is_enough).map(|founder| [founder].into())
}

/// The record as it would be if everybody signed the step today, under the terms of its last
/// revision.
fn after_step(record: &Record, state: Option<&str>, world: &World) -> Record {
    let current = record.current();
    let today = &rfc3339(world.network.now)[..10];
    let origin = Origin {
        sequence: usize::MAX,
        signers: Org::ALL
            .iter()
            .flat_map(|organisation| Role::ALL.map(|role| organisation.member(role)))
            .collect(),
        day: today.into(),
        signed_day: today.into(),
        ..Origin::clone(&current.origin)
    };
    let mut revision = Revision {
        is_cancelled: state.is_none(),
        has_documents: false,
        version: record.type_in(&origin.definitions).version,
        origin: origin.into(),
        ..Revision::clone(current)
    };
    if let Some(state) = state {
        revision.content = revision.content.merged(&step_fields(record, state).0);
    }
    let mut stepped = record.clone();
    stepped.revisions.push(revision.into());
    stepped
}

/// Returns the fields that a step sets. To a padded record, it also adds a note if it may.
fn step_fields(record: &Record, state: &str) -> Fields {
    let content = &record.current().content;
    let step = record.type_of(record.current()).step(content.state(), state);
    let may_add_note = step.is_some_and(|step| step.fields.contains(&"note".into()));

    let fields = Fields::default().with("status", state);
    if may_add_note && content.0.contains_key(PADDING) {
        return fields.with("note", "as the terms allow");
    }
    fields
}

/// Whom the terms name for the last revision. `None` if it needs a new agreement.
fn signers(record: &Record, model: &Model) -> Option<BTreeSet<Org>> {
    let transition = record.last_transition();
    let Revision { content, consent, is_cancelled, .. } = transition.after;

    let mut signers: BTreeSet<_> = transition
        .policy(model)
        .members(content)
        .iter()
        .map(|member| member.organisation)
        .collect();
    if transition.step().is_some_and(|step| step.is_match)
        || !(*is_cancelled || transition.is_pure_step())
    {
        return None;
    }
    // Consent lasts only through a step that keeps the terms.
    if !transition.keeps_terms() {
        signers.extend(consent.iter().filter(|party| model.is_member(**party)));
    }
    let mut issued = transition.amended_issues(model);
    for (route, change) in record.last_change() {
        let grows = change.posted > 0 || change.reserved > 0;
        let shrinks = change.posted < 0;
        signers.extend(route.consenting_payer().filter(|payer| grows && !consent.contains(payer)));
        signers.extend(route.receiver().filter(|_| shrinks));
        if (grows && (route.is_issue() || route.is_limit())) || (shrinks && route.to.is_none()) {
            issued.insert(route.book.clone());
        }
    }
    let issuers = issued.iter().filter_map(|book| model.definitions.issuer(book));
    signers
        .extend(issuers.flat_map(|issue| issue.members(content)).map(|issuer| issuer.organisation));

    for book in transition.controlled_books() {
        signers.extend(
            model
                .definitions
                .authority(&book)?
                .members(content)
                .iter()
                .map(|person| person.organisation),
        );
    }
    Some(signers)
}

/// Whether the terms allow the last revision, and no exception of the promise applies.
fn is_promised(record: &Record, signers: &BTreeSet<Org>, model: &Model) -> bool {
    let transition = record.last_transition();
    let is_allowed =
        transition.check_terms(model).and(transition.check_dates(&model.definitions)).is_ok();
    let Some(&author) = signers.first().filter(|_| is_allowed) else { return false };
    if record.lacks_field_to_move(transition.after) {
        return false;
    }

    let flows = record.last_change();
    let mut balances = model.balances.clone();
    balances.apply(&flows);
    let is_covered = balances.cover(&Movement::all([&flows]), &model.definitions);

    let mut involved = record.parties(transition.after);
    involved.extend(record.holders());
    involved.retain(|party| model.is_member(*party) || !transition.is_stranded(model));
    involved.extend(
        signers.iter().copied().chain(model.definitions.keeper_of(&record.name.record_type)),
    );
    let are_members = involved
        .iter()
        .all(|member| model.hosts.get(member).is_some_and(|host| model.is_member(*host)));
    let can_read = |record: &Record| {
        record.tag.is_none() || signers.iter().all(|signer| record.holders().contains(signer))
    };
    let is_usable = |target: &Record| target.is_open() || transition.is_freed_of_link(model);
    let target = match transition.targets("link", model)[..] {
        [(target, _)] if transition.has_purged_link(model) => Some(target),
        _ if record.tag.is_some() => transition.kept_target("link", author, model),
        [(target, _)] => Some(target).filter(|target| can_read(target)),
        _ => None,
    };
    let has_link = !transition.reads_link() || target.is_some_and(is_usable);
    are_members && can_read(record) && has_link && is_covered
}
