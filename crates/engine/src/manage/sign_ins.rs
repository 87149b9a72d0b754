//! Groups from single sign-on.

use lifecycle::id::OrganizationId;
use store::{Object, ObjectFilter, SignIn, Token};

use crate::{Engine, Refusal};

impl Engine {
    /// Replaces the groups of the user with this email address.
    ///
    /// # Errors
    /// Of the store. The sign-in must then fail, because the earlier groups still apply.
    pub async fn record_sign_in(&self, email: &str, sign_in: SignIn) -> Result<(), Refusal> {
        let filter =
            ObjectFilter { names: Some(vec![email.to_owned()]), ..ObjectFilter::within(Token::USERS) };
        match self.context.store.all_matching::<SignIn>(&filter).await?.pop() {
            Some(earlier) => {
                let replace = |object: &mut Object<SignIn>| {
                    object.data = sign_in;
                    Ok(())
                };
                self.alter(earlier.id, replace).await.map(drop)
            }
            None if sign_in.groups.is_empty() => Ok(()),
            None => {
                let name = Some(email.to_owned());
                self.keep(Object::new(OrganizationId::OF_FILE, Token::USERS, name, sign_in, self.now()))
                    .await
                    .map(drop)
            }
        }
    }
}
