//! Policy sets: a folder with a `sentinel.hcl`, compiled once, evaluated for every run.

mod config;
mod files;
mod outcome;
mod sources;
pub(crate) mod threads;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use crate::data::Data;
use crate::error::{Error, ErrorKind, Location, nearest};
use crate::host::{Host, Import};
use crate::language::compile::Policy;
use crate::language::eval::{Environment, Trace};
use crate::limits::Limits;
use crate::policy::{Evaluation, Outcome, evaluate};
use crate::redact::Secrets;
use crate::set::threads::parallel_map;

pub use config::{Config, EnforcementLevel, ImportConfig, Mock, PolicyConfig};
pub use files::{DirFiles, Files, LocalFiles, normalize};
pub(crate) use files::{folder, read_text};
pub use outcome::{Counts, PolicyOutcome, SetOutcome};
pub use sources::{Sources, WrongDocument, require_plan};

/// A compiled policy set. It is immutable and can be shared by runs and threads.
pub struct PolicySet {
    policies: Vec<SetPolicy>,
    environment: Environment,
    params: Vec<(String, Data)>,
    /// The location of each `param` block.
    param_blocks_at: HashMap<String, Location>,
    warnings: Vec<String>,
}

struct SetPolicy {
    name: String,
    level: EnforcementLevel,
    description: Option<String>,
    unit: Result<Arc<Policy>, Error>,
    params: Vec<(String, Data)>,
    /// The location of `params` in the configuration.
    params_at: Option<Location>,
}

/// The per-run inputs to a policy set.
#[derive(Default)]
pub struct Inputs {
    /// Imports by name, such as `tfplan/v2` and `tfrun`. They take precedence over configured mocks.
    pub imports: Vec<(String, Arc<dyn Import>)>,
    /// Parameter values, which override those in the set's files.
    pub params: HashMap<String, Data>,
    /// Sensitive strings to mask in the outcome.
    pub secrets: Secrets,
}

impl PolicySet {
    /// Loads the set in `folder`; the root is the empty path. Only `sentinel.hcl`, or else `sentinel.json`, is read as
    /// configuration. An ignored `sentinel.json` is reported in [`PolicySet::warnings`].
    ///
    /// A policy that cannot be read or compiled does not affect the others. It appears in [`PolicySet::problems`], and
    /// fails on evaluation.
    pub fn load(files: &dyn Files, folder: &str) -> Result<PolicySet, Error> {
        let (folder, names) = list(files, folder)?;
        let name = ["sentinel.hcl", "sentinel.json"].into_iter().find(|name| names.iter().any(|n| n == name));
        let name = name.ok_or_else(|| no_configuration(&folder))?;
        let mut config = read_config(files, &join(&folder, name))?;
        config.warnings.extend(ignored_json_warning(&names, name));
        Ok(PolicySet::of(config, files, &folder))
    }

    /// Builds a set from a configuration, resolving sources relative to `folder`.
    pub fn of(config: Config, files: &dyn Files, folder: &str) -> PolicySet {
        let sources = Sources::new(files);
        let environment = sources.environment(&config, folder);
        let unknown = config.unknown_settings();
        let warnings = config.warnings.into_iter().chain(unknown).collect();
        let (named_at, mut params_at) = (config.named_at, config.params_at);
        let policies = config
            .policies
            .into_iter()
            .map(|policy| SetPolicy {
                unit: sources
                    .compile(folder, &policy.source)
                    .map_err(|error| error.at_location(named_at.get(&policy.source))),
                params_at: params_at.remove(&policy.name),
                name: policy.name,
                level: policy.enforcement_level,
                description: policy.description,
                params: policy.params,
            })
            .collect();
        let (params, param_blocks_at) = (config.params, config.param_blocks_at);
        PolicySet { policies, environment, params, param_blocks_at, warnings }
    }

    /// Returns each policy's name and enforcement level.
    pub fn policies(&self) -> impl Iterator<Item = (&str, EnforcementLevel)> {
        self.policies.iter().map(|policy| (policy.name.as_str(), policy.level))
    }

