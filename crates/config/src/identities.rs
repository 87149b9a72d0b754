//! Users, teams and agent pools, and the index that authenticates requests.

use std::collections::HashMap;
use std::path::PathBuf;
use std::time::Duration;

use indexmap::IndexMap;

use crate::sensitive::Sensitive;
use crate::source::DefinedAt;
use crate::values::TokenDigest;

/// The name of the team whose members may do everything.
pub const OWNERS: &str = "owners";

/// A `user` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UserConfig {
    /// Unique.
    pub name: String,
    /// The digests of the tokens that authenticate this user; none for somebody who signs in with an account alone. No two users
    /// share one.
    pub tokens: Vec<TokenDigest>,
    /// The address to which invitations go, in lower case. No two users share one.
    pub email: Option<String>,
    /// The block's header.
    pub defined_at: DefinedAt,
}

/// A `team` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TeamConfig {
    /// Unique; [`OWNERS`] may do everything.
    pub name: String,
    /// Names of users that are defined.
    pub members: Vec<String>,
    /// Users who sign in with one of these groups are members too.
    pub oidc_groups: Vec<String>,
    /// The block's header.
    pub defined_at: DefinedAt,
}

/// An `agent_pool` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentPoolConfig {
    /// Unique.
    pub name: String,
    /// The digests of the tokens that authenticate its agents. No user or other pool has them. A Kubernetes pool has none, and
    /// any other pool at least one.
    pub tokens: Vec<TokenDigest>,
    /// Set if each stage runs as a Kubernetes Job.
    pub kubernetes: Option<KubernetesConfig>,
}

/// The `kubernetes` block of an agent pool.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KubernetesConfig {
    /// Names and patterns of the pod's environment variables that runs receive.
    pub pass_env: Vec<String>,
    /// Where the Jobs are created.
    pub namespace: String,
    /// The content of the pod template file, which may hold secrets.
    pub pod_template: Sensitive<String>,
    /// The URL at which pods reach the daemon.
    pub address: String,
    /// The limit on concurrent Jobs.
    pub max_jobs: usize,
    /// How long a pod may take to start its stage.
    pub start_time_limit: Duration,
    /// `None` selects the service account of the daemon's own pod.
    pub kubeconfig: Option<PathBuf>,
}

impl TeamConfig {
    /// Whether its members may do everything.
    pub fn is_owners(&self) -> bool {
        self.name == OWNERS
    }
}

/// What requests look up, so that none of them walks through users or teams. It follows from the rest of the configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Index {
    /// Names of users by the digests of their tokens.
    pub(crate) users_by_token: HashMap<TokenDigest, String>,
    /// Names of users by their addresses.
    pub(crate) users_by_email: HashMap<String, String>,
    /// Names of the teams of each user.
    teams_by_member: HashMap<String, Vec<String>>,
}

impl Index {
    pub(crate) fn of(users: &IndexMap<String, UserConfig>, teams: &IndexMap<String, TeamConfig>) -> Self {
        let mut index = Self::default();
        for user in users.values() {
            index.users_by_token.extend(user.tokens.iter().map(|token| (*token, user.name.clone())));
            index
                .users_by_email
                .extend(user.email.iter().map(|address| (address.clone(), user.name.clone())));
        }
        for team in teams.values() {
            for member in &team.members {
                index.teams_by_member.entry(member.clone()).or_default().push(team.name.clone());
            }
        }
        index
    }

    /// The names of the user's teams.
    pub(crate) fn teams(&self, user: &str) -> impl Iterator<Item = &str> {
        self.teams_by_member.get(user).into_iter().flatten().map(String::as_str)
    }
}
