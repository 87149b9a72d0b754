//! Which repositories a user may connect a workspace to.
//!
//! The config file's connections carry the operator's credentials, and a bare URL is fetched with the daemon's own. So both
//! serve only the config file's organization, and need more than the right to edit a workspace.

use engine::Refusal;
use lifecycle::access::OrganizationPermissionSet;
use lifecycle::id::{OAuthToken, OrganizationId};
use store::{OAuthClient, Object, ObjectFilter, RepoHost, VcsRepo};
use vcs_types::Site;
use wire::{RepositoryChoices, VcsConnection};

use crate::jsonapi::Result;
use crate::reader::Reader;

const IDENTIFIER: &str = "/data/attributes/vcs-repo/identifier";
const CONNECTION: &str = "/data/attributes/vcs-repo/oauth-token-id";

/// An organization's connections, as one user may use them.
#[derive(Default)]
pub(crate) struct Choices {
    forges: Vec<Forge>,
    allows_urls: bool,
}

struct Forge {
    host: RepoHost,
    id: String,
    name: String,
    site: Site,
    is_permitted: bool,
}

/// A repository, and how it is reached.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Located {
    pub(crate) host: RepoHost,
    pub(crate) identifier: String,
    pub(crate) url: String,
}

fn invalid(pointer: &'static str, detail: impl Into<String>) -> Refusal {
    Refusal::Invalid { pointer, detail: detail.into() }
}

impl Choices {
    pub(crate) async fn of(reader: &Reader, organization: OrganizationId) -> Result<Self> {
        let engine = reader.api.engine();
        let rights = reader.user.authorizer.organization_permissions(reader.user.principal(), organization);
        let is_own = organization == OrganizationId::CONFIG_FILE;
        let config = engine.config();
        let of_file = config.connections.values().filter(|_| is_own).map(|connection| Forge {
            host: RepoHost::Connection(connection.name.clone()),
            id: connection.name.clone(),
            name: connection.name.clone(),
            site: connection.site.clone(),
            is_permitted: rights.contains(OrganizationPermissionSet::MANAGE_VCS_SETTINGS),
        });
        let clients: Vec<Object<OAuthClient>> =
            engine.store().all_matching(&ObjectFilter::within(organization)).await?;
        let of_api = clients.iter().filter_map(|client| {
            Some(Forge {
                host: RepoHost::Client(client.id),
                id: client.id.sibling::<OAuthToken>().to_string(),
                name: client.name.clone().unwrap_or_else(|| client.data.service_provider.clone()),
                site: Site::new(client.data.kind, Site::parse_url(&client.data.http_url).ok()?, None),
                is_permitted: true,
            })
        });
        let allows_urls = is_own && rights.contains(OrganizationPermissionSet::OWNER);
        Ok(Self { forges: of_file.chain(of_api).collect(), allows_urls })
    }

    pub(crate) fn shown(self) -> RepositoryChoices {
        let permitted = self.forges.into_iter().filter(|forge| forge.is_permitted);
        let shown =
            |forge: Forge| VcsConnection { id: forge.id, name: forge.name, url: forge.site.url.into() };
        RepositoryChoices { connections: permitted.map(shown).collect(), allows_urls: self.allows_urls }
    }

    /// Finds the repository of a request. What it leaves out stays as in `old`, which needs no permission.
    pub(crate) fn locate(
        &self,
        repository: Option<&str>,
        connection: Option<&str>,
        old: Option<&VcsRepo>,
    ) -> std::result::Result<Located, Refusal> {
        let text = repository.or(old.map(|old| old.identifier.as_str())).unwrap_or_default().trim();
        let is_url = text.contains(':') || text.starts_with(['/', '.']);
        if is_url {
            config::check_public_url(text).map_err(|why| invalid(IDENTIFIER, why))?;
        } else {
            vcs_types::check_identifier(text)
                .map_err(|why| invalid(IDENTIFIER, format!("{why}, nor a git URL")))?;
        }
        let serves = |forge: &Forge| !is_url || forge.site.identifier(text).is_some();
        let kept = old.map(|old| &old.host).filter(|_| connection.is_none());
        let forge = match (connection.filter(|id| !id.is_empty()), kept) {
            (Some(id), _) => Some(self.with_id(id)?),
            (None, Some(RepoHost::Url(url))) if url == text => None,
            (None, Some(host)) if self.forges.iter().any(|forge| forge.host == *host && serves(forge)) => {
                self.forges.iter().find(|forge| forge.host == *host)
            }
            (None, _) => match *Vec::from_iter(self.forges.iter().filter(|forge| serves(forge))) {
                [] if is_url => None,
                [only] if is_url => Some(only),
                _ => return Err(self.ask_for_connection("the repository needs a connection")),
            },
        };
        let located = match forge {
            None => Located {
                host: RepoHost::Url(text.to_owned()),
                identifier: text.to_owned(),
                url: text.to_owned(),
            },
            Some(Forge { host, name, site, .. }) => {
                let identifier = if is_url { site.identifier(text) } else { Some(text.to_owned()) };
                let elsewhere =
                    || invalid(IDENTIFIER, format!("the connection {name} serves only {}", site.url));
                let identifier = identifier.ok_or_else(elsewhere)?;
                Located { host: host.clone(), url: site.clone_url(&identifier), identifier }
            }
        };
        match forge {
            _ if old.is_some_and(|old| old.host == located.host && old.identifier == located.identifier) => {
                Ok(located)
            }
            None if !self.allows_urls => Err(self.ask_for_connection(
                "only an owner of the config file's organization may set a git URL without a connection",
            )),
            Some(forge) if !forge.is_permitted => {
                let detail = format!(
                    "the connection {} needs the permission to manage VCS settings; ask an owner",
                    forge.name
                );
                Err(invalid(CONNECTION, detail))
            }
            _ => Ok(located),
        }
    }

