//! Lists of runs and their filters.

use std::collections::HashMap;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use lifecycle::{State, wire as status};
use store::{Operation, RunFilter};
use wire::RunAttributes;

use crate::document::source;
use crate::jsonapi::{ApiError, Parameter, Query, Result};
use crate::operation::{AuthorizedRequest, InOrganization, OnWorkspace, Page};
use crate::reader::Reader;
use crate::standing::Detail;

/// The statuses of `filter[status_group]=discardable`.
const DISCARDABLE: [&str; 3] = ["planned", "policy_checked", "policy_override"];

/// The filters for run lists.
pub(super) const PARAMETERS: [Parameter; 11] = [
    Parameter::new("filter[label]", "The status that lists display, such as `Needs Approval`."),
    Parameter::new("filter[drift_checks]", "true for only drift checks, and false for none."),
    Parameter::new("filter[status]", "Statuses, separated by commas."),
    Parameter::new("filter[status_group]", "The status group: final, non_final or discardable."),
    Parameter::new(
        "filter[operation]",
        "Operations, separated by commas. The default is all except plan_only.",
    ),
    Parameter::new("filter[source]", "Sources, separated by commas."),
    Parameter::new("filter[timeframe]", "The year of creation, or `year` for the last 365 days."),
    Parameter::new(
        "filter[agent_pool_names]",
        "Names of agent pools, separated by commas, as they were when the runs were queued.",
    ),
    Parameter::new("search[user]", "The user who queued the run, or whose push or pull request did."),
    Parameter::new("search[commit]", "A prefix of the run's commit hash."),
    Parameter::new("search[basic]", "Searches the run ID, message, user and commit."),
];

/// Additional filters for the organization-wide list.
pub(super) const ORGANIZATION_FILTERS: [Parameter; 1] =
    [Parameter::new("filter[workspace_names]", "Workspace names, separated by commas.")];

/// The runs of one workspace.
pub(super) async fn of_workspace(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    ask: AuthorizedRequest,
) -> Result<Page<RunAttributes>> {
    let filter = filter(&ask.query, Timestamp::now(), None)?;
    let filter = RunFilter { workspace: Some(workspace.id), ..filter };
    let filter = with_label(&reader, &ask.query, filter).await?;
    let found = reader.api.store().runs(&filter, ask.page).await?;
    let workspaces = HashMap::from([(workspace.id, workspace)]);
    let (resources, included) = reader.run_documents(&found.items, &workspaces, &ask.include).await?;
    Ok(ask.paged(found.total, resources).including(included))
}

/// The runs of all workspaces that the user may see; by default those of the last year.
pub(super) async fn of_organization(
    InOrganization { reader, id, .. }: InOrganization,
    ask: AuthorizedRequest,
) -> Result<Page<RunAttributes>> {
    let filter = filter(&ask.query, Timestamp::now(), Some("year"))?;
    let names = ask.query.list("filter[workspace_names]");
    let workspace_names = names.map(|names| names.into_iter().map(str::to_owned).collect());
    let filter = RunFilter { visible: reader.user.visible(id), workspace_names, ..filter };
    let filter = with_label(&reader, &ask.query, filter).await?;
    let found = reader.api.store().newest_runs(&filter, ask.page).await?;
    let workspaces = reader.visible_of(found.items.iter().map(|run| run.workspace)).await?;
    let (resources, included) = reader.run_documents(&found.items, &workspaces, &ask.include).await?;
    Ok(ask.sliced(found.more, resources).including(included))
}

/// Adds `filter[label]`. A finished run has the name of its state, and any other must be examined.
async fn with_label(reader: &Reader, query: &Query, filter: RunFilter) -> Result<RunFilter> {
    let Some(label) = query.get("filter[label]") else { return Ok(filter) };
    let mut states = all_states(|state| state.is_final() && state.name() == label);
    if !states.is_empty() {
        states.retain(|state| filter.states.as_ref().is_none_or(|wanted| wanted.contains(state)));
        return Ok(RunFilter { states: Some(states), ..filter });
    }
    let mut runs = reader.api.store().non_final_runs().await?;
    runs.retain(|run| filter.workspace.is_none_or(|only| only == run.workspace));
    let workspaces = reader.visible_of(runs.iter().map(|run| run.workspace)).await?;
    let runs = Vec::from_iter(runs.iter().filter_map(|run| Some((run, workspaces.get(&run.workspace)?))));
    let examined = runs.iter().zip(reader.examine(&runs, Detail::Brief).await?);
    let ids = examined.filter(|(_, examined)| examined.step.status == label).map(|((run, _), _)| run.id);
    Ok(RunFilter { ids: Some(ids.collect()), ..filter })
}

/// Parses the run filter from the query. An unknown status matches no runs.
fn filter(query: &Query, now: Timestamp, timeframe: Option<&str>) -> Result<RunFilter> {
    let (created_from, created_before) = match query.get("filter[timeframe]").or(timeframe) {
        Some(text) => period(text, now)?,
        None => (None, None),
    };
    let drift_checks = query.get("filter[drift_checks]").map(str::parse).transpose();
    let drift_checks =
        drift_checks.map_err(|_| ApiError::bad_parameter("filter[drift_checks]", "use true or false"))?;
    let owned = |text: &str| text.to_owned();
    Ok(RunFilter {
        states: states(query)?,
        operations: Some(operations(query)),
        sources: query
            .list("filter[source]")
            .map(|sources| sources.into_iter().flat_map(source::matching_filter).map(owned).collect()),
        initiator: query.get("search[user]").map(owned),
        drift_checks,
        commit: query.get("search[commit]").map(owned),
        search: query.get("search[basic]").map(owned),
        created_from,
        created_before,
        agent_pools: query
            .list("filter[agent_pool_names]")
            .map(|names| names.into_iter().map(owned).collect()),
        ..RunFilter::default()
    })
}

