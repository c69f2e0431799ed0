//! The program's own help, with the commands in groups. Clap can only group flags.

use clap::{Command, builder::StyledStr};

use crate::commands::{EVERYDAY, GROUPS, Groups};

pub const FIRST_STEPS: &str = "\
First steps:
  minidlt demo --detach                  Start a local network with sample data
  minidlt use minidlt-demo/users/trader  Choose your user
  minidlt submit FILE                    Submit a spreadsheet, CSV or JSON file
  minidlt app new DIR                    Begin an application of your own
  minidlt demo stop                      Stop the network";

const MORE: &str = "\
`minidlt help COMMAND` explains a command. `minidlt help --all` lists the other
commands, the exit codes and the conventions.";

/// Each heading with its commands.
#[cfg(test)]
pub fn groups(program: &Command) -> impl Iterator<Item = (&'static str, Vec<&Command>)> {
    listed(program, GROUPS)
}

fn listed(
    program: &Command,
    groups: Groups,
) -> impl Iterator<Item = (&'static str, Vec<&Command>)> {
    let find = |variant: &&str| {
        let mut all = program.get_subcommands();
        all.find(|command| variant.eq_ignore_ascii_case(&command.get_name().replace('-', "")))
    };
    groups
        .iter()
        .map(move |(heading, variants)| (*heading, variants.iter().filter_map(find).collect()))
}

/// Lists the everyday commands.
pub fn brief(program: Command) -> Command {
    let template = format!("{}\n{FIRST_STEPS}\n\n{MORE}\n", list(&program, EVERYDAY));
    program.help_template(template)
}

/// Lists all commands, and moves the long description below them.
pub fn grouped(program: Command) -> Command {
    let header = *program.get_styles().get_header();
    let template = format!(
        "{}\n{header}Options:{header:#}\n{{options}}{{after-help}}",
        list(&program, GROUPS)
    );

    let about = text(program.get_about());
    let details =
        text(program.get_after_help()) + text(program.get_long_about()).trim_start_matches(&about);
    program.help_template(template).after_long_help(details)
}

fn list(program: &Command, groups: Groups) -> String {
    let header = *program.get_styles().get_header();
    let literal = *program.get_styles().get_literal();
    let groups: Vec<_> = listed(program, groups).collect();
    let names = groups.iter().flat_map(|(_, commands)| commands).map(|command| command.get_name());
    let width = names.map(str::len).max().unwrap_or_default();

    let mut list = format!("{}\n\n{{usage-heading}} {{usage}}\n", text(program.get_about()));
    for (heading, commands) in groups {
        list += &format!("\n{header}{heading}:{header:#}\n");
        for command in commands {
            let name = command.get_name();
            let about = text(command.get_about());
            list += &format!("  {literal}{name:width$}{literal:#}  {about}\n");
        }
    }
    list
}

fn text(text: Option<&StyledStr>) -> String {
    text.map(ToString::to_string).unwrap_or_default()
}
