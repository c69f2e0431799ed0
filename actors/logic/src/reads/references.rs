//! Conditions on references. One record can be named as `KEY` or as `KEY@OWNER`, and a recall must
//! find both.

use std::slice;

use minidlt_protocol::{
    keyed::{RecordId, Revision, keyed_type, split_name},
    registry::{KeyRules, Registry},
    values::Amount,
};
use minidlt_wire::conditions::{Condition, Scalar, Test, meets};

/// The conditions that name an owner, as they were written, each with the record that it means.
pub struct Names(Vec<(Condition, RecordId)>);

impl Names {
    /// Lets each equality on a reference take the other ways to write its value, too.
    pub fn widen(conditions: &mut [Condition], rules: &KeyRules, registry: &Registry) -> Self {
        let mut names = Vec::new();
        for Condition { field, test } in conditions {
            let Some((target, Test::Equals(values))) =
                rules.references.get(field).map(|it| (it, test))
            else {
                continue;
            };
            let Ok((_, of_target @ KeyRules { common: false, .. })) = keyed_type(target, registry)
            else {
                continue;
            };
            let Some(Scalar::Text(name)) = values.last().cloned() else { continue };
            match split_name(&name, of_target, registry) {
                (key, None) => {
                    let whole = |owner| Scalar::Text(format!("{key}@{owner}").into());
                    values.extend(registry.organisations.keys().map(whole));
                }
                (key, Some(owner)) => {
                    let written =
                        Condition { field: field.clone(), test: Test::Equals(values.clone()) };
                    names.push((written, RecordId::new(target, of_target, key.into(), &owner)));
                    values.push(Scalar::text(key).into_owned());
                    values.extend(Amount::parse(key).map(Scalar::Number));
                }
            }
        }
        Self(names)
    }

    /// Whether a revision that meets the wider conditions names these records. Its links say whose
    /// a key alone is.
    pub fn are_in(&self, Revision { content, links, .. }: &Revision) -> bool {
        self.0.iter().all(|(written, id)| {
            links.binary_search(id).is_ok() || meets(slice::from_ref(written), content)
        })
    }
}
