//! Reads HTTP answers, from `curl` or from a socket.

use std::{
    io::{self, BufRead, Read, Write},
    process::{Command, Output, Stdio},
};

use serde_json::Value;

/// The content type of one encoded transaction.
pub const CBOR: &str = "application/cbor";
/// Content type of problems (RFC 9457), and the prefix of their `type`.
const PROBLEM: &str = "application/problem+json";
const PROBLEM_TYPE: &str = "urn:minidlt:problem:";
/// Largest answer that is accepted.
const MAX_ANSWER_BYTES: usize = 1 << 28;

/// An HTTP answer.
#[derive(Debug)]
pub struct Answer {
    /// The HTTP status, or 0 if no complete answer came.
    pub status: u16,
    head: String,
    pub body: String,
}

impl Answer {
    /// Returns the value of a header.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| {
            let (found, value) = line.split_once(':')?;
            found.eq_ignore_ascii_case(name).then(|| value.trim())
        })
    }

    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Checks that the answer is a complete problem (RFC 9457) with a readable sentence. Returns
    /// its kind, which is its `type` without the prefix.
    pub fn problem(&self) -> String {
        assert_eq!(self.header("content-type"), Some(PROBLEM), "{self:?}");
        let problem = self.json();
        assert_eq!(problem["status"], self.status, "{self:?}");
        for member in ["title", "detail"] {
            assert!(
                problem[member].as_str().is_some_and(|text| !text.trim().is_empty()),
                "{member} of {self:?}"
            );
        }
        let kind = problem["type"].as_str().and_then(|kind| kind.strip_prefix(PROBLEM_TYPE));
        kind.unwrap_or_else(|| panic!("a type of ours: {self:?}")).to_owned()
    }
}

/// Sends a request. `body` is the standard input of `command`, whose options must say that it is
/// sent.
pub(crate) fn exchange(command: &mut Command, body: &[u8]) -> Answer {
    command.args([
        "--silent",
        "--show-error",
        "--include",
        "--max-time",
        "70",
        "--write-out",
        "\n%{http_code}",
    ]);
    let output = curl(command, body);
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let (rest, status) = text.rsplit_once('\n').unwrap_or((&text, "0"));
    // A node that ended while it answered has given no complete answer.
    let status = if output.status.success() { status.parse().unwrap_or(0) } else { 0 };
    // Interim answers, such as 100, come first. The last head belongs to the answer.
    let mut head = "";
    let mut body = rest;
    while body.starts_with("HTTP/") {
        let Some((first, after)) = body.split_once("\r\n\r\n") else { break };
        head = first;
        body = after;
    }
    Answer { status, head: head.to_owned(), body: body.to_owned() }
}

/// Runs `curl` with this standard input.
pub fn curl(command: &mut Command, input: &[u8]) -> Output {
    let spawned =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let mut child = match spawned {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            panic!("curl is missing: apt-get install curl")
        }
        child => child.expect("curl runs"),
    };
    if let Some(mut pipe) = child.stdin.take() {
        // If `curl` does not read its input, it may have ended already. Its output shows what
        // happened to the request.
        let _unread = pipe.write_all(input);
    }
    child.wait_with_output().expect("curl ends")
}

/// Returns the status and the body.
pub(crate) fn read_answer(stream: &mut impl BufRead) -> io::Result<(u16, String)> {
    let (status, length) = loop {
        let (status, length) = read_head(stream)?;
        // Skips interim answers, such as 100.
        if status >= 200 {
            break (status, length);
        }
    };
    let length = length.filter(|length| *length <= MAX_ANSWER_BYTES);
    let mut body =
        vec![
            0;
            length.ok_or_else(|| io::Error::other("an answer without its length, or too long"))?
        ];
    stream.read_exact(&mut body)?;
    String::from_utf8(body).map(|body| (status, body)).map_err(io::Error::other)
}

fn read_head(stream: &mut impl BufRead) -> io::Result<(u16, Option<usize>)> {
    let first = line(stream)?;
    let status = first.split(' ').nth(1).and_then(|status| status.parse().ok());
    let status = status.ok_or_else(|| io::Error::other(format!("not a status line: {first:?}")))?;
    let mut length = None;
    loop {
        let header = line(stream)?;
        match header.split_once(':') {
            None => return Ok((status, length)),
            Some((name, value)) if name.eq_ignore_ascii_case("content-length") => {
                length = value.trim().parse().ok()
            }
            Some(_) => {}
        }
    }
}

fn line(stream: &mut impl BufRead) -> io::Result<String> {
    let mut line = String::new();
    if stream.take(MAX_ANSWER_BYTES as u64).read_line(&mut line)? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(line)
}
