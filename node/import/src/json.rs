//! Reads JSON files of any length. The file is split into the texts of its records, each with a
//! limited length, before any is parsed. Whatever its name says, a file may have one value on each
//! line, one array, or several values one after another.

use std::io::{self, BufRead, BufReader, Chain, Cursor, Read};

use serde_json::Value;

use crate::{
    Audience, Format, MAX_VALUE_BYTES, Place, Record, RecordError, Records, envelope,
    exact::{self, ExactError},
};

pub fn records(
    text: impl Read + Send + 'static,
    file: &str,
    format: Format,
    audience: Audience,
) -> Records {
    let name = file.to_owned();
    let open = move |record: Result<Record, RecordError>| {
        let record = record?;
        envelope::check_live(&record, &name)?;
        audience.admit(record, envelope::opened, &name)
    };
    match format {
        Format::JsonLines => Box::new(Lines::new(text, file.into()).map(open)),
        _ => Box::new(Values::new(text, file.into()).map(open)),
    }
}

/// The first value of a file as it is written, if that can be read.
pub fn first(text: impl Read) -> Option<Value> {
    Some(Values::new(text, String::new()).next()?.ok()?.value)
}

/// Reads one value from each line, and ignores empty lines. If the first line is only a part of a
/// value, or an array of records and the only line, the file is read as other JSON.
enum Lines<R: Read> {
    Start(Line<R>),
    Further(Line<R>),
    Otherwise(Values<Chain<Cursor<Vec<u8>>, BufReader<R>>>),
    End,
}

struct Line<R> {
    file: String,
    reader: BufReader<R>,
    number: u64,
    text: Vec<u8>,
    /// Whether the text was read ahead and must still be returned.
    held: bool,
}

impl<R: Read> Line<R> {
    /// Reads the next line that is not empty.
    fn next(&mut self) -> Result<bool, RecordError> {
        if std::mem::take(&mut self.held) {
            return Ok(true);
        }
        loop {
            self.text.clear();
            let mut limited = self.reader.by_ref().take(MAX_VALUE_BYTES as u64 + 1);
            let read = limited.read_until(b'\n', &mut self.text);
            self.number += 1;
            if read.map_err(|reason| RecordError::io(&self.file, reason))? == 0 {
                return Ok(false);
            }
            if !self.text.iter().all(u8::is_ascii_whitespace) {
                return Ok(true);
            }
        }
    }

    fn record(&self) -> Result<Record, RecordError> {
        value(&self.file, Place::Line(self.number), &self.text)
    }

    /// Whether the text is only the beginning of a value.
    fn is_part(&self) -> bool {
        match exact::parse(&self.text) {
            _ if self.text.len() > MAX_VALUE_BYTES => {
                self.text.trim_ascii_start().starts_with(b"[")
            }
            // If the file ends lines with carriage returns alone, it is read as a single line.
            Err(ExactError::Syntax(error)) => {
                error.is_eof() || self.text.trim_ascii().contains(&b'\r')
            }
            _ => false,
        }
    }
}

impl<R: Read> Lines<R> {
    fn new(source: R, file: String) -> Self {
        Self::Start(Line {
            file,
            reader: BufReader::new(source),
            number: 0,
            text: Vec::new(),
            held: false,
        })
    }

    fn read(&mut self) -> Result<Option<Record>, RecordError> {
        match std::mem::replace(self, Self::End) {
            Self::Start(line) => self.first(line),
            Self::Further(mut line) => {
                let record = if line.next()? { Some(line.record()?) } else { None };
                *self = Self::Further(line);
                Ok(record)
            }
            Self::Otherwise(mut values) => {
                let record = values.next().transpose();
                *self = Self::Otherwise(values);
                record
            }
            Self::End => Ok(None),
        }
    }

    fn first(&mut self, mut line: Line<R>) -> Result<Option<Record>, RecordError> {
        if !line.next()? {
            return Ok(None);
        }
        let text = line.text.clone();
        if !line.is_part() {
            let record = line.record()?;
            line.held = is_array_of_objects(&record.value) && line.next()?;
            if line.held || !is_array_of_objects(&record.value) {
                *self = Self::Further(line);
                return Ok(Some(record));
            }
        }
        let text = Cursor::new(text);
        *self = Self::Otherwise(Values::new(text.chain(line.reader), line.file));
        self.read()
    }
}

fn is_array_of_objects(value: &Value) -> bool {
    value.as_array().is_some_and(|values| !values.is_empty() && values.iter().all(Value::is_object))
}

impl<R: Read> Iterator for Lines<R> {
    type Item = Result<Record, RecordError>;

