//! Recognizes Terraform's commands in a `run` step.

use super::arguments::{PLAN_FILE, program};
use super::shell::UNKNOWN;
use crate::paths::is_among;

const PROGRAMS: &str = "terraform tofu terragrunt";
/// Subcommands that a hook must not run.
const STATEFUL: &str = "init plan apply destroy import state taint untaint refresh workspace unlock";

/// A command such as `NAME=VALUE terraform plan ARGUMENTS`.
pub(super) struct Call<'w> {
    pub(super) assignments: &'w [String],
    pub(super) program: &'w str,
    pub(super) subcommand: &'w str,
    pub(super) arguments: &'w [String],
}

impl<'w> Call<'w> {
    pub(super) fn parse(words: &'w [String]) -> Option<Self> {
        let is_fallback = words.first()? == "||";
        let words = &words[usize::from(is_fallback)..];
        let (assignments, words) = words.split_at(words.iter().position(|word| !word.contains('='))?);
        let (name, words) = words.split_first()?;
        let start = words.iter().position(|word| !is_among(word, "run -- --non-interactive --no-color"))?;
        let (subcommand, arguments) = words[start..].split_first()?;
        let is_known = match subcommand.as_str() {
            "workspace" => is_among(arguments.first()?, "select new"),
            name => is_among(name, "init plan apply") && !is_fallback,
        };
        let program = program(name);
        (is_known && is_among(program, PROGRAMS)).then_some(Self {
            assignments,
            program,
            subcommand,
            arguments,
        })
    }
}

/// Whether a script may run a stateful Terraform command. Conservatively includes substitutions and `sh -c`.
pub(super) fn manages_state(script: &str, commands: &[Vec<String>]) -> bool {
    let mentions = |text: &str| {
        let tokens = text.split(|c: char| c.is_whitespace() || "()`\"';$".contains(c));
        let mut rest = tokens.skip_while(|token| !is_among(program(token), PROGRAMS));
        rest.next().is_some_and(|name| program(name) == "terragrunt")
            || rest.any(|token| is_among(token.trim_start_matches("force-"), STATEFUL))
    };
    commands.iter().any(|words| !is_message(words) && mentions(&words.join(" ")))
        || (script.contains("$(") || script.contains('`')) && mentions(script)
}

/// Whether a command that is not a [`Call`] runs Terraform, or changes what the calls around it do.
pub(super) fn hides_calls(words: &[String]) -> bool {
    let is_control = is_among(&words[0], "if for while until case cd pushd source . eval function { ||");
    is_control
        || words[0].contains(['(', '='])
        || !is_part_of_a_run(words) && manages_state("", &[words.to_vec()])
}

/// Whether a command next to a plan only prints, validates, or deletes an old plan.
pub(super) fn is_part_of_a_run(words: &[String]) -> bool {
    match (program(&words[0]), &words[1..]) {
        ("rm", files) => files.iter().all(|word| word.starts_with('-') || word.ends_with("plan")),
        (name, [subcommand, ..]) if is_among(name, PROGRAMS) => is_among(subcommand, "show validate version"),
        _ => is_message(words),
    }
}

fn is_message(words: &[String]) -> bool {
    words[0] == "echo" && !words.iter().any(|word| word.starts_with('>') || word.contains(UNKNOWN))
}

/// Whether a command is redundant in a Signalbox run.
pub(super) fn is_redundant(words: &[String]) -> bool {
    let Some((name, arguments)) = words.split_first() else { return true };
    let is_cache = |word: &str| is_among(word.trim_end_matches('/'), ".terraform .terragrunt-cache");
    match (program(name), arguments) {
        ("set", _) => true,
        ("rm", _) => arguments.iter().all(|word| word.starts_with('-') || is_cache(word)),
        (name, [subcommand, .., last]) if is_among(name, PROGRAMS) && subcommand == "show" => {
            last.strip_prefix('>') == Some(PLAN_FILE)
        }
        (name, [subcommand, ..]) => name == "terragrunt" && subcommand == "validate",
        _ => false,
    }
}

/// Replaces `if [ -f FILE ]; then …; else …; fi` with the branch that applies, if that is the whole script.
pub(super) fn taken_branch(
    commands: &[Vec<String>],
    exists: impl Fn(&str) -> bool,
) -> Option<Vec<Vec<String>>> {
    let [condition, body @ .., end] = commands else { return None };
    let ["if", "[", "-f", file, "]"] = condition.iter().map(String::as_str).collect::<Vec<_>>()[..] else {
        return None;
    };
    let is_nested = body.iter().flatten().any(|word| is_among(word, "if elif"));
    if end[0] != "fi" || is_nested || file.contains(UNKNOWN) {
        return None;
    }
    let (then, otherwise) =
        body.split_at(body.iter().position(|words| words[0] == "else").unwrap_or(body.len()));
    let mut taken = if exists(file) { then } else { otherwise }.to_vec();
    taken.first_mut()?.remove(0);
    taken.retain(|words| !words.is_empty());
    Some(taken)
}
