//! Sentinel policy sets, defined by `sentinel.hcl` and evaluated by the `sentinel` crate.
//!
//! - The manifest's policies, enforcement levels, parameters, modules, static imports and globals all apply. Its `mock`
//!   and `test` blocks are ignored with a warning ([`CompiledSet::warnings`]), because policies see the run's data.
//! - Loading is all or nothing. It fails if a policy or import cannot be fetched or compiled, an import is undefined,
//!   or a parameter has no value.
//! - The Terraform imports are computed once per plan, and shared by all sets.
//! - External plugins (`import "plugin"` with a source) are never executed. `http` reaches only allowed hosts.
//! - `terraform providers schema` is not run, because a large provider's schemas take seconds and 100 MB. Only the
//!   legacy `tfplan` import would use them, for unknown attributes. It exposes those as scalar, list and map instead,
//!   so that any lookup finds them.

mod network;
mod source;

use std::collections::HashMap;
use std::sync::Arc;

use ::sentinel::set::{Config, EnforcementLevel as Level, Inputs};
use ::sentinel::terraform::IMPORTS;
use ::sentinel::{Data, Error, Key, Outcome, Secrets};

pub use self::network::{PolicyHost, fetch_source};
use self::source::FolderFiles;
use crate::{
    CompiledSet, Diagnostic, EnforcementLevel, EngineKind, Evaluation, Input, Limits, LoadError, Policy,
    PolicyEngine, SetFolder, SetSettings, Verdict, diagnostics::ignored_file_warning, truncate,
};

const MANIFEST: &str = "sentinel.hcl";

/// The engine for sets of Sentinel policies.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SentinelEngine;

impl PolicyEngine for SentinelEngine {
    fn kind(&self) -> EngineKind {
        EngineKind::Sentinel
    }

    fn manifest(&self) -> &'static str {
        MANIFEST
    }

    fn load(&self, folder: &SetFolder, settings: &SetSettings) -> Result<Arc<dyn CompiledSet>, LoadError> {
        let (manifest, text) = folder.manifest(MANIFEST)?;
        let diagnostic = |error: &Error| source::to_diagnostic(error, folder);
        let mut config = Config::parse(&manifest, &text).map_err(|error| diagnostic(&error))?;
        if config.policies.is_empty() {
            // An empty set would pass every plan.
            return Err(Diagnostic::of_file(manifest, "the set has no policy")
                .help("write policy \"NAME\" { source = \"./NAME.sentinel\" }")
                .into());
        }
        let mut warnings = strip_ignored_blocks(&mut config, &manifest);
        warnings.extend(ignored_file_warnings(folder));
        if settings.opa.is_some() {
            warnings.push("opa has no effect: the set is written in Sentinel".to_owned());
        }
        let set = ::sentinel::set::PolicySet::of(config, &FolderFiles(folder), folder.policies());
        let parameters: Vec<&str> = settings.parameters.keys().map(String::as_str).collect();
        let diagnostics = set.validate(&IMPORTS, &parameters);
        let diagnostics: Vec<Diagnostic> = diagnostics.iter().map(diagnostic).collect();
        if !diagnostics.is_empty() {
            return Err(LoadError::new(diagnostics));
        }
        let unused = set.undeclared_params().chain(set.unused_params());
        warnings.extend(unused.map(|error| source::format_error(&error)));
        warnings.extend(parameters.iter().filter(|name| !set.may_have_param(name)).map(|name| {
            format!("the parameter `{name}` of the configuration has no effect: no policy of the set has it")
        }));
        let policies = set.policies().enumerate().map(|(index, (name, level))| Policy {
            name: name.to_owned(),
            level: level_of(level),
            query: None,
            description: set.description(index).map(str::to_owned),
        });
        let values = settings.parameters.iter();
        let mut secrets = Vec::new();
        for parameter in settings.parameters.values().filter(|parameter| parameter.sensitive) {
            Secrets::collect(&Data::from(&parameter.value), &mut secrets);
        }
        Ok(Arc::new(SentinelSet {
            policies: policies.collect(),
            set,
            warnings,
            http_hosts: settings.http_hosts.clone(),
            params: values.map(|(name, parameter)| (name.clone(), Data::from(&parameter.value))).collect(),
            secrets: Secrets::new(secrets),
        }))
    }
}

