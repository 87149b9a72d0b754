//! The commands that users write in comments on pull requests (docs/guides/comment-commands.md).

const NAME: &str = "signalbox";
/// How Signalbox's own comments begin. They quote commands.
pub const OWN_COMMENT: &str = "<!-- signalbox:";
/// Commands of the CLI and of other tools, which get an answer. After any other word, a line is a sentence about Signalbox.
const ELSEWHERE: [&str; 16] = [
    "approve",
    "cancel",
    "change",
    "confirm",
    "destroy",
    "discard",
    "import",
    "override",
    "replan",
    "retry",
    "run",
    "state",
    "undo",
    "unlock",
    "vcs",
    "workspace",
];
const VERBS: [&str; 2] = ["plan", "apply"];
/// Phones turn two hyphens into a dash.
const SHOWN: [&str; 3] = ["--shown", "—shown", "–shown"];

/// What a comment asks for. Without names, a command covers the pull request's workspaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Command {
    /// Plan the pull request again.
    Plan {
        /// The named workspaces.
        workspaces: Vec<String>,
    },
    /// Confirm or approve the plans that followed the merge.
    Apply {
        /// The token with which Signalbox's comment listed the plans.
        shown: Option<String>,
        /// The named workspaces.
        workspaces: Vec<String>,
    },
    /// List the commands.
    Help,
}

/// Why a comment that addresses Signalbox is not a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mistake {
    /// No command has this name.
    UnknownCommand(String),
    /// The command has no such option. Ignoring it could cover more plans than the user meant.
    UnknownOption(String),
    /// `--shown` has no value, or is repeated.
    Token,
    /// The comment has more than the command, which may restrict it.
    MoreText,
    /// A later line is a command. Its author may only be telling someone what to type.
    NotFirst,
}

impl Command {
    /// Reads a comment, which acts only if a command is all of its visible text. `None` if it does not address Signalbox.
    pub fn read(comment: &str) -> Option<Result<Self, Mistake>> {
        if comment.starts_with(OWN_COMMENT) {
            return None;
        }
        // A copied command can keep its fence.
        let is_fence =
            |line: &str| line.strip_prefix("```").is_some_and(|rest| rest.chars().all(char::is_alphanumeric));
        let visible = without_markers(comment);
        let lines = Vec::from_iter(
            visible.split(['\n', '\r']).map(str::trim).filter(|line| !line.is_empty() && !is_fence(line)),
        );
        let (first, later) = lines.split_first()?;
        let is_command = |line: &&str| {
            line.trim_matches('`').starts_with(NAME)
                && matches!(Self::of_line(line), Some(Ok(Self::Plan { .. } | Self::Apply { .. })))
        };
        match Self::of_line(first) {
            Some(Ok(_)) if !later.is_empty() => Some(Err(Mistake::MoreText)),
            None if starts_like_command(first) => Some(Err(Mistake::MoreText)),
            None if later.iter().any(is_command) => Some(Err(Mistake::NotFirst)),
            read => read,
        }
    }

    fn of_line(line: &str) -> Option<Result<Self, Mistake>> {
        // A copied command can keep its bullet and its backticks.
        let line = line.strip_prefix("* ").or(line.strip_prefix("- ")).unwrap_or(line).trim_matches('`');
        let mut words =
            line.split(|char: char| char.is_whitespace() || char == ',').filter(|word| !word.is_empty());
        let name = words.next()?.trim_start_matches(['/', '@']);
        if !name.eq_ignore_ascii_case(NAME) {
            return None;
        }
        let verb = words.next().unwrap_or("help");
        Some(match verb.trim_end_matches(['.', '!']).to_lowercase().as_str() {
            "help" | "--help" | "-h" => Ok(Self::Help),
            "plan" => names(words).map(|workspaces| Self::Plan { workspaces }),
            "apply" => apply(words),
            other
                if ELSEWHERE.contains(&other)
                    || text::nearest(other, VERBS).is_some()
                    || starts_like_command(line) =>
            {
                Err(Mistake::UnknownCommand(verb.to_owned()))
            }
            _ => return None,
        })
    }
}

/// Removes the HTML comments that integrations append. In code, or without an end, a reader sees them.
fn without_markers(comment: &str) -> String {
    let mut visible = String::new();
    let mut rest = comment;
    while let Some((before, marker)) = rest.split_once("<!--") {
        visible += before;
        let is_in_code = visible.matches('`').count() % 2 == 1;
        match marker.split_once("-->").filter(|_| !is_in_code) {
            Some((_, after)) => rest = after,
            None => return visible + "<!--" + marker,
        }
    }
    visible + rest
}

/// Whether a line begins with a command's words, in any formatting but a quote's.
fn starts_like_command(line: &str) -> bool {
    let letters = |text: &str| text.trim_start_matches(|char: char| !char.is_alphabetic()).to_lowercase();
    let after_name = letters(line).strip_prefix(NAME).map(letters);
    !line.starts_with('>') && after_name.is_some_and(|rest| VERBS.iter().any(|verb| rest.starts_with(verb)))
}

