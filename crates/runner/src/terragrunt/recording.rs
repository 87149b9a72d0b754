//! Has Terragrunt make the calls of a run, with its hooks deferred and without mock outputs.

use std::io::{self, Write as _};
use std::path::Path;

use serde_json::Value;

use super::edits::CACHE;
use super::error::{Error, log, unsupported};
use super::hooks;
use super::mocks::{self, MockFiles};
use super::rendered::Rendered;
use super::session::{Calls, PrepareRequest, Session};

pub(super) struct Recording<'a> {
    pub(super) session: &'a Session,
    pub(super) request: &'a PrepareRequest,
    pub(super) rendered: &'a Rendered,
    pub(super) work: &'a Path,
    /// The commands that have before or after hooks to record.
    pub(super) deferred: &'a [&'a str],
}

impl Recording<'_> {
    pub(super) fn with_deferred_hooks(&self, is_predicted: bool) -> Result<Calls, Error> {
        if self.deferred.is_empty() {
            return if is_predicted { self.optimistically() } else { self.checking_mocks() };
        }
        let (edits, labels) = hooks::redirect(self.work, &self.session.recorder.program())?;
        let mut needed = self.deferred.iter().flat_map(|command| self.rendered.deferred_hooks(command));
        if let Some(label) = needed.find(|label| !labels.contains(*label)) {
            return Err(unsupported(
                format!("the file with the hook \"{label}\""),
                "move the block to a `.hcl` file in the workspace's source",
            ));
        }
        edits.during(|| self.checking_mocks())
    }

    fn once(&self) -> Result<Calls, Error> {
        self.session.record(self.rendered.has_own_apply() && !self.request.allows_mocks, self.deferred)
    }

    /// Without `render`, no outputs have been read yet. They usually exist, so one evaluation without mocks suffices.
    fn optimistically(&self) -> Result<Calls, Error> {
        if self.rendered.mocked().is_empty() {
            return self.checking_mocks();
        }
        let files = MockFiles::find(self.work)?;
        self.rendered.mocked().keys().try_for_each(|label| files.check_covers(label))?;
        self.session.held_messages.replace(Some(Vec::new()));
        let calls = files.without.during(|| self.once());
        let messages = self.session.held_messages.take().unwrap_or_default();
        if calls.is_ok() && missing_outputs(self.session, self.rendered)?.is_empty() {
            io::stderr().write_all(&messages)?;
            return calls;
        }
        self.session.render()?;
        self.checking_mocks()
    }

    /// Records the calls without mock outputs. If that fails or changes them, the unit needs its mocks.
    fn checking_mocks(&self) -> Result<Calls, Error> {
        let Self { session, request, rendered, work, .. } = self;
        let missing = missing_outputs(session, rendered)?;
        let names =
            if missing.is_empty() { String::new() } else { format!(" ({:.500})", missing.join(", ")) };
        let with_mocks = (!missing.is_empty()).then(|| self.once()).transpose()?;
        let mocked = match with_mocks {
            Some(calls) if request.allows_mocks => calls,
            with_mocks => {
                let files = MockFiles::find(work)?;
                rendered.mocked().keys().try_for_each(|label| files.check_covers(label))?;
                if with_mocks.is_some() {
                    log("Preparing it again, without mock outputs...");
                }
                match (files.without.during(|| self.once()), with_mocks) {
                    (Ok(calls), Some(mocked)) if calls != mocked => mocked,
                    (Err(Error::Failed), Some(mocked)) => mocked,
                    (Err(Error::Failed), None)
                        if !files.without.is_empty() && !session.recorder.outputs()?.is_empty() =>
                    {
                        log("Preparing it again, with mock outputs...");
                        self.once()?
                    }
                    (result, _) => return result,
                }
            }
        };
        if !request.allows_mocks {
            let is_skipped = rendered.mocked().values().any(|dependency| dependency.skips_outputs);
            let fix = if is_skipped { "remove `skip_outputs`" } else { "apply its dependencies first" };
            return Err(Error::NeedsMocks(names, fix));
        }
        log(&format!("Warning: this plan may contain mock outputs{names}."));
        Ok(mocked)
    }
}

/// The mock outputs for which no real output was read, as `DEPENDENCY.OUTPUT`.
fn missing_outputs(session: &Session, rendered: &Rendered) -> Result<Vec<String>, Error> {
    let read = session.recorder.outputs()?;
    let real = |path: &str| {
        let path = Path::new(path).canonicalize().ok()?;
        let cache = if path.is_file() { path.with_file_name(CACHE) } else { path.join(CACHE) };
        let outputs = read.iter().find(|outputs| outputs.directory.starts_with(&cache))?.parse();
        Some(outputs.into_iter().map(|(name, output)| (name, output["value"].clone())).collect::<Value>())
    };
    let mocked = rendered.mocked().into_iter();
    Ok(mocked
        .flat_map(|(label, dependency)| {
            mocks::missing(label, dependency.mocks, &real(dependency.path).unwrap_or_default())
        })
        .collect())
}
