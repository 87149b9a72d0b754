//! Users, teams and agent pools, and the index that authenticates requests.

use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::time::Duration;

use indexmap::IndexMap;

use crate::sensitive::Sensitive;
use crate::source::DefinedAt;
use crate::values::TokenDigest;

/// The name of the team that has every permission.
pub const OWNERS: &str = "owners";

/// A `user` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UserConfig {
    /// The user's unique name.
    pub name: String,
    /// The digests of the user's tokens, unique across users. Empty for a user who only uses single sign-on.
    pub tokens: Vec<TokenDigest>,
    /// The lowercase email address for invitations and single sign-on, unique across users.
    pub email: Option<String>,
    /// The user's login for each connection, by the connection's name.
    pub vcs_accounts: BTreeMap<String, String>,
    /// The location of the block's header. `None` for a user that single sign-on created, whose name is an email address.
    pub defined_at: Option<DefinedAt>,
}

impl UserConfig {
    /// The address under which the user's groups from single sign-on are stored.
    pub fn sign_in_address(&self) -> Option<&str> {
        if self.defined_at.is_some() { self.email.as_deref() } else { Some(&self.name) }
    }
}

/// A `team` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TeamConfig {
    /// The team's unique name. [`OWNERS`] has every permission.
    pub name: String,
    /// The names of the members, all of which are defined users.
    pub members: Vec<String>,
    /// Users who sign in with one of these groups are members too.
    pub oidc_groups: Vec<String>,
    /// Whether its members read the audit log, and the runs of every workspace.
    pub auditor: bool,
    /// The location of the block's header.
    pub defined_at: DefinedAt,
}

/// An `agent_pool` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentPoolConfig {
    /// The pool's unique name.
    pub name: String,
    /// The digests of the pool's agent tokens, unique across users and pools. Empty only for a Kubernetes pool.
    pub tokens: Vec<TokenDigest>,
    /// Set if each stage runs as a Kubernetes Job.
    pub kubernetes: Option<KubernetesConfig>,
}

/// The `kubernetes` block of an agent pool.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KubernetesConfig {
    /// Names and patterns of the pod's environment variables that runs receive.
    pub pass_env: Vec<String>,
    /// The namespace in which Jobs are created.
    pub namespace: String,
    /// The content of the pod template file, which may hold secrets.
    pub pod_template: Sensitive<String>,
    /// The URL at which pods reach the daemon.
    pub address: String,
    /// The limit on concurrent Jobs.
    pub max_jobs: usize,
    /// How long a pod may take to start its stage.
    pub start_time_limit: Duration,
    /// The kubeconfig path. `None` selects the service account of the daemon's own pod.
    pub kubeconfig: Option<PathBuf>,
}

impl TeamConfig {
    /// Whether this is the owners team.
    pub fn is_owners(&self) -> bool {
        self.name == OWNERS
    }
}

/// Lookup tables derived from the configuration, so that requests need not scan users or teams.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Index {
    /// User names by token digest.
    pub(crate) users_by_token: HashMap<TokenDigest, String>,
    /// User names by email address.
    pub(crate) users_by_email: HashMap<String, String>,
    /// Team names by member.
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
