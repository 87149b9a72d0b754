//! Registry modules, and their archives.

use jiff::Timestamp;
use lifecycle::id::ModuleVersionId;
use store::{Digest, ModuleVersion};
use watcher::RegistryModule;

use super::super::permission::{SecretInPath, Visible};
use super::organization::organization_variable;
use super::{PathValues, Scope, Variable, id_variable, path_variable};
use crate::ApiState;
use crate::jsonapi::{ApiError, Result, SignatureStatus, Subject};
use crate::reader::Reader;

/// A module, for the members and runs of its organization.
pub(crate) struct OnModule {
    pub(crate) module: RegistryModule,
    _checked: (),
}

async fn module(reader: &Reader, names: &mut PathValues) -> Result<RegistryModule> {
    let (organization, name) = (names.name()?, format!("{}/{}", names.name()?, names.name()?));
    let found =
        Box::pin(reader.api.watcher().module_for(reader.user.principal(), &organization, &name)).await;
    found.map_err(|refusal| ApiError::from(refusal).in_status_line())
}

impl Scope for OnModule {
    type Permission = Visible;
    const NAME: &'static str = "module";

    fn variables() -> Vec<Variable> {
        vec![
            organization_variable(),
            path_variable("module", "The name of the module."),
            path_variable("provider", "The provider in the module's address."),
        ]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: Visible) -> Result<Self> {
        Ok(Self { module: module(&reader, &mut names).await?, _checked: () })
    }
}

/// A version of a registry module.
pub(crate) struct OnModuleVersion {
    pub(crate) api: ApiState,
    pub(crate) module: RegistryModule,
    pub(crate) version: String,
    _checked: (),
}

impl Scope for OnModuleVersion {
    type Permission = Visible;
    const NAME: &'static str = "module version";

    fn variables() -> Vec<Variable> {
        [OnModule::variables(), vec![path_variable("version", "The version number.")]].concat()
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: Visible) -> Result<Self> {
        let module = module(&reader, &mut names).await?;
        Ok(Self { api: reader.api, module, version: names.name()?, _checked: () })
    }
}

/// A version's archive, by a signed URL.
pub(crate) struct OnModuleArchive {
    pub(crate) api: ApiState,
    pub(crate) archive: Digest,
    _checked: (),
}

impl Scope for OnModuleArchive {
    type Permission = SecretInPath;
    const NAME: &'static str = "module archive";

    fn variables() -> Vec<Variable> {
        let secret = path_variable("secret", "The signature in the URL from X-Terraform-Get.");
        vec![id_variable::<ModuleVersionId>(), secret]
    }

    async fn resolve(api: ApiState, mut names: PathValues, _: SecretInPath) -> Result<Self> {
        let id = names.id()?;
        match api.signing_key().check(Subject::ModuleArchive(id), &names.name()?, Timestamp::now()) {
            SignatureStatus::Valid => {
                let archive = api.store().object::<ModuleVersion>(id).await?.data.archive;
                Ok(Self { api, archive, _checked: () })
            }
            SignatureStatus::Expired => {
                Err(ApiError::absent("this URL has expired; request the download again"))
            }
            SignatureStatus::Invalid => Err(ApiError::not_found(Self::NAME)),
        }
    }
}
