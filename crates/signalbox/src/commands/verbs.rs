//! Suggests equivalents for subcommands that users know from Terraform and other tools.

use std::ffi::OsString;

use clap::Command;
use clap::error::{ContextKind, ContextValue};

/// Adds a suggested command to an unknown-subcommand error.
pub(crate) fn with_suggestion(
    mut error: clap::Error,
    command: impl FnOnce() -> Command,
    arguments: &[OsString],
) -> clap::Error {
    let Some(ContextValue::String(verb)) = error.get(ContextKind::InvalidSubcommand) else { return error };
    let words: Vec<_> = arguments.iter().skip(1).map(|word| word.to_string_lossy()).collect();
    let mut words = words.iter().map(AsRef::as_ref).filter(|word: &&str| !word.starts_with('-'));
    let group = group_of(verb, &command(), &mut words);
    let command =
        equivalent_of(&group, verb).map(|instead| format!("use `{}`", with_name(instead, words.next())));
    if let Some(hint) = command.or_else(|| advice_on(&group, verb).map(str::to_owned)) {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![hint.into()]));
        error.remove(ContextKind::SuggestedSubcommand);
    }
    error
}

/// Consumes `words` up to `verb`, and returns the parent subcommand, which is empty at the top level.
fn group_of<'w>(verb: &str, command: &Command, words: &mut impl Iterator<Item = &'w str>) -> String {
    let (mut at, mut group) = (command, "");
    for word in words.take_while(|word| *word != verb) {
        // Skip option values.
        if let Some(found) = at.find_subcommand(word) {
            (at, group) = (found, found.get_name());
        }
    }
    group.to_owned()
}

/// Substitutes the user's argument for `WORKSPACE` or `RUN`.
fn with_name(instead: &str, typed: Option<&str>) -> String {
    match typed {
        Some(name) if instead.contains("WORKSPACE") => instead.replacen("WORKSPACE", name, 1),
        Some(name) => instead.replacen("RUN", name, 1),
        None => instead.to_owned(),
    }
}

/// Returns the equivalent of an unknown subcommand.
fn equivalent_of(group: &str, verb: &str) -> Option<&'static str> {
    Some(match (group, verb) {
        ("run", "plan") => "signalbox run start WORKSPACE --plan-only --follow",
        ("", "apply") | ("run", "new" | "create" | "queue" | "trigger") => {
            "signalbox run start WORKSPACE --follow"
        }
        ("" | "run", "destroy") => "signalbox run start WORKSPACE --destroy --follow",
        ("" | "run", "refresh") => "signalbox run start WORKSPACE --refresh-only --follow",
        ("" | "run", "taint" | "replace") => "signalbox run start WORKSPACE --replace ADDRESS --follow",
        ("", "start" | "queue" | "trigger") => "signalbox run start WORKSPACE",
        ("", "approve" | "confirm" | "accept") | ("run", "apply" | "approve" | "accept") => {
            "signalbox run confirm RUN"
        }
        ("", "discard" | "reject" | "decline") | ("run", "reject" | "decline") => "signalbox run discard RUN",
        ("", "cancel" | "stop" | "abort" | "kill") | ("run", "stop" | "abort" | "kill") => {
            "signalbox run cancel RUN"
        }
        ("", "override") => "signalbox run override RUN CODE --reason TEXT",
        ("" | "run", "log" | "logs" | "watch" | "follow" | "tail" | "attach") => "signalbox logs -f RUN",
        ("", "runs" | "list" | "ls" | "status" | "ps") | ("workspace", "runs") => "signalbox run list",
        ("", "show" | "get" | "describe") | ("run", "get" | "describe" | "view" | "status" | "info") => {
            "signalbox run show RUN"
        }
        ("", "workspaces" | "ws" | "env") => "signalbox workspace list",
        ("workspace", "get" | "describe" | "view" | "status" | "info" | "select") => {
            "signalbox workspace show WORKSPACE"
        }
        ("workspace", "add") => "signalbox workspace create WORKSPACE",
        ("workspace", "remove" | "rm") => "signalbox workspace delete WORKSPACE",
        ("", "retry" | "rerun") | ("run", "rerun" | "restart") => "signalbox run retry RUN",
        ("", "lock") => "signalbox workspace lock WORKSPACE",
        ("", "unlock" | "force-unlock") | ("workspace", "force-unlock") => {
            "signalbox workspace unlock WORKSPACE"
        }
        ("", "outputs") | ("run" | "workspace" | "state", "output" | "outputs") => {
            "signalbox output WORKSPACE"
        }
        ("", "pull") | ("state", "get") => "signalbox state pull WORKSPACE",
        ("", "push") | ("state", "upload" | "import") => "signalbox state push WORKSPACE FILE",
        ("", "untaint") => "signalbox state untaint WORKSPACE ADDRESS",
        ("", "undo" | "rollback" | "revert") | ("change", "rollback" | "revert") => {
            "signalbox change undo CHANGE"
        }
        ("run", "rollback" | "revert") => "signalbox run undo RUN",
        ("", "server" | "daemon" | "agent" | "up") => "signalbox serve",
        ("", "validate" | "check") | ("config", "validate" | "test" | "lint") => "signalbox config check",
        ("config", "init" | "new" | "create") => "signalbox init",
        ("token", "create" | "add" | "generate") => "signalbox token new USER",
        ("token", "delete" | "remove" | "rm") => "signalbox token revoke ID",
        ("user", "add" | "create" | "new") => "signalbox token new USER",
        ("user", "remove" | "delete" | "rm" | "disable" | "block" | "revoke") => {
            "signalbox user suspend USER"
        }
        ("user", "enable" | "unsuspend" | "unblock" | "restore") => "signalbox user resume USER",
        _ => return None,
    })
}

