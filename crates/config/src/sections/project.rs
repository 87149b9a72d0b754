//! `project` blocks, and a workspace's reference to one.

use hcl_reader::Block;

use super::access::access;
use super::notification::notifications;
use super::settings::hide_sensitive_literals;
use super::tags::tags;
use super::team::unknown;
use super::variable_set::attached_sets;
use crate::context::Context;
use crate::fields::Fields;
use crate::objects::ProjectConfig;
use crate::schema::PROJECT;
use crate::suggest::quoted;
use crate::text::Line;

pub(crate) fn project(name: &str, block: &Block<'_>, context: &mut Context<'_>) -> ProjectConfig {
    hide_sensitive_literals(block, context);
    let span = block.header();
    let fields = Fields::read(&block.body, format!("the project {}", quoted(name)), &span, &PROJECT, context);
    ProjectConfig {
        description: fields.optional("description", context).map(|Line(text)| text).unwrap_or_default(),
        access: access(&fields, context),
        tags: tags(&fields, context),
        variable_sets: attached_sets(&fields, context),
        notifications: notifications(&fields, context),
        defined_at: context.defined_at(&span),
    }
}

/// A workspace's `project` attribute.
pub(super) fn selected_project(workspace: &Fields<'_>, context: &mut Context<'_>) -> Option<String> {
    let name: String = workspace.optional("project", context)?;
    if context.names.projects.contains_key(&name) {
        return Some(name);
    }
    // A block with `discover` may take the project from a root's path. A real root without one gets no workspace.
    if context.scope.is_example && (name.is_empty() || name.contains("example")) {
        return None;
    }
    unknown("project", &name, &workspace.node("project")?.span, |names| &names.projects, context);
    None
}
