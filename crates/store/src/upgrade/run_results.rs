//! Step 16. Up to format 8, a run's error was one sentence, and the facts of its plan were members of the plan's summary.

use serde_json::{Map, Value, json};

use super::{RUNS, batches, refresh_names};
use crate::Error;
use crate::db::{Db, query};

/// A damaged plan is left for `doctor` to report.
pub(super) async fn convert(db: &mut Db) -> Result<(), Error> {
    let select = "SELECT seq, plan, error, options FROM runs
        WHERE seq BETWEEN $1 AND $2 AND (plan IS NOT NULL OR error IS NOT NULL)";
    for [first, last] in batches(db, RUNS).await? {
        for row in query(select).bind(first).bind(last).fetch_all(db).await? {
            let text = |column: &str| row.try_get::<Option<&str>>(column);
            let (Ok(plan), Ok(error)) = (text("plan"), text("error")) else { continue };
            let options = text("options").ok().flatten().unwrap_or_default();
            let plan = plan.map(|plan| with_facts(plan, options).unwrap_or_else(|| plan.to_owned()));
            let error = error.map(|sentence| failure(sentence).to_string());
            let seq: i64 = row.try_get("seq")?;
            let update = query("UPDATE runs SET plan = $2, error = $3 WHERE seq = $1");
            update.bind(seq).bind(plan).bind(error).execute(db).await?;
        }
    }
    Ok(())
}

fn with_facts(plan: &str, options: &str) -> Option<String> {
    let mut plan: Map<String, Value> = serde_json::from_str(plan).ok()?;
    let knows_forgets = plan.contains_key("forgets");
    let mut counts = Map::new();
    for name in ["imports", "additions", "changes", "destructions"] {
        counts.insert(name.to_owned(), plan.remove(name)?);
    }
    for name in ["forgets", "moves"] {
        counts.insert(name.to_owned(), plan.remove(name).unwrap_or(json!(0)));
    }
    let has_changes = plan.remove("has-changes")?;
    // Such a plan may forget a resource, so it must not read as one that changes only outputs.
    let is_unclear = !knows_forgets && counts.values().all(|count| count == 0);
    let changed_outputs = plan.remove("changed-outputs").filter(|names| !is_unclear || *names == json!([]));
    let facts = json!({
        "has-changes": has_changes,
        "counts": counts,
        "destroys-all": plan.remove("destroys-all").unwrap_or(json!(false)),
        "changed-outputs": changed_outputs,
        "refresh": plan.remove("refresh").unwrap_or_else(|| asked_refresh(options).into()),
        "engine": plan.remove("engine"),
        "terraform-version": plan.remove("terraform-version")?,
    });
    plan.insert("facts".to_owned(), facts);
    if let Some(Value::Object(reviewed)) = plan.get_mut("reviewed") {
        refresh_names::rename(reviewed, "was-unrefreshed");
    }
    Some(Value::Object(plan).to_string())
}

/// A plan that did not record its refresh is from before the minimal one.
fn asked_refresh(options: &str) -> &'static str {
    let options: Value = serde_json::from_str(options).unwrap_or_default();
    if options["refresh"] == false { "skipped" } else { "full" }
}

/// The parts of a sentence, which read the same when they are put together again.
fn failure(sentence: &str) -> Value {
    let mut lines = Vec::from_iter(sentence.split('\n'));
    let failed_hook = lines.last().and_then(|line| failed_hook(line));
    if failed_hook.is_some() {
        lines.pop();
    }
    let mut step = lines.first().and_then(|line| step(line));
    if step.is_some() {
        lines.remove(0);
    }
    // Nothing marks where an error's detail ends, and where advice starts.
    if let Some(error) = step.as_mut().and_then(|step| step["diagnostics"].get_mut(0))
        && !lines.is_empty()
    {
        error["detail"] = std::mem::take(&mut lines).join("\n").into();
    }
    let after_blob = sentence.split(" as blob ").skip(1);
    let saved_states = after_blob.filter_map(|rest| rest.get(..64)?.parse::<crate::Digest>().ok());
    json!({
        "step": step,
        "messages": lines,
        "failed-hook": failed_hook,
        "saved-states": Vec::from_iter(saved_states),
    })
}

fn failed_hook(line: &str) -> Option<&str> {
    line.strip_prefix("the apply succeeded, but ")?.strip_suffix(" did not; see the log")
}

/// Reads `STEP exited with CODE: ERROR (and 2 more errors in the log)`.
fn step(line: &str) -> Option<Value> {
    let (message, error) = match line.split_once(": ") {
        Some((message, error)) => (message, Some(error)),
        None => (line, None),
    };
    let (name, rest) = message.split_once(" exited with ")?;
    let exit_code: i32 = rest.split(' ').next()?.parse().ok()?;
    let (error, omitted) = error.map(|error| without_count(error).unwrap_or((error, 0))).unzip();
    Some(json!({
        "name": name,
        "exit-code": exit_code,
        "message": message,
        "diagnostics": Vec::from_iter(error.map(diagnostic)),
        "omitted": omitted.unwrap_or(0),
    }))
}

