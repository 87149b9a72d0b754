//! The `access` attribute of a workspace or a project.

use hcl_functions::Value;
use indexmap::IndexMap;
use lifecycle::AccessLevel;

use super::team::unknown;
use crate::context::{Context, Issue};
use crate::decode::{Decode as _, mismatch};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::identities::OWNERS;
use crate::suggest::quoted;

pub(super) fn access(fields: &Fields<'_>, context: &mut Context<'_>) -> IndexMap<String, AccessLevel> {
    let mut access = IndexMap::new();
    let Some(node) = fields.node("access") else { return access };
    let Value::Map(entries) = &node.value else {
        return mismatch(node, "access", "a map", context).unwrap_or(access);
    };
    for entry in entries.iter() {
        let level = AccessLevel::decode(&entry.value, &format!("access.{}", entry.key), context);
        if entry.key == OWNERS {
            let message =
                format!("the team {} has every permission without being listed here", quoted(OWNERS));
            let issue = Issue::warning(Code::NoEffect, &entry.key_span, message).label("without effect");
            context.report(issue.help("remove it"));
        } else if !context.names.teams.contains_key(&entry.key) {
            unknown("team", &entry.key, &entry.key_span, |names| &names.teams, context);
        } else if let Some(level) = level {
            access.insert(entry.key.clone(), level);
        }
    }
    access
}
