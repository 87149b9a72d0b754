//! The variables that a project's team gives a workspace of the config file: its own, and those of the project's sets. They
//! yield to the file (docs/reference/variables.md, "A team's variables").

use std::collections::BTreeMap;
use std::fmt;

use config::{Config, WorkspaceConfig};
use store::{AppliedSet, Object, Settings, Variable, VariableCategory, Workspace};

use super::layers::layers;

const INPUT_PREFIX: &str = "TF_VAR_";

/// The environment variables that configure the programs which Signalbox starts, with what they would let a team change.
const RESERVED: [(&str, &[&str]); 6] = [
    (
        "which programs a run executes",
        &[
            "PATH",
            "LD_*",
            "GCONV_PATH",
            "GLIBC_TUNABLES",
            "LOCPATH",
            "NLSPATH",
            "BASH*",
            "SHELL",
            "SHELLOPTS",
            "CDPATH",
            "IFS",
            "PS4",
            "ZDOTDIR",
            "GODEBUG",
            "NODE_OPTIONS",
            "NODE_PATH",
            "PYTHON*",
            "PERL*",
            "RUBYOPT",
            "RUBYLIB",
            "*JAVA_*OPTIONS",
            "OPENSSL_*",
        ],
    ),
    ("where a run finds its settings", &["HOME", "XDG_*", "TMPDIR", "LANG", "NETRC"]),
    (
        "how the engine plans and reports",
        &[
            "TF_*",
            "TFE_PARALLELISM",
            "TERRAFORM_CONFIG",
            "TOFU_*",
            "OPENTOFU_*",
            "PLUGIN_*",
            "CHECKPOINT_*",
            "TG_*",
            "TERRAGRUNT_*",
        ],
    ),
    (
        "which code a run downloads",
        &[
            "GIT_*",
            "SSH_AUTH_SOCK",
            "SSH_ASKPASS*",
            "SSH_SK_*",
            "SSLKEYLOGFILE",
            "HOSTALIASES",
            "LOCALDOMAIN",
            "RES_OPTIONS",
        ],
    ),
    ("the run's identity", &["TFC_*"]),
    ("how Signalbox runs", &["SIGNALBOX_*"]),
];

/// The names among those that only carry a credential.
const CREDENTIALS: [&str; 7] = [
    "TF_TOKEN_*",
    "TF_HTTP_USERNAME",
    "TF_HTTP_PASSWORD",
    "GIT_TOKEN",
    "GIT_USER",
    "GIT_USERNAME",
    "GIT_PASSWORD",
];

/// What a variable sets. The environment variable `TF_VAR_x` sets the Terraform variable `x`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot(VariableCategory, String);

impl Slot {
    /// The slot of a variable with this category and key.
    pub fn new(category: VariableCategory, key: &str) -> Self {
        match key.strip_prefix(INPUT_PREFIX) {
            Some(input) if category == VariableCategory::Env => {
                Self(VariableCategory::Terraform, input.to_owned())
            }
            _ => Self(category, key.to_owned()),
        }
    }

    /// The slot that this variable fills.
    pub fn of(variable: &Variable) -> Self {
        Self::new(variable.category, &variable.key)
    }

    /// The name of the Terraform variable, if it is one.
    pub(super) fn into_input(self) -> Option<String> {
        let Self(category, name) = self;
        (category == VariableCategory::Terraform).then_some(name)
    }

    /// Why no team may set it in a workspace of the config file, phrased to follow "because".
    pub fn reserved(&self) -> Option<String> {
        let Self(category, name) = self;
        let matches =
            |patterns: &[&str]| patterns.iter().any(|pattern| text::matches_wildcard(pattern, name));
        let changes = match category {
            // Signalbox sets these to describe the run and its accounts.
            VariableCategory::Terraform => {
                matches(&["TFC_*", "tfc_*_dynamic_credentials"]).then_some("the run's identity")
            }
            VariableCategory::Env if matches(&CREDENTIALS) => None,
            VariableCategory::Env if runner::is_network_variable(name) => {
                Some("whom a run connects to and trusts")
            }
            VariableCategory::Env => {
                RESERVED.iter().find(|(_, names)| matches(names)).map(|(changes, _)| *changes)
            }
        };
        changes.map(|changes| format!("it could change {changes}"))
    }
}

