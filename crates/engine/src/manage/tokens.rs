//! API-managed tokens of users, teams, organizations and agent pools.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use lifecycle::OrganizationRights;
use lifecycle::id::{OrganizationId, TokenId};
use store::{AgentPool, Digest, Object, Token};

use super::found;
use crate::new_token::new_token;
use crate::{Engine, Refusal, Who};

/// The default token lifetime, as in HCP Terraform. Config file tokens do not expire.
const TOKEN_YEARS: i64 = 2;

/// The options for a new token.
#[derive(Debug, Clone, Default)]
pub struct TokenRequest {
    /// The token's description.
    pub description: String,
    /// The expiry time. Defaults to two years from now.
    pub expires_at: Option<Timestamp>,
    /// Whether to revoke the principal's other tokens.
    pub alone: bool,
}

fn years_after(now: Timestamp) -> Timestamp {
    let end = now.to_zoned(TimeZone::UTC).checked_add(TOKEN_YEARS.years());
    end.map_or(Timestamp::MAX, |end| end.timestamp())
}

impl Engine {
    /// Creates a token for a principal, and returns it with its secret, which is not stored.
    ///
    /// # Errors
    /// [`Refusal`] if the expiry is in the past, or the principal is a run or run task.
    pub async fn create_token(
        &self,
        by: &str,
        whose: Who<'_>,
        request: TokenRequest,
    ) -> Result<(Object<Token>, String), Refusal> {
        let now = self.now();
        if request.expires_at.is_some_and(|at| at <= now) {
            let detail = "this time is in the past, so the token would never be valid".to_owned();
            return Err(Refusal::Invalid { pointer: "/data/attributes/expired-at", detail });
        }
        let (organization, parent) = match whose {
            Who::Team(team) => {
                let known =
                    self.directory().team(team).ok_or_else(|| Refusal::not_found(team.described()))?;
                (known.organization, team.to_string())
            }
            Who::Organization(organization) => (organization, organization.to_string()),
            Who::AgentPool(pool) => {
                let pool: Object<AgentPool> =
                    found(self.context.store.object(pool).await, || pool.described())?;
                (pool.organization, pool.id.to_string())
            }
            Who::User(_) => (OrganizationId::OF_FILE, Token::USERS.to_owned()),
            Who::Run(_) | Who::Task(..) => {
                return Err(Refusal::not_found("an account that can have tokens".to_owned()));
            }
        };
        let secret = new_token().map_err(Refusal::Conflict)?;
        let token = Token {
            digest: Digest::of(secret.as_bytes()),
            who: whose.name(),
            description: request.description,
            created_by: by.to_owned(),
            expires_at: Some(request.expires_at.unwrap_or_else(|| years_after(now))),
        };
        let before = if request.alone { self.directory().tokens_of(&whose.name()) } else { Vec::new() };
        let made = self.keep(Object::new(organization, parent, None, token, now)).await?;
        for old in before {
            self.discard::<Token>(old.id).await?;
        }
        tracing::info!(of = %made.data.who, by, "a token was created");
        Ok((made, secret))
    }

    /// Reloads one token into the authorizer, without rereading other grants.
    pub(super) async fn reload_token(&self, id: TokenId) -> Result<(), store::Error> {
        let _alone = self.context.reading_directory.lock().await;
        let token = match self.context.store.object(id).await {
            Err(store::Error::NotFound(_)) => None,
            found => {
                Some(found.inspect_err(|_| self.context.is_directory_stale.store(true, Ordering::Release))?)
            }
        };
        self.context.directory.send_modify(|now| *now = Arc::new(now.with_token(id, token)));
        Ok(())
    }

    /// Returns a token that the caller may read and revoke: their own, or that of a team, organization or agent pool
    /// that they manage.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] for any other token.
    pub async fn token_for(&self, who: &str, id: TokenId) -> Result<Object<Token>, Refusal> {
        let token: Object<Token> = found(self.context.store.object(id).await, || id.described())?;
        let (directory, whose) = (self.directory(), Who::of(&token.data.who));
        let manages_pools = || {
            directory
                .organization_rights(who, token.organization)
                .contains(OrganizationRights::MANAGE_AGENT_POOLS)
        };
        if directory.may_manage_tokens_of(who, whose) || matches!(whose, Who::AgentPool(_)) && manages_pools()
        {
            Ok(token)
        } else {
            Err(Refusal::not_found(id.described()))
        }
    }
}
