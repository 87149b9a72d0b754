//! Words the reply to a command. It can be public, so it has no text of the engine's errors.

use std::fmt::Write as _;

use forge_client::Comment;
use jiff::{SignedDuration, Timestamp};
use vcs_types::command::Mistake;

use super::cover::Uncovered;
use crate::markdown::{code, names};

/// An older command is refused: after an outage, its author may no longer want it.
pub(super) const MAX_AGE: SignedDuration = SignedDuration::from_mins(15);
/// The most different results in one reply.
const MAX_RESULTS: usize = 20;
const HELP: &str = "\
- `signalbox plan [WORKSPACE...]` plans an open pull request again.
- `signalbox apply [WORKSPACE...]` confirms or approves its plans after the merge.";

/// What has come of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The list of commands.
    Help,
    /// The command was not tried in any workspace.
    Refused(Refused),
    /// The daemon stopped, or its database failed, while the command was carried out.
    Interrupted,
    /// The result of `signalbox plan` in each workspace.
    Plans(Vec<(String, Verdict)>),
    /// The result of `signalbox apply` in each workspace.
    Applies(Vec<(String, Verdict)>),
}

/// Why a command was not tried.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refused {
    /// It cannot be read.
    Mistake(Mistake),
    /// Its author's account does not belong to exactly one user.
    Unlinked,
    /// It cannot be read, and its author is not linked either. It gets no reply.
    Chatter,
    /// The forge does not let Signalbox look up the linked accounts.
    NoAccounts,
    /// An app wrote it.
    ByProxy,
    /// It was edited.
    Edited,
    /// The forge does not say whether it was edited, or did not in time.
    Unchecked,
    /// The forge will not say so before this time, when the command has expired.
    RateLimited(Timestamp),
    /// It was read too late.
    TooOld,
    /// The pull request has no record.
    Untracked,
    /// It asks to apply an open pull request, or did so before the merge.
    NotMerged,
    /// The pull request was closed without a merge.
    Declined,
    /// It asks to plan a merged pull request.
    Merged,
    /// It names a workspace that it cannot cover. With those that it can.
    UnknownWorkspace(String, Vec<String>),
    /// It names no workspace, and none is affected.
    NoWorkspace(String),
    /// No run of the merge is unfinished or has failed.
    NothingWaits,
}

/// What a command did in one workspace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// A plan was queued, with this page.
    Planned(String),
    /// The plan was confirmed, and has this result now.
    Confirmed(String),
    /// The confirmation was recorded, and the apply waits. This result says both.
    Recorded(String),
    /// An approval was recorded, and the plan has this result now.
    Approved(String),
    /// The command does not cover the run, which has this result.
    Uncovered(Uncovered, String),
    /// The user's confirmation would not count, and the plan has this result.
    NotCounted {
        /// Whether that is because the user has approved it before.
        has_approved: bool,
        /// Whether that is because the user is an author.
        is_author: bool,
        /// What the plan waits for.
        result: String,
    },
    /// The user lacks the permission.
    NotPermitted,
    /// The workspace takes no commands.
    TakesNoCommands,
    /// The pull request cannot be planned, for this reason, which may be published.
    NotPlanned(String),
    /// The engine refused, and the run's or the workspace's page has the reason.
    SeePage(String),
}

pub(super) fn heading(comment: &Comment) -> String {
    let line = comment.body.lines().map(|line| line.trim().trim_matches('`')).find(|line| !line.is_empty());
    format!("> {} by {}", code(line.unwrap_or_default()), code(&comment.login))
}

impl Answer {
    /// Like [`Self::render`], with links to Signalbox's comment.
    pub fn render_linking(&self, comment_url: &str) -> String {
        self.render_naming(&format!("[Signalbox's comment]({comment_url})"))
    }

    /// The reply as Markdown. No line starts with a user's text, which GitLab could read as a quick action.
    pub fn render(&self) -> String {
        self.render_naming("Signalbox's comment above")
    }

    /// `comment` is the text that stands for Signalbox's own comment.
    fn render_naming(&self, comment: &str) -> String {
        match self {
            Self::Help => format!("Write one of these as the first line of a comment:\n\n{HELP}"),
            Self::Refused(why) => format!("**Nothing was done.** {}", why.sentence(comment)),
            Self::Interrupted => "**Signalbox was interrupted**, and may have done only a part of this. Check its comment above, \
                                  and repeat the command if something still waits."
                .to_owned(),
            Self::Plans(all) => results(all, "Nothing was planned", "Planning", comment),
            Self::Applies(all) => {
                let has = |is_meant: fn(&Verdict) -> bool| all.iter().any(|(_, verdict)| is_meant(verdict));
                let verb = match (has(|one| matches!(one, Verdict::Confirmed(_) | Verdict::Recorded(_))), has(|one| matches!(one, Verdict::Approved(_)))) {
                    (true, true) => "Confirmed or approved",
                    (false, true) => "Approved",
                    _ => "Confirmed",
                };
                results(all, "Nothing was confirmed", verb, comment)
            }
        }
    }
}

