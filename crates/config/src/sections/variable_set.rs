//! `variable_set` blocks, and references to them.

use std::collections::BTreeSet;

use hcl_reader::Block;
use lifecycle::names::MAX_LITERAL_BYTES;

use super::settings::{
    environment, hide_sensitive_literals, unlisted, variables, warn_about_variables_set_twice,
};
use super::team::unknown;
use crate::context::{Context, Issue};
use crate::decode::List;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::objects::VariableSetConfig;
use crate::schema::VARIABLE_SET;
use crate::suggest::quoted;
use crate::text::Line;

pub(crate) fn variable_set(name: &str, block: &Block<'_>, context: &mut Context<'_>) -> VariableSetConfig {
    hide_sensitive_literals(block, context);
    let (subject, span) = (format!("the variable set {}", quoted(name)), block.header());
    let fields = Fields::read(&block.body, subject, &span, &VARIABLE_SET, context);
    let (variables, sensitive_variables) = variables(&fields, context);
    let (environment, sensitive_environment) = environment(&fields, context);
    warn_about_variables_set_twice(&fields, context);
    // Anything but a string is stored as an HCL literal, which runs read back.
    let exposed = sensitive_variables.values().map(|value| value.expose());
    let mut literals = variables.values().chain(exposed).filter(|value| !value.is_string());
    if literals.any(|value| hcl_reader::literal(&hcl_reader::literal_of(value), MAX_LITERAL_BYTES).is_err()) {
        let message = format!("the variable set {} has a list or map that is too large", quoted(name));
        let help = format!("the limit is {} of HCL for each", ::text::bytes(MAX_LITERAL_BYTES as u64));
        context.report(Issue::error(Code::InvalidValue, &span, message).help(help));
    }
    VariableSetConfig {
        description: fields.optional("description", context).map(|Line(text)| text).unwrap_or_default(),
        global: fields.optional("global", context).unwrap_or(false),
        priority: fields.optional("priority", context).unwrap_or(false),
        variables,
        sensitive_variables,
        environment,
        sensitive_environment,
        unlisted: unlisted(&fields),
        defined_at: context.defined_at(&span),
    }
}

/// The `variable_sets` attribute of a workspace or a project.
pub(super) fn attached_sets(fields: &Fields<'_>, context: &mut Context<'_>) -> BTreeSet<String> {
    let mut sets = BTreeSet::new();
    for (name, span) in
        fields.optional::<List<String>>("variable_sets", context).into_iter().flat_map(|list| list.0)
    {
        if context.names.variable_sets.contains_key(&name) {
            sets.insert(name);
        } else {
            unknown("variable set", &name, &span, |names| &names.variable_sets, context);
        }
    }
    sets
}
