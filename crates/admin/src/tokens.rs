//! API-managed tokens of users, bots, teams, organizations and agent pools.

use authz::{Bot, KnownToken, Principal, new_token};
use engine::Refusal;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp, ToSpan as _};
use lifecycle::access::Action;
use lifecycle::id::{OrganizationId, TokenId};
use store::{AgentPool, Credential, Digest, Object, ObjectFilter, Project, Token};

use crate::{Admin, check_name, or_not_found};

/// The default token lifetime, as in HCP Terraform. Config file tokens do not expire.
const TOKEN_YEARS: i64 = 2;

/// The default lifetime of a bot's token.
const BOT_TERM: SignedDuration = SignedDuration::from_hours(30 * 24);
/// The most projects and workspaces that a bot's token can name.
const MAX_BOT_SCOPE: usize = 50;

/// The options for a new token.
#[derive(Debug, Clone, Default)]
pub struct TokenRequest {
    /// The token's description.
    pub description: String,
    /// The expiry time. Defaults to two years from now.
    pub expires_at: Option<Timestamp>,
    /// Whether to revoke the principal's other tokens.
    pub replace_existing: bool,
    /// The caller's credential, after those that it descends from.
    pub made_with: Vec<Credential>,
}

fn default_expiry(now: Timestamp) -> Timestamp {
    let end = now.to_zoned_datetime(TimeZone::UTC).checked_add(TOKEN_YEARS.years());
    end.map_or(Timestamp::MAX, |end| end.timestamp())
}

impl Admin {
    /// Creates a token for a principal, and returns it with its secret, which is not stored.
    ///
    /// # Errors
    /// [`Refusal`] if the expiry is in the past, or the principal is a run or run task.
    pub async fn create_token(
        &self,
        caller: Principal<'_>,
        owner: Principal<'_>,
        request: TokenRequest,
    ) -> Result<(Object<Token>, String), Refusal> {
        let now = self.engine.now();
        if request.expires_at.is_some_and(|at| at <= now) {
            let detail = "this time is in the past, so the token would never be valid".to_owned();
            return Err(Refusal::Invalid { pointer: "/data/attributes/expired-at", detail });
        }
        let (organization, parent) = match owner {
            Principal::Team(team) => {
                let known = self
                    .engine
                    .authorizer()
                    .team(team)
                    .ok_or_else(|| Refusal::not_found(team.described()))?;
                (known.organization, team.to_string())
            }
            Principal::Organization(organization) => (organization, organization.to_string()),
            Principal::AgentPool(pool) => {
                let pool: Object<AgentPool> =
                    or_not_found(self.store().object(pool).await, || pool.described())?;
                (pool.organization, pool.id.to_string())
            }
            Principal::User(_) | Principal::Bot(_) => (OrganizationId::CONFIG_FILE, Token::USERS.to_owned()),
            Principal::Run(_) | Principal::Task(..) => {
                return Err(Refusal::not_found("an account that can have tokens".to_owned()));
            }
        };
        let secret = new_token().map_err(Refusal::Conflict)?;
        let token = Token {
            digest: Digest::of(secret.as_bytes()),
            who: owner.name(),
            description: request.description,
            created_by: caller.name(),
            expires_at: Some(request.expires_at.unwrap_or_else(|| default_expiry(now))),
            made_with: request.made_with,
        };
        let before =
            if request.replace_existing { self.engine.authorizer().tokens_of(owner) } else { Vec::new() };
        let made = self.store().create_token(Object::new(organization, parent, None, token, now)).await;
        let made = made.map_err(|error| match error {
            store::Error::Refused(why) => Refusal::Conflict(why),
            other => other.into(),
        })?;
        self.port().authz().reload_token(made.id).await?;
        for old in before {
            self.delete_object::<Token>(old.id).await?;
        }
        tracing::info!(of = %made.data.who, by = caller.name(), "a token was created");
        Ok((made, secret))
    }

    /// Creates a token that reads the runs of these projects and workspaces for the caller. Its description is the bot's name.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] unless the caller is a user, and can read all that they name.
    pub async fn create_bot_token(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        projects: &[String],
        workspaces: &[String],
        mut request: TokenRequest,
    ) -> Result<(Object<Token>, String), Refusal> {
        let invalid = |pointer, detail| Refusal::Invalid { pointer, detail };
        let Principal::User(maker) = caller else {
            return Err(invalid("", "a bot reads for a user, so create it with a user's token".to_owned()));
        };
        check_name(&request.description, 90)?;
        if !(1..=MAX_BOT_SCOPE).contains(&(projects.len() + workspaces.len())) {
            return Err(invalid(
                "/projects",
                format!("name between 1 and {MAX_BOT_SCOPE} projects or workspaces"),
            ));
        }
        let unknown = |kind, name: &str| format!("there is no {kind} {name:.100?} that you can read");
        let all: Vec<Object<Project>> =
            self.store().all_matching(&ObjectFilter::within(organization)).await?;
        let readable = self.readable_projects(caller, organization, all).await?;
        let mut scope = Vec::new();
        for name in projects {
            let project = readable.iter().find(|project| project.name() == name);
            scope.push(project.ok_or_else(|| invalid("/projects", unknown("project", name)))?.id.to_string());
        }
        for name in workspaces {
            let workspace = self.store().workspace_named(organization, name).await?;
            let workspace = workspace.filter(|one| self.engine.access(caller, one).allows(Action::Read));
            scope.push(
                workspace.ok_or_else(|| invalid("/workspaces", unknown("workspace", name)))?.id.to_string(),
            );
        }
        request.expires_at.get_or_insert_with(|| self.engine.now() + BOT_TERM);
        self.create_token(caller, Principal::Bot(Bot { scope: &scope.join(","), maker }), request).await
    }

    /// Returns a token that the caller may read and revoke: their own, or that of a user, team, organization or agent
    /// pool that they manage.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] for any other token.
    pub async fn token_for(&self, caller: Principal<'_>, id: TokenId) -> Result<Object<Token>, Refusal> {
        let token: Object<Token> = or_not_found(self.store().object(id).await, || id.described())?;
        if self.engine.authorizer().may_revoke(caller, &KnownToken::Stored(token.clone().into())) {
            Ok(token)
        } else {
            Err(Refusal::not_found(id.described()))
        }
    }
}
