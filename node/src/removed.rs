//! The flags and commands that the previous release had, so that an error names their successors.

use clap::error::{ContextKind, ContextValue};

/// The command that had it, unless several did; its name; and what to write instead.
const REMOVED: [(Option<&str>, &str, &str); 9] = [
    (None, "--insist", "--force"),
    (None, "--without-lost", "--skip-missing"),
    (None, "--introduction", "--membership-proof"),
    (Some("init"), "--join", "minidlt join"),
    (Some("init"), "--host", "minidlt join"),
    (None, "introduction", "minidlt membership-proof"),
    (None, "revive", "minidlt recover"),
    (Some("recover"), "make", "minidlt recover create"),
    (Some("proposals"), "remark", "minidlt proposals comment"),
];

/// Returns the removed name at which the parser has stopped, with its successor.
pub fn find(error: &clap::Error, command: Option<&str>) -> Option<(&'static str, &'static str)> {
    let unknown = error.get(ContextKind::InvalidArg).or(error.get(ContextKind::InvalidSubcommand));
    let Some(ContextValue::String(unknown)) = unknown else {
        return None;
    };

    let (_, name, successor) = REMOVED
        .into_iter()
        .find(|(owner, name, _)| name == unknown && (owner.is_none() || *owner == command))?;
    Some((name, successor))
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::Arguments;

    fn successor(line: &str) -> Option<&'static str> {
        let words: Vec<&str> = line.split(' ').collect();
        let error = Arguments::try_parse_from(&words).unwrap_err();
        find(&error, Some(words[1])).map(|(_, successor)| successor)
    }

    #[test]
    fn removed_flag_or_command_is_answered_with_its_successor() {
        assert_eq!(successor("minidlt submit a.csv --insist"), Some("--force"));
        assert_eq!(successor("minidlt init --join=genesis.yaml"), Some("minidlt join"));
        assert_eq!(successor("minidlt revive"), Some("minidlt recover"));
        assert_eq!(successor("minidlt proposals remark 1 hi"), Some("minidlt proposals comment"));
        assert_eq!(successor("minidlt status --host h"), None);
    }
}