    /// Returns nothing more after an error, because the state is then [`Lines::End`].
    fn next(&mut self) -> Option<Self::Item> {
        self.read().transpose()
    }
}

/// Reads the elements of one array, or several values one after another.
struct Values<R> {
    file: String,
    bytes: io::Bytes<BufReader<R>>,
    count: u64,
    position: Position,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Start,
    InArray,
    Between,
    End,
}

impl<R: Read> Values<R> {
    fn new(source: R, file: String) -> Self {
        Self { file, bytes: BufReader::new(source).bytes(), count: 0, position: Position::Start }
    }

    fn byte(&mut self) -> Result<Option<u8>, RecordError> {
        self.bytes.next().transpose().map_err(|reason| RecordError::io(&self.file, reason))
    }

    fn visible_byte(&mut self) -> Result<Option<u8>, RecordError> {
        loop {
            match self.byte()? {
                Some(byte) if byte.is_ascii_whitespace() => {}
                other => return Ok(other),
            }
        }
    }

    fn invalid(&self, what: &str) -> RecordError {
        RecordError::Invalid {
            file: self.file.clone(),
            place: Place::Element(self.count),
            what: what.into(),
        }
    }

    fn read(&mut self) -> Result<Option<Record>, RecordError> {
        if self.position == Position::End {
            return Ok(None);
        }
        self.count += 1;
        match (self.position, self.visible_byte()?) {
            (Position::Start, Some(b'[')) => {
                self.position = Position::InArray;
                self.count = 0;
                self.read()
            }
            (Position::Start, None) => {
                Err(self.invalid("the file is empty; expected a JSON object or an array"))
            }
            (Position::InArray, Some(b']')) if self.count == 1 => self.close(),
            (Position::InArray, None) => {
                Err(self.invalid("the file ends before the array is closed"))
            }
            (Position::InArray, Some(first)) => self.element(first).map(Some),
            (_, Some(first)) => self.value(first).map(Some),
            (_, None) => Ok(None),
        }
    }

    /// Reads a value outside an array. It ends at its closing character or before a space.
    fn value(&mut self, first: u8) -> Result<Record, RecordError> {
        self.position = Position::Between;
        let mut text = Vec::new();
        let mut nesting = Nesting::default();
        let mut next = Some(first);
        while let Some(byte) = next {
            if nesting.is_outside() && byte.is_ascii_whitespace() {
                break;
            }
            nesting.take(byte);
            self.push(&mut text, byte)?;
            if nesting.is_outside() && matches!(byte, b'}' | b']' | b'"') {
                break;
            }
            next = self.byte()?;
        }
        value(&self.file, Place::Element(self.count), &text)
    }

    /// Reads an element of the array, up to the comma or bracket after it.
    fn element(&mut self, first: u8) -> Result<Record, RecordError> {
        let mut text = Vec::new();
        let mut nesting = Nesting::default();
        let mut next = Some(first);
        loop {
            let byte =
                next.ok_or_else(|| self.invalid("the file ends before the array is closed"))?;
            match byte {
                b',' if nesting.is_outside() => break,
                b']' if nesting.is_outside() => {
                    self.close()?;
                    break;
                }
                _ => nesting.take(byte),
            }
            self.push(&mut text, byte)?;
            next = self.byte()?;
        }
        value(&self.file, Place::Element(self.count), &text)
    }

    fn push(&self, text: &mut Vec<u8>, byte: u8) -> Result<(), RecordError> {
        text.push(byte);
        match text.len() {
            length if length > MAX_VALUE_BYTES => {
                Err(too_long(&self.file, Place::Element(self.count)))
            }
            _ => Ok(()),
        }
    }

    /// Checks that nothing follows the array.
    fn close(&mut self) -> Result<Option<Record>, RecordError> {
        self.position = Position::End;
        match self.visible_byte()? {
            None => Ok(None),
            Some(_) => Err(self.invalid(
                "unexpected data after the end of the array; for JSON lines, use --format jsonl",
            )),
        }
    }
}

impl<R: Read> Iterator for Values<R> {
    type Item = Result<Record, RecordError>;

    fn next(&mut self) -> Option<Self::Item> {
        let record = self.read().transpose();
        if matches!(record, Some(Err(_))) {
            self.position = Position::End;
        }
        record
    }
}

/// The nesting of brackets and strings at the current position.
#[derive(Default)]
struct Nesting {
    depth: usize,
    in_string: bool,
    escaped: bool,
}

impl Nesting {
    fn is_outside(&self) -> bool {
        self.depth == 0 && !self.in_string
    }

