//! Paths in commands that messages suggest to users.

use std::{borrow::Cow, path::Path};

/// The path as a shell needs it, quoted if necessary.
pub fn typed(path: &Path) -> String {
    let plain = path.to_string_lossy();
    // Quoting fails only for a NUL, which no path contains.
    shlex::try_quote(&plain).map(Cow::into_owned).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_for_a_shell_is_quoted_as_one_word() {
        assert_eq!(typed(Path::new("/srv/ledger/node0")), "/srv/ledger/node0");
        for odd in [
            "/srv/my ledger",
            "it's here",
            "$HOME/`x`",
            "a;b&c",
            "*",
            "~",
            "dir\\x",
            "new\nline",
            "Zürich",
        ] {
            assert_eq!(shlex::split(&typed(Path::new(odd))), Some(vec![odd.to_owned()]));
        }
    }
}
