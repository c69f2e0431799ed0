//! Decodes text to UTF-8. The encoding comes from a byte order mark, from the user, or from the
//! bytes themselves. Invalid text is refused, and never replaced.

use std::io::{self, Read, Seek, SeekFrom};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Decoder, DecoderResult, UTF_8, WINDOWS_1252};
pub use minidlt_parse::unicode::as_utf_8;
use minidlt_parse::unicode::encoding_of;
use thiserror::Error;

use crate::Note;

const CHUNK: usize = 16 << 10;
/// The most text from a chunk: at most three bytes for each byte, and what the decoder held back.
const TEXT_CHUNK: usize = 3 * CHUNK + 16;

/// Why bytes cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum TextError {
    #[error("line {line} is not {encoding} text; save the file as UTF-8, or use --encoding NAME")]
    Malformed { encoding: &'static str, line: u64 },
    #[error(
        "line {line} is not UTF-8 text; save the file as UTF-8, or use --encoding (perhaps \
         {likely})"
    )]
    Unmarked { likely: &'static str, line: u64 },
    #[error("line {line} is not UTF-8 text, though other lines are; fix it, or use --encoding")]
    Mixed { line: u64 },
    #[error(
        "line {line} is not UTF-8 text, and its encoding cannot be detected; save the file as UTF-8"
    )]
    Unknown { line: u64 },
    #[error(
        "line {line} has a NUL character, so this is not a text file; check its format and \
         extension"
    )]
    Binary { line: u64 },
}

impl From<TextError> for io::Error {
    fn from(error: TextError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

pub use encoding_rs::Encoding;

/// The encoding with this name, as browsers know it: `windows-1252`, `latin1`, `utf-16le`,
/// `shift_jis`…
pub fn encoding(name: &str) -> Option<&'static Encoding> {
    Encoding::for_label(name.as_bytes())
}

/// The encoding of a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Detection {
    pub encoding: &'static Encoding,
    /// If it was guessed, the first line that is not UTF-8.
    pub guessed: Option<u64>,
}

impl Detection {
    pub fn note(&self) -> Option<Note> {
        self.guessed.map(|line| Note::Encoding { line, encoding: self.encoding.name() })
    }
}

/// Reads a whole text to find its encoding, unless one is given. Leaves the source at its start.
pub fn look_through(
    source: &mut (impl Read + Seek),
    named: Option<&'static Encoding>,
) -> io::Result<Detection> {
    let found = match named {
        Some(encoding) => Detection { encoding, guessed: None },
        None => search(source)?,
    };
    source.seek(SeekFrom::Start(0))?;
    Ok(found)
}

fn search(source: &mut (impl Read + Seek)) -> io::Result<Detection> {
    let mut first = Vec::new();
    source.by_ref().take(4).read_to_end(&mut first)?;
    if let Some(encoding) = encoding_of(&first) {
        return Ok(Detection { encoding, guessed: None });
    }
    source.seek(SeekFrom::Start(0))?;
    let Some(line) = first_line_not_utf8(source)? else {
        return Ok(Detection { encoding: UTF_8, guessed: None });
    };
    source.seek(SeekFrom::Start(0))?;
    match guess(source)? {
        Guess { has_utf_8: true, .. } => Err(TextError::Mixed { line }.into()),
        // Such a file may have a code page of DOS, in which spreadsheets save "CSV (MS-DOS)".
        Guess { encoding, has_unused: true, .. } if encoding == WINDOWS_1252 => {
            Err(TextError::Unknown { line }.into())
        }
        Guess { encoding, .. } if encoding == WINDOWS_1252 => {
            Ok(Detection { encoding, guessed: Some(line) })
        }
        Guess { encoding: other, .. } => {
            Err(TextError::Unmarked { likely: other.name(), line }.into())
        }
    }
}

fn first_line_not_utf8(source: &mut impl Read) -> io::Result<Option<u64>> {
    let mut text = Utf8Reader::new(source, UTF_8);
    let mut chunk = [0; CHUNK];
    loop {
        match text.read(&mut chunk) {
            Ok(0) => return Ok(None),
            Ok(_) => {}
            Err(error) => {
                return match error.get_ref().and_then(|inner| inner.downcast_ref()) {
                    Some(TextError::Malformed { line, .. }) => Ok(Some(*line)),
                    _ => Err(error),
                };
            }
        }
    }
}

