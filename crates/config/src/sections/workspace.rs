//! `workspace` blocks.

use std::rc::Rc;

use hcl_functions::{Node, Value};
use hcl_reader::Block;
use indexmap::IndexMap;
use lifecycle::retention::Retention;

use super::access::access;
use super::agent_pool::selected_pool;
use super::command_options::command_options;
use super::connection::Connections;
use super::cycles::Listed;
use super::defaults::{Defaults, VariableOrigins, with_defaults};
use super::discover::{Role, check_template};
use super::engine::choice;
use super::for_each::{Instance, expand};
use super::hook::hooks;
use super::notification::notifications;
use super::project::selected_project;
use super::relations::{check_upstream, remote_state_consumers, upstream};
use super::retention::retention;
use super::run_task::{RunTasks, attached_tasks};
use super::schedules::{drift_detection, schedules};
use super::settings::{environment, hide_sensitive_literals, variables, warn_about_variables_set_twice};
use super::source::source;
use super::tags::{tag_names, tags};
use super::variable_set::attached_sets;
use super::vcs::vcs;
use crate::context::{Context, Scope, Span};
use crate::fields::Fields;
use crate::model::{DiscoverBlock, UpstreamEntries, WorkspaceConfig};
use crate::schema::WORKSPACE;
use crate::suggest::quoted;
use crate::text::Line;

/// After this many errors in generated or inheriting workspaces, the rest are not read.
const MAX_FAILED: usize = 1_000;

/// Settings from other top-level blocks that workspaces depend on.
pub(crate) struct Shared<'a> {
    /// The default for workspaces that set no retention.
    pub(crate) retention: Retention,
    pub(crate) connections: &'a Connections,
    pub(crate) run_tasks: &'a RunTasks,
}

/// The workspaces of all files, before their settings are read.
pub(crate) struct Workspaces<'a> {
    instances: Vec<Instance<'a>>,
    defaults: Defaults<'a>,
}

impl<'a> Workspaces<'a> {
    /// Expands the blocks, and registers the names.
    pub(crate) fn new(
        blocks: &[&'a Block<'a>],
        defaults: &[&'a Block<'a>],
        context: &mut Context<'_>,
    ) -> Self {
        blocks.iter().for_each(|block| hide_sensitive_literals(block, context));
        Self { defaults: Defaults::new(defaults, blocks, context), instances: expand(blocks, context) }
    }

    /// Reads the settings of every workspace, and of every block with `discover`. An invalid discovered workspace is omitted.
    pub(crate) fn read(
        self,
        shared: &Shared<'_>,
        context: &mut Context<'_>,
    ) -> (IndexMap<String, WorkspaceConfig>, IndexMap<String, DiscoverBlock>) {
        let (mut blocks, mut discovered) = (IndexMap::new(), Vec::new());
        let mut all = IndexMap::with_capacity(self.instances.len());
        let (mut listed, mut failed) = (Vec::new(), 0);
        for Instance { name, block, mut scope, role } in self.instances {
            let (span, defaults) = (block.header(), self.defaults.of(block, context));
            if !defaults.is_empty() {
                scope.instance.get_or_insert_with(|| name.clone());
            }
            let is_shared = scope.instance.is_some();
            if is_shared && (failed >= MAX_FAILED || context.is_over_budget()) {
                continue;
            }
            let own_name = Node::computed(Value::String(name.clone()), &span);
            context.scope =
                Scope { workspace: Some(Rc::new(Node::object([("name", own_name)], &span))), ..scope };
            let errors = context.errors();
            let subject = format!("the workspace {}", quoted(&name));
            let is_setting = |name: &str| !matches!(name, "for_each" | "name" | "discover");
            let fields = Fields::read_some(&block.body, subject, &span, &WORKSPACE, is_setting, context);
            let (fields, origins) = with_defaults(fields, &span, &defaults, context);
            let read = workspace(&name, &span, &fields, origins, shared, &mut listed, context);
            match (read, role) {
                (Some(template), Role::Template(selector)) => {
                    check_template(&template, &span, context);
                    blocks.insert(selector.label.clone(), DiscoverBlock { selector, template });
                }
                (Some(workspace), Role::Discovered) if context.errors() == errors => {
                    discovered.push(workspace)
                }
                (Some(workspace), Role::Explicit) => drop(all.entry(name).or_insert(workspace)),
                _ => {}
            }
            if is_shared {
                failed += context.errors() - errors;
            }
        }
        context.scope = Scope::default();
        let errors = context.errors();
        check_upstream(&listed, context);
        if context.errors() > errors {
            discovered.retain(|one| one.upstream_entries.is_empty());
        }
        all.extend(discovered.into_iter().map(|workspace| (workspace.name.clone(), workspace)));
        (all, blocks)
    }
}

