//! Rego policy sets: `policies.hcl`, and the Rego and data files below it.
//!
//! regorus supplies the parser, the values and some built-in functions. Its interpreter is not used, because it finds
//! no violation in many cases where OPA does. `compile` and `eval` follow OPA, and report an error where they cannot. A
//! set can also be evaluated by an `opa` executable.
//!
//! - A policy's query is the path of a rule that evaluates to a set or array of violation messages. An empty result
//!   passes. Any other type is an error, even a boolean, because `true` means opposite things for `deny` and `allow`.
//! - Built-in errors are strict: a failing function makes the policy error. OPA's default leaves the rule undefined, so
//!   a buggy `deny` would never deny.
//! - `rego_version` selects the language version. Without it, each file is parsed as v1, falling back to v0, so a set
//!   can mix both. The rare file that is valid in both means the same in each.
//!
//! # Known differences from OPA
//!
//! - There is no type checker, so some files that OPA refuses to compile are evaluated.
//! - Number formatting is not preserved: `json.marshal(1.0)` is `1`. A fraction in the input has 17 significant digits.

mod builtins;
mod chained;
mod compile;
mod data;
mod eval;
mod kind;
mod manifest;
mod metadata;
mod number;
mod opa;
mod program;
mod recursion;
mod source;
mod tokens;
mod value;
mod yaml;

use std::{sync::Arc, time::Instant};

use regorus::Value;

#[cfg(test)]
pub(crate) use self::value::input;
use self::{
    eval::{Evaluator, Stop},
    manifest::{Entry, RegoVersion},
    opa::{Opa, OpaError},
    program::{Kind, NodeId, Program},
    source::{RegoFile, SourceFile},
};
use crate::{
    CompiledSet, Diagnostic, EngineKind, Evaluation, Input, Limits, LoadError, Policy, PolicyEngine,
    SetFolder, SetSettings, Verdict, engine::out_of_time, truncate,
};

/// The engine for sets of Rego policies.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RegoEngine;

impl PolicyEngine for RegoEngine {
    fn kind(&self) -> EngineKind {
        EngineKind::Rego
    }

    fn manifest(&self) -> &'static str {
        manifest::FILE
    }

    fn load(&self, folder: &SetFolder, settings: &SetSettings) -> Result<Arc<dyn CompiledSet>, LoadError> {
        let (manifest_name, manifest_text) = folder.manifest(manifest::FILE)?;
        let (manifest, mut diagnostics) = manifest::read(&manifest_name, &manifest_text);
        let files = source::read(folder, &mut diagnostics);
        let no_rule = |entry: &Entry, files: &[RegoFile]| {
            let message = format!("the query {} names no rule of the set", entry.query);
            Diagnostic::at_span(&manifest_name, &manifest_text, entry.span.clone(), message)
                .help(source::nearest_rule(files, &entry.rule))
        };
        let mut warnings = unused_setting_warnings(settings);
        let backend = match &settings.opa {
            Some(program) => {
                let path = |entry| path_of(entry).ok_or_else(|| diagnostics.push(no_rule(entry, &[]))).ok();
                let paths = manifest.entries.iter().filter_map(path).collect();
                ensure_no_errors(diagnostics)?;
                Backend::Opa(Opa::load(program, &files, manifest.version)?, paths)
            }
            None => {
                let (files, data) = parse(files, manifest.version, diagnostics)?;
                let (program, deferred) = compile::compile(&files, data).map_err(LoadError::new)?;
                warnings.extend(deferred);
                let mut diagnostics = recursion::find(&files);
                let rule = |entry| {
                    rule_of(entry, &program).ok_or_else(|| diagnostics.push(no_rule(entry, &files))).ok()
                };
                let rules = manifest.entries.iter().filter_map(rule).collect();
                ensure_no_errors(diagnostics)?;
                Backend::Embedded(program, rules)
            }
        };
        let policies = manifest.entries.into_iter().map(|entry| entry.policy).collect();
        Ok(Arc::new(RegoSet { backend, policies, warnings }))
    }
}

fn ensure_no_errors(diagnostics: Vec<Diagnostic>) -> Result<(), LoadError> {
    if diagnostics.is_empty() { Ok(()) } else { Err(LoadError::new(diagnostics)) }
}

/// Parses the Rego files and merges the data files. Fails on any error, including those passed in.
fn parse(
    files: Vec<SourceFile>,
    version: Option<RegoVersion>,
    mut diagnostics: Vec<Diagnostic>,
) -> Result<(Vec<RegoFile>, Value), LoadError> {
    let (mut parsed, mut data) = (Vec::new(), Value::new_object());
    for file in files {
        let result = match data::is_data_file(&file.name) {
            true => data::add(&mut data, &file.name, &file.path, &file.text),
            false => source::parse_file(file, version).map(|file| parsed.push(file)),
        };
        diagnostics.extend(result.err());
    }
    // Report errors in test files only if the policies have none.
    let (in_tests, others) =
        diagnostics.into_iter().partition(|diagnostic| diagnostic.file.ends_with("_test.rego"));
    ensure_no_errors(others).and(ensure_no_errors(in_tests))?;
    Ok((parsed, data))
}

