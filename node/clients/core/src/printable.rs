//! A printable proof: one HTML file that shows what a proof says, and contains that proof.
//!
//! ```text
//! render:  proof ─ verify ─▶ facts ─▶ page, which ends with the proof
//! verify:  page ─▶ its proof ─ render ─▶ the same bytes?
//! ```
//!
//! Nothing but the proof goes into the page, so no word or style of it can be altered. For the same
//! reason, the wording in these modules is a format: a change needs a new `Format`, beside the
//! code for the old ones.
//!
//! | module | holds |
//! |---|---|
//! | `page`, `record`, `statement` | what the formats share |
//! | `first` | the style, contents and accounts of format 1 |
//! | `second` | those of format 2, which fit A4 |

mod first;
mod page;
mod record;
mod second;
mod statement;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_proofs::{genesis::Genesis, statement::MAGIC};

/// Limit: most bytes of the proof in a printable file.
pub const MAX_PROOF_BYTES: usize = 8 << 20;
/// Limit: most bytes of a printable file.
pub const MAX_FILE_BYTES: usize = 32 << 20;

const END: &str = "</template>\n";
/// These make a line that mail leaves alone.
const LINE_BYTES: usize = 57;
const TOO_LARGE: &str =
    "it is too large to print; choose a shorter period, or hand over the plain proof";
const ADVICE: &str =
    "ask for the file as it was downloaded, and do not save it from a browser or an editor";

/// The layout and wording of a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    /// Files in this format are only verified.
    First = 1,
    Second = 2,
}

impl Format {
    const ALL: [Self; 2] = [Self::First, Self::Second];

    fn layout(self) -> page::Layout {
        match self {
            Self::First => first::LAYOUT,
            Self::Second => second::LAYOUT,
        }
    }

    /// The line before the proof.
    fn beginning(self) -> String {
        format!("<template id=\"minidlt-proof\" data-version=\"{}\">\n", self as u32)
    }
}

/// Refuses any format but the one that [`render`] writes.
pub fn check_format(number: u32) -> Result<(), String> {
    if number == Format::Second as u32 {
        return Ok(());
    }
    Err(format!("printable format {number} cannot be written; use 2, which is the default"))
}

/// Verifies the proof of a record, or any statement, and returns its page.
pub fn render(proof: &[u8], genesis: &Genesis) -> Result<String, String> {
    render_as(Format::Second, proof, genesis)
}

fn render_as(format: Format, proof: &[u8], genesis: &Genesis) -> Result<String, String> {
    if proof.len() > MAX_PROOF_BYTES {
        return Err(TOO_LARGE.into());
    }
    let is_statement = proof.starts_with(&MAGIC[..MAGIC.len() - "1\n".len()]);
    let mut html = if is_statement {
        statement::render(format, proof, genesis)?
    } else {
        record::render(format, proof, genesis)?
    };
    html.push_str(&format.beginning());
    for line in proof.chunks(LINE_BYTES) {
        STANDARD.encode_string(line, &mut html);
        html.push('\n');
    }
    html.push_str(END);
    if html.len() > MAX_FILE_BYTES { Err(TOO_LARGE.into()) } else { Ok(html) }
}

/// Returns the proof in a page, if it holds and the page shows exactly what it says.
pub fn verify(html: &str, genesis: &Genesis) -> Result<Vec<u8>, String> {
    // Mail and editors change these, and no reader sees them.
    let html = html.strip_prefix('\u{feff}').unwrap_or(html).replace("\r\n", "\n");
    let html = html.trim_end_matches('\n');

    let Some((format, proof)) = contained_proof(html) else {
        return Err(format!("its proof is missing, damaged or of a later release; {ADVICE}"));
    };
    let genuine = render_as(format, &proof, genesis)?;
    if genuine.trim_end_matches('\n') == html {
        return Ok(proof);
    }

    let line = 1 + genuine
        .lines()
        .zip(html.lines())
        .take_while(|(expected, found)| expected == found)
        .count();
    Err(format!("it was altered: line {line} is not what its proof says; {ADVICE}"))
}

fn contained_proof(html: &str) -> Option<(Format, Vec<u8>)> {
    Format::ALL.into_iter().find_map(|format| {
        let (_, rest) = html.rsplit_once(&format.beginning())?;
        let encoded = rest.split('<').next()?.replace('\n', "");
        Some((format, STANDARD.decode(encoded).ok()?))
    })
}
