//! Who has access: users, their suspensions, and everyone's tokens.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;

pub use lifecycle::access::SESSION_DESCRIPTION;

/// A user of the daemon.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct UserStatus {
    /// The user's name.
    pub name: String,
    /// The email address that they sign in with.
    pub email: Option<String>,
    /// The file and line of their block. A user that single sign-on has created has none.
    pub defined_at: Option<String>,
    /// Their teams in the config file's organization. A suspended user has them again when resumed.
    pub teams: Vec<String>,
    /// Who suspended them, while they are suspended.
    pub suspended_by: Option<String>,
    /// When that suspension began.
    #[schemars(with = "Option<DateTime>")]
    pub suspended_at: Option<Timestamp>,
    /// The last use of one of their present tokens and sessions.
    #[schemars(with = "Option<DateTime>")]
    pub last_used_at: Option<Timestamp>,
}

/// A token or a browser session, without its secret.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct TokenStatus {
    /// Its ID, as in the audit log. That of a config file's token is `sha256:` and the start of its digest.
    pub id: String,
    /// `config-file`, `session` or `user` for a user's token; otherwise `bot`, `team`, `organization` or `agent-pool`.
    pub kind: String,
    /// The name of the user, team, organization or agent pool that it acts as. For a bot, the user who made it.
    pub holder: String,
    /// The projects and workspaces that a bot reads, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reads: Option<String>,
    /// What its creator called it.
    pub description: String,
    /// Who created it, unless it is in the config file.
    pub created_by: Option<String>,
    /// When they did.
    #[schemars(with = "Option<DateTime>")]
    pub created_at: Option<Timestamp>,
    /// When it expires.
    #[schemars(with = "Option<DateTime>")]
    pub expires_at: Option<Timestamp>,
    /// When it was last used. After a crash of the daemon, this can be up to a minute too early.
    #[schemars(with = "Option<DateTime>")]
    pub last_used_at: Option<Timestamp>,
    /// `valid`, `expired`, `revoked`, or `suspended` while its user is.
    pub status: String,
    /// The IDs of the tokens that were made with it, or with one of those.
    pub descendants: Vec<String>,
    /// Whether it is the token of this request.
    pub is_current: bool,
}

impl TokenStatus {
    /// Whether it acts as a team, an organization or an agent pool.
    pub fn is_shared(&self) -> bool {
        matches!(&*self.kind, "team" | "organization" | "agent-pool")
    }

    /// Its holder in words, such as `sam` or `team platform`.
    pub fn acts_as(&self) -> String {
        if let Some(reads) = &self.reads {
            format!("{}'s bot for {reads}", self.holder)
        } else if self.is_shared() {
            format!("{} {}", self.kind.replace('-', " "), self.holder)
        } else {
            self.holder.clone()
        }
    }

    /// What it is for, in words.
    pub fn purpose(&self) -> &str {
        match &*self.kind {
            "config-file" => "in the config file",
            "session" => "browser session",
            _ if self.description.is_empty() => "API token",
            _ => &self.description,
        }
    }
}

/// The body that creates a bot's token. The bot reads runs, plans and logs, wherever its maker also may, and nothing else.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct NewBotToken {
    /// What to call it.
    pub name: String,
    /// The names of the projects whose workspaces it reads, including later ones.
    pub projects: Vec<String>,
    /// The names of further workspaces that it reads.
    pub workspaces: Vec<String>,
    /// When it expires. The default is in thirty days.
    #[schemars(with = "Option<DateTime>")]
    pub expires_at: Option<Timestamp>,
}

/// A new token of a bot.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct BotToken {
    /// The secret, which is shown only here.
    pub token: String,
    /// The token as lists show it.
    pub status: TokenStatus,
}

/// The body that revokes a token.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct TokenRevocation {
    /// Whether only this token ends. Otherwise it counts as stolen: the tokens that were made with it end too, and so do their
    /// holders' confirmations of waiting plans, and the auto-apply of their runs.
    pub only: bool,
}

/// The result of a revocation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RevokedTokens {
    /// The token, and then the others that were revoked with it.
    pub revoked: Vec<TokenStatus>,
    /// The unfinished runs that their holders have queued or confirmed. Empty if only one token was to end.
    pub runs: Vec<UserRun>,
}

/// A user, with their tokens and what depends on them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct UserAccess {
    /// The user.
    pub user: UserStatus,
    /// Their tokens and sessions, and the tokens that they have created for teams, organizations and agent pools.
    pub tokens: Vec<TokenStatus>,
    /// The tokens and sessions that this request has revoked.
    pub revoked: Vec<TokenStatus>,
    /// The workspaces that they have locked.
    pub locks: Vec<UserLock>,
    /// The unfinished runs that they have queued or confirmed.
    pub runs: Vec<UserRun>,
    /// The approval rules that have too few approvers without them.
    pub rules: Vec<ShortRule>,
}

/// A lock that a user holds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct UserLock {
    /// The name of the workspace's organization.
    pub organization: String,
    /// The workspace's name.
    pub workspace: String,
    /// The reason that they gave, which may be empty.
    pub reason: String,
}

/// A user's unfinished run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct UserRun {
    /// The name of the workspace's organization.
    pub organization: String,
    /// The workspace's name.
    pub workspace: String,
    /// The run's ID.
    pub run: String,
    /// The run's state in words.
    pub state: String,
    /// Whether it waits for a decision, so that it is stopped by a discard and not by a cancel.
    pub is_discardable: bool,
}

/// An approval rule that some plans cannot meet without a certain user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ShortRule {
    /// The rule's name.
    pub name: String,
    /// How many approvals it needs.
    pub count: usize,
    /// The other users who can approve.
    pub approvers: Vec<String>,
    /// The names of the workspaces in which those are the other approvers.
    pub workspaces: Vec<String>,
}

impl ShortRule {
    /// The shortage in words.
    pub fn describe(&self) -> String {
        const NAMED: usize = 5;
        let mut places = Vec::from_iter(self.workspaces.iter().take(NAMED).cloned());
        places.extend(
            (self.workspaces.len() > NAMED).then(|| text::count(self.workspaces.len() - NAMED, "other")),
        );
        let (name, places, needs) =
            (&self.name, text::listed(&places, "and"), text::count(self.count, "approval"));
        let left = match &self.approvers[..] {
            [] => "no one else can approve".to_owned(),
            others => format!("only {} can approve", text::listed(others, "and")),
        };
        if self.approvers.len() < self.count {
            format!("{name} cannot be met in {places}: it needs {needs}, and {left}")
        } else {
            let authors = text::listed(&self.approvers, "or");
            format!("{name} cannot be met in {places} for changes by {authors}: it needs {needs}, and {left}")
        }
    }
}
