//! The addresses in the web UI that statuses and comments link to.

use engine::repositories::Repository;
use lifecycle::id::{ChangeId, OrganizationId, RunId, WorkspaceId};
use watcher_rules::comment::Installation;

use crate::pull_requests::PullRequests;

pub(crate) struct Pages<'a> {
    /// The start of the organization's pages.
    organization: String,
    repository: &'a Repository,
}

impl<'a> PullRequests<'a> {
    pub(crate) fn pages(&self) -> Pages<'a> {
        let of_file = self.context.authorizer().organization_name(OrganizationId::CONFIG_FILE).to_owned();
        let organization = self.link.tenant.as_ref().map_or(&of_file, |tenant| &tenant.organization);
        Pages {
            organization: format!("{}/app/{organization}", self.context.address()),
            repository: self.repository,
        }
    }
}

impl Pages<'_> {
    pub(crate) fn installation(&self) -> Installation<'_> {
        Installation(&self.organization)
    }

    /// The page of a run, or else of its workspace. `name` serves for a workspace that is no longer watched.
    pub(crate) fn of(&self, id: WorkspaceId, name: &str, run: Option<RunId>) -> String {
        let name = self.repository.watches.get(&id).map_or(name, |watch| &watch.name);
        let workspace = format!("{}/workspaces/{name}", self.organization);
        run.map_or(workspace.clone(), |run| format!("{workspace}/runs/{run}"))
    }

    /// The page of a change, or else the list of workspaces.
    pub(crate) fn review(&self, change: Option<ChangeId>) -> String {
        let page = change.map_or("workspaces".to_owned(), |change| format!("changes/{change}"));
        format!("{}/{page}", self.organization)
    }
}