/// Returns advice on an unknown subcommand that has no equivalent.
fn advice_on(group: &str, verb: &str) -> Option<&'static str> {
    Some(match (group, verb) {
        ("state", "replace-provider") => {
            "use terraform for that. If the configuration has its own backend, use it as it is; only if Signalbox stores \
             the state, add a `cloud` block that names this daemon"
        }
        ("", "import") => "write an `import` block into the configuration: the next run imports it",
        ("", "fmt" | "console" | "graph" | "get-modules" | "providers" | "test" | "modules") => {
            "use terraform for that, in your own checkout"
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::commands::args::Cli;

    fn hint(line: &str) -> String {
        let arguments: Vec<_> =
            std::iter::once("signalbox").chain(line.split(' ')).map(OsString::from).collect();
        let error = Cli::command().try_get_matches_from(&arguments).unwrap_err();
        let words = with_suggestion(error, Cli::command, &arguments).to_string();
        words.lines().find_map(|line| line.trim().strip_prefix("tip: ")).unwrap_or_default().to_owned()
    }

    #[test]
    fn terraform_subcommands_get_suggestions() {
        for (typed, meant) in [
            ("run plan net", "use `signalbox run start net --plan-only --follow`"),
            ("apply", "use `signalbox run start WORKSPACE --follow`"),
            ("--json apply -auto-approve net", "use `signalbox run start net --follow`"),
            ("run apply run-1", "use `signalbox run confirm run-1`"),
            ("run logs net", "use `signalbox logs -f net`"),
            ("workspaces", "use `signalbox workspace list`"),
            ("workspace add net", "use `signalbox workspace create net`"),
            ("state get net", "use `signalbox state pull net`"),
            ("validate", "use `signalbox config check`"),
        ] {
            assert_eq!(hint(typed), meant, "{typed}");
        }
        assert!(hint("state replace-provider").contains("its own backend, use it as it is"));
        // Clap handles typos.
        assert!(hint("workspce list").contains("'workspace'"), "{}", hint("workspce list"));
    }

    #[test]
    fn suggested_commands_parse() {
        let groups = ["", "change", "run", "workspace", "state", "config", "token", "user"];
        let verbs = include_str!("verbs.rs")
            .split('"')
            .filter(|word| word.chars().all(|char| char.is_ascii_lowercase() || char == '-'));
        let mut told = std::collections::BTreeSet::new();
        for verb in verbs {
            told.extend(groups.iter().filter_map(|group| equivalent_of(group, verb)));
        }
        assert!(told.len() > 15);
        for instead in told {
            let typed = instead.replace("RUN", "run-1").replace("USER", "ada");
            let parsed = Cli::command().try_get_matches_from(typed.split(' '));
            assert!(parsed.is_ok(), "{instead}: {:?}", parsed.err().map(|error| error.to_string()));
        }
    }
}
