//! The summary of a configuration file.

use hcl_eval::constants;
use hcl_reader::native::INVALID_TEMPLATE;
use hcl_reader::{Block, Body};

use crate::backend::Backend;
use crate::hints::{may_name_path, may_read_files, reads_state, takes_variable_as_path};
use crate::source::{ModuleCall, Source, calls};
use crate::variables::Variable;

/// What a configuration file declares.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ModuleFile {
    /// The distinct types of its top-level blocks.
    pub block_types: Vec<String>,
    /// Its module calls.
    pub calls: Vec<ModuleCall>,
    /// Its variables.
    pub variables: Vec<Variable>,
    /// Its backend.
    pub backend: Option<Backend>,
    /// Its `required_version` constraints.
    pub required_versions: Vec<String>,
    /// The constraints on OpenTofu's version in its `language` blocks.
    pub compatible_versions: Vec<String>,
    /// Whether it mentions `terraform.workspace`.
    pub uses_workspace_name: bool,
    /// Whether it may read files in expressions that could not be parsed.
    pub has_hidden_reads: bool,
    /// Whether it has a data source that reads a state.
    pub reads_states: bool,
    /// Whether it may give a provider a path that a variable has.
    pub passes_variable_as_path: bool,
    /// The text of the blocks that evaluation needs: local values, module calls, state reads, and whatever may contain a path.
    pub(crate) retained: String,
    pub(crate) names_paths: bool,
}

impl ModuleFile {
    /// Reads a file in the syntax that its name implies.
    ///
    /// # Errors
    /// A description of the syntax error.
    pub fn read(name: &str, text: &str) -> Result<Self, String> {
        let source = Source::new(name, text)?;
        let text = &*source.0;
        let (body, is_exact) = match hcl_reader::parse_with_operations(text, usize::MAX) {
            Ok(document) => (document.body, !text.contains(INVALID_TEMPLATE)),
            Err(_) => (source.body()?, false),
        };
        let mut file = Self {
            calls: calls(&body),
            backend: Backend::in_file(&body),
            uses_workspace_name: text.contains("terraform.workspace") || text.contains("tofu.workspace"),
            has_hidden_reads: !is_exact && may_read_files(text),
            ..Self::default()
        };
        let ends = body.blocks.iter().skip(1).map(|block| block.kind.span.start).chain([text.len()]);
        for (block, end) in body.blocks.iter().zip(ends) {
            file.add(block);
            // The source of a local module is a path too, but needs no evaluation.
            let skipped = (block.kind.as_str() == "module").then_some("source");
            let names_paths = has_attribute(&block.body, skipped, &|one| may_name_path(one, text));
            let reads_states = reads_state(block);
            file.passes_variable_as_path |= names_paths
                && has_attribute(&block.body, skipped, &|one| {
                    takes_variable_as_path(one.name.as_str(), &text[one.value.span.clone()])
                });
            if names_paths || reads_states || ["locals", "module"].contains(&block.kind.as_str()) {
                file.retained.extend([&text[block.kind.span.start..end], "\n"]);
            }
            file.names_paths |= names_paths;
            file.reads_states |= reads_states;
        }
        file.retained.shrink_to_fit();
        Ok(file)
    }

    fn add(&mut self, block: &Block<'_>) {
        let kind = block.kind.as_str();
        if self.block_types.len() < 32 && !self.block_types.iter().any(|known| known == kind) {
            self.block_types.push(kind.to_owned());
        }
        match kind {
            "terraform" => {
                let version = constants(&block.body).remove("required_version").unwrap_or_default();
                self.required_versions.extend(version.as_str().map(Into::into));
            }
            "language" => {
                for inner in block.body.blocks.iter().filter(|inner| inner.kind.as_str() == "compatible_with")
                {
                    let version = constants(&inner.body).remove("opentofu").unwrap_or_default();
                    self.compatible_versions.extend(version.as_str().map(Into::into));
                }
            }
            "variable" => self.variables.extend(Variable::of(block)),
            _ => {}
        }
    }
}

fn has_attribute(
    body: &Body<'_>,
    skipped: Option<&str>,
    is_wanted: &dyn Fn(&hcl_reader::Attribute<'_>) -> bool,
) -> bool {
    body.attributes.iter().any(|attribute| Some(attribute.name.as_str()) != skipped && is_wanted(attribute))
        || body.blocks.iter().any(|block| has_attribute(&block.body, None, is_wanted))
}
