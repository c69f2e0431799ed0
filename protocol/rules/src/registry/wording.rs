//! Says in plain words whom a transaction waits for. The words are not part of any execution
//! result, so they may change.

use super::{Explanation, NodeRole, Requirement, SignerRole};
use minidlt_core::{codec::clip, types::Name};

/// Most kinds of people that the words name. The others are counted.
const NAMED: usize = 8;

/// The people who must still sign so that all these policies are met, such as "a submitter of
/// Retailer". Peers are left out, because they sign by themselves. Empty if nobody is missing.
pub fn waits_for<'a>(policies: impl IntoIterator<Item = &'a Explanation>) -> String {
    words(policies, true)
}

/// Describes who must still sign so that all these policies are met. If `peers_sign` is false, as
/// for the change of a contract, only people can meet a policy.
pub(crate) fn words<'a>(
    policies: impl IntoIterator<Item = &'a Explanation>,
    peers_sign: bool,
) -> String {
    let missing: Vec<_> =
        policies.into_iter().filter_map(|policy| Missing::of(policy, peers_sign)).collect();
    Missing::group(missing.len(), missing)
        .map_or_else(String::new, |missing| missing.text(&mut { NAMED }))
}

/// Who must still sign.
#[derive(Debug, PartialEq, Eq)]
enum Missing<'a> {
    /// `count` people of one organisation. `signed` tells whether others have signed already.
    People { organisation: &'a Name, role: SignerRole, count: usize, signed: bool },
    /// One signer from each of `count` organisations. `signed` tells whether others have signed
    /// already.
    Organisations { role: SignerRole, count: usize, signed: bool },
    /// Somebody who will never sign.
    Unreachable(String),
    /// The given number of the listed parts. The list has at least two parts.
    Group(usize, Vec<Self>),
}

impl<'a> Missing<'a> {
    /// Returns who must still sign for one part of a policy. `None` if it is met, or lacks only
    /// peers that sign by themselves.
    fn of(part: &'a Explanation, peers_sign: bool) -> Option<Self> {
        let signed = !part.by.is_empty();
        let (role, missing) = match &part.asks {
            _ if part.met => return None,
            Requirement::Member { organisation, role, count } => (
                *role,
                Self::People {
                    organisation,
                    role: *role,
                    count: count.saturating_sub(part.by.len()),
                    signed,
                },
            ),
            Requirement::Majority { majority, at_least, .. } => {
                let have =
                    part.by.chunk_by(|one, other| one.organisation == other.organisation).count();
                (
                    *majority,
                    Self::Organisations {
                        role: *majority,
                        count: at_least.saturating_sub(have),
                        signed,
                    },
                )
            }
            Requirement::Named { organisation_in, role, count } if part.parts.is_empty() => {
                let who = people(*count, *role, false);
                let pointer = clip(organisation_in);
                return Some(Self::Unreachable(format!(
                    "{who} of an organisation that is missing at {pointer}"
                )));
            }
            asks => {
                let least = if let Requirement::Parts { at_least } = asks {
                    *at_least
                } else {
                    part.parts.len()
                };
                let open: Vec<_> =
                    part.parts.iter().filter_map(|part| Self::of(part, peers_sign)).collect();
                return Self::group(least.saturating_sub(part.parts.len() - open.len()), open);
            }
        };

        match role {
            SignerRole::User(_) => Some(missing),
            SignerRole::Node(NodeRole::Peer) if peers_sign => None,
            SignerRole::Node(_) => Some(Self::Unreachable(missing.text(&mut 1))),
        }
    }

