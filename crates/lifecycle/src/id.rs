//! Typed IDs in Terraform Enterprise's format: a type prefix, then 16 letters and digits.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::str::FromStr;

/// Base58: letters and digits without the easily confused `0OIl`.
const ALPHABET: &[u8; 58] = b"123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
const LENGTH: usize = 16;

/// The type of resource that an [`Id`] identifies.
pub trait Kind {
    /// The ID prefix, including the hyphen.
    const PREFIX: &'static str;
    /// The human-readable name, such as `configuration version`.
    const NAME: &'static str;
}

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident $id:ident $prefix:literal $name:literal;)*) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum $kind {}
        impl Kind for $kind {
            const PREFIX: &'static str = $prefix;
            const NAME: &'static str = $name;
        }
        $(#[$doc])*
        pub type $id = Id<$kind>;
    )*};
}

kinds! {
    /// A workspace.
    Workspace WorkspaceId "ws-" "workspace";
    /// A run.
    Run RunId "run-" "run";
    /// The runs of one push, pull request or command.
    Change ChangeId "chg-" "change";
    /// The plan of a run.
    Plan PlanId "plan-" "plan";
    /// The apply of a run.
    Apply ApplyId "apply-" "apply";
    /// The policy check of a run.
    PolicyCheck PolicyCheckId "polchk-" "policy check";
    /// One policy engine's results in a policy check.
    PolicyEvaluation PolicyEvaluationId "poleval-" "policy evaluation";
    /// One policy set's results in a policy check.
    PolicySetOutcome PolicySetOutcomeId "psout-" "policy set outcome";
    /// The export of a plan.
    PlanExport PlanExportId "pe-" "plan export";
    /// A configuration version.
    ConfigurationVersion ConfigurationVersionId "cv-" "configuration version";
    /// A state version.
    StateVersion StateVersionId "sv-" "state version";
    /// A resource in a state.
    StateResource StateResourceId "wsr-" "resource";
    /// An entry of a run's journal.
    RunEvent RunEventId "re-" "run event";
    /// A user.
    User UserId "user-" "user";
    /// A team.
    Team TeamId "team-" "team";
    /// An organization. Users and the API refer to it by name, which can change.
    Organization OrganizationId "org-" "organization";
    /// A project.
    Project ProjectId "prj-" "project";
    /// A team's access to a workspace.
    TeamAccess TeamAccessId "tws-" "team access";
    /// A team's access to a project.
    TeamProjectAccess TeamProjectAccessId "tprj-" "team project access";
    /// A user's membership in an organization.
    Membership MembershipId "ou-" "organization membership";
    /// An API token's record, as opposed to its secret.
    Token TokenId "at-" "authentication token";
    /// A variable.
    Variable VariableId "var-" "variable";
    /// A variable set.
    VariableSet VariableSetId "varset-" "variable set";
    /// A workspace tag.
    Tag TagId "tag-" "tag";
    /// A reserved tag key.
    ReservedTagKey ReservedTagKeyId "rtk-" "reserved tag key";
    /// A comment on a run. A comment attached to an action shares its journal entry's suffix.
    Comment CommentId "comment-" "comment";
    /// A run trigger.
    RunTrigger RunTriggerId "rt-" "run trigger";
    /// A notification configuration.
    Notification NotificationId "nc-" "notification configuration";
    /// A run task.
    RunTask RunTaskId "task-" "run task";
    /// A run task in a workspace.
    WorkspaceTask WorkspaceTaskId "wstask-" "workspace task";
    /// A run task stage.
    TaskStage TaskStageId "ts-" "task stage";
    /// A run task result.
    TaskResult TaskResultId "taskrs-" "task result";
    /// How the hooks of a stage ended.
    HookResults HookResultsId "hookrs-" "hook results";
    /// What the rehearsal of a provider upgrade has installed.
    UpgradeResult UpgradeResultId "upgrs-" "upgrade result";
    /// A key for signing tokens.
    SigningKey SigningKeyId "sigkey-" "signing key";
    /// The key of the digests of plans' settings.
    StampKey StampKeyId "stampkey-" "stamp key";
    /// The groups that a user had at their last single sign-on.
    SignIn SignInId "signin-" "sign-in";
    /// The list of the records that the config file manages.
    FileInventory FileInventoryId "inventory-" "config file inventory";
    /// A module in the private registry.
    Module ModuleId "mod-" "module";
    /// A published version of a module.
    ModuleVersion ModuleVersionId "modver-" "module version";
    /// An SSH key.
    SshKey SshKeyId "sshkey-" "SSH key";
    /// A VCS connection that is managed through the API.
    OAuthClient OAuthClientId "oc-" "OAuth client";
    /// The token of a VCS connection, which shares the connection's suffix.
    OAuthToken OAuthTokenId "ot-" "OAuth token";
    /// The result of a drift check, which shares the suffix of its run.
    Assessment AssessmentId "asmtres-" "assessment result";
    /// An agent.
    Agent AgentId "agent-" "agent";
    /// An agent pool.
    AgentPool AgentPoolId "apool-" "agent pool";
    /// A policy.
    Policy PolicyId "pol-" "policy";
    /// A policy set.
    PolicySet PolicySetId "polset-" "policy set";
    /// An uploaded version of a policy set.
    PolicySetVersion PolicySetVersionId "polsetver-" "policy set version";
}

