//! Principals and their stored names.

use lifecycle::id::{AgentPoolId, OrganizationId, RunId, TaskResultId, TeamId, WorkspaceId};

/// An authenticated principal. Its stored name has a `kind:` prefix, except for users, whose names contain no colon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Who<'a> {
    /// A user.
    User(&'a str),
    /// A team token, stored as `team:<id>`.
    Team(TeamId),
    /// An organization token, stored as `organization:<id>`.
    Organization(OrganizationId),
    /// An agent pool token, stored as `agent-pool:<id>`. It authenticates only agent requests.
    AgentPool(AgentPoolId),
    /// A run token, stored as `run:` followed by the colon-separated fields of [`ActingRun`].
    Run(ActingRun<'a>),
    /// A run task token, stored as `task:<task result ID>:` followed by the run.
    Task(TaskResultId, ActingRun<'a>),
}

/// The run that a run or task token is scoped to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActingRun<'a> {
    /// The run's ID.
    pub run: RunId,
    /// The run's workspace.
    pub workspace: WorkspaceId,
    /// The workspace's organization.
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
    /// Parses a stored name. Any unrecognized name is a user's.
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

    /// Returns the principal's stored name.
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
    fn principal_names_round_trip() {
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
