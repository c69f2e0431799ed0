//! The command line as `-h` shows it: subcommands, arguments, flags.

use std::{collections::BTreeMap, path::Path, process};

use minidlt_integration::{binary, run};
use serde_json::{Value, json};

#[derive(Default)]
pub struct Command {
    /// How many arguments without a flag it takes.
    arguments: usize,
    flags: BTreeMap<String, Flag>,
    commands: BTreeMap<String, Command>,
    /// The exit codes that the help lists.
    exit_codes: Vec<String>,
}

#[derive(Default)]
struct Flag {
    takes_value: bool,
    is_required: bool,
    /// Only a single word. Longer texts are explanations.
    default: Option<String>,
    /// The possible values, if they are listed.
    values: Vec<String>,
}

impl Command {
    /// Reads the help of a program and of all its subcommands.
    pub fn of(program: &Path) -> Self {
        Self::with(program, &[])
    }

    fn with(program: &Path, path: &[String]) -> Self {
        // Without a command, `-h` lists only the everyday ones.
        let help: &[&str] = if path.is_empty() { &["help", "--all"] } else { &["-h"] };
        let text = run(process::Command::new(program).args(path).args(help));
        let usage = text.lines().find(|line| line.starts_with("Usage: ")).unwrap_or_default();
        let always = always_given(usage);
        let mut command = Self { arguments: entries(&text, "Arguments:").len(), ..Self::default() };
        for entry in flags(&text) {
            let Some((_, rest)) = entry.split_once("--") else { continue };
            let name = rest.split([' ', '\n']).next().unwrap_or_default();
            let takes_value = rest[name.len()..].starts_with(" <");
            command.flags.insert(
                name.to_owned(),
                Flag {
                    takes_value,
                    is_required: always.contains(&format!("--{name} ")),
                    default: listed(&entry, "[default: ").filter(|default| !default.contains(' ')),
                    values: listed(&entry, "[possible values: ")
                        .map(|values| values.split(", ").map(str::to_owned).collect())
                        .unwrap_or_default(),
                },
            );
        }
        // Commands are listed before the options, under one heading or several.
        let headings = text.lines().take_while(|line| !["Arguments:", "Options:"].contains(line));
        for entry in
            headings.filter(|line| line.ends_with(':')).flat_map(|heading| entries(&text, heading))
        {
            let name = entry.split_whitespace().next().unwrap_or_default().to_owned();
            if name != "help" {
                let path = [path, std::slice::from_ref(&name)].concat();
                command.commands.insert(name, Self::with(program, &path));
            }
        }
        let codes = text.split_once("Exit codes:\n").map(|(_, codes)| codes).unwrap_or_default();
        command.exit_codes = codes
            .split(|letter: char| !letter.is_ascii_digit())
            .filter(|code| !code.is_empty())
            .map(str::to_owned)
            .collect();
        command
    }

    /// What of this release's command the command of today lacks, or does in another way.
    pub fn missing_in(&self, today: &Self, name: &str) -> Vec<String> {
        // The help does not list the old names of renamed commands and flags, so the program is
        // asked.
        let path = |last: &str| -> Vec<String> {
            name.split(' ').skip(1).chain([last]).map(str::to_owned).collect()
        };
        let parses = |last: &str| {
            process::Command::new(binary())
                .args(path(last))
                .arg("-h")
                .output()
                .expect("it runs")
                .status
                .success()
        };
        let mut missing = Vec::new();
        let mut differs = |is: bool, what: String| {
            if is {
                missing.push(format!("{name}: {what}"));
            }
        };
        differs(self.arguments > today.arguments, "takes fewer arguments".into());
        differs(
            !self.exit_codes.iter().all(|code| today.exit_codes.contains(code)),
            "an exit code is gone".into(),
        );
        for (flag, then) in &self.flags {
            let Some(now) = today.flags.get(flag) else {
                let value = if then.takes_value { "=1" } else { "" };
                differs(!parses(&format!("--{flag}{value}")), format!("--{flag} is gone"));
                continue;
            };
            differs(
                then.takes_value != now.takes_value,
                format!("--{flag} takes a value, or none any more"),
            );
            differs(
                then.default != now.default,
                format!("--{flag} has the default {:?}, not {:?}", now.default, then.default),
            );
            differs(now.is_required && !then.is_required, format!("--{flag} is required now"));
            let narrowed = then.values.is_empty()
                || then.values.iter().any(|value| !now.values.contains(value));
            differs(
                !now.values.is_empty() && narrowed,
                format!("--{flag} takes {:?}, not {:?}", now.values, then.values),
            );
        }
        for (flag, _) in today
            .flags
            .iter()
            .filter(|(flag, now)| now.is_required && !self.flags.contains_key(*flag))
        {
            differs(true, format!("--{flag} is new and required"));
        }
        for (sub, then) in &self.commands {
            match today.commands.get(sub) {
                Some(now) => missing.extend(then.missing_in(now, &format!("{name} {sub}"))),
                None if parses(sub) => missing.extend(
                    then.missing_in(&Self::with(&binary(), &path(sub)), &format!("{name} {sub}")),
                ),
                None => missing.push(format!("{name} {sub} is gone")),
            }
        }
        missing
    }