/// An identifier of one kind. The kind is in the type, so that a plan is never looked up by a run's id.
pub struct Id<K> {
    suffix: [u8; LENGTH],
    kind: PhantomData<fn() -> K>,
}

impl<K: Kind> Id<K> {
    /// Generates a random ID with 93 bits of entropy, enough to make collisions negligible.
    ///
    /// # Panics
    /// If the operating system's random number generator fails.
    pub fn generate() -> Self {
        let mut entropy = [0; LENGTH];
        #[expect(clippy::expect_used, reason = "without randomness no identifier is safe")]
        getrandom::fill(&mut entropy).expect("the operating system gives random bytes");
        Self::from_entropy(entropy)
    }

    /// Derives an ID from `entropy`. Used in tests, and to get a stable ID from the digest of a name.
    pub fn from_entropy(entropy: [u8; LENGTH]) -> Self {
        Self { suffix: entropy.map(|byte| ALPHABET[byte as usize % ALPHABET.len()]), kind: PhantomData }
    }

    /// The identifier of another kind that shares its suffix: a run's plan, apply and policy check.
    pub const fn sibling<L: Kind>(self) -> Id<L> {
        Id { suffix: self.suffix, kind: PhantomData }
    }

    /// Formats the ID with its kind, as in `run run-…`.
    pub fn described(self) -> String {
        format!("{} {self}", K::NAME)
    }

    fn suffix(&self) -> &str {
        std::str::from_utf8(&self.suffix).unwrap_or_default()
    }
}

impl Id<Organization> {
    /// The config file's organization, regardless of its current name.
    pub const CONFIG_FILE: Self = Self { suffix: [ALPHABET[0]; LENGTH], kind: PhantomData };

    /// The ID of the organization's default project.
    pub const fn default_project(self) -> ProjectId {
        self.sibling()
    }
}

impl Id<Run> {
    /// The ID of the run's plan.
    pub const fn plan(self) -> PlanId {
        self.sibling()
    }

    /// The ID of the run's apply.
    pub const fn apply(self) -> ApplyId {
        self.sibling()
    }

    /// The ID of the run's policy check.
    pub const fn policy_check(self) -> PolicyCheckId {
        self.sibling()
    }
}

/// A string that is not a valid ID of the expected kind.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a valid ID: expected {prefix:?} and {LENGTH} letters and digits")]
pub struct InvalidId {
    text: String,
    prefix: &'static str,
}

impl<K: Kind> FromStr for Id<K> {
    type Err = InvalidId;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.strip_prefix(K::PREFIX)
            .and_then(|suffix| <[u8; LENGTH]>::try_from(suffix.as_bytes()).ok())
            .filter(|suffix| suffix.iter().all(|byte| ALPHABET.contains(byte)))
            .map(|suffix| Self { suffix, kind: PhantomData })
            .ok_or_else(|| InvalidId { text: text.chars().take(64).collect(), prefix: K::PREFIX })
    }
}

impl<K: Kind> fmt::Display for Id<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(K::PREFIX)?;
        f.write_str(self.suffix())
    }
}

impl<K: Kind> fmt::Debug for Id<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

// Implemented manually, because deriving would add bounds on `K`.
impl<K> Clone for Id<K> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<K> Copy for Id<K> {}
impl<K> PartialEq for Id<K> {
    fn eq(&self, other: &Self) -> bool {
        self.suffix == other.suffix
    }
}
impl<K> Eq for Id<K> {}
impl<K> PartialOrd for Id<K> {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl<K> Ord for Id<K> {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.suffix.cmp(&other.suffix)
    }
}
impl<K> Hash for Id<K> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.suffix.hash(state);
    }
}

impl<K: Kind> serde::Serialize for Id<K> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de, K: Kind> serde::Deserialize<'de> for Id<K> {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn id_round_trips() {
        let id = RunId::generate();
        assert_eq!(id.to_string().parse(), Ok(id));
        assert_eq!(id.plan().to_string().replace("plan-", "run-"), id.to_string());
        assert_eq!(id.policy_check().described(), format!("policy check {}", id.policy_check()));
    }

    #[test]
    fn rejects_wrong_prefix_or_format() {
        let plan = RunId::generate().plan().to_string();
        for text in [
            plan.as_str(),
            "run-",
            "run-short",
            "run-0000000000000000",
            "run-12345678901234567",
            "",
            "../etc",
        ] {
            assert!(text.parse::<RunId>().is_err(), "{text}");
        }
    }
}