struct Guess {
    encoding: &'static Encoding,
    /// Whether some parts are UTF-8.
    has_utf_8: bool,
    /// Whether it has bytes that stand for no character in windows-1252.
    has_unused: bool,
}

/// Guesses the encoding by the frequency of letter pairs in languages.
fn guess(source: &mut impl Read) -> io::Result<Guess> {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    let mut chunk = vec![0; CHUNK];
    let mut has_utf_8 = false;
    let mut has_unused = false;
    loop {
        let length = source.read(&mut chunk)?;
        let read = &chunk[..length];
        detector.feed(read, length == 0);
        has_utf_8 |= read.utf8_chunks().any(|part| !part.valid().is_ascii());
        has_unused |= read.iter().any(|byte| matches!(byte, 0x81 | 0x8d | 0x8f | 0x90 | 0x9d));
        if length == 0 {
            return Ok(Guess {
                encoding: detector.guess(None, Utf8Detection::Deny),
                has_utf_8,
                has_unused,
            });
        }
    }
}

/// Reads text of any encoding as UTF-8 without a byte order mark. Invalid text is an error, and so
/// is a NUL character.
pub struct Utf8Reader<R> {
    source: R,
    encoding: Option<&'static Encoding>,
    decoder: Decoder,
    raw: Box<[u8]>,
    /// The part of `raw` that is not decoded yet.
    left: std::ops::Range<usize>,
    text: Vec<u8>,
    /// The number of bytes of `text` that were returned.
    at: usize,
    line: u64,
    ended: bool,
}

impl<R: Read> Utf8Reader<R> {
    pub fn new(source: R, encoding: &'static Encoding) -> Self {
        Self {
            source,
            encoding: Some(encoding),
            decoder: encoding.new_decoder_with_bom_removal(),
            raw: vec![0; CHUNK].into_boxed_slice(),
            left: 0..0,
            text: Vec::with_capacity(TEXT_CHUNK),
            at: 0,
            line: 1,
            ended: false,
        }
    }

    /// For a source that can be read only once: the encoding comes from the first bytes, and is
    /// UTF-8 otherwise.
    pub fn by_its_beginning(source: R) -> Self {
        Self { encoding: None, ..Self::new(source, UTF_8) }
    }

    fn fill(&mut self) -> io::Result<()> {
        self.text.clear();
        self.at = 0;
        while self.text.is_empty() && !self.ended {
            if self.left.is_empty() {
                self.left = 0..self.read_raw()?;
            }
            self.decode()?;
        }
        Ok(())
    }

    fn read_raw(&mut self) -> io::Result<usize> {
        let mut length = self.source.read(&mut self.raw)?;
        if self.encoding.is_none() {
            // A pipe may return single bytes.
            while (1..4).contains(&length) {
                match self.source.read(&mut self.raw[length..])? {
                    0 => break,
                    more => length += more,
                }
            }
            let encoding = encoding_of(&self.raw[..length]).unwrap_or(UTF_8);
            self.encoding = Some(encoding);
            self.decoder = encoding.new_decoder_with_bom_removal();
        }
        Ok(length)
    }

    fn decode(&mut self) -> io::Result<()> {
        let last = self.left.is_empty();
        self.text.resize(TEXT_CHUNK, 0);
        let raw = &self.raw[self.left.clone()];
        let (result, read, written) =
            self.decoder.decode_to_utf8_without_replacement(raw, &mut self.text, last);
        self.text.truncate(written);
        self.left.start += read;
        if let Some(at) = self.text.iter().position(|byte| *byte == 0) {
            return Err(TextError::Binary { line: self.line + lines(&self.text[..at]) }.into());
        }
        if let DecoderResult::Malformed(..) = result {
            let encoding = self.encoding.unwrap_or(UTF_8).name();
            let line = self.line + lines(&self.text);
            return Err(TextError::Malformed { encoding, line }.into());
        }
        self.line += lines(&self.text);
        self.ended = last;
        Ok(())
    }
}

