//! Top-level `run_task` blocks, and those that attach one to a workspace.

use std::path::Path;

use hcl_reader::Block;
use indexmap::IndexMap;
use lifecycle::TaskStage;
use lifecycle::integration::{TaskTerms, is_mandatory, task_stage};

use super::endpoint::{signing_key, url};
use super::labels::register;
use super::settings::hide_sensitive_literals;
use super::team::unknown;
use crate::context::{Context, Issue, Names};
use crate::decode::List;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::objects::{AttachedTask, RunTaskConfig};
use crate::schema::{ATTACHED_TASK, RUN_TASK};
use crate::suggest::quoted;
use crate::text::{FromText, Line, ValueError};

pub(crate) type RunTasks = IndexMap<String, RunTaskConfig>;

pub(crate) fn run_task(name: &str, block: &Block<'_>, context: &mut Context<'_>) -> Option<RunTaskConfig> {
    hide_sensitive_literals(block, context);
    let span = block.header();
    let fields =
        Fields::read(&block.body, format!("the run task {}", quoted(name)), &span, &RUN_TASK, context);
    Some(RunTaskConfig {
        description: fields.optional("description", context).map(|Line(text)| text).unwrap_or_default(),
        enabled: fields.optional("enabled", context).unwrap_or(true),
        hmac_key: signing_key(&fields, "hmac_key", context),
        global: fields.optional("global", context).unwrap_or(false),
        terms: terms(&fields, TaskTerms::default(), context),
        url: url(&fields, context)?,
        defined_at: context.defined_at(&span),
    })
}

pub(super) fn attached_tasks(
    workspace: &Fields<'_>,
    tasks: &RunTasks,
    context: &mut Context<'_>,
) -> Vec<AttachedTask> {
    let mut names = Names::new();
    let read = workspace.blocks("run_task").filter_map(|block| {
        let name = register(block, "run_task \"name\" {}", &mut names, context);
        let span = block.header();
        let fields = Fields::read(&block.body, "this run task".into(), &span, &ATTACHED_TASK, context);
        let defaults = name.and_then(|name| tasks.get(name)).map(|task| task.terms.clone());
        let (terms, name) = (terms(&fields, defaults.unwrap_or_default(), context), name?);
        if !context.names.run_tasks.contains_key(name) {
            unknown("run task", name, &span, |names| &names.run_tasks, context);
            return None;
        }
        Some(AttachedTask { task: name.to_owned(), terms, defined_at: context.defined_at(&span) })
    });
    read.collect()
}

fn terms(fields: &Fields<'_>, defaults: TaskTerms, context: &mut Context<'_>) -> TaskTerms {
    if let Some(node) = fields.node("stages").filter(|node| node.items().is_some_and(<[_]>::is_empty)) {
        let issue =
            Issue::error(Code::InvalidValue, &node.span, "`stages` is empty, so the task is never called");
        context.report(issue.help("list at least one, such as \"post_plan\""));
    }
    let stages = fields.optional::<List<TaskStage>>("stages", context);
    let level = fields.optional("enforcement_level", context);
    TaskTerms {
        stages: stages.map_or(defaults.stages, |List(all)| all.into_iter().map(|(stage, _)| stage).collect()),
        is_mandatory: level.map_or(defaults.is_mandatory, |IsMandatory(is)| is),
    }
}

impl FromText for TaskStage {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        task_stage(text).map_err(|why| ValueError::new(format!("it {why}"), "write one of these"))
    }
}

struct IsMandatory(bool);

impl FromText for IsMandatory {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        is_mandatory(text)
            .map(Self)
            .map_err(|why| ValueError::new(format!("it {why}"), "only \"mandatory\" stops a run"))
    }
}
