//! The principals that act, and the names under which records store them.

use lifecycle::id::{AgentPoolId, OrganizationId, RunId, TaskResultId, TeamId, WorkspaceId};

/// Who acts, as their name says. Names of users have no colon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Who<'a> {
    /// A person.
    User(&'a str),
    /// The token of a team: `team:` and its id.
    Team(TeamId),
    /// The token of an organization: `organization:` and its id.
    Organization(OrganizationId),
    /// The token of an agent pool: `agent-pool:` and its id. It lets nobody in, since there are no agents.
    AgentPool(AgentPoolId),
    /// The token of a run: `run:`, and what it is, with colons between.
    Run(ActingRun<'a>),
    /// The token of another system that is asked about a run: `task:`, the id of its answer, and the run.
    Task(TaskResultId, ActingRun<'a>),
}

/// A run that acts, and where it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActingRun<'a> {
    /// Its id.
    pub run: RunId,
    /// Its workspace.
    pub workspace: WorkspaceId,
    /// The organization of that.
    pub organization: OrganizationId,
    /// The name of the workspace.
    pub name: &'a str,
}

impl std::fmt::Display for ActingRun<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}:{}:{}", self.run, self.workspace, self.organization, self.name)
    }
}

impl<'a> ActingRun<'a> {
    fn of(text: &'a str) -> Option<Self> {
        let mut parts = text.splitn(4, ':');
        let mut next = || parts.next();
        let (run, workspace, organization) = (next()?, next()?, next()?);
        Some(Self {
            run: run.parse().ok()?,
            workspace: workspace.parse().ok()?,
            organization: organization.parse().ok()?,
            name: next()?,
        })
    }
}

impl<'a> Who<'a> {
    /// Whose name it is.
    pub fn of(name: &'a str) -> Self {
        let found = match name.split_once(':') {
            Some(("team", id)) => id.parse().ok().map(Self::Team),
            Some(("organization", id)) => id.parse().ok().map(Self::Organization),
            Some(("agent-pool", id)) => id.parse().ok().map(Self::AgentPool),
            Some(("run", run)) => ActingRun::of(run).map(Self::Run),
            Some(("task", task)) => task
                .split_once(':')
                .and_then(|(result, run)| Some(Self::Task(result.parse().ok()?, ActingRun::of(run)?))),
            _ => None,
        };
        found.unwrap_or(Self::User(name))
    }

    /// The name.
    pub fn name(self) -> String {
        match self {
            Self::User(name) => name.to_owned(),
            Self::Team(id) => format!("team:{id}"),
            Self::Organization(id) => format!("organization:{id}"),
            Self::AgentPool(id) => format!("agent-pool:{id}"),
            Self::Run(run) => format!("run:{run}"),
            Self::Task(result, run) => format!("task:{result}:{run}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::directory::team_of_file;

    #[test]
    fn a_name_says_who_it_is() {
        let (run, workspace, organization) =
            (RunId::generate(), WorkspaceId::generate(), OrganizationId::OF_FILE);
        let all = [
            Who::User("ada"),
            Who::User("ada@example.com"),
            Who::Team(team_of_file("ops")),
            Who::Organization(OrganizationId::OF_FILE),
            Who::Run(ActingRun { run, workspace, organization, name: "net" }),
            Who::Task(
                TaskResultId::from_entropy([3; 16]),
                ActingRun { run, workspace, organization, name: "net" },
            ),
        ];
        for who in all {
            assert_eq!(Who::of(&who.name()), who);
        }
        assert_eq!(Who::of("team:nonsense"), Who::User("team:nonsense"));
    }
}