    /// Returns the description of the policy at `index`, from the configuration or else the file's header comment.
    pub fn description(&self, index: usize) -> Option<&str> {
        let policy = self.policies.get(index)?;
        policy.description.as_deref().or_else(|| policy.unit.as_ref().ok()?.description())
    }

    /// Returns all errors detectable without a run: sources that fail to load or compile, undefined imports and unset
    /// parameters. `given` and `params` name the imports and parameters that runs will supply.
    ///
    /// A set with errors is still safe to evaluate; callers decide whether to reject it.
    pub fn validate(&self, given: &[&str], params: &[&str]) -> Vec<Error> {
        let policies = self.policies.iter().filter_map(|policy| policy.unit.as_ref().err());
        let mut diagnostics: Vec<Error> = policies.chain(self.environment.missing(given)).cloned().collect();
        for unit in self.units() {
            diagnostics.extend(self.environment.unlinked(unit, given));
        }
        for policy in &self.policies {
            let Ok(unit) = &policy.unit else { continue };
            let has = |name: &str| {
                let mut own = self.params.iter().chain(&policy.params);
                params.contains(&name) || own.any(|(known, _)| known == name)
            };
            diagnostics.extend(unit.unset_params(has));
        }
        // A file used by several policies or modules produces duplicate errors.
        diagnostics.sort_by_cached_key(ToString::to_string);
        diagnostics.dedup_by_key(|diagnostic| diagnostic.to_string());
        diagnostics
    }

    /// Returns an error for each configured parameter that its policy does not declare, usually a typo that leaves the
    /// default in effect. These are separate from [`PolicySet::validate`] so that authoring tools can reject them
    /// without breaking deployed sets.
    pub fn undeclared_params(&self) -> impl Iterator<Item = Error> {
        self.policies.iter().flat_map(|policy| {
            let names = policy.params.iter().map(|(name, _)| name.as_str());
            let errors = policy.unit.as_ref().ok().map(|unit| unknown_params(unit, names));
            errors.into_iter().flatten().map(|error| error.at_location(policy.params_at.as_ref()))
        })
    }

    /// Returns an error for each `param` block that no policy declares, provided all policies compiled. Like
    /// [`PolicySet::undeclared_params`], these do not invalidate the set.
    pub fn unused_params(&self) -> Vec<Error> {
        let units: Option<Vec<&Policy>> =
            self.policies.iter().map(|policy| policy.unit.as_deref().ok()).collect();
        units.map(|units| unused_params(&self.params, &self.param_blocks_at, &units)).unwrap_or_default()
    }

    /// Returns the unique names of required parameters that the configuration does not set.
    pub fn unset_params(&self) -> Vec<&str> {
        let mut unset = Vec::new();
        for policy in &self.policies {
            let has = |name: &str| self.params.iter().chain(&policy.params).any(|(known, _)| known == name);
            let params = policy.unit.iter().flat_map(|unit| unit.params());
            unset.extend(params.filter(|(name, needed)| *needed && !has(name)).map(|(name, _)| name));
        }
        unset.sort_unstable();
        unset.dedup();
        unset
    }

    /// Whether any policy declares the parameter or failed to compile.
    pub fn may_have_param(&self, name: &str) -> bool {
        self.policies.iter().any(|policy| match &policy.unit {
            Ok(unit) => unit.params().any(|(param, _)| param == name),
            Err(_) => true,
        })
    }

    /// Whether a policy or a module of the set imports this name.
    pub fn imports(&self, name: &str) -> bool {
        self.units().any(|unit| unit.imports().any(|import| import == name))
    }

    fn units(&self) -> impl Iterator<Item = &Arc<Policy>> {
        let policies = self.policies.iter().filter_map(|policy| policy.unit.as_ref().ok());
        policies.chain(self.environment.modules())
    }