/// The path below `data` that a policy queries.
fn path_of(entry: &Entry) -> Option<Vec<Value>> {
    Some(compile::values(source::path_of_query(&entry.rule)?.get(1..)?))
}

fn rule_of(entry: &Entry, program: &Program) -> Option<NodeId> {
    let node = program.find(&path_of(entry)?)?;
    matches!(program.nodes[node].kind?, Kind::Complete | Kind::Set | Kind::Object).then_some(node)
}

/// The evaluator of a set, with each policy's rule.
enum Backend {
    Embedded(Program, Vec<NodeId>),
    Opa(Opa, Vec<Vec<Value>>),
}

struct RegoSet {
    backend: Backend,
    policies: Vec<Policy>,
    warnings: Vec<String>,
}

/// Returns warnings for settings that do not apply to Rego.
fn unused_setting_warnings(settings: &SetSettings) -> Vec<String> {
    let mut warnings = Vec::new();
    if !settings.http_hosts.is_empty() {
        warnings.push("http_hosts has no effect: policies in Rego have no http.send here".to_owned());
    }
    if !settings.parameters.is_empty() {
        warnings.push("parameters have no effect: policies in Rego take none".to_owned());
    }
    warnings
}

impl CompiledSet for RegoSet {
    fn policies(&self) -> &[Policy] {
        &self.policies
    }

    fn warnings(&self) -> &[String] {
        &self.warnings
    }

    fn prepare(&self, input: &Input) {
        if matches!(self.backend, Backend::Embedded(..)) {
            // Each evaluation reports any error.
            let _ = input.rego(value::input);
        }
        // Collect secrets now, because masking counts against a policy's time limit.
        input.secrets();
    }

    fn evaluate(&self, index: usize, input: &Input, limits: Limits) -> Evaluation {
        let evaluation = match &self.backend {
            Backend::Embedded(program, rules) => evaluate_embedded(program, rules[index], input, limits),
            Backend::Opa(opa, paths) => evaluate_with_opa(opa, &paths[index], input, limits),
        };
        masked(evaluation, input)
    }
}

fn evaluate_embedded(program: &Program, rule: NodeId, input: &Input, limits: Limits) -> Evaluation {
    let input = match input.rego(value::input) {
        Ok(input) => input.clone(),
        Err(error) => return Evaluation::errored(error),
    };
    let evaluator = Evaluator::new(program, Instant::now().checked_add(limits.time));
    let verdict = match evaluator.evaluate(rule, input) {
        Ok(answer) => to_verdict(&answer.unwrap_or(Value::Undefined)),
        Err(Stop::OutOfTime) => out_of_time(limits),
        Err(Stop::Error(error)) => Verdict::Errored { error },
        Err(Stop::Enough) => Verdict::Errored { error: "the evaluation stopped early".to_owned() },
    };
    let trace = evaluator.state.into_inner().notes.join("\n");
    Evaluation { prints: evaluator.prints.into_inner(), trace, ..Evaluation::of(verdict) }
}

fn evaluate_with_opa(opa: &Opa, path: &[Value], input: &Input, limits: Limits) -> Evaluation {
    let mut prints = Vec::new();
    let verdict = match opa.evaluate(path, input, limits.time, &mut prints) {
        Ok(answer) => to_verdict(&answer.unwrap_or(Value::Undefined)),
        Err(OpaError::OutOfTime) => out_of_time(limits),
        Err(error) => Verdict::Errored { error: format!("{}: {error}", opa.program.display()) },
    };
    Evaluation { prints, ..Evaluation::of(verdict) }
}

/// Converts a rule's value to a verdict.
fn to_verdict(answer: &Value) -> Verdict {
    let messages: Vec<String> = match answer {
        Value::Set(elements) => elements.iter_sorted().map(value::show).collect(),
        Value::Array(elements) => elements.iter().map(value::show).collect(),
        Value::Undefined => {
            let error = "the rule is undefined for this plan; it has to give a set of violations, empty if there are \
                         none";
            return Verdict::Errored { error: error.to_owned() };
        }
        other => {
            let error = format!(
                "the rule gives {}; it has to give a set or an array of violations",
                kind::kind(other)
            );
            return Verdict::Errored { error };
        }
    };
    match messages.is_empty() {
        true => Verdict::Passed,
        false => Verdict::Failed { messages },
    }
}

/// Masks sensitive values in a policy's output, and truncates it.
fn masked(said: Evaluation, input: &Input) -> Evaluation {
    if said == Evaluation::of(Verdict::Passed) {
        return said;
    }
    let secrets = input.secrets();
    // Truncate after masking, because a partial secret would not be recognized.
    let mask = |lines: Vec<String>| truncate::lines(lines.iter().map(|line| secrets.mask(line)).collect());
    Evaluation {
        verdict: match said.verdict {
            Verdict::Passed => Verdict::Passed,
            Verdict::Failed { messages } => Verdict::Failed { messages: mask(messages) },
            Verdict::Errored { error } => Verdict::Errored { error: truncate::message(secrets.mask(&error)) },
        },
        prints: mask(said.prints),
        trace: truncate::message(secrets.mask(&said.trace)),
        rules: said.rules,
    }
}
