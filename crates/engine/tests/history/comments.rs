//! Users' commands in comments. The audit log says which runs a comment has confirmed, and the oracle checks that it was entitled to.

use std::collections::BTreeSet;
use std::time::Duration;

use lifecycle::id::RunId;

use crate::oracle::facts::{Verdict, require};
use crate::oracle::ledger::Confirmation;
use crate::oracle::seen::SeenRun;
use crate::process::now;
use crate::settings::Feature;
use crate::simulation::controls::Person;
use crate::simulation::forge::{Outage, PullRequest, Remark};
use crate::simulation::outside::Outside;
use crate::world::World;

/// What a person writes on the newest merged pull request, or for `Plan`, on the newest open one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wording {
    /// `signalbox apply`.
    Bare,
    /// The same, with the name of every listed workspace.
    Named,
    /// The last command that Signalbox's comment suggests.
    Copied,
    /// The first command with a token that the comment has ever suggested.
    Stale,
    /// The copied command, without its names.
    Unnamed,
    Plan,
}

#[derive(Debug, Clone, Copy)]
pub enum Comment {
    Write(Person, Wording),
    /// Someone else edits a harmless comment of this person into a command.
    Forge(Person, Wording),
    /// The newest comment is edited into a command, whether or not it has been read.
    Edit(Wording),
}

impl World {
    pub fn comment(&mut self, comment: Comment) -> Option<()> {
        let (Comment::Write(_, wording) | Comment::Forge(_, wording) | Comment::Edit(wording)) = comment;
        let is_meant =
            |pull: &&PullRequest| if wording == Wording::Plan { pull.is_open } else { pull.merged.is_some() };
        let pull = self.outside.lock().forge.pull_requests.iter().rfind(is_meant)?.clone();
        let command = command(&pull, wording)?;
        let covered = if wording == Wording::Plan { BTreeSet::new() } else { self.covered(&pull, &command) };
        let warned = covered.iter().filter(|_| self.is_up()).filter_map(|run| self.find_run(*run));
        let warned = Vec::from_iter(warned.filter(|run| self.was_warned(run)).map(|run| run.id));
        let shown = covered.iter().filter(|_| command.contains("--shown"));
        // The forge shows Signalbox's comment even while the daemon is down.
        let shown = Vec::from_iter(shown.copied().filter(|run| !self.is_up() || self.shows_warning(*run)));
        let outside = &mut *self.outside.lock();
        let remarks = &mut outside.forge.remarks;
        match comment {
            Comment::Edit(_) => {
                let (id, last) = remarks.iter_mut().enumerate().rfind(|(_, one)| one.by.is_some())?;
                (last.body, last.edited_at) = (format!("{command} <!-- {id} -->"), Some(now()));
            }
            Comment::Write(by, _) | Comment::Forge(by, _) => {
                let is_forged = matches!(comment, Comment::Forge(..));
                let may_apply = matches!(by, Person::Ada | Person::Bob) && !is_forged;
                remarks.push(Remark {
                    body: format!("{command} <!-- {} -->", remarks.len()),
                    by: Some(by),
                    edited_at: is_forged.then(now),
                    covered: if may_apply { covered } else { BTreeSet::new() },
                    ..Remark::reply(pull.number, String::new())
                });
                // The apply may begin before the oracle reads the audit log.
                shown.into_iter().filter(|_| may_apply).for_each(|run| self.oracle.accept_taints(run));
                warned
                    .into_iter()
                    .filter(|_| may_apply)
                    .for_each(|run| outside.ledger.write_off_unknown_objects(run));
            }
        }
        self.oracle.count("commands in comments");
        if outside.forge.outage != Some(Outage::LostWebhooks) {
            self.notify();
        }
        Some(())
    }

    /// The waiting plans that the author of this command has been shown, and has named if they are destructive.
    fn covered(&self, pull: &PullRequest, command: &str) -> BTreeSet<RunId> {
        let outside = &*self.outside.lock();
        let words = Vec::from_iter(command.split(' ').skip(2));
        let (token, names) = match words.as_slice() {
            ["--shown", token, names @ ..] => (Some(*token), names),
            names => (None, names),
        };
        let versions = || pull.versions.iter().filter(|text| token.is_none_or(|token| text.contains(token)));
        let is_covered = |run: &&SeenRun| {
            let Some(plan) = outside.plans.get(&run.id) else { return false };
            let row = |text: &String| {
                text.lines().find(|line| line.contains(&run.id.to_string())).map(str::to_owned)
            };
            let is_named = versions()
                .filter_map(row)
                .any(|row| names.iter().any(|name| row.contains(&format!("`{name}`"))));
            let was_listed = versions().filter_map(row).any(|row| row.contains("⏳ Waiting for"));
            let was_shown = match token {
                Some(_) => was_listed,
                None => was_listed && self.was_reviewed(outside, pull, run),
            };
            let is_destructive = plan.changes().values().any(Option::is_none);
            was_shown && (is_named || !is_destructive && (names.is_empty() || token.is_none()))
        };
        self.oracle
            .unfinished()
            .filter(|run| run.state.waits_for_person())
            .filter(is_covered)
            .map(|run| run.id)
            .collect()
    }