    /// The errors of policies that cannot be run.
    pub fn problems(&self) -> impl Iterator<Item = (&str, &Error)> {
        self.policies.iter().filter_map(|policy| Some((policy.name.as_str(), policy.unit.as_ref().err()?)))
    }

    /// The configuration warnings.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Evaluates all policies one after another, each within the limits.
    pub fn evaluate(&self, inputs: &Inputs, limits: Limits, host: &dyn Host) -> SetOutcome {
        self.evaluate_on(1, inputs, limits, host)
    }

    /// Evaluates all policies on up to `threads` threads. The outcome is independent of the thread count.
    pub fn evaluate_on(
        &self,
        threads: usize,
        inputs: &Inputs,
        limits: Limits,
        host: &dyn Host,
    ) -> SetOutcome {
        let environment = self.environment_for(inputs);
        let evaluate = |at: usize| self.evaluate_in(&self.policies[at], &environment, inputs, limits, host);
        SetOutcome { policies: parallel_map(threads, self.policies.len(), evaluate) }
    }

    /// Evaluates the policy at `index`, or returns `None` if it is out of range.
    pub fn evaluate_policy(
        &self,
        index: usize,
        inputs: &Inputs,
        limits: Limits,
        host: &dyn Host,
    ) -> Option<PolicyOutcome> {
        let policy = self.policies.get(index)?;
        Some(self.evaluate_in(policy, &self.environment_for(inputs), inputs, limits, host))
    }

    fn evaluate_in(
        &self,
        policy: &SetPolicy,
        environment: &Environment,
        inputs: &Inputs,
        limits: Limits,
        host: &dyn Host,
    ) -> PolicyOutcome {
        let evaluation = match &policy.unit {
            Ok(unit) => evaluate(unit, environment, &self.params_for(policy, inputs), limits, host),
            Err(error) => Evaluation {
                outcome: Outcome::Errored(error.clone()),
                trace: Trace::default(),
                duration: Duration::ZERO,
            },
        };
        PolicyOutcome {
            name: policy.name.clone(),
            level: policy.level,
            evaluation: evaluation.masked(&inputs.secrets),
        }
    }

    fn environment_for(&self, inputs: &Inputs) -> Environment {
        let mut environment = self.environment.clone();
        for (name, import) in &inputs.imports {
            environment.set_import(name.as_str(), import.clone());
        }
        environment
    }

    fn params_for(&self, policy: &SetPolicy, inputs: &Inputs) -> HashMap<String, Data> {
        let from_files = self.params.iter().chain(&policy.params).cloned();
        from_files.chain(inputs.params.iter().map(|(name, value)| (name.clone(), value.clone()))).collect()
    }
}

impl Config {
    /// Returns an error for each parameter that the `policy` block sets but `unit` does not declare; see
    /// [`PolicySet::undeclared_params`].
    pub fn undeclared_params(&self, policy: &PolicyConfig, unit: &Policy) -> Vec<Error> {
        let names = policy.params.iter().map(|(name, _)| name.as_str());
        let errors = unknown_params(unit, names).into_iter();
        errors.map(|error| error.at_location(self.params_at.get(&policy.name))).collect()
    }

    /// Returns an error for each `param` block that none of `units` declares; see [`PolicySet::unused_params`].
    pub fn unused_params(&self, units: &[&Policy]) -> Vec<Error> {
        unused_params(&self.params, &self.param_blocks_at, units)
    }
}

/// Returns an error for each `given` parameter that the policy does not declare.
pub(crate) fn unknown_params<'n>(unit: &Policy, given: impl IntoIterator<Item = &'n str>) -> Vec<Error> {
    let known: Vec<&str> = unit.params().map(|(name, _)| name).collect();
    let unknown = given.into_iter().filter(|name| !known.contains(name));
    let error = |name: &str| {
        let error = Error::config(format!("the policy has no parameter `{name}`"));
        match nearest(name, known.iter().copied()) {
            Some(near) => error.note(format!("did you mean `{near}`?")),
            None if known.is_empty() => error.note("it has none"),
            None => error.note(format!("it has {}", known.join(", "))),
        }
    };
    unknown.map(error).collect()
}

