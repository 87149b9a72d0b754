//! A workspace's `schedule` and `drift_detection` blocks.

use std::path::Path;

use super::labels::{register, single_block};
use super::vcs::texts;
use crate::automation::{DriftConfig, ScheduleConfig, ScheduledRun};
use crate::context::{Context, Issue, Names};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::schedule::{self, Schedule};
use crate::schema::{DRIFT_DETECTION, SCHEDULE};
use crate::text::{FromText, ValueError};

pub(super) fn schedules(workspace: &Fields<'_>, context: &mut Context<'_>) -> Vec<ScheduleConfig> {
    let mut names = Names::new();
    let read = workspace.blocks("schedule").filter_map(|block| {
        let name = register(block, "schedule \"name\" { … }", &mut names, context);
        let fields = Fields::read(&block.body, "this schedule".into(), &block.header(), &SCHEDULE, context);
        let run = fields.optional("run", context).unwrap_or(ScheduledRun::PlanAndApply);
        let cron: String = fields.required("cron", context)?;
        Some(ScheduleConfig { schedule: schedule(&cron, &fields, context)?, name: name?.to_owned(), run })
    });
    read.collect()
}

pub(super) fn drift_detection(workspace: &Fields<'_>, context: &mut Context<'_>) -> Option<DriftConfig> {
    let (block, span) = single_block(workspace, "drift_detection", context)?;
    let fields = Fields::read(&block.body, "`drift_detection`".into(), &span, &DRIFT_DETECTION, context);
    let ignore = texts(&fields, "ignore", context);
    let cron: Option<String> = fields.optional("cron", context);
    Some(DriftConfig {
        schedule: schedule(cron.as_deref().unwrap_or(DriftConfig::DAILY), &fields, context)?,
        ignore,
    })
}

pub(super) fn schedule(cron: &str, fields: &Fields<'_>, context: &mut Context<'_>) -> Option<Schedule> {
    let zone: Option<String> = fields.optional("time_zone", context);
    let error = match Schedule::new(cron, zone.as_deref().unwrap_or("UTC")) {
        Ok(schedule) => return Some(schedule),
        Err(error) => error,
    };
    let (name, help) = match error {
        schedule::Error::TimeZone => {
            ("time_zone", "write an IANA name such as \"Europe/Berlin\"; it needs the tzdata package")
        }
        _ => ("cron", "write minute, hour, day, month and weekday, such as \"0 6 * * MON-FRI\""),
    };
    context.report(
        Issue::error(Code::InvalidValue, &fields.node(name)?.span, format!("invalid `{name}`: {error}"))
            .help(help),
    );
    None
}

impl FromText for ScheduledRun {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        match text {
            "plan-and-apply" => Ok(Self::PlanAndApply),
            "plan-only" => Ok(Self::PlanOnly),
            "refresh-only" => Ok(Self::RefreshOnly),
            "destroy" => Ok(Self::Destroy),
            _ => Err(ValueError::new(
                "not a run type",
                "write \"plan-and-apply\", \"plan-only\", \"refresh-only\" or \"destroy\"",
            )),
        }
    }
}
