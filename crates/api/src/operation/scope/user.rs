//! Users, and the tokens that can be revoked.

use authz::{KnownToken, Principal};
use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{OrganizationId, TokenId, UserId};
use store::Object;

use super::super::permission::{Own, Token};
use super::{PathValues, Scope, Variable, id_variable, path_variable};
use crate::document::user;
use crate::jsonapi::{ApiError, Result};
use crate::reader::Reader;

/// A user.
pub(crate) struct OnUser {
    pub(crate) name: String,
    _checked: (),
}

impl Scope for OnUser {
    type Permission = Token;
    const NAME: &'static str = "user";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<UserId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: Token) -> Result<Self> {
        let name = find_user::<false>(&reader, &mut names, |_| true)?;
        Ok(Self { name, _checked: () })
    }
}

/// The caller's own account, addressed by user ID. Team, organization and run tokens have no account, so they cannot
/// create user tokens that would outlive them.
pub(crate) struct OnOwnAccount {
    pub(crate) reader: Reader,
    _checked: (),
}

impl Scope for OnOwnAccount {
    type Permission = Own;
    const NAME: &'static str = "account of the caller";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<UserId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: Own) -> Result<Self> {
        let id: UserId = names.id()?;
        if user::id(&reader.user.name) == id && matches!(reader.user.principal(), Principal::User(_)) {
            Ok(Self { reader, _checked: () })
        } else {
            Err(ApiError::not_found(id.described()))
        }
    }
}

/// A token that the caller may revoke.
pub(crate) struct OnToken {
    pub(crate) reader: Reader,
    pub(crate) token: Object<store::Token>,
    _checked: (),
}

impl Scope for OnToken {
    type Permission = Own;
    const NAME: &'static str = "token of the caller, or for owners, any token";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TokenId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: Own) -> Result<Self> {
        let token = reader.api.admin().token_for(reader.user.principal(), names.id()?).await?;
        Ok(Self { reader, token, _checked: () })
    }
}

/// The tokens of a user, addressed by user ID or by name. The caller is that user or an owner.
pub(crate) struct OnUserTokens<const BY_NAME: bool> {
    pub(crate) reader: Reader,
    pub(crate) name: String,
    _checked: (),
}

impl<const BY_NAME: bool> Scope for OnUserTokens<BY_NAME> {
    type Permission = Own;
    const NAME: &'static str = "tokens of the caller, or for owners, of any user";

    fn variables() -> Vec<Variable> {
        vec![if BY_NAME { name_variable() } else { id_variable::<UserId>() }]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: Own) -> Result<Self> {
        let may_manage = |name: &str| {
            reader.user.authorizer.may_manage_tokens_of(reader.user.principal(), Principal::User(name))
        };
        let name = find_user::<BY_NAME>(&reader, &mut names, may_manage)?;
        Ok(Self { reader, name, _checked: () })
    }
}

/// The name of the user in the path. One who is not visible gives the same error as one who does not exist.
fn find_user<const BY_NAME: bool>(
    reader: &Reader,
    names: &mut PathValues,
    is_visible: impl Fn(&str) -> bool,
) -> Result<String> {
    let authorizer = &reader.user.authorizer;
    let (found, what) = if BY_NAME {
        let wanted = names.name()?;
        // Single sign-on creates users with lowercase names.
        let found =
            authorizer.resolve_user(&wanted).or_else(|| authorizer.resolve_user(&wanted.to_lowercase()));
        (found, format!("user {wanted:.254}"))
    } else {
        let id: UserId = names.id()?;
        (authorizer.config.users.keys().find(|name| user::id(name) == id).map(String::as_str), id.described())
    };
    found.filter(|name| is_visible(name)).map(str::to_owned).ok_or_else(|| ApiError::not_found(what))
}

fn name_variable() -> Variable {
    path_variable("username", "The user's name or email address.")
}

/// A user, addressed by name. Requires the declared permission in the config file's organization.
pub(crate) struct OnNamedUser {
    pub(crate) reader: Reader,
    pub(crate) name: String,
    _checked: (),
}

impl Scope for OnNamedUser {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "user";

    fn variables() -> Vec<Variable> {
        vec![name_variable()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let admin = reader.api.admin();
        admin.authorize_in_organization(reader.user.principal(), OrganizationId::CONFIG_FILE, permission)?;
        let name = find_user::<true>(&reader, &mut names, |_| true)?;
        Ok(Self { reader, name, _checked: () })
    }
}

/// A token that the caller may revoke, which may be one of the config file.
pub(crate) struct OnKnownToken {
    pub(crate) reader: Reader,
    pub(crate) token: KnownToken,
    _checked: (),
}

impl Scope for OnKnownToken {
    type Permission = Own;
    const NAME: &'static str = "token of the caller, or for owners, any token";

    fn variables() -> Vec<Variable> {
        vec![path_variable(
            "token",
            "The token's ID, as in the list of tokens and the audit log, or `sha256:` and its whole digest.",
        )]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: Own) -> Result<Self> {
        let (id, authorizer) = (names.name()?, &reader.user.authorizer);
        let digest = id.strip_prefix("sha256:").and_then(|digest| digest.parse().ok());
        let mut found = match id.parse() {
            Ok(id) => Vec::from_iter(authorizer.token_with_id(id).cloned().map(KnownToken::Stored)),
            Err(_) => authorizer.all_tokens(),
        };
        found.retain(|token| {
            (token.credential().to_string() == id || digest == Some(token.digest()))
                && authorizer.may_revoke(reader.user.principal(), token)
        });
        match <[_; 1]>::try_from(found) {
            Ok([token]) => Ok(Self { reader, token, _checked: () }),
            Err(found) if found.is_empty() => Err(ApiError::not_found(format_args!("token {id:.71}"))),
            Err(_) => Err(ApiError::conflict(format!(
                "several tokens of the config file have the ID {id}; give `sha256:` and the whole digest"
            ))),
        }
    }
}
