//! Applies a request's `vcs-repo` attribute to a workspace.

use engine::Refusal;
use lifecycle::id::OrganizationId;
use store::{Settings, Source, VcsRepo};
use wire::{Patch, VcsRepoSettings};

use crate::jsonapi::Result;
use crate::reader::Reader;
use crate::repositories::{Choices, Located};

/// A change of the repository, with the connections that it may use.
pub(super) struct RepositoryPatch {
    patch: Patch<VcsRepoSettings>,
    choices: Choices,
}

fn invalid(pointer: &'static str, detail: &str) -> Refusal {
    Refusal::Invalid { pointer, detail: detail.to_owned() }
}

impl RepositoryPatch {
    pub(super) async fn new(
        reader: &Reader,
        organization: OrganizationId,
        patch: Patch<VcsRepoSettings>,
    ) -> Result<Self> {
        Ok(match patch {
            // Some clients send an empty object for none.
            Patch::Set(empty) if empty == VcsRepoSettings::default() => {
                Self { patch: Patch::Keep, choices: Choices::default() }
            }
            Patch::Set(_) => Self { patch, choices: Choices::of(reader, organization).await? },
            Patch::Keep | Patch::Clear => Self { patch, choices: Choices::default() },
        })
    }

    /// Applies the patch. Call this after applying the other settings, because it also validates trigger patterns.
    pub(super) fn apply(self, settings: &mut Settings) -> Result<(), Refusal> {
        match &self.patch {
            Patch::Keep => {}
            Patch::Clear => (settings.vcs_repo, settings.source) = (None, None),
            Patch::Set(wanted) => {
                let (repository, url) = self.merge(wanted.clone(), settings.vcs_repo.take())?;
                settings.source = Some(Source::Git { url, reference: repository.reference() });
                settings.vcs_repo = Some(repository);
            }
        }
        engine::repositories::check_trigger_settings(settings)
    }

    fn merge(&self, wanted: VcsRepoSettings, old: Option<VcsRepo>) -> Result<(VcsRepo, String), Refusal> {
        let given = |text: Option<String>| text.filter(|text| !text.is_empty());
        if given(wanted.github_app_installation_id).is_some() {
            let detail = "a GitHub App can only be used in the config file; set oauth-token-id";
            return Err(invalid("/data/attributes/vcs-repo/github-app-installation-id", detail));
        }
        let connection = given(wanted.oauth_token_id).or(wanted.connection);
        let Located { host, identifier, url } =
            self.choices.locate(wanted.identifier.as_deref(), connection.as_deref(), old.as_ref())?;
        let repository = VcsRepo {
            host,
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
            None => Ok((repository, url)),
        }
    }
}
