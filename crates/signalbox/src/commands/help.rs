//! Groups the commands of the top-level help by task.

use clap::Command;

/// The headings of the help and of the CLI reference. The everyday commands come first. A build without the daemon
/// lacks some.
pub(super) const GROUPS: [(&str, &[&str]); 7] = [
    (
        "Everyday commands",
        &["status", "plan", "run", "change", "logs", "workspace", "state", "output", "search", "open"],
    ),
    ("Setup commands", &["demo", "init", "serve", "login", "whoami", "logout", "login-config", "import"]),
    ("Automation and policy commands", &["freeze", "drift", "vcs", "sentinel", "module"]),
    ("Settings commands", &["variable", "variable-set", "notification", "team-access"]),
    (
        "Operator commands",
        &["config", "doctor", "user", "token", "identity", "audit", "terraform", "agent", "agent-pool"],
    ),
    ("Storage commands", &["backup", "restore", "encryption", "storage"]),
    ("Other commands", &["api", "completions", "man", "version"]),
];

/// Replaces the flat list of commands in the help.
pub(crate) fn grouped(command: Command) -> Command {
    let (heading, literal) = (*command.get_styles().get_header(), *command.get_styles().get_literal());
    let width = command.get_subcommands().map(|one| one.get_name().len()).max().unwrap_or(0);
    let mut template = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    for (title, names) in GROUPS {
        let row = |one: &Command| {
            let about = one.get_about().map(ToString::to_string).unwrap_or_default();
            format!("  {literal}{:width$}{literal:#}  {about}\n", one.get_name())
        };
        let rows: String = names.iter().filter_map(|name| command.find_subcommand(name)).map(row).collect();
        template.extend((!rows.is_empty()).then(|| format!("\n{heading}{title}:{heading:#}\n{rows}")));
    }
    command.help_template(
        template + &format!("\n{heading}Global options:{heading:#}\n{{options}}{{after-help}}"),
    )
}

#[cfg(all(test, daemon))]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn every_command_is_in_one_group() {
        let cli = crate::commands::args::Cli::command();
        let mut defined =
            Vec::from_iter(cli.get_subcommands().filter(|one| !one.is_hide_set()).map(Command::get_name));
        let mut grouped = GROUPS.map(|(_, names)| names).concat();

        defined.sort_unstable();
        grouped.sort_unstable();

        assert_eq!(grouped, defined);
    }
}
