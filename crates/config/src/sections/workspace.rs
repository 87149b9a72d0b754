use hcl_reader::Block;
use indexmap::IndexMap;
use lifecycle::AccessLevel;
use lifecycle::retention::Retention;

use super::agent_pool::selected_pool;
use super::command_options::command_options;
use super::connection::Connections;
use super::engine::choice;
use super::relations::{Trigger, remote_state_consumers, run_triggers};
use super::retention::retention;
use super::schedules::{drift_detection, schedules};
use super::settings::{environment, hide_sensitive_literals, variables, warn_about_variables_set_twice};
use super::source::source;
use super::team::unknown;
use super::vcs::vcs;
use crate::context::{Context, Issue};
use crate::decode::{Decode, mismatch};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::identities::OWNERS;
use crate::model::WorkspaceConfig;
use crate::node::Value;
use crate::schema::WORKSPACE;
use crate::suggest::quoted;
use crate::text::Line;

/// A `workspace` block. `default`: what is kept where it says nothing else.
pub(crate) fn workspace(
    name: &str,
    block: &Block<'_>,
    default: Retention,
    connections: &Connections,
    triggers: &mut Vec<Trigger>,
    context: &mut Context<'_>,
) -> Option<WorkspaceConfig> {
    hide_sensitive_literals(block, context);
    let span = block.header();
    let fields =
        Fields::read(&block.body, format!("the workspace {}", quoted(name)), &span, &WORKSPACE, context);
    let mut source = source(name, &fields, context);
    let vcs = vcs(&fields, source.as_mut().map(|(source, _)| source), connections, context);
    let (schedules, drift_detection) = (schedules(&fields, context), drift_detection(&fields, context));
    let (variables, sensitive_variables) = variables(&fields, context);
    let (environment, sensitive_environment) = environment(&fields, context);
    warn_about_variables_set_twice(&fields, context);
    let (command_options, sensitive_backend_config) = command_options(&fields, context);
    let description = fields.optional("description", context).map(|Line(description)| description);
    let engine = choice(&fields, context);
    let agent_pool = selected_pool(&fields, context);
    let auto_apply = fields.optional("auto_apply", context).unwrap_or(false);
    let access = access(&fields, context);
    let renamed_from = fields.optional("renamed_from", context);
    let run_triggers = run_triggers(name, &fields, triggers, context);
    let remote_state_consumers = remote_state_consumers(&fields, context);
    let retention = retention(&fields, default, context);
    // last: whatever else is wrong was reported
    let (source, working_directory) = source?;
    Some(WorkspaceConfig {
        name: name.to_owned(),
        description,
        engine,
        agent_pool,
        auto_apply,
        access,
        renamed_from,
        run_triggers,
        remote_state_consumers,
        source,
        working_directory,
        variables,
        sensitive_variables,
        environment,
        sensitive_environment,
        command_options,
        sensitive_backend_config,
        retention,
        vcs,
        schedules,
        drift_detection,
        defined_at: context.defined_at(&span),
    })
}

fn access(fields: &Fields<'_>, context: &mut Context<'_>) -> IndexMap<String, AccessLevel> {
    let mut access = IndexMap::new();
    let Some(node) = fields.node("access") else { return access };
    let Value::Map(entries) = &node.value else {
        return mismatch(node, "access", "a map", context).unwrap_or(access);
    };
    for entry in entries {
        let level = AccessLevel::decode(&entry.value, &format!("access.{}", entry.key), context);
        if entry.key == OWNERS {
            let message = format!("the team {} may do everything without being named here", quoted(OWNERS));
            let issue = Issue::warning(Code::NoEffect, &entry.key_span, message).label("without effect");
            context.report(issue.help("remove it"));
        } else if !context.names.teams.contains_key(&entry.key) {
            context
                .report_error(|context| unknown("team", &entry.key, &entry.key_span, &context.names.teams));
        } else if let Some(level) = level {
            access.insert(entry.key.clone(), level);
        }
    }
    access
}
