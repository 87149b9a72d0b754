//! Groups and accounts from single sign-on.

use std::collections::BTreeSet;

use authz::{Principal, config_team_id};
use engine::Refusal;
use lifecycle::id::OrganizationId;
use store::{AuditEvent, AuditResource, Object, ObjectFilter, SignIn, Token};

use crate::Admin;

impl Admin {
    /// Replaces the groups of the user with this email address.
    ///
    /// # Errors
    /// If the store fails, the sign-in must fail too, because the previous groups still apply.
    pub async fn record_sign_in(&self, user: &str, email: &str, sign_in: SignIn) -> Result<(), Refusal> {
        store::audited(self.teams_event(user, &sign_in), self.replace_groups(email, sign_in)).await.0
    }

    /// Detaches a created user from its account, and revokes its tokens. The next account that signs in with its address
    /// gets the name.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] if single sign-on has created no such user.
    pub async fn unlink_user(&self, caller: Principal<'_>, name: &str) -> Result<(), Refusal> {
        let name = name.to_lowercase();
        let user = self.engine.created_user_named(&name).ok_or_else(|| {
            Refusal::Conflict(format!(
                "single sign-on has created no user {name:.254?}; give the email address of its first sign-in"
            ))
        })?;
        let event = AuditEvent {
            actor: caller.name(),
            action: "oidc.unlink".to_owned(),
            target: format!("user.{name}"),
            ..AuditEvent::default()
        };
        // A token that outlived the link would act as the next account. The old one can create tokens until it is unlinked.
        self.engine.revoke_tokens_of(&name).await?;
        store::audited(event, self.engine.remove_created_user(user)).await.0?;
        self.engine.revoke_tokens_of(&name).await
    }

    /// Builds the audit event, with the teams joined or left as attributes and the resulting teams as resources.
    fn teams_event(&self, user: &str, sign_in: &SignIn) -> AuditEvent {
        let authorizer = self.engine.authorizer();
        let before: BTreeSet<&str> = authorizer.oidc_teams(user).collect();
        let after: BTreeSet<&str> = authorizer.teams_through(user, &sign_in.groups).collect();
        let team = |name: &&str| AuditResource {
            name: Some((*name).to_owned()),
            ..AuditResource::new(config_team_id(name))
        };
        AuditEvent {
            actor: user.to_owned(),
            token: None,
            facts: [].into(),
            action: "oidc.teams".to_owned(),
            target: format!("user.{user}"),
            attributes: before.symmetric_difference(&after).map(|name| (*name).to_owned()).collect(),
            resources: after.iter().map(team).collect(),
        }
    }

    async fn replace_groups(&self, email: &str, sign_in: SignIn) -> Result<(), Refusal> {
        let filter =
            ObjectFilter { names: Some(vec![email.to_owned()]), ..ObjectFilter::within(Token::USERS) };
        match self.store().all_matching::<SignIn>(&filter).await?.pop() {
            Some(earlier) => {
                let replace = |object: &mut Object<SignIn>| {
                    object.data = sign_in;
                    Ok(())
                };
                self.update_object(earlier.id, replace).await.map(drop)
            }
            None => {
                let name = Some(email.to_owned());
                self.create_object(Object::new(
                    OrganizationId::CONFIG_FILE,
                    Token::USERS,
                    name,
                    sign_in,
                    self.engine.now(),
                ))
                .await
                .map(drop)
            }
        }
    }
}
