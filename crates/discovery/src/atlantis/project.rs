//! Translates one entry of `projects`.

use std::path::Path;

use lifecycle::option_kinds::check_terraform_workspace;
use vcs_types::PathPatterns;
use versions::Constraint;

use super::arguments::{DIRECTORY, PLAN_FILE, Settings};
use super::{keys, workflow};
use crate::file_kind::FileKind;
use crate::module::Modules;
use crate::notes::{Notes, remark};
use crate::paths::normal;
use crate::pins::engine_named;
use crate::tree::Tree;
use crate::units::Units;
use crate::workspace::{ProjectOrder, Workspace};
use crate::yaml::{Fields, Map, Result};

pub(super) struct Translator<'a> {
    pub(super) tree: &'a Tree,
    pub(super) modules: &'a Modules,
    pub(super) units: &'a Units,
    pub(super) workflows: Map,
}

impl Translator<'_> {
    pub(super) fn project(
        &self,
        directory: &Path,
        mut fields: Fields,
        notes: &mut Notes,
    ) -> Result<Workspace> {
        let order = order(&mut fields)?;
        let mut workspace = Workspace {
            name: order.name.clone().unwrap_or_default(),
            directory: directory.into(),

            suffix: fields.text("workspace")?.filter(|name| !name.is_empty() && name != "default"),
            branch: fields.text("branch")?.and_then(|pattern| branch(&pattern)),
            order: Some(order),
            ..Workspace::default()
        };
        workspace.options.terragrunt = self.units.found.contains_key(directory);
        engine(&mut workspace, &mut fields, notes)?;
        let triggers = autoplan(&mut workspace, fields.fields("autoplan")?, notes)?;

        let name = fields.text("workflow")?;
        let workflow = name.as_ref().and_then(|name| self.workflows.get(name));
        if let Some(name) = name.filter(|name| workflow.is_none() && name != "default") {
            let text = remark!(
                "the workflow {name:.60} is defined on the Atlantis server; copy its backend arguments, variables and steps"
            );
            notes.untranslated(directory, text);
        }
        keys::report(fields, directory, notes);
        let mut workspace = workflow::follow(self.settings(workspace), workflow, notes)?;

        let selected = &mut workspace.options.terraform_workspace;
        if selected.take_if(|name| check_terraform_workspace(name).is_err()).is_some() {
            notes.untranslated(
                directory,
                "its Terraform workspace is computed or invalid; set `terraform_workspace`",
            );
        } else if selected.is_none() && workspace.suffix.is_some() {
            let text = "no known step selects the project's `workspace`, so the Terraform workspace `default` is assumed; \
                        compare with `terraform workspace list`";
            notes.check(directory, text);
        }
        if !workspace.hooks.is_empty() {
            notes.check(
                directory,
                "its `run` steps became hooks; review them, and install the tools that they call",
            );
        }
        workspace.required_files = workspace.options.files();
        for file in workspace.required_files.iter().filter(|file| !self.tree.has(&directory.join(file))) {
            notes.check(
                directory,
                remark!("its workflow names {file}, which does not exist; runs fail without it"),
            );
        }
        if let Some(file) = triggers.and_then(|triggers| self.first_unmatched(&workspace, &triggers)) {
            let text = remark!(
                "`when_modified` leaves out {file:.200}, whose changes start runs here; to prevent that, add an exclusion to `paths`"
            );
            notes.check(directory, text);
        }
        Ok(workspace)
    }

    /// A file that triggers runs of the workspace, but not of its Atlantis project.
    fn first_unmatched(&self, workspace: &Workspace, when_modified: &PathPatterns) -> Option<String> {
        let Workspace { directory, options, .. } = workspace;
        let code = self.modules.directories_reached(self.units.configuration_of(directory));
        let code = code.into_iter().flat_map(|module| self.tree.directly_in(module, FileKind::Configuration));
        let inputs = [self.tree.automatic_files(directory), options.files()].concat();
        let files =
            code.map(Into::into).chain(inputs.iter().filter_map(|file| normal(&directory.join(file))));
        let mut files = files.map(|file| file.to_string_lossy().into_owned());
        files.find(|file| when_modified.including(file).is_none() && !when_modified.excludes(file))
    }

    fn settings(&self, workspace: Workspace) -> Settings<'_> {
        let variables = [
            ("WORKSPACE", workspace.suffix.as_deref().unwrap_or("default")),
            ("PROJECT_NAME", &workspace.name),
            ("REPO_REL_DIR", workspace.directory.to_str().filter(|path| !path.is_empty()).unwrap_or(".")),
            ("DIR", DIRECTORY),
            ("COMMENT_ARGS", ""),
            ("ATLANTIS_TERRAFORM_DISTRIBUTION", workspace.engine.unwrap_or_default().as_str()),
            ("PLANFILE", PLAN_FILE),
            ("SHOWFILE", PLAN_FILE),
        ];
        Settings {
            tree: self.tree,
            module: self.modules.get(self.units.configuration_of(&workspace.directory)),
            variables: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
            workspace,
            problems: Vec::new(),
        }
    }
}

