use reqwest::Method;
use reqwest::header::HeaderName;
use wire::{
    Attributes as _, Body, ConfiguredPolicySet, MembershipAttributes, NewToken, PolicySet, Team, Token,
    TokenAttributes, Variable, VariableSet,
};

use crate::document::{FromDocument, Result as Read, linked};
use crate::run::user_name;
use crate::{Client, ClientError, Page, StateVersion};

/// Who belongs to an organization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// Their name; the address of somebody who was invited and has not come yet.
    pub name: String,
    /// `active` or `invited`.
    pub status: String,
    /// The ids of their teams.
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
    /// The teams of the organization that the user sees.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn teams(&self) -> Result<Page<Team>, ClientError> {
        self.of_organization("teams", &[]).await
    }

    /// Who belongs to the organization.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn members(&self) -> Result<Page<Member>, ClientError> {
        self.of_organization("organization-memberships", &[("include", "user".to_owned())]).await
    }

    /// The policy sets of the organization.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn policy_sets(&self) -> Result<Page<PolicySet>, ClientError> {
        self.of_organization("policy-sets", &[]).await
    }

    /// The agent pools, with their agents.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn agent_pools(&self) -> Result<Vec<wire::AgentPoolStatus>, ClientError> {
        self.plain(self.own(["organizations", self.organization().await?, "agent-pools"]), &[]).await
    }

    /// The policy sets of the config file.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn configured_policy_sets(&self) -> Result<Vec<ConfiguredPolicySet>, ClientError> {
        self.plain(self.own(["organizations", self.organization().await?, "policy-sets"]), &[]).await
    }

    async fn of_organization<T: FromDocument>(
        &self,
        what: &str,
        query: &[(&str, String)],
    ) -> Result<Page<T>, ClientError> {
        let query: Vec<_> = query.iter().cloned().chain([("page[size]", "100".to_owned())]).collect();
        self.list(self.v2(["organizations", self.organization().await?, what]), &query).await
    }

    /// The variables of a workspace itself.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] for who may not read them, and the others.
    pub async fn variables(&self, workspace_id: &str) -> Result<Vec<Variable>, ClientError> {
        Ok(self.list(self.v2(["workspaces", workspace_id, "vars"]), &[]).await?.items)
    }

    /// The variable sets that reach a workspace.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] for who may not read them, and the others.
    pub async fn variable_sets_of(&self, workspace_id: &str) -> Result<Vec<VariableSet>, ClientError> {
        let size = ("page[size]", "100".to_owned());
        Ok(self.list(self.v2(["workspaces", workspace_id, "varsets"]), &[size]).await?.items)
    }

    /// The newest states of a workspace.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] for who may not read them, and the others.
    pub async fn state_versions(&self, workspace_id: &str) -> Result<Page<StateVersion>, ClientError> {
        self.list(self.v2(["workspaces", workspace_id, "state-versions"]), &[]).await
    }

    /// Makes a token for the user with this id, who has to be the one that asks. It is told this once.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn create_token(&self, user_id: &str, token: NewToken) -> Result<Token, ClientError> {
        let url = self.v2(["users", user_id, "authentication-tokens"]);
        self.post(url, &Body::new(TokenAttributes::TYPE, token)).await
    }

    /// The tokens of the user with this id.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn tokens(&self, user_id: &str) -> Result<Page<Token>, ClientError> {
        self.list(self.v2(["users", user_id, "authentication-tokens"]), &[]).await
    }

    /// Takes a token back.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn delete_token(&self, id: &str) -> Result<(), ClientError> {
        let url = self.v2(["authentication-tokens", id]);
        self.send(self.request(Method::DELETE, &url), &url).await.map(drop)
    }

    /// Everything that changes and that the user may see, as server-sent events: for who passes them on. `last` is the id of
    /// the last event that was seen.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn changes(
        &self,
        last: Option<&str>,
    ) -> Result<impl futures::Stream<Item = reqwest::Result<bytes::Bytes>> + Send + 'static, ClientError>
    {
        let url = self.own(["events"]);
        let mut request = self.request(Method::GET, &url);
        if let Some(last) = last {
            request = request.header(HeaderName::from_static("last-event-id"), last);
        }
        Ok(self.send(request, &url).await?.bytes_stream())
    }
}