    pub fn to_json(&self) -> Value {
        let flag = |flag: &Flag| {
            json!({
                "value": flag.takes_value,
                "required": flag.is_required,
                "default": flag.default,
                "values": flag.values,
            })
        };
        let flags: BTreeMap<&String, Value> =
            self.flags.iter().map(|(name, one)| (name, flag(one))).collect();
        let commands: BTreeMap<&String, Value> =
            self.commands.iter().map(|(name, one)| (name, one.to_json())).collect();
        json!({
            "arguments": self.arguments,
            "flags": flags,
            "commands": commands,
            "exit_codes": self.exit_codes,
        })
    }

    pub fn read(text: &str) -> Self {
        Self::of_json(&serde_json::from_str(text).expect("JSON"))
    }

    fn of_json(json: &Value) -> Self {
        let texts = |of: &Value| -> Vec<String> {
            of.as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
                .map(str::to_owned)
                .collect()
        };
        let flag = |flag: &Value| Flag {
            takes_value: flag["value"] == true,
            is_required: flag["required"] == true,
            default: flag["default"].as_str().map(str::to_owned),
            values: texts(&flag["values"]),
        };
        let entries = |of: &str| json[of].as_object().expect("an object").iter();
        Self {
            arguments: json["arguments"].as_u64().expect("a number") as usize,
            flags: entries("flags").map(|(name, one)| (name.clone(), flag(one))).collect(),
            commands: entries("commands")
                .map(|(name, one)| (name.clone(), Self::of_json(one)))
                .collect(),
            exit_codes: texts(&json["exit_codes"]),
        }
    }
}

/// The entries for flags. They can stand under several headings.
fn flags(help: &str) -> Vec<String> {
    let headings = help.lines().filter(|line| line.ends_with(':') && !line.starts_with([' ', '-']));
    headings
        .flat_map(|heading| entries(help, heading))
        .filter(|entry| entry.starts_with('-'))
        .collect()
}

/// The entries of a part of the help. An entry can have several lines.
fn entries(help: &str, part: &str) -> Vec<String> {
    let lines =
        help.lines().skip_while(|line| *line != part).skip(1).take_while(|line| !line.is_empty());
    let depth = |line: &str| line.len() - line.trim_start().len();
    // Flags without a short form are indented by four more.
    let begins =
        |line: &str| depth(line) == 2 || depth(line) == 6 && line.trim_start().starts_with("--");
    let mut found: Vec<String> = Vec::new();
    for line in lines {
        match found.last_mut() {
            Some(last) if !begins(line) => *last = format!("{last} {}", line.trim()),
            _ => found.push(line.trim().to_owned()),
        }
    }
    found
}

/// The text after `begin`, up to the closing bracket.
fn listed(entry: &str, begin: &str) -> Option<String> {
    let (_, rest) = entry.split_once(begin)?;
    rest.split_once(']').map(|(listed, _)| listed.to_owned())
}

/// A usage line without its optional parts, and without choices such as
/// `<--key <FILE>|--new <DIR>>`.
fn always_given(usage: &str) -> String {
    let mut rest = usage;
    let mut always = String::new();
    while let Some(at) = rest.find(['[', '<']) {
        let (before, part) = rest.split_at(at);
        always.push_str(before);
        let mut depth = 0;
        let ends = part.find(|letter| {
            depth += i32::from("[<".contains(letter)) - i32::from("]>".contains(letter));
            depth == 0
        });
        rest = &part[ends.map_or(part.len(), |end| end + 1)..];
    }
    always + rest + " "
}
