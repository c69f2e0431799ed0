//! A printable proof: one HTML file that shows what a proof says, and contains that proof.
//!
//! ```text
//! render:  proof ─ verify ─▶ facts ─▶ page, which ends with the proof
//! verify:  page ─▶ its proof ─ render ─▶ the same bytes?
//! ```
//!
//! Nothing but the proof goes into the page, so no word or style of it can be altered. For the same
//! reason, the wording in these modules is a format: a change needs a new number in [`BEGINNING`],
//! beside the code for the old one.

mod page;
mod record;
mod statement;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_proofs::{genesis::Genesis, statement::MAGIC};

/// Limit: most bytes of the proof in a printable file.
pub const MAX_PROOF_BYTES: usize = 8 << 20;
/// Limit: most bytes of a printable file.
pub const MAX_FILE_BYTES: usize = 32 << 20;

const BEGINNING: &str = "<template id=\"minidlt-proof\" data-version=\"1\">\n";
const END: &str = "</template>\n";
/// These make a line that mail leaves alone.
const LINE_BYTES: usize = 57;
const TOO_LARGE: &str =
    "it is too large to print; choose a shorter period, or hand over the plain proof";
const ADVICE: &str =
    "ask for the file as it was downloaded, and do not save it from a browser or an editor";

/// Verifies the proof of a record, or any statement, and returns its page.
pub fn render(proof: &[u8], genesis: &Genesis) -> Result<String, String> {
    if proof.len() > MAX_PROOF_BYTES {
        return Err(TOO_LARGE.into());
    }
    let is_statement = proof.starts_with(&MAGIC[..MAGIC.len() - "1\n".len()]);
    let mut html = if is_statement {
        statement::render(proof, genesis)?
    } else {
        record::render(proof, genesis)?
    };
    html.push_str(BEGINNING);
    for line in proof.chunks(LINE_BYTES) {
        STANDARD.encode_string(line, &mut html);
        html.push('\n');
    }
    html.push_str(END);
    if html.len() > MAX_FILE_BYTES { Err(TOO_LARGE.into()) } else { Ok(html) }
}

/// Returns the proof in a page, if it holds and the page shows exactly what it says.
pub fn verify(html: &str, genesis: &Genesis) -> Result<Vec<u8>, String> {
    // Mail may change the ends of lines.
    let html = html.replace("\r\n", "\n");
    let encoded = html.rsplit_once(BEGINNING).and_then(|(_, rest)| rest.split('<').next());
    let proof = encoded.and_then(|encoded| STANDARD.decode(encoded.replace('\n', "")).ok());
    let proof = proof
        .ok_or_else(|| format!("its proof is missing, damaged or of a later release; {ADVICE}"))?;
    let genuine = render(&proof, genesis)?;
    if genuine == html {
        return Ok(proof);
    }
    let line = 1 + genuine
        .lines()
        .zip(html.lines())
        .take_while(|(expected, found)| expected == found)
        .count();
    Err(format!("it was altered: line {line} is not what its proof says; {ADVICE}"))
}
