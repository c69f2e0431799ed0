//! `minidlt`: the command line. Each command is a file in `commands`. This file parses the
//! arguments, runs the command, and reports how it ended. `failure` maps errors to exit codes.

#![forbid(unsafe_code)]
// Everything is printed through `say`.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod aligned_table;
mod application;
mod build_kind;
mod certificate_request;
mod change;
mod check;
mod commands;
mod console;
mod entries;
mod failure;
#[cfg(test)]
#[path = "../clients/rust/base/src/fixture.rs"]
mod fixture;
mod flags;
mod from_archive;
mod health;
mod help;
mod lines;
mod local_ledger;
mod logging;
mod manual;
mod output;
mod progress;
#[cfg(test)]
mod reference;
mod removed;
mod say;
mod service;
mod xdg;

use std::{
    io::{self, IsTerminal as _},
    process::ExitCode,
};

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand, error::ErrorKind};
use minidlt_config::{secrets, token};

use crate::{
    failure::{Failure, Misuse, exit_codes},
    help::FIRST_STEPS,
    manual::Manual,
};

#[global_allocator]
static MEMORY: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Run and use a permissioned ledger between organisations
///
/// Results go to standard output; progress, notes and logs go to standard error. Errors are single
/// lines starting with `minidlt:`, and warnings start with `minidlt: warning:`. Control and
/// bidirectional characters are escaped as in JSON, except when a receipt, proof or non-JSON
/// contract result goes to a file or pipe. Files are written atomically; /dev/stdout is also
/// accepted. If the output is closed early, as by `head`, the exit code is 0.
///
/// To connect through an HTTP CONNECT proxy, set HTTPS_PROXY to `http://HOST:PORT` or
/// `http://USER:PASSWORD@HOST:PORT`. The proxy is bypassed for this machine and for the
/// comma-separated entries in NO_PROXY: hosts, domains, addresses or ranges such as 10.0.0.0/8,
/// each with an optional port, or `*`. The lowercase `https_proxy` and `no_proxy` take precedence.
/// Webhooks and a node's requests to its sign-in provider also use the proxy. A node uses it for
/// another node that it cannot reach directly.
///
/// `minidlt manual DIR` writes man pages and completions for bash, zsh and fish. The Debian package
/// includes them.
#[derive(Debug, Parser)]
#[command(name = "minidlt", version = build_kind::VERSION, propagate_version = true)]
#[command(after_help = format!("{FIRST_STEPS}\n\n{}", exit_codes()))]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    Usual(Box<commands::Command>),
    // It needs the definition of all others.
    Manual(Manual),
}

impl Command {
    fn run(self) -> Result<(), Failure> {
        match self {
            Self::Usual(command) => command.run(),
            Self::Manual(manual) => manual.run(&Arguments::command()),
        }
    }
}

fn main() -> ExitCode {
    // Nearly every command has a key in its memory. Unlike a limit of 0, this also holds if the
    // system pipes core dumps to a program, and it is not passed on to the nodes that `demo`
    // starts.
    if let Err(error) = nix::sys::prctl::set_dumpable(false) {
        say::warn(format_args!("core dumps cannot be turned off: {error}"));
    }
    secrets::allow_prompts(io::stdin().is_terminal() || say::is_terminal());
    let matches = if std::env::args_os().skip(1).eq(["help", "--all"]) {
        help::grouped(Arguments::command()).try_get_matches_from(["minidlt", "--help"])
    } else {
        help::brief(Arguments::command()).try_get_matches()
    };
    let outcome = match matches.and_then(|matches| Arguments::from_arg_matches(&matches)) {
        Ok(arguments) => arguments.command.run(),
        Err(error) => answer(&error),
    };
    token::close_all();
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.tell().into(),
    }
}

/// Help and version come as errors, too. A missing command shows the help, but is wrong usage.
fn answer(error: &clap::Error) -> Result<(), Failure> {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => error.print().map_err(Failure::from),
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            error.print()?;
            Err(Failure::usage(Misuse::NoCommand))
        }
        _ => {
            let command = named_command();
            let misuse = match removed::find(error, command.as_deref()) {
                Some((name, successor)) => Misuse::Removed { name, successor },
                None => Misuse::refused(error, command.as_deref()),
            };
            Err(Failure::usage(misuse))
        }
    }
}

