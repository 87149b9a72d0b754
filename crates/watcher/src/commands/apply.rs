//! `signalbox apply`: confirms the plans that followed the merge, as the web UI's button would.

use engine::{Refusal, ReviewStatus, Selected};
use lifecycle::access::Action;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::readiness::Readiness;
use store::{Run, Workspace};
use vcs_types::StatusState;
use watcher_rules::commands::{Answer, Cover, Refused, Verdict};
use watcher_rules::comment::result_after_merge;
use watcher_rules::{Entry, PostedComment, Progress};

use super::Order;
use crate::comments::shown;

/// How often a plan is checked again, because another approval or the daemon has changed its record meanwhile.
const ATTEMPTS: usize = 3;

/// A run as it is now.
struct Current {
    entry: Entry,
    run: Run,
    workspace: Workspace,
    readiness: Readiness,
}

impl Order<'_> {
    pub(super) async fn apply(&self, token: Option<&str>, names: &[String]) -> Result<Answer, store::Error> {
        let (number, written_at) = (self.comment.number, self.comment.created_at);
        let listed = shown(self.of.repository, self.record).1;
        let is_listed = |name: &str| listed.iter().any(|(_, entry)| entry.workspace == name);
        let refusal = match &self.record.closed {
            None => Some(Refused::NotMerged),
            Some(closed) if closed.merged_as.is_none() => Some(Refused::Declined),
            Some(closed) if closed.merged_at.is_some_and(|at| written_at.as_second() < at.as_second()) => {
                Some(Refused::NotMerged)
            }
            _ if listed.is_empty() => Some(Refused::NothingWaits),
            _ => names.iter().find(|name| !is_listed(name)).map(|name| {
                Refused::UnknownWorkspace(
                    name.clone(),
                    listed.iter().map(|(_, entry)| entry.workspace.clone()).collect(),
                )
            }),
        };
        if let Some(refusal) = refusal {
            return Ok(Answer::Refused(refusal));
        }
        let comment: Option<PostedComment> =
            self.of.context.store().tracked_named(&self.of.repository.key, &number.to_string()).await?;
        let offers = comment.map(|comment| comment.offers).unwrap_or_default();
        let cover = match token {
            Some(token) => Cover::Shown(offers.with_token(token)),
            None => Cover::Review { offers: &offers, number, written_at },
        };
        let mut verdicts = Vec::new();
        for (id, entry) in &listed {
            let is_named = names.contains(&entry.workspace);
            if is_named || names.is_empty() && entry.outcome().state != StatusState::Success {
                let verdict = self.confirm(**id, entry, cover, is_named, &is_listed).await?;
                verdicts.push((entry.workspace.clone(), verdict));
            }
        }
        verdicts.sort_by(|one, other| one.0.cmp(&other.0));
        Ok(if verdicts.is_empty() {
            Answer::Refused(Refused::NothingWaits)
        } else {
            Answer::Applies(verdicts)
        })
    }

    async fn confirm(
        &self,
        id: WorkspaceId,
        listed: &Entry,
        cover: Cover<'_>,
        is_named: bool,
        is_listed: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<Verdict, store::Error> {
        if !self.of.repository.takes_commands_for(id) {
            return Ok(Verdict::TakesNoCommands);
        }
        let result = |entry: &Entry| result_after_merge(entry, true, is_listed);
        for _ in 0..ATTEMPTS {
            let Some(Current { entry, run, workspace, readiness }) = self.current(listed).await? else {
                break;
            };
            if let Err(why) = cover.check(&entry, is_named) {
                return Ok(Verdict::Uncovered(why, result(&entry)));
            }
            if !self.watcher.engine.access(self.caller(), &workspace).allows(Action::Apply) {
                return Ok(Verdict::NotPermitted);
            }
            if readiness.needs_approval() && !readiness.awaits(self.user) {
                let is_among = |names: &[String]| names.iter().any(|name| name == self.user);
                return Ok(Verdict::NotCounted {
                    has_approved: readiness.approvals.iter().any(|tally| is_among(&tally.approved)),
                    is_author: readiness.unmet().any(|tally| is_among(&tally.authors)),
                    result: result(&entry),
                });
            }
            match self.confirm_selected(run.id, &ReviewStatus::of(&run, &readiness).token, is_named).await {
                Ok(()) => {
                    let now = self.current(listed).await?;
                    let is_frozen = now
                        .as_ref()
                        .is_some_and(|now| now.readiness.is_confirmed && now.readiness.is_frozen());
                    let after = now.map_or(entry, |now| now.entry);
                    let verdict = match (readiness.needs_approval(), is_frozen) {
                        (true, _) => Verdict::Approved,
                        (false, true) => Verdict::Recorded,
                        (false, false) => Verdict::Confirmed,
                    };
                    return Ok(verdict(result(&after)));
                }
                Err(Refusal::Failed(error)) => return Err(error),
                Err(why) => {
                    tracing::info!(run = %run.id, user = self.user, %why, "a comment's confirmation was refused")
                }
            }
        }
        Ok(Verdict::SeePage(self.of.pages().of(id, &listed.workspace, listed.progress.run())))
    }

    async fn confirm_selected(&self, run: RunId, token: &str, is_explicit: bool) -> Result<(), Refusal> {
        let event = self.audit_event("/api/v2/runs/{run}/actions/apply", "{run}", &run.to_string());
        let note = format!("By comment on pull request #{}", self.comment.number);
        let confirmation = self.watcher.engine.confirm_selected(
            self.caller(),
            Selected { run, token, applies: None, is_explicit },
            Some(note),
        );
        store::audited(event, Box::pin(confirmation)).await.0.map(drop)
    }

    /// `None` if the run has been deleted, or could not be queued.
    async fn current(&self, listed: &Entry) -> Result<Option<Current>, store::Error> {
        let (store, mut entry) = (self.of.context.store(), listed.clone());
        let Progress::Started(followed) = &mut entry.progress else { return Ok(None) };
        let Some(run) = store.runs_with(&[followed.run]).await?.remove(&followed.run) else {
            return Ok(None);
        };
        let workspace = store.workspace(run.workspace).await?;
        let readiness = self
            .watcher
            .engine
            .readiness(self.caller(), &[(&run, &workspace)])
            .await?
            .pop()
            .unwrap_or_default();
        followed.update(Some(&run), Some(&readiness));
        Ok(Some(Current { entry, run, workspace, readiness }))
    }
}
