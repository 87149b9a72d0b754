//! Workspace listing, filtering and sorting.

use lifecycle::access::Action;
use lifecycle::wire as status;
use store::{NamePattern, WorkspaceFilter, WorkspaceOrder};
use wire::WorkspaceAttributes;

use crate::jsonapi::{ApiError, Parameter, Query, Result};
use crate::operation::{AuthorizedRequest, InOrganization, Page};

pub(super) const PARAMETERS: [Parameter; 10] = [
    Parameter::new("search[name]", "Filters by name substring."),
    Parameter::new("search[wildcard-name]", "A name pattern with a leading or trailing `*`, or both."),
    Parameter::new("search[tags]", "Required tags, separated by commas."),
    Parameter::new("search[exclude-tags]", "Excluded tags, separated by commas."),
    Parameter::new("filter[tagged][0][key]", "A required tag key. Use the indexes 1, 2, … for more."),
    Parameter::new("filter[tagged][0][value]", "The required value of the tag with the same index."),
    Parameter::new("filter[project][id]", "Project IDs, separated by commas."),
    Parameter::new(
        "filter[current-run][status]",
        "Statuses of the current run, separated by commas. `held` adds pending runs that a failure in another workspace holds, and `!held` omits them. `attention` and `!attention` do the same for those runs, for plans that need a decision, and for workspaces whose status needs attention.",
    ),
    Parameter::new("filter[organization][name]", "The name of the organization, as in the path."),
    Parameter::new(
        "sort",
        "name, current-run.created-at, latest-change-at, attention or plan. A leading - reverses the order.",
    ),
];

/// The filter and sort order parsed from a query.
#[derive(Debug, PartialEq)]
struct List {
    filter: WorkspaceFilter,
    order: WorkspaceOrder,
    descending: bool,
    /// Whether all workspaces that need attention count as held.
    with_attention: bool,
}

impl List {
    fn parse(query: &Query) -> Result<Self> {
        let by = query.get("sort").unwrap_or("name");
        let (key, descending) = by.strip_prefix('-').map_or((by, false), |key| (key, true));
        let order = match key {
            "name" => WorkspaceOrder::Name,
            "current-run.created-at" => WorkspaceOrder::CurrentRunCreatedAt,
            "latest-change-at" => WorkspaceOrder::LatestChange,
            "plan" => WorkspaceOrder::Plan,
            "attention" => WorkspaceOrder::Attention,
            _ => {
                let detail = format!(
                    "{by:?} is not an order; use name, current-run.created-at, latest-change-at, attention or plan"
                );
                return Err(ApiError::bad_parameter("sort", detail));
            }
        };
        let contains = query.get("search[name]").map(|text| NamePattern::Contains(text.to_owned()));
        let names = contains.into_iter().chain(query.get("search[wildcard-name]").map(pattern)).collect();
        let statuses = query.list("filter[current-run][status]");
        let matches = |wanted: &str| {
            let word = statuses.as_ref()?.iter().find(|word| word.trim_start_matches('!') == wanted)?;
            Some(*word == wanted)
        };
        let matches_held = matches("attention").or(matches("held"));
        let with_attention = matches("attention").is_some();
        let states = statuses.map(|words| words.into_iter().flat_map(status::states_with_status).collect());
        let owned = |words: Vec<&str>| words.into_iter().map(str::to_owned).collect::<Vec<_>>();
        let with = query.list("search[tags]").map(owned).unwrap_or_default();
        let with = with.into_iter().map(|key| (key, None)).chain(query.tagged()).collect();
        let projects = query.list("filter[project][id]");
        let filter = WorkspaceFilter {
            names,
            states,
            matches_held,
            tags: with,
            without_tags: query.list("search[exclude-tags]").map(owned).unwrap_or_default(),
            // A malformed project ID matches nothing.
            projects: projects.map(|ids| ids.iter().filter_map(|id| id.parse().ok()).collect()),
            ..WorkspaceFilter::default()
        };
        Ok(Self { filter, order, descending, with_attention })
    }
}

/// A name with a `*` at its beginning, its end or both.
fn pattern(text: &str) -> NamePattern {
    match (text.strip_prefix('*'), text.strip_suffix('*')) {
        (Some(end), Some(_)) => NamePattern::Contains(end.trim_end_matches('*').to_owned()),
        (Some(end), None) => NamePattern::EndsWith(end.to_owned()),
        (None, Some(start)) => NamePattern::StartsWith(start.to_owned()),
        (None, None) => NamePattern::Is(text.to_owned()),
    }
}