/// Returns an error for each parameter that none of `units` declares.
fn unused_params(
    params: &[(String, Data)],
    blocks_at: &HashMap<String, Location>,
    units: &[&Policy],
) -> Vec<Error> {
    let known: Vec<&str> = units.iter().flat_map(|unit| unit.params()).map(|(name, _)| name).collect();
    let unused = params.iter().map(|(name, _)| name.as_str()).filter(|name| !known.contains(name));
    let error = |name: &str| {
        let error = Error::config(format!("no policy has a parameter `{name}`"));
        let error = match nearest(name, known.iter().copied()) {
            Some(near) => error.note(format!("did you mean `{near}`?")),
            None => error,
        };
        error.at_location(blocks_at.get(name))
    };
    unused.map(error).collect()
}

/// Reads one file as the whole configuration.
pub fn read_config(files: &dyn Files, path: &str) -> Result<Config, Error> {
    Config::parse(path, &read_text(files, path)?)
}

/// Loads a directory's configuration like the Sentinel CLI: all `.hcl` files, or else `sentinel.json`, followed by
/// override files. Hidden files are ignored.
pub fn load_config(files: &dyn Files, folder: &str) -> Result<Config, Error> {
    find_config(files, folder)?.ok_or_else(|| no_configuration(folder))
}

/// Like [`load_config`], but returns `None` if there is no configuration file.
pub fn find_config(files: &dyn Files, folder: &str) -> Result<Option<Config>, Error> {
    let (folder, mut names) = list(files, folder)?;
    // Policy directories often contain `.terraform.lock.hcl`.
    names.retain(|name| !name.starts_with('.'));
    let is_override = |name: &str| {
        ["_override.hcl", "_override.json"].iter().any(|end| name.ends_with(end))
            || matches!(name, "override.hcl" | "override.json")
    };
    let mut primary: Vec<&String> =
        names.iter().filter(|name| name.ends_with(".hcl") && !is_override(name)).collect();
    let json = "sentinel.json".to_owned();
    if primary.is_empty() && names.contains(&json) {
        primary.push(&json);
    }
    let Some(first) = primary.first() else { return Ok(None) };
    let mut config = Config::default();
    config.warnings.extend(ignored_json_warning(&names, first));
    for name in primary {
        let path = join(&folder, name);
        config.append(read_config(files, &path)?)?;
    }
    for name in names.iter().filter(|name| is_override(name)) {
        let path = join(&folder, name);
        config.override_with(&path, &read_text(files, &path)?)?;
    }
    Ok(Some(config))
}

/// Returns a warning if `sentinel.json` is ignored. Sets migrating to HCL have both files, which the Sentinel CLI
/// accepts.
fn ignored_json_warning(names: &[String], read: &str) -> Option<String> {
    let is_beside = read != "sentinel.json" && names.iter().any(|name| name == "sentinel.json");
    is_beside.then(|| format!("sentinel.json is ignored, because {read} exists"))
}

/// Returns a directory's resolved path and sorted entries.
fn list(files: &dyn Files, folder: &str) -> Result<(String, Vec<String>), Error> {
    let Some(folder) = files.resolve("", folder) else {
        return Err(Error::new(
            ErrorKind::File,
            format!("the folder `{folder}` is outside of the policy set"),
        ));
    };
    let mut names = files.list(&folder).map_err(|error| {
        Error::new(ErrorKind::File, format!("cannot list the policy set `{folder}`: {error}"))
    })?;
    names.sort();
    Ok((folder, names))
}

fn join(folder: &str, name: &str) -> String {
    if folder.is_empty() { name.to_owned() } else { format!("{folder}/{name}") }
}

fn no_configuration(folder: &str) -> Error {
    Error::new(ErrorKind::File, format!("there is no sentinel.hcl in `{folder}`"))
        .note("a policy set is a folder with a sentinel.hcl that names its policies")
}