fn workspace(
    name: &str,
    span: &Span,
    fields: &Fields<'_>,
    variable_origins: VariableOrigins,
    shared: &Shared<'_>,
    listed: &mut Vec<Listed>,
    context: &mut Context<'_>,
) -> Option<WorkspaceConfig> {
    let mut source = source(name, fields, context);
    let vcs = vcs(fields, source.as_mut().map(|(source, _)| source), shared.connections, context);
    let (schedules, drift_detection) = (schedules(fields, context), drift_detection(fields, context));
    let (variables, sensitive_variables) = variables(fields, context);
    let (environment, sensitive_environment) = environment(fields, context);
    warn_about_variables_set_twice(fields, context);
    let (command_options, sensitive_backend_config) = command_options(fields, context);
    let description = fields.optional("description", context).map(|Line(description)| description);
    let engine = choice(fields, context);
    let agent_pool = selected_pool(fields, context);
    let auto_apply = fields.optional("auto_apply", context).unwrap_or(false);
    let auto_apply_run_trigger = fields.optional("auto_apply_run_trigger", context);
    let allow_destroy_plan = fields.optional("allow_destroy_plan", context).unwrap_or(true);
    let access = access(fields, context);
    let renamed_from = fields.optional("renamed_from", context);
    let adopt = fields.optional("adopt", context).unwrap_or(false);
    let run_triggers = upstream("run_triggers", name, fields, listed, context);
    let depends_on = upstream("depends_on", name, fields, listed, context);
    let run_on_changed_outputs = fields.optional("run_on_changed_outputs", context).unwrap_or(false);
    let remote_state_consumers = remote_state_consumers(fields, context);
    let retention = retention(fields, shared.retention, context);
    let (project, variable_sets) = (selected_project(fields, context), attached_sets(fields, context));
    let (tags, tag_names) = (tags(fields, context), tag_names(fields, context));
    let notifications = notifications(fields, context);
    let run_tasks = attached_tasks(fields, shared.run_tasks, context);
    let hooks = hooks(fields, context);
    // Return early only now, so that all other errors are reported too.
    let (source, working_directory) = source?;
    Some(WorkspaceConfig {
        name: name.to_owned(),
        description,
        engine,
        agent_pool,
        auto_apply,
        auto_apply_run_trigger,
        allow_destroy_plan,
        access,
        renamed_from,
        adopt,
        upstream_entries: UpstreamEntries { depends_on, run_triggers },
        run_triggers: Vec::new(),
        depends_on: Vec::new(),
        unmatched_depends_on: Vec::new(),
        derived_depends_on: Vec::new(),
        run_on_changed_outputs,
        discovery: None,
        remote_state_consumers,
        source,
        working_directory,
        variables,
        sensitive_variables,
        environment,
        sensitive_environment,
        variable_origins,
        unlisted: super::settings::unlisted(fields),
        command_options,
        sensitive_backend_config,
        retention,
        vcs: vcs.map(Box::new),
        schedules,
        drift_detection: drift_detection.map(Box::new),
        project,
        tags,
        tag_names,
        variable_sets,
        notifications,
        run_tasks,
        hooks,
        defined_at: context.defined_at(span),
    })
}
