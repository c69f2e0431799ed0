//! Usual words for refusals whose own text can be hashed into a result, and so never changes.

/// Each start of a frozen phrase, with what users read instead. The values between them stay.
const PHRASES: [(&str, &str); 4] = [
    (
        "checking it takes more than ",
        "it is too large to check against its schema: that takes over ",
    ),
    (" looks; make the records smaller", " steps; make the records smaller"),
    ("it was signed under terms ", "it names version "),
    (" of its type, which now has terms ", " of its type, whose current version is "),
];

/// Rewords the text of a refusal, for display only.
pub fn reworded(text: &str) -> String {
    PHRASES.iter().fold(text.into(), |text, (frozen, usual)| text.replace(frozen, usual))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{keyed::EditRefusal, schema::SchemaMismatch};

    #[test]
    fn frozen_refusals_are_shown_in_usual_words() {
        let costly = reworded(&SchemaMismatch::Checks { limit: 9 }.to_string());
        assert!(costly.starts_with("it is too large") && costly.contains("9 steps"), "{costly}");

        let stale = reworded(&EditRefusal::StaleTerms { named: 0, found: 2 }.to_string());
        assert!(stale.starts_with("it names version 0 of its type, whose current version is 2"));
    }
}
