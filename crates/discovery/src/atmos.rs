//! Recognizes the components of Atmos. Its stacks supply their variables and state, so they are no root modules.

use std::path::{Path, PathBuf};

use crate::file_kind::FileKind;
use crate::notes::{Notes, remark};
use crate::tree::Tree;
use crate::yaml;

pub(crate) const FILES: [&str; 2] = ["atmos.yaml", "atmos.yml"];
const DEFAULT_COMPONENTS: &str = "components/terraform";

/// Each `components.terraform.base_path`.
pub(crate) struct Atmos(Vec<PathBuf>);

impl Atmos {
    pub(crate) fn read(tree: &Tree, notes: &mut Notes) -> Self {
        let base_path = |file: &Path| {
            notes.untranslated(file, "Atmos is not supported, so its components get no workspaces");
            let configured = || -> Result<_, Box<dyn std::error::Error>> {
                let mut top = yaml::parse(&tree.read(file)?)?.fields()?;
                Ok(top.fields("components")?.fields("terraform")?.text("base_path")?)
            };
            let configured = configured().unwrap_or_else(|error| {
                notes.check(file, remark!("cannot be read, so components outside {DEFAULT_COMPONENTS} count as root modules: {error}"));
                None
            });
            let path = configured.unwrap_or_else(|| DEFAULT_COMPONENTS.to_owned());
            let names: PathBuf = path.split('/').filter(|name| !matches!(*name, "" | "." | "..")).collect();
            Some(names).filter(|names| names != Path::new("")).unwrap_or_else(|| file.with_file_name(""))
        };
        Self(tree.all(FileKind::Atmos).map(base_path).collect())
    }

    /// The start of the path can come from the environment, so any is accepted.
    pub(crate) fn has_component(&self, directory: &Path) -> bool {
        directory.ancestors().any(|path| self.0.iter().any(|base| path.ends_with(base)))
    }
}
