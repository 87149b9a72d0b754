//! The settings of a `workspace` block that become options of terraform commands.

use std::path::Path;

use indexmap::IndexMap;
use lifecycle::CommandOptions;
use lifecycle::option_kinds::{
    self, InvalidOption, Kind, MAX_ENTRIES, PARALLELISM, check_address_pattern, check_file,
    check_terraform_workspace,
};
use serde_json::Value;

use super::settings::backend_config;
use crate::context::{Context, Issue};
use crate::decode::List;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::sensitive::Sensitive;
use crate::text::{FromText, ValueError};

/// Reads the command options and `sensitive_backend_config`.
pub(super) fn command_options(
    fields: &Fields<'_>,
    context: &mut Context<'_>,
) -> (CommandOptions, IndexMap<String, Sensitive<Value>>) {
    let (plain, sensitive) = backend_config(fields, context);
    macro_rules! read {
        ($(#[$doc:meta] $name:ident: $kind:ident $reference:tt)*) => {
            CommandOptions {
                $($name: option_kinds::$kind::read(fields, stringify!($name), context),)*
                backend_config: plain.into_iter().collect(),
                terragrunt: fields.optional("terragrunt", context).unwrap_or(false),
            }
        };
    }
    (lifecycle::workspace_options!(read), sensitive)
}

/// Reads an option of this kind from a block.
trait Read: Kind {
    fn read(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Self::Value;
}

impl Read for option_kinds::WorkspaceName {
    fn read(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Self::Value {
        fields.optional(name, context).map(|WorkspaceName(name)| name)
    }
}

impl Read for option_kinds::Choice {
    fn read(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Self::Value {
        fields.optional(name, context)
    }
}

impl Read for option_kinds::Parallelism {
    fn read(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Self::Value {
        fields.integer(name, PARALLELISM, context)
    }
}

impl Read for option_kinds::Timeout {
    fn read(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Self::Value {
        fields.optional(name, context)
    }
}

impl Read for option_kinds::Files {
    fn read(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Vec<String> {
        let Some(List(files)) = fields.optional::<List<File>>(name, context) else { return Vec::new() };
        if let Some((_, span)) = files.get(MAX_ENTRIES) {
            let message = format!("`{name}` has more than {MAX_ENTRIES} files");
            context.report(Issue::error(Code::InvalidValue, span, message).help("merge some of them"));
        }
        files.into_iter().map(|(File(path), _)| path).collect()
    }
}

impl Read for option_kinds::Addresses {
    fn read(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Self::Value {
        let List(patterns) = fields.optional::<List<AddressPattern>>(name, context)?;
        if let Some((_, span)) = patterns.get(MAX_ENTRIES) {
            let message = format!("`{name}` has more than {MAX_ENTRIES} patterns");
            context.report(
                Issue::error(Code::InvalidValue, span, message).help("combine some of them with `*`"),
            );
        }
        Some(patterns.into_iter().map(|(AddressPattern(pattern), _)| pattern).collect())
    }
}

fn fault(invalid: InvalidOption) -> ValueError {
    ValueError::new(invalid.problem, invalid.fix)
}

struct File(String);

impl FromText for File {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        check_file(text).map(|()| Self(text.to_owned())).map_err(fault)
    }
}

struct AddressPattern(String);

impl FromText for AddressPattern {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        check_address_pattern(text).map(|()| Self(text.to_owned())).map_err(fault)
    }
}

struct WorkspaceName(String);

impl FromText for WorkspaceName {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        check_terraform_workspace(text).map(|()| Self(text.to_owned())).map_err(fault)
    }
}