/// Where the config file sets each variable of a workspace.
#[derive(Debug, Default)]
pub struct FileVariables {
    everywhere: BTreeMap<Slot, String>,
    in_pull_requests: BTreeMap<Slot, String>,
}

fn slots<'k>(
    terraform: impl Iterator<Item = &'k String>,
    environment: impl Iterator<Item = &'k String>,
) -> impl Iterator<Item = (VariableCategory, &'k String)> {
    terraform
        .map(|key| (VariableCategory::Terraform, key))
        .chain(environment.map(|key| (VariableCategory::Env, key)))
}

impl FileVariables {
    /// Those of a workspace in the project of this name. A removed workspace has no block.
    pub fn of(config: &Config, block: Option<&WorkspaceConfig>, project: &str) -> Self {
        let mut all = Self::default();
        if let Some(block) = block {
            all.add_block(config, block);
        }
        let project = config.projects.get(project);
        for (name, set) in &config.variable_sets {
            if set.global
                || block.is_some_and(|block| block.variable_sets.contains(name))
                || project.is_some_and(|project| project.variable_sets.contains(name))
            {
                let place = format!("{} (variable set {name})", config.short_location(&set.defined_at));
                let terraform = set.variables.keys().chain(set.sensitive_variables.keys());
                let environment = set.environment.keys().chain(set.sensitive_environment.keys());
                slots(terraform, environment).for_each(|(category, key)| all.add(category, key, &place));
            }
        }
        all
    }

    fn add_block(&mut self, config: &Config, block: &WorkspaceConfig) {
        let terraform = block.variables.keys().chain(block.sensitive_variables.keys());
        let environment = block.environment.keys().chain(block.sensitive_environment.keys());
        for (category, key) in slots(terraform, environment) {
            let origins = block.variable_origins.get(&(category == VariableCategory::Env, key.clone()));
            let origin = origins.and_then(|origins| origins.first());
            let at = origin.map_or(&block.defined_at, |origin| &origin.defined_at);
            self.add(category, key, &config.short_location(at));
        }
        let weaker = block.vcs.iter().filter_map(|vcs| vcs.pull_requests.as_ref()?.environment.as_ref());
        for key in weaker.flat_map(|(plain, sensitive)| plain.keys().chain(sensitive.keys())) {
            let place = config.short_location(&block.defined_at);
            self.in_pull_requests.insert(Slot::new(VariableCategory::Env, key), place);
        }
    }

    /// Adds those that a removed block had left for its destroy run.
    pub(super) fn add_removed(&mut self, last: &Settings) {
        for (category, key) in slots(last.variables.keys(), last.environment.keys()) {
            self.add(category, key, "the workspace's removed block");
        }
    }

    /// The first place that is added for a slot stands for it.
    pub(super) fn add(&mut self, category: VariableCategory, key: &str, place: &str) {
        self.everywhere.entry(Slot::new(category, key)).or_insert_with(|| place.to_owned());
    }

    /// Where the file sets this for every run.
    pub fn place(&self, slot: &Slot) -> Option<&str> {
        self.everywhere.get(slot).map(String::as_str)
    }

    /// Where the file sets this for the plans of pull requests.
    pub fn place_in_pull_requests(&self, slot: &Slot) -> Option<&str> {
        self.in_pull_requests.get(slot).map(String::as_str)
    }
}

/// Why a team's variable has no effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ignored {
    /// The config file sets it at this place.
    Overridden(String),
    /// It belongs to the team of a project that the workspace has left.
    FormerProject,
}

impl Ignored {
    /// [`Self::FormerProject`], if that applies to this variable of a workspace of the config file.
    pub fn by_move(variable: &Variable, workspace: &Workspace) -> Option<Self> {
        (variable.project != Some(workspace.project)).then_some(Self::FormerProject)
    }
}

impl fmt::Display for Ignored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Overridden(place) => write!(f, "overridden by the config file at {place}"),
            Self::FormerProject => {
                f.write_str("withheld, because it was set in the workspace's former project")
            }
        }
    }
}

