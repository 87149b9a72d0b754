//! `signalbox sentinel apply`.

use std::collections::HashMap;
use std::io::BufRead as _;
use std::path::Path;

use sentinel::set::{
    Config, EnforcementLevel, Files, Inputs, PolicyOutcome, PolicySet, SetOutcome, Sources, find_config,
    load_config, read_config,
};
use sentinel::{Data, Error, ErrorKind, Evaluation, Evaluator, Outcome, Policy};
use serde_json::{Value as Json, json};

use super::local::{self, CliFiles, CliHost, FallbackFiles};
use crate::args::sentinel::ApplyArgs;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::paint;
use crate::terminal;

/// The prefix of environment variables that set parameters.
const PARAM_VARIABLE: &str = "SENTINEL_PARAM_";

pub(super) fn run(args: &ApplyArgs, output: Output) -> Result<Exit, Failure> {
    let mut warnings = Vec::new();
    let done = apply(args, output, &mut warnings);
    // With `--json`, report the error in the result document too.
    if let Err(failure) = &done
        && output.json
        && !failure.is_closed_output()
    {
        let nothing = SetOutcome::default().json();
        output.document(&document(nothing, false, Some(failure), &warnings), false)?;
    }
    done.map_err(|failure| Failure::NotEvaluated(Box::new(failure)))
}

fn apply(args: &ApplyArgs, output: Output, warnings: &mut Vec<String>) -> Result<Exit, Failure> {
    let LoadedConfig { mut config, folder, files } = configuration(args.config.as_deref())?;
    let sources = Sources::new(files);
    let known = config.warnings.iter().cloned().chain(config.unknown_settings());
    known.for_each(|warning| warn(warning, output, warnings));
    let typed = args.param.iter().chain(&args.global);
    for (name, word) in typed.filter(|(_, value)| value.parse::<bool>().is_ok()) {
        let words =
            format!("`{name}` is the string \"{word}\": a boolean can be given in a configuration only");
        warn(words, output, warnings);
    }
    for (name, value) in &args.global {
        config.globals.retain(|(known, _)| known != name);
        config.globals.push((name.clone(), typed_value(value)));
    }
    match &args.policy {
        Some(policy) => apply_one(policy, &config, &sources, &folder, args, output, warnings),
        None => apply_all(config, files, &folder, args, output, warnings),
    }
}

/// Records a warning for the JSON document, and prints it immediately in text mode.
fn warn(warning: String, output: Output, warnings: &mut Vec<String>) {
    if !output.json {
        output.note(&format!(
            "{} {}",
            output.notes.with(paint::ATTENTION, "warning:"),
            terminal::line(&warning)
        ));
    }
    warnings.push(warning);
}

/// Warns about values for undeclared parameters. They are not errors, because published policy sets have them and the
/// Sentinel CLI accepts them.
fn warn_of_params(errors: impl IntoIterator<Item = Error>, output: Output, warnings: &mut Vec<String>) {
    for error in errors {
        let notes = error.notes().iter().map(|note| format!("; {note}")).collect::<String>();
        warn(format!("{error}{notes}"), output, warnings);
    }
}

/// Adds the result, error and warnings to the JSON outcome.
fn document(mut outcome: Json, result: bool, failure: Option<&Failure>, warnings: &[String]) -> Json {
    outcome["result"] = result.into();
    outcome["error"] = failure.map(Failure::message).into();
    outcome["warnings"] = if warnings.is_empty() { Json::Null } else { json!(warnings) };
    outcome
}

/// A loaded configuration, and the means to resolve its paths.
struct LoadedConfig {
    config: Config,
    /// The base directory for relative paths.
    folder: String,
    files: &'static dyn Files,
}

fn configuration(path: Option<&str>) -> Result<LoadedConfig, Failure> {
    let of = |config, folder: &str| LoadedConfig { config, folder: folder.to_owned(), files: &CliFiles };
    let Some(path) = path else {
        return Ok(of(find_config(&CliFiles, "")?.unwrap_or_default(), ""));
    };
    if Path::new(path).is_dir() {
        return Ok(of(load_config(&CliFiles, path)?, path));
    }
    let config = read_config(&CliFiles, path)?;
    let folder = CliFiles.resolve(path, "..").unwrap_or_default();
    config.check_paths(|path| require_unambiguous(&folder, path))?;
    Ok(LoadedConfig { config, folder, files: &FallbackFiles })
}

/// Rejects a path that resolves to different files relative to the configuration and to the working directory, which
/// the Sentinel CLI uses.
fn require_unambiguous(folder: &str, path: &str) -> Result<(), Error> {
    let beside = CliFiles.resolve(folder, path).unwrap_or_default();
    let here = CliFiles.resolve("", path).unwrap_or_default();
    let is_file = |path: &str| Path::new(path).is_file();
    if beside == here || !is_file(&beside) || !is_file(&here) {
        return Ok(());
    }
    match (CliFiles.read(&beside), CliFiles.read(&here)) {
        (Ok(one), Ok(other)) if one != other => Err(Error::new(
            ErrorKind::Config,
            format!("`{path}` is `{beside}` next to the configuration and `{here}` in the working directory"),
        )
        .note("remove or rename one of them, or write the path in another way")),
        _ => Ok(()),
    }
}

