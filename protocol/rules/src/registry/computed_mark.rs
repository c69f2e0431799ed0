//! The comment and the message that mark a check as a computed field.

pub const END: &str = " // computed";
/// Stored types have it, so it is reworded only for display.
pub const MESSAGE: &str = "A computed field must equal its formula.";

/// Returns the message of a failed check with the name of the field, if that is computed.
pub fn named_message(message: &str, rule: &str) -> String {
    let comparison = rule.strip_suffix(END).and_then(|rule| rule.split_once(" == ("));
    let field = comparison.and_then(|(start, _)| start.rsplit_once("self."));
    match field {
        Some((_, field)) if message == MESSAGE => {
            format!("The computed field {field} must equal its formula.")
        }
        _ => message.into(),
    }
}
