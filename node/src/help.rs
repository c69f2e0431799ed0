//! The program's own help, with the commands in groups. Clap can only group flags.

use clap::Command;

use crate::commands::GROUPS;

/// Each heading with its commands.
pub fn groups(program: &Command) -> impl Iterator<Item = (&'static str, Vec<&Command>)> {
    GROUPS.iter().map(|(heading, variants)| {
        let is_listed =
            |name: String| variants.iter().any(|variant| variant.eq_ignore_ascii_case(&name));
        (
            *heading,
            program
                .get_subcommands()
                .filter(|command| is_listed(command.get_name().replace('-', "")))
                .collect(),
        )
    })
}

/// Lists the commands by group, and moves the long description below them.
pub fn grouped(program: Command) -> Command {
    let text =
        |text: Option<&clap::builder::StyledStr>| text.map(ToString::to_string).unwrap_or_default();
    let header = *program.get_styles().get_header();
    let literal = *program.get_styles().get_literal();
    let width =
        program.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or_default();
    let about = text(program.get_about());
    let mut template = format!("{about}\n\n{{usage-heading}} {{usage}}\n");
    for (heading, commands) in groups(&program) {
        template += &format!("\n{header}{heading}:{header:#}\n");
        for command in commands {
            template += &format!(
                "  {literal}{:width$}{literal:#}  {}\n",
                command.get_name(),
                text(command.get_about())
            );
        }
    }
    template += &format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    let details =
        text(program.get_after_help()) + text(program.get_long_about()).trim_start_matches(&about);
    program.help_template(template).after_long_help(details)
}