/// Parses a user-supplied value (docs/reference/sentinel.md, "Command line").
fn typed_value(text: &str) -> Data {
    match serde_json::from_str(text) {
        Ok(Data::Int(number)) => Data::Float(number as f64),
        Ok(Data::Bool(_) | Data::Null) | Err(_) => Data::from(text),
        Ok(value) => value,
    }
}

/// Collects parameters from the environment and from `--param`, which takes precedence.
fn params(args: &ApplyArgs) -> Result<HashMap<String, Data>, Failure> {
    let mut params = HashMap::new();
    for (variable, value) in std::env::vars_os() {
        let Some(name) = variable.to_str().and_then(|name| name.strip_prefix(PARAM_VARIABLE)) else {
            continue;
        };
        let value = value.to_str().ok_or_else(|| {
            Failure::usage(
                format!("the environment variable {PARAM_VARIABLE}{name} is not UTF-8"),
                "the value of a parameter is JSON or text, in UTF-8",
            )
        })?;
        params.insert(name.to_owned(), typed_value(value));
    }
    params.extend(args.param.iter().map(|(name, value)| (name.clone(), typed_value(value))));
    Ok(params)
}

/// Prompts for missing parameters, if there is a terminal.
fn prompt_for_params<'n>(
    needed: impl Iterator<Item = &'n str>,
    params: &mut HashMap<String, Data>,
    output: Output,
) -> Result<(), Failure> {
    for name in needed {
        if !output.can_prompt || params.contains_key(name) {
            continue;
        }
        output.prompt(&format!("The value of the parameter {}, as JSON or text: ", terminal::line(name)));
        let mut answer = String::new();
        if std::io::stdin().lock().read_line(&mut answer)? > 0 {
            params.insert(name.to_owned(), typed_value(answer.trim_end_matches(['\r', '\n'])));
        }
    }
    Ok(())
}

/// Returns the `param` blocks that neither `unit` nor any configured policy declares.
fn unused_params(
    config: &Config,
    policy: &str,
    unit: &Policy,
    sources: &Sources<'_>,
    folder: &str,
) -> Vec<Error> {
    if config.unused_params(&[unit]).is_empty() {
        return Vec::new();
    }
    // Do not fetch just for a warning. An unavailable policy might declare any parameter.
    let others =
        config.policies.iter().filter(|other| other.name != policy).map(|other| match other.is_remote() {
            true => None,
            false => sources.compile(folder, &other.source).ok(),
        });
    let Some(others) = others.collect::<Option<Vec<_>>>() else { return Vec::new() };
    let units: Vec<&Policy> = std::iter::once(unit).chain(others.iter().map(|other| &**other)).collect();
    config.unused_params(&units)
}

fn apply_one(
    policy: &str,
    config: &Config,
    sources: &Sources<'_>,
    folder: &str,
    args: &ApplyArgs,
    output: Output,
    warnings: &mut Vec<String>,
) -> Result<Exit, Failure> {
    let known = config.policies.iter().find(|known| known.name == policy);
    let unit = match known {
        Some(known) => sources.compile(folder, &known.source)?,
        None if Path::new(policy).is_dir() => {
            return Err(Failure::usage(
                format!("{policy} is a directory, not a policy"),
                format!(
                    "to evaluate all policies of a configuration, run: signalbox sentinel apply -config={policy}"
                ),
            ));
        }
        None if Path::new(policy).exists() => sources.compile_path(policy)?,
        None => sources.compile("", policy)?,
    };
    let has = |name: &str| unit.params().any(|(param, _)| param == name);
    if let Some((name, _)) = args.param.iter().find(|(name, _)| !has(name)) {
        let params: Vec<&str> = unit.params().map(|(param, _)| param).collect();
        let help = match params.as_slice() {
            [] => "it has none".to_owned(),
            params => format!("it has {}", params.join(", ")),
        };
        return Err(Failure::usage(format!("the policy has no parameter `{name}`"), help));
    }
    let own = known.map(|known| known.params.as_slice()).unwrap_or_default();
    let surplus = known.map(|known| config.undeclared_params(known, &unit)).unwrap_or_default();
    let unused = unused_params(config, policy, &unit, sources, folder);
    warn_of_params(surplus.into_iter().chain(unused), output, warnings);
    let mut params: HashMap<String, Data> =
        config.params.iter().chain(own).cloned().chain(params(args)?).collect();
    let needed = unit.params().filter(|(_, needed)| *needed).map(|(name, _)| name);
    prompt_for_params(needed, &mut params, output)?;
    let environment = sources.environment(config, folder);
    let limits = local::limits(args.timeout);
    let evaluation = Evaluator::new()
        .environment(environment)
        .params(params.clone())
        .limits(limits)
        .host(&CliHost::new(&args.http_host, limits))
        .evaluate(&unit);
    local::warnings().for_each(|warning| warn(warning, output, warnings));
    let passed = evaluation.outcome.passed();
    let ended = exit(&evaluation.outcome);
    if let Some(rule) = &args.json_rule {
        let value = match (rule.as_str(), &evaluation.outcome) {
            ("main", Outcome::Passed(value) | Outcome::Failed(value)) => Some(value),
            _ => evaluation.trace.rule(rule),
        };
        if let Some(error) = evaluation.outcome.error() {
            output.note(&terminal::text(&error.render()));
        }
        match value {
            Some(value) => output.document(value, false)?,
            None if evaluation.outcome.error().is_some() => {}
            None => {
                return Err(Failure::usage(
                    format!("the policy has evaluated no rule `{rule}`"),
                    "-trace shows the rules that it has evaluated",
                ));
            }
        }
    } else if output.json {
        let level = known.map_or_else(EnforcementLevel::default, |known| known.enforcement_level);
        let outcome =
            SetOutcome { policies: vec![PolicyOutcome { name: policy.to_owned(), level, evaluation }] };
        // A single policy's result ignores its enforcement level.
        output.document(&document(outcome.json(), passed, None, warnings), false)?;
    } else {
        output.print(&results(&[(policy.to_owned(), &evaluation)], args.trace, output))?;
        for (name, _) in unit.params().filter(|(name, needed)| *needed && !params.contains_key(*name)) {
            output.note(&format!("set a value with: -param {}=…", terminal::line(name)));
        }
    }
    Ok(ended)
}

