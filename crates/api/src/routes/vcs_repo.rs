//! Applies a request's `vcs-repo` attribute to a workspace.

use engine::{Engine, Refusal};
use lifecycle::id::{OAuthTokenId, OrganizationId};
use store::{OAuthClient, Object, ObjectFilter, Settings, Source, VcsRepo};
use wire::{Patch, VcsRepoSettings};

use crate::jsonapi::Result;

/// A change of the repository, with the connections that it may use.
pub(super) struct RepositoryPatch {
    patch: Patch<VcsRepoSettings>,
    clients: Vec<Object<OAuthClient>>,
}

fn invalid(pointer: &'static str, detail: &str) -> Refusal {
    Refusal::Invalid { pointer, detail: detail.to_owned() }
}

impl RepositoryPatch {
    pub(super) async fn new(
        engine: &Engine,
        organization: OrganizationId,
        patch: Patch<VcsRepoSettings>,
    ) -> Result<Self> {
        Ok(match patch {
            // Some clients send an empty object for none.
            Patch::Set(empty) if empty == VcsRepoSettings::default() => {
                Self { patch: Patch::Keep, clients: Vec::new() }
            }
            Patch::Set(_) => Self {
                patch,
                clients: engine.store().all_matching(&ObjectFilter::within(organization)).await?,
            },
            Patch::Keep | Patch::Clear => Self { patch, clients: Vec::new() },
        })
    }

    /// Applies the patch. Call this after applying the other settings, because it also validates trigger patterns.
    pub(super) fn apply(self, settings: &mut Settings) -> Result<(), Refusal> {
        match &self.patch {
            Patch::Keep => {}
            Patch::Clear => (settings.vcs_repo, settings.source) = (None, None),
            Patch::Set(wanted) => {
                let (repository, client) = self.merge(wanted.clone(), settings.vcs_repo.take())?;
                settings.source = Some(Source::Git {
                    url: client.clone_url(&repository.identifier),
                    reference: repository.reference(),
                });
                settings.vcs_repo = Some(repository);
            }
        }
        engine::repositories::check_trigger_settings(settings)
    }

    fn merge(
        &self,
        wanted: VcsRepoSettings,
        old: Option<VcsRepo>,
    ) -> Result<(VcsRepo, &OAuthClient), Refusal> {
        let given = |text: Option<String>| text.filter(|text| !text.is_empty());
        if given(wanted.github_app_installation_id).is_some() {
            let detail = "a GitHub App can only be used in the config file; set oauth-token-id";
            return Err(invalid("/data/attributes/vcs-repo/github-app-installation-id", detail));
        }
        let id = match given(wanted.oauth_token_id) {
            Some(token) => token.parse().ok().map(OAuthTokenId::sibling),
            None => old.as_ref().map(|old| old.client),
        };
        let unknown = || {
            invalid(
                "/data/attributes/vcs-repo/oauth-token-id",
                "the ID of one of this organization's OAuth tokens is required",
            )
        };
        let client = self.clients.iter().find(|client| Some(client.id) == id).ok_or_else(unknown)?;
        let identifier =
            wanted.identifier.or(old.as_ref().map(|old| old.identifier.clone())).unwrap_or_default();
        vcs_types::check_identifier(&identifier)
            .map_err(|why| invalid("/data/attributes/vcs-repo/identifier", why))?;
        let repository = VcsRepo {
            client: client.id,
            identifier,
            branch: wanted.branch.apply(old.as_ref().map(|old| old.branch.clone())).unwrap_or_default(),
            ingress_submodules: wanted
                .ingress_submodules
                .or(old.as_ref().map(|old| old.ingress_submodules))
                .unwrap_or(false),
            tags_regex: given(wanted.tags_regex.apply(old.and_then(|old| old.tags_regex))),
        };
        match source_fetch::reference_error(&repository.reference()) {
            Some(why) => Err(invalid("/data/attributes/vcs-repo/branch", why)),
            None => Ok((repository, &client.data)),
        }
    }
}