/// The command whose help the message refers to, if a known one was given.
fn named_command() -> Option<String> {
    let name = std::env::args_os().nth(1)?.into_string().ok()?;
    let known = Arguments::command().find_subcommand(&name).is_some();
    known.then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(arguments: &[&str]) -> String {
        let arguments = std::iter::once("minidlt").chain(arguments.iter().copied());
        let error = Arguments::try_parse_from(arguments).expect_err("it must be refused");
        answer(&error).expect_err("it must fail").to_string()
    }

    #[test]
    fn command_line_definition_is_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn help_lists_each_command_once_with_its_description() {
        let help = help::grouped(Arguments::command()).render_help().to_string();
        for command in
            Arguments::command().get_subcommands().filter(|command| !command.is_hide_set())
        {
            let name = format!("  {} ", command.get_name());
            let about = command.get_about().unwrap().to_string();
            let lines: Vec<&str> = help.lines().filter(|line| line.starts_with(&name)).collect();
            assert!(
                matches!(lines[..], [line] if line.ends_with(&about) && line.len() <= 80),
                "{name}: {help}"
            );
        }
    }

    #[test]
    fn brief_help_fits_a_screen_and_leads_to_the_rest() {
        let help = help::brief(Arguments::command()).render_long_help().to_string();
        assert!(help.lines().count() <= 40 && help.lines().all(|line| line.len() <= 80), "{help}");
        assert!(help.contains("minidlt app new") && help.contains("minidlt help --all"), "{help}");

        for name in commands::EVERYDAY.iter().flat_map(|(_, names)| *names) {
            assert!(help.contains(&format!("\n  {} ", name.to_lowercase())), "{name}: {help}");
        }
    }

    #[test]
    fn each_flag_of_submit_has_a_heading() {
        for flag in Arguments::command().find_subcommand("submit").unwrap().get_arguments() {
            assert!(flag.is_positional() || flag.get_help_heading().is_some(), "{}", flag.get_id());
        }
    }

    #[test]
    fn generated_reference_of_commands_is_up_to_date() {
        expect_test::expect_file!["../docs/reference/commands.md"]
            .assert_eq(&reference::page(Arguments::command()));
    }

    #[test]
    fn private_key_is_never_repeated() {
        let key = "-----BEGIN PRIVATE KEY-----\nMIGEAgEAMBAGByqGSM49\n-----END PRIVATE KEY-----\n";
        for said in [
            said(&["node", "rotate-key", "node0@Org01", "--key", key]),
            said(&["init", "--nodes", key, "--dir", "d"]),
        ] {
            assert!(!said.contains("MIGE") && said.contains("give the path of its file"), "{said}");
        }
        let start = Arguments::try_parse_from(["minidlt", "start", "--", key]).unwrap();
        let said = start.command.run().unwrap_err().to_string();
        assert!(!said.contains("MIGE") && said.contains("give the path of its file"), "{said}");
    }

    #[test]
    fn usage_error_names_flag_and_value_in_one_line() {
        assert!(
            said(&["init", "--nodes", "x", "--dir", "d"])
                .starts_with("invalid value 'x' for '--nodes <N>'")
        );
        assert!(said(&["blocks", "--as", "u", "--limit", "0"]).contains("'0' for '--limit <N>'"));
        assert!(said(&["bench", "--duration", "25h"]).contains("'25h' for '--duration <TIME>'"));
        assert!(
            said(&["compare", "--as", "u", "foo", "https://h:1"]).contains("invalid value 'foo'")
        );
        assert!(said(&["verify"]).contains("<PATH>"));
        let said = said(&["submit", "--no-wiat", "--as", "u", "f"]);
        assert!(
            said.contains("'--no-wiat'") && said.contains("'--no-wait'") && !said.contains('\n'),
            "{said}"
        );
    }

    #[test]
    fn manual_and_completions_have_each_command() {
        let directory = tempfile::tempdir().unwrap();
        manual::write(directory.path(), &Arguments::command()).unwrap();
        let page = |name: &str| std::fs::read_to_string(directory.path().join(name)).unwrap();
        assert!(
            page("minidlt.1").contains("minidlt\\-start(1)"),
            "the program's names its commands'"
        );
        assert!(page("minidlt-start.1").contains("\\-\\-vote\\-from"));
        assert!(page("minidlt-node-rotate-key.1").contains("\\-\\-former\\-key\\-for"));
        assert!(
            !directory.path().join("minidlt-manual.1").exists(),
            "nobody needs it who has this page"
        );

        let typed = "COMP_WORDS=(minidlt node ro) COMP_CWORD=2; _minidlt minidlt ro node; echo \
                     \"${COMPREPLY[*]}\"";
        let mut bash = std::process::Command::new("bash");
        bash.args(["--norc", "-c", &format!("source minidlt.bash; {typed}")])
            .current_dir(directory.path());
        let completed = bash.output().unwrap();
        assert_eq!(String::from_utf8_lossy(&completed.stdout), "rotate-key\n", "{completed:?}");
        assert!(page("_minidlt").starts_with("#compdef minidlt"));
        assert!(page("minidlt.fish").contains("rotate-key"));
    }
}
