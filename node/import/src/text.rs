//! Decodes text to UTF-8. Any other encoding comes from the user, or from a byte order mark. The
//! guess of chardetng is only offered. Invalid text is refused, and never replaced.

use std::io::{self, BufRead as _, BufReader, Read, Seek, SeekFrom};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
pub use encoding_rs::Encoding;
use encoding_rs::{Decoder, DecoderResult, UTF_8};
pub use minidlt_parse::unicode::as_utf_8;
use thiserror::Error;

use crate::{
    RecordError,
    doubt::{Doubt, Subject},
};

const CHUNK: usize = 16 << 10;
/// Most bytes on each side of an invalid one that a refusal shows.
const SAMPLE_BYTES: usize = 20;

/// Why bytes cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("line {line} is not {encoding} text; check the file's format, or use --encoding NAME")]
pub struct TextError {
    encoding: &'static str,
    line: u64,
    /// The position of the invalid bytes. `None` for a NUL, which no other encoding would cure.
    offset: Option<u64>,
}

/// The encoding with this name, as browsers know it: `windows-1252`, `latin1`, `utf-16le`,
/// `shift_jis`…
pub fn encoding(name: &str) -> Option<&'static Encoding> {
    Encoding::for_label(name.as_bytes())
}

/// Returns the encoding for [`Utf8Reader`]: the named one, or else UTF-8. Refuses a text that would
/// need a guess. Leaves the source at its start.
pub(crate) fn decide(
    source: &mut (impl Read + Seek),
    named: Option<&'static Encoding>,
    file: &str,
) -> Result<&'static Encoding, RecordError> {
    let unreadable = |reason| RecordError::io(file, reason);
    if named.is_none()
        && let Some(doubt) = find_doubt(source).map_err(unreadable)?
    {
        return Err(RecordError::at_line(file, doubt.line, doubt.to_string()));
    }

    source.rewind().map_err(unreadable)?;
    Ok(named.unwrap_or(UTF_8))
}

fn find_doubt(source: &mut (impl Read + Seek)) -> io::Result<Option<Doubt>> {
    if Encoding::for_bom(&bytes_at(source, 0, 3)?).is_some() {
        return Ok(None);
    }

    source.rewind()?;
    let Err(error) = io::copy(&mut Utf8Reader::new(&mut *source, UTF_8), &mut io::sink()) else {
        return Ok(None);
    };
    let cause = error.get_ref().and_then(|inner| inner.downcast_ref());
    let Some(&TextError { line, offset: Some(offset), .. }) = cause else { return Err(error) };

    let guess = guess(source)?;
    let sample = guess.decode_without_bom_handling(&sample(source, offset)?).0.into_owned();
    Ok(Some(Doubt { line, about: Subject::Encoding { guess: guess.name(), sample } }))
}

fn guess(source: &mut (impl Read + Seek)) -> io::Result<&'static Encoding> {
    source.rewind()?;

    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    let mut chunk = vec![0; CHUNK];
    loop {
        let length = source.read(&mut chunk)?;
        detector.feed(&chunk[..length], length == 0);
        if length == 0 {
            return Ok(detector.guess(None, Utf8Detection::Deny));
        }
    }
}

/// Returns the bytes around a position, as far as they are in its line.
fn sample(source: &mut (impl Read + Seek), offset: u64) -> io::Result<Vec<u8>> {
    let start = offset.saturating_sub(SAMPLE_BYTES as u64);
    let before = bytes_at(source, start, (offset - start) as usize)?;
    let after = bytes_at(source, offset, SAMPLE_BYTES)?;

    let ends_line = |byte: &u8| matches!(byte, b'\r' | b'\n');
    let before = before.rsplit(ends_line).next().unwrap_or_default();
    let after = after.split(ends_line).next().unwrap_or_default();
    Ok([before, after].concat())
}