    fn take(&mut self, byte: u8) {
        match byte {
            _ if self.escaped => self.escaped = false,
            b'\\' if self.in_string => self.escaped = true,
            b'"' => self.in_string = !self.in_string,
            _ if self.in_string => {}
            b'{' | b'[' => self.depth += 1,
            b'}' | b']' => self.depth = self.depth.saturating_sub(1),
            _ => {}
        }
    }
}

fn value(file: &str, place: Place, text: &[u8]) -> Result<Record, RecordError> {
    if text.len() > MAX_VALUE_BYTES {
        return Err(too_long(file, place));
    }
    let invalid = |error: ExactError| {
        let remedy = if matches!(error, ExactError::Syntax(_)) {
            ""
        } else {
            ", in a field with `format: decimal`"
        };
        RecordError::Invalid { file: file.into(), place, what: format!("{error}{remedy}") }
    };
    exact::parse(text).map(|value| Record { place, value }).map_err(invalid)
}

fn too_long(file: &str, place: Place) -> RecordError {
    let what = format!("longer than {MAX_VALUE_BYTES} bytes, the limit for a record");
    RecordError::Invalid { file: file.into(), place, what }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn array(text: &str) -> Result<Vec<Value>, String> {
        Values::new(text.as_bytes(), "f.json".into())
            .map(|r| r.map(|r| r.value).map_err(|e| e.to_string()))
            .collect()
    }

    fn lines(text: &str) -> Result<Vec<(Place, Value)>, String> {
        let read = Lines::new(text.as_bytes(), "f.jsonl".into());
        read.map(|r| r.map(|r| (r.place, r.value)).map_err(|e| e.to_string())).collect()
    }

    #[test]
    fn json_file_may_be_an_object_an_array_or_a_sequence() {
        assert_eq!(array(" {\"a\": [1, 2]}\n"), Ok(vec![json!({"a": [1, 2]})]));
        assert_eq!(array("[]"), Ok(vec![]));
        assert_eq!(array(" [ 1 , \"a,]\\\"\" ,[2,{\"b\":\"}\"}] , null ] \n").unwrap().len(), 4);
        assert_eq!(array("[{\"a\":1},{\"a\":2}]"), Ok(vec![json!({"a": 1}), json!({"a": 2})]));
        assert_eq!(
            array("{\"a\":\n1}\n\n{\"a\":2}\n3 \"x\""),
            Ok(vec![json!({"a": 1}), json!({"a": 2}), json!(3), json!("x")])
        );
    }

    #[test]
    fn json_errors_name_the_record() {
        for bad in [
            "",
            "[1,",
            "[1",
            "[1,]",
            "[,1]",
            "[1 2]",
            "[1] 2",
            "[}]",
            "{\"a\":1} x",
            "[\"a]",
            "{",
            "}",
        ] {
            assert!(array(bad).is_err(), "{bad}");
        }
        assert!(array("[1, {\"a\": 1, \"a\": 2}]").unwrap_err().starts_with("f.json: record 2: "));
        let long = format!("[\"{}\"]", "x".repeat(MAX_VALUE_BYTES));
        assert!(array(&long).unwrap_err().contains("longer than"));
    }

    #[test]
    fn json_lines_have_one_record_each() {
        let read = lines("{\"a\": 1}\r\n\n[2]\n\"x\"").unwrap();
        assert_eq!(
            read,
            [
                (Place::Line(1), json!({"a": 1})),
                (Place::Line(3), json!([2])),
                (Place::Line(4), json!("x"))
            ]
        );
        assert!(lines("{}\n{\n").unwrap_err().starts_with("f.jsonl: line 2: not JSON"));
        assert!(lines(&"1".repeat(MAX_VALUE_BYTES + 2)).unwrap_err().contains("longer than"));
        assert_eq!(lines(""), Ok(vec![]));
    }

    #[test]
    fn json_lines_format_accepts_arrays_and_multi_line_values() {
        let records =
            vec![(Place::Element(1), json!({"a": 1})), (Place::Element(2), json!({"a": 2}))];
        for text in [
            "{\"a\":1}\r{\"a\":2}\r",
            "[{\"a\":1},{\"a\":2}]\n\n",
            "[\n{\"a\":1},\n{\"a\":2}\n]",
            "{\n\"a\": 1\n}\n{\n\"a\": 2\n}\n",
        ] {
            assert_eq!(lines(text).as_ref(), Ok(&records), "{text}");
        }
        let long = format!("[{}{{\"a\":1}}]", "{\"a\":1},".repeat(MAX_VALUE_BYTES / 8));
        assert_eq!(lines(&long).unwrap().len(), MAX_VALUE_BYTES / 8 + 1);
        // If there are several lines, each array is a record.
        assert_eq!(lines("[{\"a\":1}]\n[{\"a\":2}]").unwrap().len(), 2);
    }
}
