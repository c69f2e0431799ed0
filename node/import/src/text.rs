//! Decodes text to UTF-8. The encoding comes from the user, from a byte order mark, or from
//! chardetng. Invalid text is refused, and never replaced.

use std::io::{self, BufRead as _, BufReader, Read, Seek};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
pub use encoding_rs::Encoding;
use encoding_rs::{Decoder, DecoderResult, UTF_8};
pub use minidlt_parse::unicode::as_utf_8;
use thiserror::Error;

use crate::Note;

const CHUNK: usize = 16 << 10;

/// Why bytes cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("line {line} is not {encoding} text; check the file's format, or use --encoding NAME")]
pub struct TextError {
    encoding: &'static str,
    line: u64,
}

/// The encoding with this name, as browsers know it: `windows-1252`, `latin1`, `utf-16le`,
/// `shift_jis`…
pub fn encoding(name: &str) -> Option<&'static Encoding> {
    Encoding::for_label(name.as_bytes())
}

/// Returns the encoding of a text, with a note if it is a guess. Leaves the source at its start.
pub fn detect(
    source: &mut (impl Read + Seek),
    named: Option<&'static Encoding>,
) -> io::Result<(&'static Encoding, Option<Note>)> {
    source.rewind()?;
    if let Some(encoding) = named {
        return Ok((encoding, None));
    }

    // This is many times faster than the detector.
    let is_unicode = io::copy(&mut Utf8Reader::new(&mut *source, UTF_8), &mut io::sink()).is_ok();
    source.rewind()?;
    if is_unicode {
        return Ok((UTF_8, None));
    }

    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    let mut chunk = vec![0; CHUNK];
    loop {
        let length = source.read(&mut chunk)?;
        detector.feed(&chunk[..length], length == 0);
        if length == 0 {
            break;
        }
    }
    source.rewind()?;

    let encoding = detector.guess(None, Utf8Detection::Allow);
    Ok((encoding, Some(Note::Encoding { encoding: encoding.name() })))
}

/// Reads text as UTF-8. A byte order mark overrides the given encoding, and is removed.
pub struct Utf8Reader<R> {
    source: BufReader<R>,
    decoder: Decoder,
    text: Vec<u8>,
    /// The number of bytes of `text` that were returned.
    at: usize,
    line: u64,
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
        self.text.truncate(written);
        self.at = 0;

        // A NUL is valid in every encoding, but only binary files have one.
        let text = self.text.split(|byte| *byte == 0).next().unwrap_or_default();
        self.line += text.iter().filter(|byte| **byte == b'\n').count() as u64;
        if text.len() < written || matches!(result, DecoderResult::Malformed(..)) {
            let error = TextError { encoding: self.decoder.encoding().name(), line: self.line };
            return Err(io::Error::new(io::ErrorKind::InvalidData, error));
        }
        Ok(())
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
        let (found, _) = detect(&mut source, named.and_then(encoding)).unwrap();
        io::read_to_string(Utf8Reader::new(source, found)).map_err(|error| error.to_string())
    }

    #[test]
    fn encoding_is_that_of_the_mark_or_the_guess_of_the_detector() {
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
            assert_eq!(read(&encoding.encode(text).0, None).as_deref(), Ok(text));
        }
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