fn without_count(error: &str) -> Option<(&str, usize)> {
    let (error, count) = error.strip_suffix(" in the log)")?.rsplit_once(" (and ")?;
    Some((error, count.split_once(" more error")?.0.parse().ok()?))
}

/// Reads `SUMMARY, with ADDRESS, on FILE line 3, in BLOCK`.
fn diagnostic(error: &str) -> Value {
    let (rest, location) = match without_location(error) {
        Some((rest, location)) => (rest, Some(location)),
        None => (error, None),
    };
    let is_address = |(_, address): &(&str, &str)| location.is_some() && !address.contains(' ');
    let (summary, address) = rest.rsplit_once(", with ").filter(is_address).unzip();
    json!({ "severity": "error", "summary": summary.unwrap_or(rest), "address": address, "location": location })
}

fn without_location(error: &str) -> Option<(&str, Value)> {
    let (rest, place) = error.rsplit_once(", on ")?;
    let (file, place) = place.split_once(" line ")?;
    let (line, block) = place.split_once(", in ").unzip();
    let line: u32 = line.unwrap_or(place).parse().ok()?;
    Some((rest, json!({ "file": file, "line": line, "block": block })))
}

#[cfg(test)]
mod tests {
    use lifecycle::{Failure, Refresh};

    use super::*;
    use crate::{Digest, PlanSummary};

    fn converted(sentence: &str) -> Failure {
        let failure: Failure = serde_json::from_value(failure(sentence)).unwrap();
        assert_eq!(failure.to_string(), sentence);
        failure
    }

    fn plan(members: Value, options: &Value) -> PlanSummary {
        let mut plan = json!({
            "has-changes": true, "additions": 0, "changes": 0, "destructions": 0, "imports": 0,
            "changed-outputs": ["url"], "plan-digest": Digest::of(b""), "terraform-version": "1.11.4",
        });
        plan.as_object_mut().unwrap().extend(serde_json::from_value::<Map<_, _>>(members).unwrap());
        serde_json::from_str(&with_facts(&plan.to_string(), &options.to_string()).unwrap()).unwrap()
    }

    #[test]
    fn error_of_a_plan_keeps_its_place() {
        let failure = converted(
            "terraform plan exited with 1 (its memory limit was 1 GiB): Bad: index, with a.b[0], on m/main.tf line 8, \
             in resource \"a\" \"b\" (and 2 more errors in the log)\nWhy.\n\nAdvice.",
        );
        assert!(failure.is_of_evaluation());
        let [error] = failure.diagnostics() else { panic!("{failure:?}") };
        assert_eq!((error.summary.as_str(), error.address.as_deref()), ("Bad: index", Some("a.b[0]")));
        assert_eq!(error.location.as_ref().unwrap().to_string(), "m/main.tf line 8");
    }

    #[test]
    fn other_sentences_read_the_same() {
        for sentence in [
            "",
            "its processes were killed",
            "before_plan hook plan exited with 1",
            "the run task lint objects: it exited with 1",
            "terraform init exited with 1: No, with luck, on Monday (and so on in the log)",
        ] {
            assert!(!converted(sentence).is_of_evaluation(), "{sentence}");
        }
    }

    #[test]
    fn failed_hook_and_saved_state_are_found() {
        let blob = Digest::of(b"state");
        let failure = converted(&format!(
            "it is saved as blob {blob}, and as x\nthe apply succeeded, but after_apply hook a did not; see the log"
        ));
        assert_eq!(failure.failed_hook.as_deref(), Some("after_apply hook a"));
        assert_eq!(failure.saved_states, [blob.to_string()]);
    }

    #[test]
    fn plan_without_a_refresh_had_the_one_it_asked_for() {
        let unrefreshed = serde_json::to_value(crate::RunOptions {
            plan: lifecycle::PlanOptions { refresh: Refresh::Skipped, ..Default::default() },
            ..Default::default()
        });
        assert_eq!(plan(json!({}), &unrefreshed.unwrap()).facts.refresh, Refresh::Skipped);
        assert_eq!(plan(json!({}), &json!({})).facts.refresh, Refresh::Full);
        assert_eq!(plan(json!({ "refresh": "minimal" }), &json!({})).facts.refresh, Refresh::Minimal);
    }

    #[test]
    fn plan_that_may_forget_a_resource_does_not_change_only_outputs() {
        let unclear = plan(json!({}), &json!({})).facts;
        assert!(!unclear.changes_only_outputs() && unclear.may_change_outputs());
        assert!(plan(json!({ "forgets": 0 }), &json!({})).facts.changes_only_outputs());
    }
}