/// Removes the parts of the manifest that do not apply to runs, and returns a warning for each.
fn strip_ignored_blocks(config: &mut Config, manifest: &str) -> Vec<String> {
    let mut warnings: Vec<String> =
        config.warnings.iter().map(|warning| format!("{manifest}: {warning}")).collect();
    let mocks = std::mem::take(&mut config.mocks);
    warnings.extend(mocks.iter().map(|(name, _)| {
        format!("{manifest}: mock \"{name}\" is for tests; policies see the data of the run instead")
    }));
    // The run's data overrides imports of the same name, so warn about those.
    let shadowed = |(name, _): &&(String, _)| IMPORTS.contains(&name.as_str());
    warnings.extend(config.imports.iter().filter(shadowed).map(|(name, _)| {
        format!("{manifest}: import \"{name}\" has no effect; policies see the data of the run instead")
    }));
    if config.test.take().is_some() {
        warnings.push(format!("{manifest}: the test block is for tests and has no effect on a run"));
    }
    if config.sentinel.take().is_some() {
        warnings.push(format!("{manifest}: the settings of the sentinel block have no effect"));
    }
    warnings
}

/// Returns warnings for `.hcl` files next to the manifest, which the Sentinel CLI reads but runs ignore.
fn ignored_file_warnings(folder: &SetFolder) -> Vec<String> {
    let manifest = folder.name_in_set(MANIFEST);
    let at_root = |name: &&str| *name == folder.name_in_set(name.rsplit('/').next().unwrap_or(name));
    let names = folder.files().iter().map(|file| file.name.as_str()).filter(at_root);
    let others = names.filter(|name| name.ends_with(".hcl") && *name != manifest);
    others.map(|name| ignored_file_warning(name, MANIFEST)).collect()
}

const fn level_of(level: Level) -> EnforcementLevel {
    match level {
        Level::Advisory => EnforcementLevel::Advisory,
        Level::SoftMandatory => EnforcementLevel::SoftMandatory,
        Level::HardMandatory => EnforcementLevel::HardMandatory,
    }
}

struct SentinelSet {
    policies: Vec<Policy>,
    set: ::sentinel::set::PolicySet,
    warnings: Vec<String>,
    http_hosts: Vec<String>,
    params: HashMap<String, Data>,
    /// The values of sensitive parameters.
    secrets: Secrets,
}

impl CompiledSet for SentinelSet {
    fn policies(&self) -> &[Policy] {
        &self.policies
    }

    fn warnings(&self) -> &[String] {
        &self.warnings
    }

    fn prepare(&self, input: &Input) {
        // Each evaluation reports this error.
        let Ok(imports) = input.sentinel() else { return };
        input.secrets();
        for (name, import) in imports {
            if self.set.imports(name) {
                import.data();
            }
        }
    }

    fn evaluate(&self, index: usize, input: &Input, limits: Limits) -> Evaluation {
        let inputs = match input.sentinel() {
            Ok(imports) => Inputs {
                imports: imports.to_vec(),
                params: self.params.clone(),
                secrets: input.secrets().clone(),
            },
            Err(error) => return Evaluation::errored(error),
        };
        let host = PolicyHost::new(&self.http_hosts, limits.time);
        let limits = ::sentinel::Limits::default().with_time(limits.time);
        let Some(evaluated) = self.set.evaluate_policy(index, &inputs, limits, &host) else {
            return Evaluation::errored(format!("the set has no policy of number {index}"));
        };
        let evaluation = evaluated.evaluation.masked(&self.secrets);
        Evaluation {
            verdict: to_verdict(&evaluation.outcome),
            prints: truncate::lines(evaluation.trace.print.lines().map(str::to_owned).collect()),
            trace: String::new(),
            rules: truncate::rules(evaluation.trace.rules),
        }
    }
}

/// Converts the outcome of `main` to a verdict. A failing non-boolean value supplies the messages.
fn to_verdict(outcome: &Outcome) -> Verdict {
    if let Some(error) = outcome.error() {
        return Verdict::Errored { error: source::format_error(error) };
    }
    let messages = match outcome.value() {
        _ if outcome.passed() => return Verdict::Passed,
        None | Some(Data::Bool(_)) => Vec::new(),
        Some(Data::List(items)) => items.iter().map(show).collect(),
        Some(Data::Map(map)) => {
            let key = |key: &Key| key.as_str().map_or_else(|| format!("{key:?}"), str::to_owned);
            map.entries().iter().map(|(name, item)| format!("{}: {}", key(name), show(item))).collect()
        }
        Some(other) => vec![show(other)],
    };
    Verdict::Failed { messages: truncate::lines(messages) }
}

/// Formats a value, without quotes if it is a string.
fn show(data: &Data) -> String {
    data.as_str().map_or_else(|| format!("{data:?}"), str::to_owned)
}