fn apply<'a>(mut words: impl Iterator<Item = &'a str>) -> Result<Command, Mistake> {
    let (mut shown, mut others) = (None, Vec::new());
    while let Some(word) = words.next() {
        let (option, value) =
            word.split_once('=').map_or((word, None), |(option, value)| (option, Some(value)));
        if !SHOWN.contains(&option) {
            others.push(word);
        } else if shown.replace(value.or_else(|| words.next()).ok_or(Mistake::Token)?).is_some() {
            return Err(Mistake::Token);
        }
    }
    Ok(Command::Apply { shown: shown.map(str::to_owned), workspaces: names(others.into_iter())? })
}

fn names<'a>(words: impl Iterator<Item = &'a str>) -> Result<Vec<String>, Mistake> {
    let name = |word: &str| match word.starts_with(['-', '—', '–']) {
        true => Err(Mistake::UnknownOption(word.to_owned())),
        false => Ok(word.trim_matches('`').to_owned()),
    };
    words.map(name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn apply(shown: Option<&str>, names: &[&str]) -> Option<Result<Command, Mistake>> {
        let workspaces = names.iter().map(|name| (*name).to_owned()).collect();
        Some(Ok(Command::Apply { shown: shown.map(str::to_owned), workspaces }))
    }

    #[test]
    fn commands_survive_phones_mail_and_copying() {
        for comment in [
            "signalbox apply",
            "Signalbox Apply.",
            "\r\n  signalbox\u{a0}apply \r\n\r\n",
            "`signalbox apply`\n",
            "/signalbox apply",
            "* `signalbox apply`",
            "```sh\nsignalbox apply\n```",
            "@signalbox apply",
            "signalbox apply <!-- sent by a tracker -->",
            "signalbox apply\n\n<!-- sent by\na tracker -->",
        ] {
            assert_eq!(Command::read(comment), apply(None, &[]), "{comment:?}");
        }
        for comment in [
            "signalbox apply --shown 1f a b",
            "signalbox apply a, `b` --shown=1f",
            "signalbox apply —shown 1f a,b",
        ] {
            assert_eq!(Command::read(comment), apply(Some("1f"), &["a", "b"]), "{comment:?}");
        }
    }

    #[test]
    fn command_with_any_other_visible_text_is_refused() {
        for comment in [
            "signalbox apply\n\nExcept prod, please",
            "signalbox apply\nThanks!",
            "signalbox apply\ronly staging",
            "```\nsignalbox apply\n```\nonly after QA",
            "```\nsignalbox apply\n# only after QA\n```",
            "- signalbox apply\n- then check the dashboards",
            "1. signalbox apply\n2. check the dashboards",
            "- [ ] signalbox apply",
            "~~signalbox apply~~",
            "signalbox: apply",
            "signalbox apply <!-- hidden -->\n\nnot prod",
            "signalbox plan\n\n> a quote",
        ] {
            assert_eq!(Command::read(comment), Some(Err(Mistake::MoreText)), "{comment:?}");
        }
        // A reader sees these markers. As names, they match no workspace.
        for comment in ["```\nsignalbox apply <!-- not prod -->\n```", "signalbox apply <!-- not prod"] {
            assert_ne!(Command::read(comment), apply(None, &[]), "{comment:?}");
        }
    }

    #[test]
    fn talk_about_commands_is_none() {
        for comment in [
            "",
            "> signalbox apply",
            "signalbox is slow today",
            "signalbox's plan isn't \"done",
            "<!-- signalbox:1f -->\nsignalbox apply",
            "atlantis apply",
        ] {
            assert_eq!(Command::read(comment), None, "{comment:?}");
        }
    }

    #[test]
    fn nothing_that_was_typed_is_dropped() {
        for (comment, mistake) in [
            ("signalbox aply", Mistake::UnknownCommand("aply".to_owned())),
            ("signalbox apply-all", Mistake::UnknownCommand("apply-all".to_owned())),
            ("signalbox unlock", Mistake::UnknownCommand("unlock".to_owned())),
            ("signalbox apply -p db", Mistake::UnknownOption("-p".to_owned())),
            ("signalbox plan -- -target=a.b", Mistake::UnknownOption("--".to_owned())),
            ("signalbox plan --shown 1f", Mistake::UnknownOption("--shown".to_owned())),
            ("signalbox apply --shown", Mistake::Token),
            ("signalbox apply --shown 1f --shown 2e", Mistake::Token),
            ("signalbox apply a\nsignalbox apply b", Mistake::MoreText),
            ("signalbox apply\nstaging", Mistake::MoreText),
            ("LGTM\n\nsignalbox apply", Mistake::NotFirst),
            ("Signalbox aply", Mistake::UnknownCommand("aply".to_owned())),
        ] {
            assert_eq!(Command::read(comment), Some(Err(mistake)), "{comment:?}");
        }
    }
}