pub(super) async fn list(
    InOrganization { reader, id, .. }: InOrganization,
    ask: AuthorizedRequest,
) -> Result<Page<WorkspaceAttributes>> {
    let List { filter, order, descending, with_attention } = List::parse(&ask.query)?;
    let held = match filter.matches_held {
        Some(_) if !with_attention => reader.api.engine().held_workspaces().await?,
        None if order != WorkspaceOrder::Attention => Vec::new(),
        _ => Vec::from_iter(reader.in_need_of_attention(&reader.statuses(id).await?).await?),
    };
    let filter = WorkspaceFilter { visible: reader.user.visible(id), held, ..filter };
    let mut found = reader.api.store().list_workspaces(&filter, order, descending, ask.page).await?;
    // Recheck access, because the configuration may have changed since it was synced to the store.
    found.items.retain(|workspace| reader.user.access(workspace).allows(Action::Read));
    let (resources, included) = reader.workspace_documents(&found.items, &ask.include).await?;
    Ok(ask.paged(found.total, resources).including(included))
}

#[cfg(test)]
mod tests {
    use lifecycle::State;

    use super::*;

    fn parse(query: &str) -> Result<List> {
        List::parse(&Query::parse("/", query))
    }

    #[test]
    fn parses_name_and_status_filters() {
        let names = |query: &str| parse(query).unwrap().filter.names;
        assert_eq!(names("search[name]="), []);
        assert_eq!(names("search[name]=WORK-pr"), [NamePattern::Contains("WORK-pr".into())]);
        assert_eq!(names("search[wildcard-name]=network*"), [NamePattern::StartsWith("network".into())]);
        assert_eq!(names("search[wildcard-name]=*prod"), [NamePattern::EndsWith("prod".into())]);
        assert_eq!(names("search[wildcard-name]=*work*"), [NamePattern::Contains("work".into())]);
        assert_eq!(names("search[wildcard-name]=network"), [NamePattern::Is("network".into())]);
        assert_eq!(names("search[wildcard-name]=*"), [NamePattern::Contains(String::new())]);
        let states = |query: &str| parse(query).unwrap().filter.states;
        assert_eq!(states(""), None);
        assert_eq!(states("filter[current-run][status]=applied"), Some(vec![State::Applied]));
        assert_eq!(states("filter[current-run][status]=nonsense"), Some(vec![]));
    }

    #[test]
    fn parses_tag_and_project_filters() {
        let filter = |query: &str| parse(query).unwrap().filter;
        let tag = |key: &str, value: Option<&str>| (key.to_owned(), value.map(str::to_owned));
        assert_eq!(filter("search[tags]=a,b").tags, [tag("a", None), tag("b", None)]);
        let tagged = "search[tags]=env&filter[tagged][0][key]=env&filter[tagged][0][value]=prod&filter[tagged][1][key]=x";
        assert_eq!(filter(tagged).tags, [tag("env", None), tag("env", Some("prod")), tag("x", None)]);
        assert_eq!(filter("search[exclude-tags]=a").without_tags, ["a"]);
        assert_eq!(filter("TagBindings=%7B%7D"), WorkspaceFilter::default());
        assert_eq!(filter("filter[project][id]=nonsense").projects, Some(vec![]));
    }

    #[test]
    fn parses_and_validates_sort_order() {
        let sorted = |by: &str| parse(&format!("sort={by}")).map(|list| (list.order, list.descending)).ok();
        assert_eq!(parse("").map(|list| (list.order, list.descending)).ok(), sorted("name"));
        assert_eq!(sorted("name"), Some((WorkspaceOrder::Name, false)));
        assert_eq!(sorted("-name"), Some((WorkspaceOrder::Name, true)));
        assert_eq!(sorted("-latest-change-at"), Some((WorkspaceOrder::LatestChange, true)));
        assert_eq!(sorted("current-run.created-at"), Some((WorkspaceOrder::CurrentRunCreatedAt, false)));
        assert_eq!(parse("sort=size").unwrap_err().status(), 400);
    }
}
