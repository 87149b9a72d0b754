//! Step 20. Up to format 8, a workspace had flags, and doubts about the code that had not succeeded in it.

mod flags;

use std::collections::HashSet;

use jiff::Timestamp;
use serde::Deserialize as _;
use serde_json::{Value, json};

use self::flags::{DAEMON, Flag};
use super::Rewrite;
use crate::Error;
use crate::db::{Db, query};
use crate::sql::read::{Record, time};

const OF_PLANS: Rewrite = Rewrite {
    column: "plan",
    candidates: r#"plan LIKE '%flags":[%' OR plan LIKE '%"ground":%'"#,
    edit: |plan, _, options| reshape(plan, options),
};

/// Auto-apply looks at these plans again, and would find fewer reasons to wait.
const OF_WITHHELD: Rewrite = Rewrite {
    column: "plan",
    candidates: r#"state = 'policy-checked' AND facts NOT LIKE '%"consent":"none"%'"#,
    edit: |plan, _, _| hold(plan),
};

pub(super) async fn convert(db: &mut Db, now: Timestamp) -> Result<(), Error> {
    convert_flags(db).await?;
    let doubted = convert_doubts(db, now).await?;
    OF_PLANS.apply(db).await?;
    OF_WITHHELD.apply(db).await?;
    hold_lapsed(db, &doubted).await
}

/// A confirmation that has lapsed would count again if the cause was a flag of its run's creator, or a doubt: one about its commit,
/// or that of an earlier run which has failed since.
async fn hold_lapsed(db: &mut Db, doubted: &HashSet<String>) -> Result<(), Error> {
    let select = r#"SELECT r.id, r.options, r.plan,
        (SELECT count(*) FROM pause_reasons p WHERE p.workspace = r.workspace AND p.scope = 'others' AND p.by_user = r.created_by) +
        (SELECT count(*) FROM runs o WHERE o.seq < r.seq AND o.workspace <> r.workspace AND o.final = 1 AND o.operation <> 'plan_only'
            AND o.state NOT IN ('applied', 'no-changes') AND o.state_changed_at > r.created_at) AS causes
        FROM runs r WHERE r.final = 0 AND r.state IN ('needs-confirmation', 'policy-checked', 'planned-and-saved')
        AND r.plan LIKE '%"confirmations":[{%'"#;
    for row in query(select).fetch_all(db).await? {
        let record = Record::new(&row)?;
        let options: Value = record.json("options").unwrap_or_default();
        let commits = [&options["commit"]["sha"], &options["commit"]["revision"]["sha"]];
        let is_doubted = commits.iter().filter_map(|sha| sha.as_str()).any(|sha| doubted.contains(sha));
        if (is_doubted || record.get::<i64>("causes")? > 0)
            && let Some(plan) = record.json("plan").ok().and_then(hold)
        {
            let update = query("UPDATE runs SET plan = $2 WHERE id = $1");
            update.bind(record.get::<String>("id")?).bind(plan.to_string()).execute(db).await?;
        }
    }
    Ok(())
}