fn bytes_at(source: &mut (impl Read + Seek), offset: u64, most: usize) -> io::Result<Vec<u8>> {
    source.seek(SeekFrom::Start(offset))?;

    let mut bytes = Vec::new();
    source.by_ref().take(most as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads text as UTF-8. A byte order mark overrides the given encoding, and is removed.
pub struct Utf8Reader<R> {
    source: BufReader<R>,
    decoder: Decoder,
    text: Vec<u8>,
    /// The number of bytes of `text` that were returned.
    at: usize,
    line: u64,
    /// The number of bytes of the source that were decoded.
    offset: u64,
    is_at_end: bool,
}

impl<R: Read> Utf8Reader<R> {
    pub fn new(source: R, encoding: &'static Encoding) -> Self {
        Self {
            source: BufReader::with_capacity(CHUNK, source),
            decoder: encoding.new_decoder(),
            text: Vec::new(),
            at: 0,
            line: 1,
            offset: 0,
            is_at_end: false,
        }
    }

    fn decode(&mut self) -> io::Result<()> {
        let raw = self.source.fill_buf()?;
        self.is_at_end = raw.is_empty();
        self.text.resize(CHUNK, 0);
        let (result, read, written) =
            self.decoder.decode_to_utf8_without_replacement(raw, &mut self.text, self.is_at_end);
        self.source.consume(read);
        self.offset += read as u64;
        self.text.truncate(written);
        self.at = 0;

        // A NUL is valid in every encoding, but only binary files have one.
        let text = self.text.split(|byte| *byte == 0).next().unwrap_or_default();
        self.line += text.iter().filter(|byte| **byte == b'\n').count() as u64;
        let offset = match result {
            _ if text.len() < written => None,
            DecoderResult::Malformed(invalid, after) => {
                Some(self.offset - u64::from(invalid + after))
            }
            _ => return Ok(()),
        };

        let error = TextError { encoding: self.decoder.encoding().name(), line: self.line, offset };
        Err(io::Error::new(io::ErrorKind::InvalidData, error))
    }
}

impl<R: Read> Read for Utf8Reader<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.at == self.text.len() && !self.is_at_end {
            self.decode()?;
        }
        let length = (&self.text[self.at..]).read(into)?;
        self.at += length;
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use encoding_rs::{GBK, SHIFT_JIS, WINDOWS_1251, WINDOWS_1252};

    use super::*;

    fn read(bytes: &[u8], named: Option<&str>) -> Result<String, String> {
        let mut source = Cursor::new(bytes);
        let found = decide(&mut source, named.and_then(encoding), "f");
        let found = found.map_err(|error| error.to_string())?;
        io::read_to_string(Utf8Reader::new(source, found)).map_err(|error| error.to_string())
    }

    #[test]
    fn encoding_is_that_of_the_mark_and_a_guess_is_only_offered() {
        let text = "day,name\n2026-03-02,Müller\n".repeat(2000);
        let marked = format!("\u{feff}{text}");
        for bytes in [
            text.clone().into_bytes(),
            marked.clone().into_bytes(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ] {
            assert_eq!(read(&bytes, None).as_ref(), Ok(&text));
        }

        for (encoding, text) in [
            (WINDOWS_1252, text.as_str()),
            (WINDOWS_1251, "имя\nМосковская биржа\n"),
            (GBK, "交易时间,交易对方,商品说明\n2026-03-02,中国工商银行,转账收款\n"),
            (SHIFT_JIS, "日付,お取引内容\n2026-03-02,振込のお知らせ\n"),
        ] {
            let bytes = encoding.encode(text).0;
            let said = read(&bytes, None).unwrap_err();
            assert!(said.contains(&format!("use --encoding {} if", encoding.name())), "{said}");
            assert_eq!(read(&bytes, Some(encoding.name())).as_deref(), Ok(text));
        }
    }

    #[test]
    fn refusal_shows_how_the_guess_would_read_the_first_invalid_line() {
        let said = read(b"item,price\r\ntea,\xa35\r\nrum,\xa37\r\n", None).unwrap_err();
        assert!(said.starts_with("f: line 2: it is not UTF-8 text"), "{said}");
        assert!(said.contains(r#"reads "tea,Ł5""#), "{said}");

        let long = "Müller,".repeat(5000);
        let valid = format!("name\n{long}\n{long}");
        let mixed = [valid.as_bytes(), b"\x1bK\xf6ln", long.as_bytes()];
        let said = read(&mixed.concat(), None).unwrap_err();
        assert!(said.starts_with("f: line 3: ") && said.len() < 400, "{said}");
        assert!(said.contains(r"\u{1b}K"), "{said}");
    }

    #[test]
    fn invalid_text_is_refused_with_its_line() {
        let said = read(b"a\nb\n\xfc\n", Some("utf8")).unwrap_err();
        assert!(said.starts_with("line 3 is not UTF-8 text"), "{said}");

        let unmarked: Vec<_> = "a,b\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(read(&unmarked, None).unwrap_err().ends_with("use --encoding NAME"));
        assert_eq!(read(&unmarked, Some("utf-16le")).as_deref(), Ok("a,b\n"));
    }

    #[test]
    fn mark_may_arrive_byte_by_byte() {
        let source = (&b"\xff"[..]).chain(&b"\xfe"[..]).chain(&b"{\0}\0"[..]);
        assert_eq!(io::read_to_string(Utf8Reader::new(source, UTF_8)).unwrap(), "{}");
    }
}
