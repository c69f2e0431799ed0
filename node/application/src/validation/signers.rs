//! Whether the members can meet each policy.

use minidlt_config::TypeFile;
use minidlt_protocol::{
    governance::{SetDefinitions, SetPolicy},
    registry::{Book, Policy, PolicyError, Registry, policies},
};

use crate::{folder::Application, mistake::Mistakes, source::Document};

pub fn check(
    application: &Application,
    plan: &SetDefinitions,
    registry: &Registry,
    mistakes: &mut Mistakes,
) {
    for set in &plan.books {
        check_book(&application.books[&set.name], registry, mistakes);
    }
    for set in &plan.record_types {
        check_type(&application.types[&set.name], registry, mistakes);
    }
    for set in &plan.policies {
        if let Err(cause) = check_named(set, registry) {
            mistakes.add(
                application
                    .network
                    .source
                    .mistake("policies", format_args!("policy '{}': {cause}", set.name)),
            );
        }
    }
}

fn check_named(set: &SetPolicy, registry: &Registry) -> Result<(), String> {
    if !policies::IN_USE.contains(&set.name.as_str()) {
        return Err(format!(
            "nothing uses this name; write one of {}",
            policies::IN_USE.join(", ")
        ));
    }
    set.policy
        .check(false)
        .and_then(|()| check_signers(&set.policy, registry))
        .map_err(|error| error.to_string())
}

/// What the rules of blocks let pass.
fn check_book(file: &Document<Book>, registry: &Registry, mistakes: &mut Mistakes) {
    let book = &file.value;
    for (place, policy) in [("issue", book.issue.as_ref()), ("authority", book.authority.as_ref())]
    {
        let meetable = policy.filter(|policy| policy.check_meetable(registry).is_ok());
        if let Some(Err(error)) = meetable.map(|policy| policy.check_roles(registry)) {
            mistakes.add(file.source.mistake(place, format_args!("{place}: {error}")));
        }
    }
    if registry.users.values().all(|user| !user.roles.contains(&book.spend)) {
        let cause = format!(
            "nobody has the role '{}', so nobody could pay; correct it, or first give it to a user",
            book.spend
        );
        mistakes.add(file.source.mistake("spend", cause));
    }
}

fn check_signers(policy: &Policy, registry: &Registry) -> Result<(), PolicyError> {
    policy.check_roles(registry).and_then(|()| policy.check_meetable(registry))
}

fn check_type(file: &Document<TypeFile>, registry: &Registry, mistakes: &mut Mistakes) {
    let mut policies = vec![("policy".to_owned(), &file.value.policy)];
    if let Some(rules) = &file.value.keyed {
        policies.extend([("amend".into(), &rules.amend), ("cancel".into(), &rules.cancel)]);
        policies.extend(
            rules
                .steps()
                .enumerate()
                .map(|(at, step)| (format!("states.steps.{at}.policy"), &step.policy)),
        );
    }
    for (place, policy) in policies {
        if let Some(policy) = policy
            && let Err(error) = policy.check(true).and_then(|()| check_signers(policy, registry))
        {
            mistakes.add(file.mistake_in_item(&place, format_args!("policy: {error}")));
        }
    }
}
