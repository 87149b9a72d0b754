//! Reads the email address and the groups from an identity provider's verified claims.

use serde_json::Value;

/// The relevant claims of an ID token or a userinfo response.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Claims {
    pub(crate) subject: String,
    pub(crate) email: Option<String>,
    pub(crate) email_verified: Option<bool>,
    pub(crate) groups: Option<Vec<String>>,
}

/// A name with dots is a path, such as Keycloak's `realm_access.roles`, unless a claim has that exact name.
fn look_up<'a>(claims: &'a Value, name: &str) -> &'a Value {
    claims.get(name).unwrap_or_else(|| name.split('.').fold(claims, |value, key| &value[key]))
}

/// Whether the provider signals that it omitted the groups, as Entra ID does above 200.
pub(crate) fn omits_groups(claims: &Value, name: &str) -> bool {
    !claims["_claim_names"][name].is_null() || name == "groups" && claims["hasgroups"] == true
}

/// The address that proves the account's identity, or else the cause and the fix.
pub(crate) fn verified_address(
    email: Option<String>,
    verified: Option<bool>,
    trust_email: bool,
) -> Result<String, String> {
    let cause = match (email, verified) {
        (Some(address), Some(true)) => return Ok(address),
        (Some(address), None) if trust_email => return Ok(address),
        (None, _) => "It sent no email claim. Ask its administrator to give your account an address.",
        (Some(_), None) => {
            "It sent no email_verified claim. If its users cannot claim another person's address, an operator can set \
             trust_email = true in the oidc block."
        }
        (Some(_), Some(false)) => {
            "It sent email_verified: false, which trust_email does not override. Verify your address there, or ask its \
             administrator to mark it as verified. For Keycloak's LDAP users, the setting is Trust Email."
        }
    };
    Err(format!("The identity provider did not supply a verified email address. {cause}"))
}

impl Claims {
    pub(crate) fn read(claims: &Value, groups_claim: Option<&str>) -> Self {
        let email_verified = match &claims["email_verified"] {
            Value::Null => None,
            other => Some(*other == true || *other == "true"),
        };
        let groups = match groups_claim.map(|name| look_up(claims, name)) {
            Some(Value::Null) => None,
            Some(Value::Array(groups)) => {
                Some(groups.iter().filter_map(Value::as_str).map(str::to_owned).collect())
            }
            Some(Value::String(group)) => Some(vec![group.clone()]),
            // Zitadel sends roles as object keys.
            Some(Value::Object(groups)) => Some(groups.keys().cloned().collect()),
            _ => Some(Vec::new()),
        };
        let subject = claims["sub"].as_str().unwrap_or_default().to_owned();
        Self { subject, email: claims["email"].as_str().map(str::to_owned), email_verified, groups }
    }

    pub(crate) const fn is_complete(&self) -> bool {
        self.email.is_some() && self.email_verified.is_some() && self.groups.is_some()
    }

    /// Fills the gaps of an ID token. A verification counts only for the address that it came with.
    pub(crate) fn with_userinfo(self, userinfo: Self) -> Self {
        let (email, email_verified) = match (self.email, userinfo.email) {
            (None, email) => (email, userinfo.email_verified),
            (Some(email), Some(other)) if email.eq_ignore_ascii_case(&other) => {
                (Some(email), self.email_verified.or(userinfo.email_verified))
            }
            (email, _) => (email, self.email_verified),
        };
        Self { subject: self.subject, email, email_verified, groups: self.groups.or(userinfo.groups) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn verification_applies_only_to_matching_email() {
        let verified = json!({ "email": "a@example.com", "email_verified": true });
        for (token, userinfo, expected) in [
            (json!({ "email": "A@example.com" }), &verified, Some(true)),
            (json!({ "email": "b@example.com" }), &verified, None),
            (json!({ "email": "a@example.com", "email_verified": "false" }), &verified, Some(false)),
            (json!({ "email": "a@example.com", "email_verified": "true" }), &Value::Null, Some(true)),
            (json!({ "email_verified": true }), &json!({ "email": "a@example.com" }), None),
        ] {
            let claims = Claims::read(&token, None).with_userinfo(Claims::read(userinfo, None));
            assert_eq!(claims.email_verified, expected, "{token}");
        }
    }

    #[test]
    fn trust_covers_only_a_missing_verification() {
        let of =
            |verified, trust_email| verified_address(Some("a@example.com".to_owned()), verified, trust_email);
        assert!(of(Some(true), false).is_ok() && of(None, true).is_ok());
        assert!(of(None, false).unwrap_err().contains("trust_email = true"));
        assert!(of(Some(false), true).unwrap_err().contains("email_verified: false"));
        assert!(verified_address(None, Some(true), true).unwrap_err().contains("no email claim"));
    }

    #[test]
    fn groups_accept_list_string_or_object() {
        for groups in [json!(["ops", 1]), json!("ops"), json!({ "ops": { "1": "acme" } })] {
            assert_eq!(Claims::read(&json!({ "roles": groups }), Some("roles")).groups.unwrap(), ["ops"]);
        }
        assert_eq!(Claims::read(&json!({}), Some("roles")).groups, None);
    }

    #[test]
    fn reads_nested_groups() {
        let claims = serde_json::json!({ "realm": { "roles": ["a"] }, "https://example.com/roles": ["b"] });
        let groups = |name| Claims::read(&claims, Some(name)).groups;
        assert_eq!(groups("realm.roles").unwrap(), ["a"]);
        assert_eq!(groups("https://example.com/roles").unwrap(), ["b"]);
        assert_eq!(groups("realm.other"), None);
    }
}
