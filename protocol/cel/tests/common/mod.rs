use std::process::Command;

use minidlt_cel::{CompileError, Input, Outcome, Pattern, Record, Reference, Rule, Shape, size};
use minidlt_core::{content::Content, types::Timestamp};
use serde::de::DeserializeOwned;
use serde_json::Value;

struct Regex(regex::Regex);

impl Pattern for Regex {
    fn matches(&self, text: &str) -> bool {
        self.0.is_match(text)
    }

    fn reads(&self) -> u64 {
        1
    }
}

pub fn compile(source: &str, shape: &Shape, refs: &[Reference]) -> Result<Rule, CompileError> {
    Rule::compile(source, shape, refs, &mut |pattern| {
        Ok(Box::new(Regex(pattern.parse().map_err(|_| "bad pattern")?)))
    })
}

/// With exactly the fuel that the rule asks for.
pub fn evaluate(rule: &Rule, shape: &Shape, record: &Value, now: u64) -> Outcome {
    let content = Content::from_json(record);
    let record = Record { content: content.in_place().unwrap(), shape };
    let input = Input { record, old: None, refs: &[], now: Timestamp::from_millis(now) };
    rule.evaluate(&input, &mut rule.fuel(size(record.content)))
}

/// The JSON that a script prints.
pub fn python<T: DeserializeOwned>(script: &str) -> T {
    let output =
        Command::new("python3").args(["-c", script]).output().expect("python3 is installed");
    eprint!("{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("the script prints JSON")
}
