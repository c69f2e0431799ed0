//! The formats that are checked. All are ASCII, and each is read in linear time. Other formats are
//! annotations, except `decimal`: see `decimal_texts`.

use super::uri::{self, Uri};

pub struct Format {
    pub name: &'static str,
    pub example: &'static str,
    pub holds: fn(&str) -> bool,
}

pub static FORMATS: [Format; 6] = [
    Format { name: "date", example: "2026-12-31", holds: is_date },
    Format { name: "date-time", example: "2026-12-31T08:30:00Z", holds: is_date_time },
    Format { name: "time", example: "08:30:00+01:00", holds: is_time },
    Format { name: "email", example: "name@example.org", holds: is_email },
    Format { name: "uuid", example: "123e4567-e89b-12d3-a456-426614174000", holds: is_uuid },
    Format { name: "uri", example: "https://example.org/a", holds: is_uri },
];

/// Numbers with exactly these many digits, between separators.
fn numbers<const N: usize>(text: &str, separator: char, widths: [usize; N]) -> Option<[i32; N]> {
    let mut pieces = text.split(separator);
    let mut numbers = [0; N];
    for (number, width) in numbers.iter_mut().zip(widths) {
        *number =
            pieces.next().filter(|piece| piece.len() == width && is_digits(piece))?.parse().ok()?;
    }
    pieces.next().is_none().then_some(numbers)
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_hexadecimal(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Whether it has only letters, digits and these marks.
fn is_of(text: &str, marks: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || marks.as_bytes().contains(&byte))
}

/// `full-date` of RFC 3339.
fn is_date(text: &str) -> bool {
    let Some([year, month, day]) = numbers(text, '-', [4, 2, 2]) else { return false };
    let days = match month {
        2 if year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        1..=12 => 31,
        _ => 0,
    };
    (1..=days).contains(&day)
}

/// `full-time` of RFC 3339. A leap second ends a day in UTC.
fn is_time(text: &str) -> bool {
    let Some((time, zone)) = text.find(['Z', 'z', '+', '-']).map(|at| text.split_at(at)) else {
        return false;
    };
    let ahead = match (zone.split_at(1), numbers(&zone[1..], ':', [2, 2])) {
        (("Z" | "z", ""), _) => 0,
        (("+", _), Some([hours @ 0..24, minutes @ 0..60])) => 60 * hours + minutes,
        (("-", _), Some([hours @ 0..24, minutes @ 0..60])) => -60 * hours - minutes,
        _ => return false,
    };
    let (whole, fraction) = time.split_once('.').unwrap_or((time, "0"));
    let Some([hour @ 0..24, minute @ 0..60, second @ 0..=60]) = numbers(whole, ':', [2, 2, 2])
    else {
        return false;
    };
    is_digits(fraction) && (second < 60 || (60 * hour + minute + 1 - ahead) % (24 * 60) == 0)
}

fn is_date_time(text: &str) -> bool {
    text.split_once(['T', 't']).is_some_and(|(date, time)| is_date(date) && is_time(time))
}

/// RFC 9562, of any version.
fn is_uuid(text: &str) -> bool {
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && text.split('-').all(is_hexadecimal)
}

/// `Mailbox` of RFC 5321, with its limits of length.
fn is_email(text: &str) -> bool {
    let Some((local, domain)) = text.rsplit_once('@') else { return false };
    let is_local = || match between(local, '"', '"') {
        Some(quoted) => is_quoted(quoted),
        None => local.split('.').all(|atom| !atom.is_empty() && is_of(atom, "!#$%&'*+-/=?^_`{|}~")),
    };
    let is_label = |label: &str| {
        (1..=63).contains(&label.len()) && is_of(label, "-") && label.trim_matches('-') == label
    };
    let is_domain = || match between(domain, '[', ']') {
        Some(address) => match address.split_at_checked(5) {
            Some((tag, address)) if tag.eq_ignore_ascii_case("IPv6:") => is_ipv6(address),
            _ => is_ipv4(address),
        },
        None => domain.split('.').all(is_label),
    };
    local.len() <= 64 && text.len() <= 254 && is_local() && is_domain()
}

fn between(text: &str, first: char, last: char) -> Option<&str> {
    text.strip_prefix(first)?.strip_suffix(last)
}

fn is_quoted(text: &str) -> bool {
    let mut bytes = text.bytes();
    while let Some(byte) = bytes.next() {
        let meant =
            if byte == b'\\' { bytes.next() } else { Some(byte).filter(|byte| *byte != b'"') };
        if !matches!(meant, Some(b' '..=b'~')) {
            return false;
        }
    }
    true
}

// The standard library has changed what it takes for an address, so it does not decide here.
fn is_ipv4(text: &str) -> bool {
    let is_byte = |one: &str| {
        is_digits(one) && (one == "0" || !one.starts_with('0')) && one.parse::<u8>().is_ok()
    };
    text.split('.').count() == 4 && text.split('.').all(is_byte)
}

fn is_ipv6(text: &str) -> bool {
    let groups = |text: &str| match text {
        "" => Some(0),
        _ => text
            .split(':')
            .try_fold(0, |count, one| (one.len() <= 4 && is_hexadecimal(one)).then_some(count + 1)),
    };
    match (text.rsplit_once(':'), text.split_once("::")) {
        (Some((start, end)), _) if is_ipv4(end) => is_ipv6(&format!("{start}:0:0")),
        (_, Some((start, end))) => {
            groups(start).zip(groups(end)).is_some_and(|(start, end)| start + end < 8)
        }
        (_, None) => groups(text) == Some(8),
    }
}

/// `URI` of RFC 3986: it has a scheme.
fn is_uri(text: &str) -> bool {
    let Uri { scheme, authority, path, query, fragment } = Uri::split(text);
    scheme.is_some_and(|scheme| {
        scheme.starts_with(|first: char| first.is_ascii_alphabetic()) && is_of(scheme, "+-.")
    }) && authority.is_none_or(is_authority)
        && [Some(path), query, fragment]
            .into_iter()
            .flatten()
            .all(|one| is_of(one, "/:.-_~%!$&'()*+,;=@?"))
        && (!text.contains('%') || uri::decode(text).is_some())
}

fn is_authority(text: &str) -> bool {
    let (user, rest) = text.split_once('@').unwrap_or(("", text));
    let (host, port) = rest.rsplit_once(':').filter(|_| !rest.ends_with(']')).unwrap_or((rest, ""));
    let is_future = |address: &str| {
        let split = address.strip_prefix(['v', 'V']).and_then(|rest| rest.split_once('.'));
        split.is_some_and(|(version, rest)| {
            is_hexadecimal(version) && !rest.is_empty() && is_of(rest, ":.-_~!$&'()*+,;=")
        })
    };
    let is_host = match between(host, '[', ']') {
        Some(address) => is_ipv6(address) || is_future(address),
        None => is_of(host, ".-_~%!$&'()*+,;="),
    };
    is_of(user, ":.-_~%!$&'()*+,;=") && is_host && (port.is_empty() || is_digits(port))
}