/// The migration has copied each flag's kind as its key, and its subject as its sentence.
async fn convert_flags(db: &mut Db) -> Result<(), Error> {
    let rows = query("SELECT workspace AS id, r.* FROM pause_reasons r").fetch_all(db).await?;
    for row in &rows {
        let record = Record::new(row)?;
        let mut flag = Flag {
            kind: record.get("reason_key")?,
            by: record.get("by_user")?,
            at: record.get("at")?,
            run: record.get("run")?,
            change: record.get("change_id")?,
            subject: record.get("sentence")?,
            reaches_downstream: record.get::<&str>("scope")? == "downstream",
        };
        if let Some(undone) = flag.run.as_ref().filter(|_| flag.kind == "undone") {
            let select = query(
                "SELECT options FROM runs WHERE workspace = $1 AND options LIKE $2 ORDER BY seq DESC LIMIT 1",
            );
            let select =
                select.bind(record.get::<String>("id")?).bind(format!(r#"%"undoes":{{"run":"{undone}"%"#));
            let options =
                select.optional::<String>(db).await?.and_then(|json| serde_json::from_str(&json).ok());
            flag = flag.seen_by(&options.unwrap_or_default());
        }
        let update = "UPDATE pause_reasons SET reason_key = $3, scope = $4, by_user = $5, sentence = $6, change_id = $7 \
            WHERE workspace = $1 AND place = $2";
        query(update)
            .bind(record.get::<String>("id")?)
            .bind(record.get::<i64>("place")?)
            .bind(flag.key())
            .bind(flag.scope())
            .bind(flag.user())
            .bind(flag.sentence())
            .bind(flag.change.clone())
            .execute(db)
            .await?;
    }
    Ok(())
}

fn doubts(baseline: &Value) -> impl Iterator<Item = &Value> {
    baseline.pointer("/rollout/doubts/all").and_then(Value::as_array).into_iter().flatten()
}

/// Pauses each workspace that has yet to decide on its part of a commit that a user has stopped in another. Returns every
/// commit that was in doubt. A damaged baseline is left as it is.
async fn convert_doubts(db: &mut Db, now: Timestamp) -> Result<HashSet<String>, Error> {
    let select = r#"SELECT id, baseline FROM workspaces WHERE baseline LIKE '%"doubts":%'"#;
    let rows: Vec<(String, String)> = query(select).all(db).await?;
    let parsed =
        rows.into_iter().filter_map(|(id, json)| Some((id, serde_json::from_str::<Value>(&json).ok()?)));
    let baselines = Vec::from_iter(parsed);
    let all = || baselines.iter().flat_map(|(_, baseline)| doubts(baseline));
    let rejections = all().filter(|doubt| doubt["setback"] == "rejected");
    let rejected = HashSet::<_>::from_iter(rejections.filter_map(|doubt| doubt["code"]["revision"].as_str()));
    for (id, baseline) in &baselines {
        let has_rejected_part = doubts(baseline).any(|doubt| {
            let is_rejected =
                doubt["code"]["revision"].as_str().is_some_and(|revision| rejected.contains(revision));
            is_rejected && doubt["setback"] == "skipped" && doubt["until"].is_null()
        });
        if has_rejected_part {
            let insert = "INSERT INTO pause_reasons (workspace, place, reason_key, scope, by_user, at, sentence) \
                SELECT $1, -1, 'auto-apply-paused doubt', 'workspace', $2, $3, $4 \
                WHERE NOT EXISTS (SELECT 1 FROM pause_reasons WHERE workspace = $1 AND scope <> 'others')";
            let sentence = "a user stopped a change in another workspace, and its part here is not applied";
            query(insert).bind(id).bind(DAEMON).bind(time(now)).bind(sentence).execute(db).await?;
        }
        let mut baseline = baseline.clone();
        if let Some(rollout) = baseline.get_mut("rollout").and_then(Value::as_object_mut) {
            let doubts = rollout.remove("doubts").unwrap_or_default();
            rollout.insert("proven".to_owned(), doubts["proven"].clone());
        }
        query("UPDATE workspaces SET baseline = $2 WHERE id = $1")
            .bind(id)
            .bind(baseline.to_string())
            .execute(db)
            .await?;
    }
    let commits = all().flat_map(|doubt| [&doubt["code"]["revision"], &doubt["code"]["commit"]]);
    Ok(commits.filter_map(Value::as_str).map(str::to_owned).collect())
}

fn reshape(mut plan: Value, options: &Value) -> Option<Value> {
    let basis = plan.get_mut("basis")?.as_object_mut()?;
    let mut reasons = Vec::new();
    for flag in basis.remove("flags").iter().filter_map(Value::as_array).flatten() {
        reasons.push(Flag::deserialize(flag).ok()?.seen_by(options).reason(None));
    }
    for upstream in basis.remove("upstream_flags").iter().filter_map(Value::as_array).flatten() {
        reasons.push(
            Flag::deserialize(&upstream["flag"]).ok()?.seen_by(options).reason(Some(&upstream["workspace"])),
        );
    }
    basis.insert("pause".to_owned(), reasons.into());
    let claims = plan.pointer_mut("/basis/destruction/claims").and_then(Value::as_array_mut);
    for ground in claims.into_iter().flatten().filter_map(|claim| claim.get_mut("ground")) {
        if *ground != "manages" && *ground != "imports" {
            *ground = "before_upgrade".into();
        }
    }
    Some(plan)
}

/// Gives the plan a warning that nothing has confirmed.
fn hold(mut plan: Value) -> Option<Value> {
    let reason = json!({
        "key": "auto-apply-paused upgrade",
        "scope": "workspace",
        "by": DAEMON,
        "at": Timestamp::UNIX_EPOCH,
        "sentence": "an upgrade changed the rules of auto-apply",
    });
    let basis = plan.get_mut("basis")?.as_object_mut()?;
    let reasons = basis.entry("pause").or_insert_with(|| json!([])).as_array_mut()?;
    if !reasons.contains(&reason) {
        reasons.push(reason);
    }
    Some(plan)
}