fn order(fields: &mut Fields) -> Result<ProjectOrder> {
    let group = match fields.take("execution_order_group") {
        Some(node) => node.text()?.parse().map_err(|_| node.invalid("expected a whole number"))?,
        None => 0,
    };
    Ok(ProjectOrder { name: fields.text("name")?, group, after: fields.texts("depends_on")? })
}

/// The regular expression between the slashes, unless it matches every branch.
fn branch(pattern: &str) -> Option<String> {
    Some(pattern.trim_matches('/')).filter(|inner| !["", ".*", ".+"].contains(inner)).map(Into::into)
}

fn engine(workspace: &mut Workspace, fields: &mut Fields, notes: &mut Notes) -> Result<()> {
    if let Some(name) = fields.text("terraform_distribution")? {
        workspace.engine = engine_named(&name);
        if workspace.engine.is_none() {
            notes.untranslated(
                &workspace.directory,
                "`terraform_distribution`: expected terraform or opentofu",
            );
        }
    }
    if let Some(version) = fields.text("terraform_version")? {
        // Atlantis reads `1.9` as 1.9.0.
        let version = version.trim_start_matches('v');
        match version.parse::<Constraint>().or_else(|_| format!("{version}.0").parse()) {
            Ok(wanted) => {
                workspace.version = Some(wanted.exact().map_or(wanted.to_string(), ToString::to_string))
            }
            Err(_) => notes.untranslated(&workspace.directory, "`terraform_version`: not a version"),
        }
    }
    Ok(())
}

/// Returns all patterns of `when_modified`, if it is set.
fn autoplan(
    workspace: &mut Workspace,
    mut fields: Fields,
    notes: &mut Notes,
) -> Result<Option<PathPatterns>> {
    let directory = &workspace.directory;
    workspace.is_manual = fields.take("enabled").map(|node| node.bool()).transpose()? == Some(false);
    let escaped = PathPatterns::escape(&directory.to_string_lossy());
    let (mut all, mut paths, mut has_exclusion) = (Vec::new(), Vec::new(), false);
    for pattern in fields.texts("when_modified")? {
        let (sign, glob) = pattern.trim().strip_prefix('!').map_or(("", pattern.trim()), |glob| ("!", glob));
        has_exclusion |= !sign.is_empty();
        // Atlantis lets `**.tf` match in subdirectories.
        let glob = glob.trim_start_matches('/').replace("**.", "**/*.");
        match normal(&Path::new(&escaped).join(glob)).filter(|_| !pattern.contains(char::is_control)) {
            Some(path) => {
                let pattern = format!("{sign}{}", path.to_str().filter(|p| !p.is_empty()).unwrap_or("**"));
                // The working directory is always a trigger path.
                paths.extend((has_exclusion || !path.starts_with(&escaped)).then(|| pattern.clone()));
                all.push(pattern);
            }
            None => notes.check(
                directory,
                remark!("`when_modified`: {pattern:.100} can match no file in the repository"),
            ),
        }
    }
    match PathPatterns::new(paths.clone()) {
        _ if workspace.options.terragrunt && !paths.is_empty() => {
            let text =
                "the files that the unit reads replace `when_modified`; compare with `signalbox vcs explain`";
            notes.check(directory, text);
        }
        Ok(_) => workspace.trigger_paths = paths,
        Err(problem) => notes.untranslated(directory, format!("`when_modified`: {problem}")),
    }
    keys::report(fields, directory, notes);
    let is_used = !all.is_empty() && !workspace.is_manual;
    Ok(PathPatterns::new(all).ok().filter(|_| is_used))
}