    /// Returns the shortest way to ask for `least` of these parts.
    fn group(least: usize, mut parts: Vec<Self>) -> Option<Self> {
        if parts.iter().filter(|part| part.is_reachable()).count() >= least {
            parts.retain(Self::is_reachable);
        }

        let is_all = least >= parts.len();
        match least {
            0 => return None,
            2.. if !is_all => return Some(Self::Group(least, parts)),
            _ => {}
        }

        // The group is now "all of" or "any of", so nested groups of the same kind can be
        // flattened.
        let flat = parts.into_iter().flat_map(|part| match part {
            Self::Group(least, parts) if least == if is_all { parts.len() } else { 1 } => parts,
            part => vec![part],
        });

        let is_enough = |kept: &Self, other: &Self| {
            if is_all { kept.implies(other) } else { other.implies(kept) }
        };
        let mut kept: Vec<Self> = Vec::new();
        for part in flat {
            if !kept.iter().any(|other| is_enough(other, &part)) {
                kept.retain(|other| !is_enough(&part, other));
                kept.push(part);
            }
        }

        if kept.len() > 1 {
            Some(Self::Group(if is_all { kept.len() } else { 1 }, kept))
        } else {
            kept.pop()
        }
    }

    fn is_reachable(&self) -> bool {
        match self {
            Self::Unreachable(_) => false,
            Self::Group(least, parts) => {
                parts.iter().filter(|part| part.is_reachable()).count() >= *least
            }
            Self::People { .. } | Self::Organisations { .. } => true,
        }
    }

    /// Whether the signatures that `self` asks for would also satisfy `other`.
    fn implies(&self, other: &Self) -> bool {
        match (self, other) {
            (
                Self::People { organisation, role, count, .. },
                Self::People { organisation: of, role: like, count: least, .. },
            ) => (organisation, role) == (of, like) && count >= least,
            (Self::People { .. }, Self::Group(1, any)) => any.iter().any(|one| self.implies(one)),
            _ => self == other,
        }
    }

    /// Puts the missing signers into words. `left` counts down how many kinds of signers may still
    /// be named.
    fn text(&self, left: &mut usize) -> String {
        if !matches!(self, Self::Group(..)) {
            *left = left.saturating_sub(1);
        }

        match self {
            Self::People { organisation, role, count, signed } => {
                format!("{} of {organisation}", people(*count, *role, *signed))
            }
            Self::Organisations { role, count, signed } => {
                let (who, plural) = if *count == 1 {
                    (people(1, *role, false), "")
                } else {
                    (noun(*role) + "s", "s")
                };
                format!(
                    "{who} of {} {}organisation{plural}",
                    number(*count),
                    if *signed { "more " } else { "" }
                )
            }
            Self::Unreachable(text) => text.clone(),
            Self::Group(least, parts) => {
                let mut texts = Vec::new();
                for part in parts {
                    match part {
                        _ if *left == 0 => break,
                        Self::Group(..) => texts.push(format!("({})", part.text(left))),
                        _ => texts.push(part.text(left)),
                    }
                }
                if texts.len() < parts.len() {
                    texts.push(format!("{} more", parts.len() - texts.len()));
                }

                let last = texts.pop().unwrap_or_default();
                match least {
                    1 => format!("{} or {last}", texts.join(", ")),
                    _ if *least == parts.len() => format!("{} and {last}", texts.join(", ")),
                    _ => format!("any {} of {} and {last}", number(*least), texts.join(", ")),
                }
            }
        }
    }
}

/// Such as "an admin", "two treasurers", or "one more treasurer".
fn people(count: usize, role: SignerRole, more: bool) -> String {
    let noun = noun(role);
    let plural = if count == 1 { "" } else { "s" };
    match (count, more) {
        (1, false) if noun.starts_with(['a', 'e', 'i', 'o']) || noun.starts_with("un") => {
            format!("an {noun}")
        }
        (1, false) => format!("a {noun}"),
        (_, false) => format!("{} {noun}{plural}", number(count)),
        (_, true) => format!("{} more {noun}{plural}", number(count)),
    }
}

/// Returns a noun for somebody with this role. A role that is not a word for a person gets "user"
/// appended: "a quality user".
fn noun(role: SignerRole) -> String {
    let role = role.to_string();
    if ["admin", "er", "or", "ant", "ist"].iter().any(|end| role.ends_with(end)) {
        role
    } else {
        role + " user"
    }
}

fn number(count: usize) -> String {
    const WORDS: [&str; 10] =
        ["no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];
    WORDS.get(count).map_or_else(|| count.to_string(), |word| (*word).to_owned())
}