fn results(all: &[(String, Verdict)], nothing: &str, verb: &str, comment: &str) -> String {
    let mut text = match all.iter().filter(|(_, verdict)| verdict.is_success()).count() {
        0 => format!("**{nothing}.**\n\n"),
        done if done == all.len() => format!("**{verb} {}.**\n\n", text::count(done, "workspace")),
        done => format!("**{verb} {done} of {} workspaces.**\n\n", all.len()),
    };
    let mut groups: Vec<(bool, String, Vec<&str>)> = Vec::new();
    for (name, verdict) in all {
        let sentence = verdict.sentence(comment);
        match groups.iter_mut().find(|(_, other, _)| *other == sentence) {
            Some((.., workspaces)) => workspaces.push(name),
            None => groups.push((verdict.is_success(), sentence, vec![name])),
        }
    }
    // What was left undone must not be cut off.
    let is_long = groups.len() > MAX_RESULTS;
    groups.sort_by_key(|(is_success, ..)| *is_success == is_long);
    for (is_success, sentence, workspaces) in groups.iter().take(MAX_RESULTS) {
        let symbol = if *is_success { "✅" } else { "➖" };
        let _ = writeln!(text, "- {symbol} {}: {sentence}", names(workspaces.iter().copied()));
    }
    if is_long {
        let _ = writeln!(text, "\n{comment} has the other workspaces.");
    } else if all.iter().any(|(_, verdict)| matches!(verdict, Verdict::Uncovered(Uncovered::NotWaiting, _))) {
        let _ = writeln!(text, "\nA command is not kept for later plans. {comment} shows the next step.");
    }
    text
}

impl Verdict {
    const fn is_success(&self) -> bool {
        matches!(self, Self::Planned(_) | Self::Confirmed(_) | Self::Recorded(_) | Self::Approved(_))
    }

    fn sentence(&self, comment: &str) -> String {
        let copy = format!("Read {comment}, and copy the command from there.");
        match self {
            Self::Planned(url) => format!("[the plan]({url}) is queued."),
            Self::Recorded(result) => text::sentence(result),
            Self::Confirmed(result) => format!("confirmed. {}", text::sentence(result)),
            Self::Approved(result) => format!("approved. {}", text::sentence(result)),
            Self::Uncovered(Uncovered::NotWaiting, result) => {
                format!("no plan waits for you. {}", text::sentence(result))
            }
            Self::Uncovered(Uncovered::Later, _) => {
                format!("the plan had not been shown here when you wrote this. {copy}")
            }
            Self::Uncovered(Uncovered::NotAsReviewed, result) => {
                format!(
                    "the plan needs a token, because it is not known to be the one that was reviewed here. {} {copy}",
                    text::sentence(result)
                )
            }
            Self::Uncovered(Uncovered::Warning, result) => {
                format!("the plan needs a token, because it has a warning. {} {copy}", text::sentence(result))
            }
            Self::Uncovered(Uncovered::NotListed, _) => {
                format!("the plan was not listed with this token. {copy}")
            }
            Self::Uncovered(Uncovered::NewWarning, _) => format!("the plan has a new warning. {copy}"),
            Self::Uncovered(Uncovered::NotNamed, _) => {
                format!(
                    "the plan is destructive or has a warning, so the command must name the workspace. {copy}"
                )
            }
            Self::NotCounted { has_approved, is_author, result } => {
                let why = match (has_approved, is_author) {
                    (true, _) => "you have approved it already",
                    (false, true) => "you cannot approve your own change",
                    (false, false) => "you are not one of its approvers",
                };
                format!("{why}. {}", text::sentence(result))
            }
            Self::NotPermitted => {
                "you lack the permission, or are suspended. Ask an owner of Signalbox.".to_owned()
            }
            Self::TakesNoCommands => {
                "commands are off. Use the web UI, or set `apply = \"after_merge\"` in `pull_requests`."
                    .to_owned()
            }
            Self::NotPlanned(why) => format!("{why}."),
            Self::SeePage(url) => {
                format!("Signalbox refused. Try it [in the web UI]({url}), which gives the reason.")
            }
        }
    }
}