    fn with_id(&self, id: &str) -> std::result::Result<&Forge, Refusal> {
        let found = self.forges.iter().find(|forge| forge.id == id);
        found.ok_or_else(|| self.ask_for_connection("the organization has no such connection or OAuth token"))
    }

    fn ask_for_connection(&self, problem: &str) -> Refusal {
        let ids = self.forges.iter().filter(|forge| forge.is_permitted).map(|forge| forge.id.clone());
        let advice = match (Vec::from_iter(ids), self.allows_urls) {
            (ids, _) if !ids.is_empty() => format!("choose {}", text::listed(&ids, "or")),
            (_, true) => "give the repository's git URL instead".to_owned(),
            (_, false) => "ask an owner".to_owned(),
        };
        invalid(CONNECTION, format!("{problem}; {advice}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choices(is_permitted: bool) -> Choices {
        let site = Site::new(vcs_types::ForgeKind::Gitea, "https://forge.test".parse().unwrap(), None);
        let host = RepoHost::Connection("main".to_owned());
        let forge = Forge { host, id: "main".to_owned(), name: "main".to_owned(), site, is_permitted };
        Choices { forges: vec![forge], allows_urls: is_permitted }
    }

    fn url(choices: &Choices, text: &str, connection: Option<&str>) -> String {
        match choices.locate(Some(text), connection, None) {
            Ok(found) => format!("{:?} {}", found.host, found.url),
            Err(refusal) => refusal.to_string(),
        }
    }

    #[test]
    fn url_finds_its_connection() {
        let connected = r#"Connection("main") https://forge.test/a/b.git"#;
        for text in ["https://forge.test/a/b", " https://forge.test/a/b.git\n", "git@forge.test:a/b.git"] {
            assert_eq!(url(&choices(true), text, None), connected);
        }
        assert_eq!(url(&choices(true), "a/b", Some("main")), connected);
        assert_eq!(url(&choices(true), "/srv/b.git", Some("")), r#"Url("/srv/b.git") /srv/b.git"#);
    }

    #[test]
    fn refusal_names_the_cause() {
        for (is_permitted, text, connection, cause) in [
            (true, "a/b", None, "needs a connection; choose main"),
            (true, "a/b", Some("other"), "no such connection"),
            (true, "https://other.test/a/b", Some("main"), "serves only"),
            (true, "https://token@other.test/a/b", None, "must not contain a user"),
            (true, "ext::sh -c x", None, "not a repository URL"),
            (true, "../b", None, "absolute"),
            (true, "not a url", None, "nor a git URL"),
            (false, "https://other.test/a/b", None, "only an owner"),
            (false, "https://forge.test/a/b", None, "manage VCS settings"),
        ] {
            let said = url(&choices(is_permitted), text, connection);
            assert!(said.contains(cause), "{text}: {said}");
        }
    }

    #[test]
    fn unchanged_repository_needs_no_permission() {
        let old = VcsRepo {
            host: RepoHost::Connection("main".to_owned()),
            identifier: "a/b".to_owned(),
            branch: String::new(),
            tags_regex: None,
            ingress_submodules: false,
        };
        assert!(choices(false).locate(None, None, Some(&old)).is_ok());
        assert!(choices(false).locate(Some("a/secret"), None, Some(&old)).is_err());
    }
}
