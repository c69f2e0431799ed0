//! Addresses as people write them, and as every SMTP server takes them.

use lettre::{Address, message::Mailbox};
use url::Host;

/// That of SMTP.
const MAX_ADDRESS_BYTES: usize = 254;

/// A domain such as `büro.example` is written in ASCII, because many servers lack SMTPUTF8.
pub fn parse_address(text: &str) -> Option<Address> {
    if text.len() > MAX_ADDRESS_BYTES || text.contains(|letter| letter <= ' ' || letter == '"') {
        return None;
    }
    let address: Address = text.parse().ok()?;
    if address.domain().is_ascii() {
        return Some(address);
    }

    let domain = Host::parse(address.domain()).ok()?;
    Address::new(address.user(), domain.to_string()).ok()
}

/// Reads `NAME <ADDRESS>` or an address. The name needs no quotes, even with a comma in it.
pub fn parse_mailbox(text: &str) -> Option<Mailbox> {
    if text.contains(char::is_control) {
        return None;
    }
    if let Ok(Mailbox { name, email }) = text.parse() {
        let email = parse_address(email.as_ref()).unwrap_or(email);
        return Some(Mailbox::new(name, email));
    }

    let (name, address) = text.trim().strip_suffix('>')?.rsplit_once('<')?;
    Some(Mailbox::new(Some(name.trim().into()), parse_address(address)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn senders_are_read_as_people_write_them() {
        let read = |text| parse_mailbox(text).map(|mailbox| mailbox.to_string());

        assert_eq!(read("Acme, Inc. <a@b.example>").unwrap(), r#""Acme, Inc." <a@b.example>"#);
        assert_eq!(read(r#""Acme, Inc." <a@b.example>"#), read("Acme, Inc. <a@b.example>"));
        assert_eq!(read("info@büro.example").unwrap(), "info@xn--bro-hoa.example");
        assert_eq!(read("a@b.example, c@d.example"), None);
        assert_eq!(read("Acme\r\nBcc: c@d.example <a@b.example>"), None);
    }
}