impl Refused {
    fn sentence(&self, comment: &str) -> String {
        match self {
            Self::Mistake(mistake) => {
                let problem = match mistake {
                    Mistake::UnknownCommand(word) => format!("{} is not a command here.", code(word)),
                    Mistake::UnknownOption(word) => format!("There is no option {}; name workspaces without one.", code(word)),
                    Mistake::Token => "`--shown` needs one token.".to_owned(),
                    Mistake::MoreText => "A command counts only if it is the whole comment, because other text may restrict it.".to_owned(),
                    Mistake::NotFirst => "A command counts only if it is the whole comment.".to_owned(),
                };
                format!("{problem} Write a new comment:\n\n{HELP}")
            }
            Self::NoAccounts => "Signalbox's token may not look up accounts, so it cannot tell who you are. An operator can see the \
                                 error with `signalbox doctor`. Until then, your commands in this pull request get no further reply."
                .to_owned(),
            Self::Unlinked | Self::Chatter => "This account is not linked to a Signalbox user. An operator can add it to `vcs_accounts` in your \
                               `user` block. Until then, your commands in this pull request get no further reply."
                .to_owned(),
            Self::ByProxy => "An app wrote this comment in your name. Write the command yourself.".to_owned(),
            Self::Edited => "The comment was edited. Other people can edit your comments, so write the command in a new one.".to_owned(),
            Self::Unchecked => "The forge returned an error when Signalbox checked this comment for edits. Comment again, or use the web UI. \
                                If this repeats, an operator can find the error in the daemon's log."
                .to_owned(),
            Self::RateLimited(until) => format!(
                "The forge's rate limit is exhausted until {}, so Signalbox cannot check this comment for edits. Comment again after that, \
                 or use the web UI.",
                text::time::exact(*until)
            ),
            Self::TooOld => format!(
                "A command is valid for {} minutes, and Signalbox did not read this one in time. If you still want it, comment again. \
                 If this repeats, an operator must add comments to the webhook's events, or shorten `poll_interval`.",
                MAX_AGE.as_mins()
            ),
            Self::Untracked => "Signalbox could not read this pull request. Try again, or use the web UI.".to_owned(),
            Self::NotMerged => "Signalbox applies only merged code. Merge the pull request; Signalbox then plans the merge, and its \
                                comment above shows what waits and which command to type."
                .to_owned(),
            Self::Declined => "The pull request was closed without a merge.".to_owned(),
            Self::Merged => format!("The pull request is merged. {comment} shows its runs, and the next step."),
            Self::UnknownWorkspace(name, known) if known.is_empty() => {
                format!("{} is not a workspace of this pull request.", code(name))
            }
            Self::UnknownWorkspace(name, known) => format!(
                "{} is not a workspace of this pull request, which has {}.",
                code(name),
                names(known.iter().map(String::as_str))
            ),
            Self::NoWorkspace(why) => text::sentence(why),
            Self::NothingWaits => format!("No plan of this pull request is waiting. When one is, {comment} shows the command."),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn applies(verdicts: &[Verdict]) -> String {
        Answer::Applies(
            verdicts.iter().enumerate().map(|(index, one)| (format!("w{index}"), one.clone())).collect(),
        )
        .render()
    }

    #[test]
    fn reply_counts_only_what_was_done() {
        let (confirmed, approved) =
            (Verdict::Confirmed("Applying".to_owned()), Verdict::Approved("Waiting".to_owned()));
        assert!(applies(&[Verdict::NotPermitted]).starts_with("**Nothing was confirmed.**"));
        assert!(applies(&[approved]).starts_with("**Approved 1 workspace.**"));
        let mixed = applies(&[confirmed.clone(), Verdict::NotPermitted, confirmed]);
        assert!(mixed.starts_with("**Confirmed 2 of 3 workspaces.**\n\n- ✅ `w0` and `w2`: confirmed. Applying.\n- ➖ `w1`: you lack"), "{mixed}");
    }

    #[test]
    fn wide_reply_keeps_what_was_left_undone() {
        let all = (0..3000).map(|index| Verdict::Planned(format!("https://signalbox.example/{index}")));
        let text = applies(&Vec::from_iter(all.chain([Verdict::NotPermitted])));
        assert!(text.len() < 5000 && text.contains("`w3000`: you lack"), "{text}");
    }

    #[test]
    fn echoed_text_stays_code() {
        let text =
            Answer::Refused(Refused::UnknownWorkspace("`@all\n/merge".to_owned(), Vec::new())).render();
        assert!(text.contains("`` `@all\\n/merge ``") && !text.contains('\n'), "{text}");
    }
}