fn lines(text: &[u8]) -> u64 {
    text.iter().filter(|byte| **byte == b'\n').count() as u64
}

impl<R: Read> Read for Utf8Reader<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.at == self.text.len() {
            self.fill()?;
        }
        let length = into.len().min(self.text.len() - self.at);
        into[..length].copy_from_slice(&self.text[self.at..self.at + length]);
        self.at += length;
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;

    fn utf16(text: &str, mark: bool, little: bool) -> Vec<u8> {
        let marked = if mark { format!("\u{feff}{text}") } else { text.into() };
        let bytes = |unit: u16| if little { unit.to_le_bytes() } else { unit.to_be_bytes() };
        marked.encode_utf16().flat_map(bytes).collect()
    }

    fn read(bytes: &[u8]) -> Result<(String, Detection), String> {
        let mut source = Cursor::new(bytes);
        let found = look_through(&mut source, None).map_err(|error| error.to_string())?;
        let mut text = String::new();
        let mut decoded = Utf8Reader::new(source, found.encoding);
        decoded.read_to_string(&mut text).map_err(|error| error.to_string())?;
        Ok((text, found))
    }

    #[test]
    fn encoding_is_detected_for_utf8_utf16_and_windows_1252() {
        let text = "day,name\n2026-03-02,Müller\n".repeat(2000);
        let mut marked = b"\xef\xbb\xbf".to_vec();
        marked.extend(text.as_bytes());
        assert_eq!(
            read(text.as_bytes()).unwrap(),
            (text.clone(), Detection { encoding: UTF_8, guessed: None })
        );
        assert_eq!(read(&marked).unwrap().0, text);
        for (mark, little) in [(true, true), (true, false), (false, true), (false, false)] {
            assert_eq!(
                read(&utf16(&text, mark, little)).unwrap().0,
                text,
                "mark {mark}, little {little}"
            );
        }
        let latin = WINDOWS_1252.encode(&text).0;
        assert_eq!(
            read(&latin).unwrap(),
            (text, Detection { encoding: WINDOWS_1252, guessed: Some(2) })
        );
    }

    #[test]
    fn encoding_errors_name_the_line_and_a_likely_encoding() {
        let russian = encoding_rs::WINDOWS_1251.encode("имя\nМосковская биржа\n").0.into_owned();
        let said = read(&russian).unwrap_err();
        assert!(
            said.starts_with("line 1 is not UTF-8 text") && said.contains("(perhaps windows-1251)"),
            "{said}"
        );
        assert_eq!(read(b"a,b\n1,\0\n").unwrap_err(), TextError::Binary { line: 2 }.to_string());
        assert_eq!(read("Müller\nM\u{fc}ller\n".as_bytes()).unwrap().0.lines().count(), 2);
        let mixed = [b"name\n".as_slice(), "Müller\n".as_bytes(), b"M\xfcller\n"].concat();
        assert_eq!(read(&mixed).unwrap_err(), TextError::Mixed { line: 3 }.to_string());
        let mut source = Cursor::new(b"a\nb\n\xfc\n");
        let named = look_through(&mut source, encoding("utf8")).unwrap();
        let refused = io::read_to_string(Utf8Reader::new(source, named.encoding)).unwrap_err();
        assert!(refused.to_string().starts_with("line 3 is not UTF-8 text"), "{refused}");
    }

    #[test]
    fn encoding_of_a_stream_is_detected_from_its_first_bytes() {
        struct Slow<'a>(&'a [u8]);
        impl Read for Slow<'_> {
            fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
                let length = self.0.len().min(1);
                into[..length].copy_from_slice(&self.0[..length]);
                self.0 = &self.0[length..];
                Ok(length)
            }
        }
        for bytes in [
            b"{}".to_vec(),
            b"\xef\xbb\xbf{}".to_vec(),
            utf16("{}", true, false),
            utf16("{}", false, true),
        ] {
            assert_eq!(
                io::read_to_string(Utf8Reader::by_its_beginning(Slow(&bytes))).unwrap(),
                "{}",
                "{bytes:?}"
            );
        }
        assert_eq!(io::read_to_string(Utf8Reader::by_its_beginning(Slow(b""))).unwrap(), "");
    }
}
