//! The summary of a configuration file.

use hcl_eval::constants;
use hcl_reader::native::INVALID_TEMPLATE;
use hcl_reader::{Block, Body};
use serde_json::Value;

use crate::hints::{may_name_path, may_read_files, reads_state};
use crate::source::{ModuleCall, Source, calls, literal};

/// Values by name. An unknown value is null.
pub type Values = serde_json::Map<String, Value>;

/// A `backend` block, or a `cloud` block as the kind `cloud`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Backend {
    /// The backend's type, such as `s3`.
    pub kind: String,
    /// Its arguments.
    pub arguments: Values,
}

impl Backend {
    /// Whether the backend is HCP Terraform or Terraform Enterprise.
    pub fn is_cloud(&self) -> bool {
        matches!(self.kind.as_str(), "cloud" | "remote")
    }

    /// An argument that is a string, and not empty.
    pub fn text(&self, argument: &str) -> Option<&str> {
        self.arguments.get(argument)?.as_str().filter(|text| !text.is_empty())
    }

    /// An argument of the nested `workspaces` block.
    pub fn workspaces(&self, argument: &str) -> &Value {
        &self.arguments.get("workspaces").unwrap_or(&Value::Null)[argument]
    }
}

/// A `variable` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Variable {
    /// The variable's name.
    pub name: String,
    /// `None` if the variable is required.
    pub default: Option<Value>,
    /// Whether `-var` takes HCL for it rather than text.
    pub is_structured: bool,
}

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
    /// Whether it mentions `terraform.workspace`.
    pub uses_workspace_name: bool,
    /// Whether it may read files in expressions that could not be parsed.
    pub has_hidden_reads: bool,
    /// Whether it has a data source that reads a state.
    pub reads_states: bool,
    /// The text of the blocks that evaluation needs: local values, state reads, and whatever may contain a path.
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
            uses_workspace_name: text.contains("terraform.workspace") || text.contains("tofu.workspace"),
            has_hidden_reads: !is_exact && may_read_files(text),
            ..Self::default()
        };
        let ends = body.blocks.iter().skip(1).map(|block| block.kind.span.start).chain([text.len()]);
        for (block, end) in body.blocks.iter().zip(ends) {
            file.add(block);
            // The source of a local module is a path too, but needs no evaluation.
            let skipped = (block.kind.as_str() == "module").then_some("source");
            let (names_paths, reads_states) = (names_paths(&block.body, skipped, text), reads_state(block));
            if names_paths || reads_states || block.kind.as_str() == "locals" {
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
        match (kind, &block.labels[..]) {
            ("terraform", _) => self.add_settings(&constants(&block.body).into()),
            ("variable", [name]) => {
                let is_primitive = |text: String| matches!(text.as_str(), "string" | "number" | "bool");
                let declared = block.body.attribute("type");
                self.variables.push(Variable {
                    name: name.as_str().to_owned(),
                    default: block
                        .body
                        .attribute("default")
                        .map(|default| default.value.to_json().unwrap_or_default()),
                    is_structured: declared
                        .is_some_and(|declared| !literal(&declared.value).is_some_and(is_primitive)),
                });
            }
            _ => {}
        }
    }

    fn add_settings(&mut self, settings: &Value) {
        self.required_versions.extend(settings["required_version"].as_str().map(Into::into));
        let backends = settings["backend"].as_object().into_iter().flatten().map(|(k, v)| (k.as_str(), v));
        for (kind, arguments) in backends.chain([("cloud", &settings["cloud"])]) {
            if let Value::Object(arguments) = arguments {
                self.backend = Some(Backend { kind: kind.into(), arguments: arguments.clone() });
            }
        }
    }
}

fn names_paths(body: &Body<'_>, skipped: Option<&str>, text: &str) -> bool {
    body.attributes
        .iter()
        .any(|attribute| Some(attribute.name.as_str()) != skipped && may_name_path(attribute, text))
        || body.blocks.iter().any(|block| names_paths(&block.body, None, text))
}