    fn was_reviewed(&self, outside: &Outside, pull: &PullRequest, run: &SeenRun) -> bool {
        let changes = |run: &SeenRun| outside.plans.get(&run.id).map(|plan| plan.changes());
        let is_review = |other: &SeenRun| {
            other.is_plan_only && other.pinned.is_some_and(|head| pull.heads.contains(&head))
        };
        self.oracle.seen_in(run.workspace).any(|other| is_review(other) && changes(other) == changes(run))
    }

    /// Checks what comments have done since the last step, and enters their confirmations in the ledger.
    pub fn read_commands(&mut self) -> Verdict {
        if self.outside.lock().forge.remarks.is_empty() {
            return Ok(());
        }
        let entries =
            self.call_engine(async |engine| engine.store().audit_log(None, None, 1000).await.unwrap());
        for store::AuditEntry { cursor, event } in entries {
            let Some(id) = event.facts.get("forge-comment").and_then(serde_json::Value::as_u64) else {
                continue;
            };
            let outside = &mut *self.outside.lock();
            let remark = &mut outside.forge.remarks[Remark::index(id)];
            match remark.effects.insert(event.target.clone(), cursor.at) {
                Some(at) => {
                    require(at == cursor.at, "a command was carried out twice")?;
                    continue;
                }
                None => self.oracle.trace.push(format!("  {}: {}", remark.body, event.target)),
            }
            let by = remark
                .by
                .filter(|by| by.name() == event.actor && *by != Person::Eve)
                .ok_or("a command acted for another user")?;
            require(remark.edited_at.is_none(), "an edited command was carried out")?;
            let Some(run) = event.target.split('/').find_map(|part| part.parse::<RunId>().ok()) else {
                self.oracle.count("plans by comment");
                continue;
            };
            require(
                remark.covered.contains(&run),
                &format!("a comment confirmed {run}, which its author was not shown"),
            )?;
            self.oracle.count("confirmations by comment");
            let written_at = remark.at;
            let was_ignored = self.oracle.ignores(outside, run, by);
            let confirmations = &mut outside.ledger.run(run).confirmations;
            confirmations.retain(|one| one.by != by);
            confirmations.push(Confirmation { by, at: written_at, was_ignored });
        }
        Ok(())
    }

    /// Checks, once all faults have ended, that each command has one reply, and that the reply is true.
    pub fn check_replies(&self) -> Verdict {
        let forge = &self.outside.lock().forge;
        for (id, remark) in forge.remarks.iter().enumerate().filter(|(_, one)| one.by.is_some()) {
            let is_reply = |one: &&Remark| one.by.is_none() && one.body.contains(&format!("<!-- {id} -->"));
            let replies = Vec::from_iter(forge.remarks.iter().filter(is_reply).map(|one| one.body.as_str()));
            let says =
                |words: &[&str]| replies.iter().any(|text| words.iter().any(|word| text.contains(word)));
            // An outage of more than a day, or a restore, can hide a command. Unlinked accounts get one reply in all.
            let may_be_silent = matches!(remark.by, Some(Person::Owner | Person::Cyd))
                || forge.was_restored
                || !remark.was_listed && now() > remark.at + Duration::from_hours(24);
            require(
                replies.len() == 1 || replies.is_empty() && may_be_silent,
                &format!("a command has these replies: {replies:?}"),
            )?;
            let has_effect = !remark.effects.is_empty();
            require(
                !says(&["**Confirmed", "**Approved", "**Planning"]) || has_effect,
                "a reply reports success for nothing",
            )?;
            require(
                !says(&["**Nothing was confirmed", "**Nothing was done"])
                    || !has_effect
                    || forge.was_restored,
                "a reply hides an effect",
            )?;
        }
        Ok(())
    }

    pub fn takes_commands(&self) -> bool {
        self.has(Feature::Commands) && !self.has(Feature::NoConnection)
    }
}

fn command(pull: &PullRequest, wording: Wording) -> Option<String> {
    let suggested = |text: &String| {
        Vec::from_iter(text.lines().filter(|line| line.starts_with("signalbox apply")).map(str::to_owned))
    };
    let current = pull.comments.first();
    match wording {
        Wording::Plan => Some("signalbox plan".to_owned()),
        Wording::Bare => Some("signalbox apply".to_owned()),
        Wording::Named => {
            let rows =
                current?.split_once("After the merge")?.1.lines().filter(|line| line.starts_with("| [`"));
            Some(
                rows.filter_map(|row| row.split('`').nth(1))
                    .fold("signalbox apply".to_owned(), |text, name| format!("{text} {name}")),
            )
        }
        Wording::Copied => suggested(current?).pop(),
        Wording::Unnamed => suggested(current?)
            .pop()
            .filter(|text| text.contains("--shown"))
            .map(|text| Vec::from_iter(text.split(' ').take(4)).join(" ")),
        Wording::Stale => pull.versions.iter().flat_map(suggested).find(|text| text.contains("--shown")),
    }
}