/// The stored variables that reach a workspace.
#[derive(Debug)]
pub struct StoredVariables {
    /// Its own.
    pub own: Vec<Object<Variable>>,
    /// Those of its variable sets.
    pub sets: Vec<AppliedSet>,
    /// The team's variables that were taken out of both.
    pub ignored: Vec<(Object<Variable>, Ignored)>,
}

impl StoredVariables {
    /// Those that may take effect, lowest precedence first.
    pub fn by_precedence(&self) -> Vec<&Object<Variable>> {
        layers(&self.sets).around(&self.own)
    }

    /// Whether the variable is the workspace's own, or that of a project's set.
    pub(crate) fn is_teams(&self, variable: &Object<Variable>) -> bool {
        let set = self.sets.iter().find(|one| one.set.id.to_string() == variable.parent);
        set.is_none_or(AppliedSet::is_project_owned)
    }

    /// Why a team cannot set this environment variable in a workspace with hooks: they would lose the value that an organization's
    /// set gives them, or use another account than the engine.
    pub fn needed_by_hooks(&self, key: &str) -> Option<String> {
        let has_key =
            |one: &Object<Variable>| one.data.category == VariableCategory::Env && one.data.key == key;
        let found =
            self.sets.iter().find(|one| !one.is_project_owned() && one.variables.iter().any(has_key))?;
        Some(format!(
            "a team cannot set {key} here, because the workspace's hooks get it from the organization's variable set {}",
            found.set.name()
        ))
    }

    /// Takes out the team's variables that have no effect in a workspace of the config file.
    pub(super) fn yield_to(&mut self, file: &FileVariables, workspace: &Workspace) {
        let overridden =
            |variable: &Variable| Some(Ignored::Overridden(file.place(&Slot::of(variable))?.to_owned()));
        let mut keep = |variable: &Object<Variable>, why: Option<Ignored>| {
            let is_kept = why.is_none();
            self.ignored.extend(why.map(|why| (variable.clone(), why)));
            is_kept
        };
        self.own.retain(|one| {
            keep(one, Ignored::by_move(&one.data, workspace).or_else(|| overridden(&one.data)))
        });
        for set in self.sets.iter_mut().filter(|set| set.is_project_owned()) {
            set.variables.retain(|one| keep(one, overridden(&one.data)));
        }
    }
}

/// Refuses the settings of a run if its team has set a reserved name. A project's set can come to have one by reaching a new
/// workspace, and a run without it might use another account.
pub(crate) fn check_reserved(settings: &Settings) -> Result<(), String> {
    for (category, key) in slots(settings.team_variables.iter(), settings.team_environment.iter()) {
        if let Some(why) = Slot::new(category, key).reserved() {
            return Err(format!(
                "a variable set of the project has {key}, which a team cannot set in a workspace of the config file, because {why}; \
                 delete it there, and ask an owner to set it in the config file"
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tools_settings_are_reserved_but_inputs_and_credentials_are_not() {
        let is_reserved = |name: &str| Slot::new(VariableCategory::Env, name).reserved().is_some();
        let reserved = "PATH LD_PRELOAD BASH_ENV BASH_FUNC_git%% HOME TF_CLI_ARGS_plan TF_CLI_CONFIG_FILE TF_LOG TF_REATTACH_PROVIDERS \
            TG_TF_PATH TERRAGRUNT_TFPATH GIT_SSH_COMMAND GIT_CONFIG_COUNT https_proxy SSL_CERT_FILE TFC_AWS_RUN_ROLE_ARN \
            TFC_WORKLOAD_IDENTITY_AUDIENCE_TOKEN TF_VAR_TFC_WORKSPACE_NAME TF_VAR_tfc_aws_dynamic_credentials JAVA_TOOL_OPTIONS";
        for name in reserved.split_whitespace() {
            assert!(is_reserved(name), "{name}");
        }
        for name in [
            "TF_VAR_PATH",
            "TF_TOKEN_example_com",
            "GIT_TOKEN",
            "GITHUB_TOKEN",
            "TFE_TOKEN",
            "AWS_REGION",
            "ENV",
        ] {
            assert!(!is_reserved(name), "{name}");
        }
    }
}