fn apply_all(
    config: Config,
    files: &dyn Files,
    folder: &str,
    args: &ApplyArgs,
    output: Output,
    warnings: &mut Vec<String>,
) -> Result<Exit, Failure> {
    if config.policies.is_empty() {
        return Err(Failure::usage(
            "there is no policy to evaluate",
            "name one, or a configuration that has some: signalbox sentinel apply -config=sentinel.hcl",
        ));
    }
    let set = PolicySet::of(config, files, folder);
    let mut params = params(args)?;
    prompt_for_params(set.unset_params().into_iter(), &mut params, output)?;
    let inputs = Inputs { params, ..Inputs::default() };
    if let Some((name, _)) = args.param.iter().find(|(name, _)| !set.may_have_param(name)) {
        return Err(Failure::usage(
            format!("no policy has a parameter `{name}`"),
            "a parameter's name follows `param` at the top of a policy",
        ));
    }
    warn_of_params(set.undeclared_params().chain(set.unused_params()), output, warnings);
    let limits = local::limits(args.timeout);
    let outcome =
        set.evaluate_on(local::processors(), &inputs, limits, &CliHost::new(&args.http_host, limits));
    local::warnings().for_each(|warning| warn(warning, output, warnings));
    if output.json {
        output.document(&document(outcome.json(), outcome.result(), None, warnings), false)?;
    } else {
        let named =
            outcome.policies.iter().map(|one| (format!("{} ({})", one.name, one.level), &one.evaluation));
        output.print(&results(&named.collect::<Vec<_>>(), args.trace, output))?;
    }
    let mandatory = outcome.policies.iter().filter(|policy| policy.level != EnforcementLevel::Advisory);
    let ends = mandatory.map(|policy| exit(&policy.evaluation.outcome));
    Ok(ends.max_by_key(|end| end.status()).unwrap_or(Exit::Success))
}

const fn exit(outcome: &Outcome) -> Exit {
    match outcome {
        Outcome::Passed(_) => Exit::Success,
        Outcome::Failed(_) => Exit::Errored,
        Outcome::Undefined(_) => Exit::Undefined,
        Outcome::Errored(_) => Exit::Unfinished,
    }
}

/// Renders a line per policy, followed by its trace if it failed or `trace_all` is set.
fn results(policies: &[(String, &Evaluation)], trace_all: bool, output: Output) -> String {
    let is_traced = |evaluation: &Evaluation| trace_all || !evaluation.outcome.passed();
    let parts = policies.iter().map(|(name, evaluation)| {
        let (style, word) =
            if evaluation.outcome.passed() { (paint::GOOD, "Pass") } else { (paint::BAD, "Fail") };
        let trace = if is_traced(evaluation) { evaluation.trace_text() } else { String::new() };
        format!("{} - {}\n{}", output.paint.with(style, word), terminal::line(name), terminal::text(&trace))
    });
    let parts: Vec<String> = parts.collect();
    match policies.iter().any(|(_, evaluation)| is_traced(evaluation)) {
        true => format!(
            "Execution trace. A rule that was never needed has no value, and is left out.\n\n{}",
            parts.join("\n")
        ),
        false => parts.concat(),
    }
}
