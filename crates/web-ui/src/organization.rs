//! Pages that list an organization's members, teams and policy sets.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use client::Member;
use wire::{ConfiguredPolicySet, PolicySet, Team, TokenStatus, UserStatus};

use crate::layout::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::tokens::TokenTable;

#[derive(Template)]
#[template(path = "people.html")]
struct PeoplePage {
    layout: Layout,
    members: Vec<Member>,
    teams: Vec<Team>,
    organization: String,
    /// Only owners get these, and the shared tokens.
    users: Vec<UserStatus>,
    table: TokenTable,
}

impl PeoplePage {
    fn user(&self, member: &Member) -> Option<&UserStatus> {
        self.users.iter().find(|user| user.name == member.name)
    }

    /// The names of a member's teams.
    fn teams_of(&self, member: &Member) -> String {
        let names =
            self.teams.iter().filter(|team| member.teams.contains(&team.id)).map(|team| team.name.as_str());
        names.collect::<Vec<_>>().join(", ")
    }
}

pub(crate) async fn people(user: CurrentUser, Path(organization): Path<String>) -> Result<Html<String>> {
    let client = user.client.in_organization(&organization);
    let (members, teams) = futures::try_join!(client.members(), client.teams())?;
    let layout = Layout::new(&user, &organization, "people");
    let (users, mut tokens) = if user.is_owner {
        futures::try_join!(client.users(), client.revocable_tokens())?
    } else {
        Default::default()
    };
    tokens.retain(TokenStatus::is_shared);
    let table = TokenTable { tokens, back: format!("/app/{organization}/people") };
    page(&PeoplePage { layout, members: members.items, teams: teams.items, organization, users, table })
}

#[derive(Template)]
#[template(path = "policies.html")]
struct PoliciesPage {
    layout: Layout,
    /// The sets defined in the config file.
    configured: Vec<ConfiguredPolicySet>,
    /// The API-managed sets.
    sets: Vec<PolicySet>,
}

impl PoliciesPage {
    #[expect(clippy::unused_self, reason = "templates reach it through the page")]
    fn applies_to(&self, set: &ConfiguredPolicySet) -> String {
        match &set.workspaces[..] {
            [] if set.projects.is_empty() => "no workspace that you can read".to_owned(),
            patterns if patterns.iter().any(|pattern| pattern == "*") => "every workspace".to_owned(),
            patterns => wire::selection(patterns, &set.projects),
        }
    }
}

pub(crate) async fn policies(user: CurrentUser, Path(organization): Path<String>) -> Result<Html<String>> {
    let client = user.client.in_organization(&organization);
    let (configured, sets) = futures::try_join!(client.configured_policy_sets(), client.policy_sets())?;
    let layout = Layout::new(&user, &organization, "policies");
    page(&PoliciesPage { layout, configured, sets: sets.items })
}
