//! A workspace's `hook` blocks.

use std::path::Path;
use std::time::Duration;

use lifecycle::hook::{Hook, HookPoint};

use super::labels::register;
use crate::context::{Context, Issue, Names};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::schema::HOOK;
use crate::suggest::listed;
use crate::text::{FromText, ValueError};

const TIME_LIMIT: Duration = Duration::from_secs(10 * 60);

/// Well below the kernel's limit for one argument.
const MAX_COMMAND_KIB: usize = 64;

pub(super) fn hooks(workspace: &Fields<'_>, context: &mut Context<'_>) -> Vec<Hook> {
    let mut names = Names::new();
    let read = workspace.blocks("hook").filter_map(|block| {
        let name = register(block, "hook \"name\" { … }", &mut names, context);
        let fields = Fields::read(&block.body, "this hook".into(), &block.header(), &HOOK, context);
        let when = fields.required("when", context);
        let command = fields.required("command", context).map(|Command(command)| command);
        let time_limit = fields.optional("time_limit", context).unwrap_or(TIME_LIMIT);
        if let Some(node) = fields.node("time_limit").filter(|_| time_limit < Duration::from_secs(1)) {
            let issue = Issue::error(Code::InvalidValue, &node.span, "invalid `time_limit`: too short");
            context.report(issue.help("the minimum is \"1s\""));
        }
        let pull_requests = fields.optional("pull_requests", context);
        Some(Hook {
            name: name?.to_owned(),
            when: when?,
            command: command?,
            time_limit,
            skips_pull_requests: pull_requests == Some(false),
            exports_to_pull_requests: pull_requests == Some(true),
        })
    });
    read.collect()
}

impl FromText for HookPoint {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let help = || format!("write {}", listed(Self::ALL.map(Self::as_str), "or"));
        let found = Self::ALL.into_iter().find(|point| point.as_str() == text);
        found.ok_or_else(|| ValueError::new("not a hook point", help()))
    }
}

struct Command(String);

impl FromText for Command {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        if text.trim().is_empty() || text.contains('\0') {
            return Err(ValueError::new("it is empty, or contains a NUL", "write a shell command"));
        }
        if text.len() > MAX_COMMAND_KIB << 10 {
            return Err(ValueError::new(
                format!("longer than {MAX_COMMAND_KIB} KiB"),
                "call a script instead",
            ));
        }
        // A shell would treat the CR of a Windows line ending as part of a word.
        Ok(Self(text.replace("\r\n", "\n")))
    }
}
