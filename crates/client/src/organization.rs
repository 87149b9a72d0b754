//! Requests for an organization's members, teams, tokens and other resources.

use reqwest::Method;
use reqwest::header::HeaderName;
use wire::{
    Attributes as _, Body, ConfiguredPolicySet, MembershipAttributes, NewToken, PolicySet, Team, Token,
    TokenAttributes, Variable, VariableSet,
};

use crate::document::{FromDocument, Result as Read, linked};
use crate::run::user_name;
use crate::{Client, ClientError, Page, StateVersion};

/// A member of an organization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// The username, or the email address for a pending invitation.
    pub name: String,
    /// `active` or `invited`.
    pub status: String,
    /// The IDs of the member's teams.
    pub teams: Vec<String>,
}

impl FromDocument for Member {
    type Attributes = MembershipAttributes;

    fn from_document_of(membership: wire::Membership, included: &wire::Included) -> Read<Self> {
        let name = user_name(linked(&membership.relationships.user), included)?;
        let teams = membership.relationships.teams.to_many().iter().map(|team| team.id.clone()).collect();
        let MembershipAttributes { status, email } = membership.attributes;
        Ok(Self {
            name: name.filter(|name| !name.is_empty()).or(email).unwrap_or_default(),
            status: status.into_owned(),
            teams,
        })
    }
}

impl Client {
    /// Returns what waits for the user, what is running and what is broken. Each list has 10 items, or with `all` up to 500.
    pub async fn overview(&self, all: bool) -> Result<wire::Overview, ClientError> {
        let url = self.extension_url(["organizations", self.organization().await?, "overview"]);
        self.get_json(url, &Vec::from_iter(all.then(|| ("limit", "500".to_owned())))).await
    }

    /// Lists the organization's teams that the user can see.
    pub async fn teams(&self) -> Result<Page<Team>, ClientError> {
        self.list_in_organization("teams", &[]).await
    }

    /// Lists the organization's members.
    pub async fn members(&self) -> Result<Page<Member>, ClientError> {
        self.list_in_organization("organization-memberships", &[("include", "user".to_owned())]).await
    }

    /// The policy sets of the organization.
    pub async fn policy_sets(&self) -> Result<Page<PolicySet>, ClientError> {
        self.list_in_organization("policy-sets", &[]).await
    }

    /// The agent pools, with their agents.
    pub async fn agent_pools(&self) -> Result<Vec<wire::AgentPoolStatus>, ClientError> {
        self.get_json(self.extension_url(["organizations", self.organization().await?, "agent-pools"]), &[])
            .await
    }

    /// Lists the policy sets defined in the config file.
    pub async fn configured_policy_sets(&self) -> Result<Vec<ConfiguredPolicySet>, ClientError> {
        self.get_json(self.extension_url(["organizations", self.organization().await?, "policy-sets"]), &[])
            .await
    }

    async fn list_in_organization<T: FromDocument>(
        &self,
        what: &str,
        query: &[(&str, String)],
    ) -> Result<Page<T>, ClientError> {
        let query: Vec<_> = query.iter().cloned().chain([("page[size]", "100".to_owned())]).collect();
        self.list(self.v2(["organizations", self.organization().await?, what]), &query).await
    }

    /// Lists a workspace's own variables.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] without permission to read variables.
    pub async fn variables(&self, workspace_id: &str) -> Result<Vec<Variable>, ClientError> {
        Ok(self.list(self.v2(["workspaces", workspace_id, "vars"]), &[]).await?.items)
    }

    /// Lists the variable sets that apply to a workspace.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] without permission to read them.
    pub async fn variable_sets_of(&self, workspace_id: &str) -> Result<Vec<VariableSet>, ClientError> {
        let size = ("page[size]", "100".to_owned());
        Ok(self.list(self.v2(["workspaces", workspace_id, "varsets"]), &[size]).await?.items)
    }

    /// Lists a workspace's newest state versions.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] without permission to read state.
    pub async fn state_versions(&self, workspace_id: &str) -> Result<Page<StateVersion>, ClientError> {
        self.list(self.v2(["workspaces", workspace_id, "state-versions"]), &[]).await
    }

    /// Creates a token for `user_id`, who must be the caller. The secret is returned only once.
    pub async fn create_token(&self, user_id: &str, token: NewToken) -> Result<Token, ClientError> {
        let url = self.v2(["users", user_id, "authentication-tokens"]);
        self.post(url, &Body::new(TokenAttributes::TYPE, token)).await
    }

    /// The tokens of the user with this id.
    pub async fn tokens(&self, user_id: &str) -> Result<Page<Token>, ClientError> {
        self.list(self.v2(["users", user_id, "authentication-tokens"]), &[]).await
    }

    /// Revokes a token.
    pub async fn delete_token(&self, id: &str) -> Result<(), ClientError> {
        let url = self.v2(["authentication-tokens", id]);
        self.send(self.request(Method::DELETE, &url), &url).await.map(drop)
    }

    /// Opens the raw server-sent event stream of all changes visible to the user, for proxying. Resumes after the event
    /// ID `last`.
    pub async fn changes(
        &self,
        last: Option<&str>,
    ) -> Result<impl futures::Stream<Item = reqwest::Result<bytes::Bytes>> + Send + 'static, ClientError>
    {
        let url = self.extension_url(["events"]);
        let mut request = self.request(Method::GET, &url);
        if let Some(last) = last {
            request = request.header(HeaderName::from_static("last-event-id"), last);
        }
        Ok(self.send(request, &url).await?.bytes_stream())
    }
}
