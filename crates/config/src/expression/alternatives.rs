//! Reads what a block with `discover` may select for other roots than its example.
//!
//! Its workspaces are evaluated later, without access to the host, and the files to hide from runs must be known before.

use hcl_functions::Origin;
use hcl_reader::{Expression, Kind};

use super::syntax::{descendants, local_references};
use super::{Evaluator, Mode};
use crate::context::Context;

/// If the attribute depends on its workspace, reads each `env` and `file` with a literal argument. Those files, and the files of
/// the local values that it mentions, count as used by the whole attribute.
pub(super) fn read(attribute: &Expression<'_>, context: &mut Context<'_>) {
    if !descendants(attribute).any(|part| matches!(part.kind, Kind::Variable("each" | "workspace"))) {
        return;
    }
    let mut origin = Origin::default();
    // An error matters only to the workspaces that select this alternative.
    let outer = context.caught.replace(0);
    let mut evaluator = Evaluator { context, mode: Mode::Setting, variables: Vec::new() };
    for call in descendants(attribute).filter(|part| is_literal_host_call(part)) {
        origin.add(&evaluator.node(call).origin);
    }
    context.caught = outer;
    let locals = local_references(attribute).into_iter().filter_map(|(name, _)| context.locals.get(name));
    locals.for_each(|local| origin.add_nested(local));
    origin.files().for_each(|file| context.record_file_read(&attribute.span, file.clone()));
}

fn is_literal_host_call(expression: &Expression<'_>) -> bool {
    let Kind::Call(call) = &expression.kind else { return false };
    matches!(
        (call.name.as_str(), &*call.arguments),
        ("env" | "file", [Expression { kind: Kind::String(_), .. }])
    )
}