/// Parses `filter[operation]`, which defaults to all but plan-only runs.
fn operations(query: &Query) -> Vec<Operation> {
    match query.list("filter[operation]") {
        None => Operation::ALL.into_iter().filter(|operation| *operation != Operation::PlanOnly).collect(),
        Some(words) => {
            Operation::ALL.into_iter().filter(|operation| words.contains(&operation.as_str())).collect()
        }
    }
}

fn states(query: &Query) -> Result<Option<Vec<State>>> {
    let by_status = query
        .list("filter[status]")
        .map(|words| words.into_iter().flat_map(status::states_with_status).collect::<Vec<_>>());
    let by_group = match query.get("filter[status_group]") {
        None => None,
        Some("final") => Some(all_states(State::is_final)),
        Some("non_final") => Some(all_states(|state| !state.is_final())),
        Some("discardable") => Some(all_states(|state| DISCARDABLE.contains(&status::run_status(state)))),
        Some(other) => {
            let detail = format!("{other:?} is not a group; use final, non_final or discardable");
            return Err(ApiError::bad_parameter("filter[status_group]", detail));
        }
    };
    Ok(match (by_status, by_group) {
        (Some(states), Some(group)) => {
            Some(states.into_iter().filter(|state| group.contains(state)).collect())
        }
        (states, group) => states.or(group),
    })
}

fn all_states(keep: impl Fn(State) -> bool) -> Vec<State> {
    State::all().into_iter().filter(|state| keep(*state)).collect()
}

/// Parses a calendar year, or `year` for the last 365 days.
fn period(text: &str, now: Timestamp) -> Result<(Option<Timestamp>, Option<Timestamp>)> {
    if text == "year" {
        return Ok((now.checked_sub(jiff::SignedDuration::from_hours(365 * 24)).ok(), None));
    }
    let start = |year: i16| {
        let date = Date::new(year, 1, 1).ok()?;
        date.to_zoned_datetime(TimeZone::UTC).ok().map(|start| start.timestamp())
    };
    let year = text.parse::<i16>().ok().and_then(|year| Some((start(year)?, start(year.checked_add(1)?)?)));
    let (from, before) = year.ok_or_else(|| {
        ApiError::bad_parameter(
            "filter[timeframe]",
            format!("{text:?} is not a year: a number, or the word year"),
        )
    })?;
    Ok((Some(from), Some(before)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<RunFilter> {
        let now = "2026-07-01T00:00:00Z".parse().unwrap();
        filter(&Query::parse("/", text), now, None)
    }

    fn found(text: &str) -> RunFilter {
        parse(text).unwrap()
    }

    #[test]
    fn excludes_plan_only_runs_by_default() {
        let without = found("filter[operation]=").operations.unwrap();
        assert!(!without.contains(&Operation::PlanOnly) && without.len() == 5);
        assert_eq!(found("filter[operation]=plan_only").operations, Some(vec![Operation::PlanOnly]));
        let both = found("filter[operation]=destroy,plan_only").operations.unwrap();
        assert_eq!(both, [Operation::PlanOnly, Operation::Destroy]);
        assert_eq!(found("filter[operation]=save_plan").operations, Some(vec![Operation::SavePlan]));
    }

    #[test]
    fn maps_status_filters_to_states() {
        assert_eq!(found("").states, None);
        assert_eq!(
            found("filter[status]=pending,planned").states,
            Some(vec![State::Pending, State::NeedsConfirmation])
        );
        assert_eq!(found("filter[status]=cost_estimated").states, Some(vec![]));
        assert_eq!(found("filter[status]=force_canceled").states, found("filter[status]=canceled").states);
        let discardable = [State::NeedsConfirmation, State::PolicyOverride, State::PolicyChecked];
        assert_eq!(found("filter[status_group]=discardable").states.unwrap(), discardable);
        let all = found("filter[status_group]=final").states.unwrap().len()
            + found("filter[status_group]=non_final").states.unwrap().len();
        assert_eq!(all, State::all().len());
        assert_eq!(
            found("filter[status]=applied,pending&filter[status_group]=final").states,
            Some(vec![State::Applied])
        );
        assert_eq!(parse("filter[status_group]=some").unwrap_err().status(), 400);
    }

    #[test]
    fn parses_timeframe() {
        let at = |text: &str| Some(text.parse::<Timestamp>().unwrap());
        let year = found("filter[timeframe]=2025");
        assert_eq!(year.created_from, at("2025-01-01T00:00:00Z"));
        assert_eq!(year.created_before, at("2026-01-01T00:00:00Z"));
        assert_eq!(found("filter[timeframe]=year").created_from, at("2025-07-01T00:00:00Z"));
        assert_eq!(found("").created_from, None);
        for text in ["soon", "99999", "32767", "-"] {
            assert_eq!(parse(&format!("filter[timeframe]={text}")).unwrap_err().status(), 400, "{text}");
        }
    }

    #[test]
    fn parses_source_search_and_pool_filters() {
        let filter =
            found("filter[source]=tfe-api,terraform&search[user]=op&search[commit]=0a1b&search[basic]=net");
        assert_eq!(
            filter.sources.unwrap(),
            ["tfe-api", "signalbox-cli", "schedule", "drift-check", "state-repair", "terraform"]
        );
        assert_eq!(filter.initiator.as_deref(), Some("op"));
        assert_eq!(filter.commit.as_deref(), Some("0a1b"));
        assert_eq!(filter.search.as_deref(), Some("net"));
        assert_eq!(found("filter[agent_pool_names]=a,b").agent_pools.unwrap(), ["a", "b"]);
    }
}
