//! Principals and their stored names.

use lifecycle::id::{AgentPoolId, OrganizationId, RunId, TaskResultId, TeamId, WorkspaceId};

use crate::bots::Bot;

/// An authenticated principal. Its stored name has a `kind:` prefix, except for users, whose names contain no colon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Principal<'a> {
    /// A user.
    User(&'a str),
    /// A bot's token, stored as `bot:<scope>:<maker>`.
    Bot(Bot<'a>),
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

impl<'a> Principal<'a> {
    /// The daemon, when it queues a run for a push, a schedule or a trigger.
    pub const DAEMON: Self = Self::User(lifecycle::access::DAEMON);

    /// Parses a stored name. Any unrecognized name is a user's.
    pub fn parse(name: &'a str) -> Self {
        let found = match name.split_once(':') {
            Some(("bot", bot)) => bot.split_once(':').map(|(scope, maker)| Self::Bot(Bot { scope, maker })),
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
        self.to_string()
    }
}

impl std::fmt::Display for Principal<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::User(name) => f.write_str(name),
            Self::Bot(Bot { scope, maker }) => write!(f, "{}{scope}:{maker}", store::Token::BOT),
            Self::Team(id) => write!(f, "team:{id}"),
            Self::Organization(id) => write!(f, "organization:{id}"),
            Self::AgentPool(id) => write!(f, "agent-pool:{id}"),
            Self::Run(run) => write!(f, "run:{run}"),
            Self::Task(result, run) => write!(f, "task:{result}:{run}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config_team_id;

    #[test]
    fn principal_names_round_trip() {
        let (run, workspace, organization) =
            (RunId::generate(), WorkspaceId::generate(), OrganizationId::CONFIG_FILE);
        let all = [
            Principal::User("ada"),
            Principal::User("ada@example.com"),
            Principal::Bot(Bot { scope: "prj-1,ws-2", maker: "ada@example.com" }),
            Principal::Team(config_team_id("ops")),
            Principal::Organization(OrganizationId::CONFIG_FILE),
            Principal::Run(ActingRun { run, workspace, organization, name: "net" }),
            Principal::Task(
                TaskResultId::from_entropy([3; 16]),
                ActingRun { run, workspace, organization, name: "net" },
            ),
        ];
        for principal in all {
            assert_eq!(Principal::parse(&principal.name()), principal);
        }
        assert_eq!(Principal::parse("team:nonsense"), Principal::User("team:nonsense"));
    }
}
