//! Loads and evaluates a policy set.

use std::{fmt, num::NonZeroUsize, path::Path, sync::Arc};

use crate::{
    CompiledSet, Diagnostic, EnforcementLevel, EngineKind, Input, Limits, LoadError, Policy, PolicyEngine,
    PolicyResult, SetFolder, SetSettings, diagnostics::ignored_file_warning, guard, in_order::in_order,
    rego::RegoEngine, render::Part, sentinel::SentinelEngine,
};

/// The available engines. A set's manifest file selects one.
const ENGINES: &[&dyn PolicyEngine] = &[&RegoEngine, &SentinelEngine];

/// Unsupported manifest names, each with its supported equivalent.
const UNSUPPORTED_MANIFESTS: &[(&str, &str)] =
    &[("sentinel.json", "sentinel.hcl"), ("policies.json", "policies.hcl")];

/// A policy set that is ready to be evaluated.
#[derive(Clone)]
pub struct PolicySet {
    name: String,
    engine: EngineKind,
    compiled: Arc<dyn CompiledSet>,
    warnings: Vec<String>,
    /// The policies with their effective enforcement levels.
    policies: Vec<Policy>,
}

impl fmt::Debug for PolicySet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PolicySet")
            .field("name", &self.name)
            .field("engine", &self.engine)
            .field("policies", &self.policies())
            .finish()
    }
}

impl PolicySet {
    /// Loads and compiles the set in `folder`.
    ///
    /// # Errors
    ///
    /// Returns all errors that can be found in one pass.
    pub fn load(name: impl Into<String>, folder: &Path, settings: &SetSettings) -> Result<Self, LoadError> {
        let (folder, mut diagnostics) = SetFolder::open(folder, &settings.policies_path)?;
        let loaded = engine_of(&folder)
            .and_then(|engine| Ok((engine.kind(), guard::load(engine, &folder, settings)?)));
        match loaded {
            Ok((engine, compiled)) if diagnostics.is_empty() => {
                let warnings =
                    compiled.warnings().iter().cloned().chain(ignored_manifest_warnings(&folder)).collect();
                let mut policies = compiled.policies().to_vec();
                for policy in &mut policies {
                    if settings.forbids_override && policy.level == EnforcementLevel::SoftMandatory {
                        policy.level = EnforcementLevel::HardMandatory;
                    }
                }
                Ok(Self { name: name.into(), engine, compiled, warnings, policies })
            }
            Ok(_) => Err(LoadError::new(diagnostics)),
            Err(error) => {
                diagnostics.extend_from_slice(error.diagnostics());
                Err(LoadError::new(diagnostics))
            }
        }
    }

    /// The set's name in the configuration.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the engine that evaluates the set.
    pub const fn engine(&self) -> EngineKind {
        self.engine
    }

    /// Returns the policies in evaluation order.
    pub fn policies(&self) -> &[Policy] {
        &self.policies
    }

    /// Returns warnings about files and settings that have no effect.
    pub fn warnings(&self) -> Vec<String> {
        self.warnings.clone()
    }

    /// Evaluates every policy of the set. Takes at most the time limit for each of them, and never panics.
    pub fn evaluate(&self, input: &Arc<Input>, limits: Limits) -> Vec<PolicyResult> {
        self.evaluate_with_progress(input, limits, NonZeroUsize::MIN, &mut |_| ())
    }

    /// Evaluates the policies on up to `threads` threads. Reports each result in order, as soon as it and all earlier
    /// ones are ready.
    pub(crate) fn evaluate_with_progress(
        &self,
        input: &Arc<Input>,
        limits: Limits,
        threads: NonZeroUsize,
        tell: &mut dyn FnMut(Part<'_>),
    ) -> Vec<PolicyResult> {
        let threads = match self.engine {
            EngineKind::Sentinel => threads,
            // Rego has only a per-process memory limit, which policies could exceed together if they ran in parallel.
            EngineKind::Rego => NonZeroUsize::MIN,
        };
        guard::prepare(&self.compiled, input);
        let evaluate = |index: usize| PolicyResult {
            level: self.policies[index].level,
            ..guard::evaluate(&self.compiled, index, input, limits)
        };
        in_order(threads, self.policies().len(), evaluate, |results| {
            let told = self.policies().iter().enumerate().map_while(|(index, policy)| {
                tell(Part::Heading { index, name: &policy.name, level: policy.level });
                results.next().inspect(|result| tell(Part::Result(result)))
            });
            told.collect()
        })
    }
}

/// Detects a set's engine from its manifest file, without loading the set.
pub fn detect_engine(folder: &Path, policies_path: &str) -> Option<EngineKind> {
    let set = folder.join(policies_path);
    ENGINES.iter().find(|engine| set.join(engine.manifest()).is_file()).map(|engine| engine.kind())
}

/// Returns warnings for ignored JSON manifests.
fn ignored_manifest_warnings(folder: &SetFolder) -> impl Iterator<Item = String> {
    let here = UNSUPPORTED_MANIFESTS.iter().map(|(manifest, read)| (folder.name_in_set(manifest), read));
    here.filter(|(manifest, _)| folder.file(manifest).is_some())
        .map(|(manifest, read)| ignored_file_warning(&manifest, read))
}

/// Selects the engine whose manifest is in `folder`.
fn engine_of(folder: &SetFolder) -> Result<&'static dyn PolicyEngine, LoadError> {
    let mut found =
        ENGINES.iter().filter(|engine| folder.file(&folder.name_in_set(engine.manifest())).is_some());
    match (found.next(), found.next()) {
        (Some(engine), None) => Ok(*engine),
        (Some(one), Some(two)) => Err(Diagnostic::of_file(
            "",
            format!("the folder holds both {} and {}", one.manifest(), two.manifest()),
        )
        .help("a set has one engine: move one of them to a folder of its own")
        .into()),
        (None, _) => Err(missing_manifest_error(folder)),
    }
}

fn missing_manifest_error(folder: &SetFolder) -> LoadError {
    let mut diagnostics = Vec::new();
    for (manifest, read) in UNSUPPORTED_MANIFESTS {
        let manifest = folder.name_in_set(manifest);
        if folder.file(&manifest).is_some() {
            let message = "the JSON form of a policy set's manifest is not read";
            diagnostics.push(Diagnostic::of_file(manifest, message).help(format!("write it as {read}")));
        }
    }
    if diagnostics.is_empty() {
        let place = folder.root().join(folder.policies());
        let message = format!("{} holds no policies.hcl and no sentinel.hcl", place.display());
        diagnostics.push(Diagnostic::of_file("", message).help(
            "a policy set needs a policies.hcl (Rego) or a sentinel.hcl (Sentinel) with a policy block for each of its \
             policies",
        ));
    }
    LoadError::new(diagnostics)
}
