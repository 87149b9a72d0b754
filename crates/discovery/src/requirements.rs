//! The engines and versions that a configuration accepts.

use std::collections::BTreeSet;

use module_reader::ModuleFile;
use versions::{BadConstraint, Constraint, Engine, Version};

/// From this minor version, OpenTofu has the `language` block, and ignores `required_version` in `.tf` files.
const LANGUAGE_MINOR: u64 = 12;
/// OpenTofu's earlier minor versions, each with its last patch.
const EARLIER_RELEASES: [(u64, u64); 6] = [(6, 3), (7, 10), (8, 11), (9, 4), (10, 10), (11, 14)];

/// The version constraints of a module, by the engines that check them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Requirements {
    /// `required_version` in `.tf` files.
    terraform: BTreeSet<String>,
    /// `required_version` in `.tofu` files, and `compatible_with`.
    tofu: BTreeSet<String>,
    /// Terragrunt's constraint, which it checks for any engine.
    pub(crate) unit: Option<String>,
    /// Whether there is a `language` block, which other engines reject.
    pub(crate) has_language: bool,
}

impl Requirements {
    pub(crate) fn add(&mut self, file: &ModuleFile, is_tofu_file: bool, is_override: bool) {
        if is_override && !file.required_versions.is_empty() {
            self.terraform.clear();
        }
        let set = if is_tofu_file { &mut self.tofu } else { &mut self.terraform };
        set.extend(file.required_versions.iter().cloned());
        self.tofu.extend(file.compatible_versions.iter().cloned());
        self.has_language |= file.block_types.iter().any(|kind| kind == "language");
    }

    /// Whether this version of an engine runs the module.
    pub(crate) fn allow(&self, engine: Option<Engine>, version: &Version) -> Result<bool, BadConstraint> {
        let is_tofu = engine == Some(Engine::Tofu);
        let knows_language = is_tofu && (version.major, version.minor) >= (1, LANGUAGE_MINOR);
        let constraint = self.joined(!knows_language, is_tofu)?;
        Ok(constraint.is_none_or(|constraint| constraint.allows(version))
            && (knows_language || !is_tofu || !self.has_language))
    }

    /// A constraint that allows only versions that run the module. `None` if all do.
    pub(crate) fn constraint(&self, engine: Option<Engine>) -> Result<Option<Constraint>, BadConstraint> {
        if engine != Some(Engine::Tofu) {
            return self.joined(true, false);
        }
        let earlier = || {
            EARLIER_RELEASES
                .iter()
                .flat_map(|&(minor, last)| (0..=last).map(move |patch| Version::new(1, minor, patch)))
        };
        let allows_earlier = |constraint: &Constraint| earlier().any(|version| constraint.allows(&version));
        // A constraint that fits an earlier release may be meant for that.
        if !self.has_language
            && let Ok(all) = self.joined(true, true)
            && all.as_ref().is_none_or(allows_earlier)
        {
            return Ok(all);
        }
        let later = format!(">= 1.{LANGUAGE_MINOR}.0");
        match self.joined(false, true)? {
            Some(own) if !allows_earlier(&own) => Ok(Some(own)),
            Some(own) => format!("{own}, {later}").parse().map(Some),
            None => later.parse().map(Some),
        }
    }

    fn joined(&self, with_terraform: bool, with_tofu: bool) -> Result<Option<Constraint>, BadConstraint> {
        let terraform = self.terraform.iter().filter(|_| with_terraform);
        let tofu = self.tofu.iter().filter(|_| with_tofu);
        let all = BTreeSet::from_iter(terraform.chain(tofu).chain(&self.unit).map(String::as_str));
        (!all.is_empty()).then(|| Vec::from_iter(all).join(", ").parse()).transpose()
    }
}
