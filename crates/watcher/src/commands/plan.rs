//! `signalbox plan`: plans an open pull request again. It never approves an untrusted one.

use engine::Refusal;
use engine::repositories::Error;
use lifecycle::access::Action;
use lifecycle::id::WorkspaceId;
use watcher_rules::PlanRequest;
use watcher_rules::commands::{Answer, Refused, Verdict};

use super::Order;
use crate::comments::shown;
use crate::plan_requests::{Asked, planned_run};

impl Order<'_> {
    pub(super) async fn plan(&self, names: &[String]) -> Result<Answer, Error> {
        let chosen = match self.workspaces_to_plan(names) {
            Ok(chosen) => chosen,
            Err(refusal) => return Ok(Answer::Refused(refusal)),
        };
        let mut refusals = Vec::new();
        for (id, _) in &chosen {
            refusals.push(self.request(*id).await?);
        }
        Box::pin(self.of.reconcile(false)).await?;
        let (record, pages) = (self.of.one(self.comment.number).await?, self.of.pages());
        let verdicts = chosen.into_iter().zip(refusals).map(|((id, name), refusal)| {
            let verdict =
                refusal.unwrap_or_else(|| match planned_run(record.as_ref(), id, self.comment.number) {
                    Ok(run) => Verdict::Planned(pages.of(id, name, Some(run))),
                    Err(_) => Verdict::SeePage(pages.of(id, name, None)),
                });
            (name.to_owned(), verdict)
        });
        Ok(Answer::Plans(verdicts.collect()))
    }

    /// The named workspaces, which need not be affected, or else the affected ones.
    fn workspaces_to_plan<'a>(&'a self, names: &'a [String]) -> Result<Vec<(WorkspaceId, &'a str)>, Refused> {
        match &self.record.closed {
            Some(closed) if closed.merged_as.is_some() => return Err(Refused::Merged),
            Some(_) => return Err(Refused::Declined),
            None => {}
        }
        let listed = shown(self.of.repository, self.record).0;
        let mut chosen = Vec::from_iter(listed.iter().map(|(id, entry)| (**id, entry.workspace.as_str())));
        if !names.is_empty() {
            let find = |name: &'a String| {
                let is_deleted = |id| self.of.repository.retired.contains_key(id);
                let all = self.of.repository.planning_workspaces();
                let mut all = all.filter(|(watch, _)| {
                    !is_deleted(&watch.workspace) || self.record.roots.has_root(&watch.name)
                });
                let found = all.find(|(watch, config)| config.comment.is_on() && watch.name == *name);
                found.map(|(watch, _)| (watch.workspace, name.as_str())).ok_or_else(|| {
                    Refused::UnknownWorkspace(
                        name.clone(),
                        chosen.iter().map(|(_, name)| (*name).to_owned()).collect(),
                    )
                })
            };
            chosen = names.iter().map(find).collect::<Result<_, _>>()?;
        }
        chosen.sort_by_key(|(_, name)| *name);
        chosen.dedup();
        if chosen.is_empty() {
            let obstacle = watcher_rules::comment::obstacle(self.record);
            return Err(Refused::NoWorkspace(
                obstacle.unwrap_or_else(|| self.record.lack_of_effect().to_owned()),
            ));
        }
        Ok(chosen)
    }

    /// Records the request for a plan, or returns why not.
    async fn request(&self, id: WorkspaceId) -> Result<Option<Verdict>, Error> {
        let Some((watch, config)) =
            self.of.repository.planning_workspace(id).filter(|(_, config)| config.takes_commands)
        else {
            return Ok(Some(Verdict::TakesNoCommands));
        };
        match self.watcher.engine.workspace_for(self.caller(), id, Action::QueueRun).await {
            Ok(_) => {}
            Err(Refusal::Failed(error)) => return Err(error.into()),
            Err(_) => return Ok(Some(Verdict::NotPermitted)),
        }
        let asked = Asked { by: self.user, commit: None, request: PlanRequest::default() };
        if let Some(why) = self.of.objection_to_plan(self.record, watch, config, asked) {
            return Ok(Some(Verdict::NotPlanned(why)));
        }
        let event = self.audit_event(
            "/api/signalbox/v1/workspaces/{workspace}/vcs/plan",
            "{workspace}",
            &id.to_string(),
        );
        store::audited(event, Box::pin(self.of.request_plan(self.record, id, asked))).await.0?;
        Ok(None)
    }
}
