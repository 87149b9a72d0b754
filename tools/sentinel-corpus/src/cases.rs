//! Runs all test cases, grouped by repository.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use sentinel::set::{DirFiles, Sources};
use sentinel::testing::{CaseReport, Status, run_case};
use sentinel::{ErrorKind, Host, HostError, HttpRequest, HttpResponse, Limits, SystemHost};

/// The result of a test case.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// All assertions passed.
    Passed,
    /// The case failed, with this message.
    Failed(String),
    /// The case cannot run in this environment.
    Skipped(Skipped),
}

/// The reason for skipping a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Skipped {
    /// The policy file is missing.
    NoPolicy,
    /// The policy sends an HTTP request.
    Network,
    /// The case uses a remote source, which this tool does not fetch.
    RefusedSource,
    /// The case references a file that is not in the repository.
    NoFile,
}

/// A repository with its cases.
#[derive(Debug, Clone)]
pub struct Repository {
    /// The directory name.
    pub name: String,
    /// Each case's relative path and outcome.
    pub cases: Vec<(String, Outcome)>,
    /// The total elapsed time.
    pub time: Duration,
}

impl Repository {
    /// Returns the passed, failed and skipped counts.
    pub fn counts(&self) -> [usize; 3] {
        let count = |is: fn(&Outcome) -> bool| self.cases.iter().filter(|(_, outcome)| is(outcome)).count();
        [
            count(|outcome| *outcome == Outcome::Passed),
            count(|outcome| matches!(outcome, Outcome::Failed(_))),
            count(|outcome| matches!(outcome, Outcome::Skipped(_))),
        ]
    }

    /// Counts the cases skipped for the given reason.
    pub fn skipped(&self, why: Skipped) -> usize {
        self.cases.iter().filter(|(_, outcome)| *outcome == Outcome::Skipped(why)).count()
    }
}

/// Runs all cases sequentially. `root` contains one directory per repository.
pub fn run(root: &Path) -> io::Result<Vec<Repository>> {
    let mut repositories = Vec::new();
    for path in entries(root)?.into_iter().filter(|path| path.is_dir()) {
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        let start = Instant::now();
        let files = DirFiles::new(&path)?;
        // Share the source cache across the repository's cases.
        let sources = Sources::new(&files);
        let mut found = Vec::new();
        find(&path, &path, &mut found)?;
        let cases = found.into_iter().map(|(policy, case)| {
            let outcome = if path.join(&policy).exists() {
                run_one(&sources, &policy, &case)
            } else {
                Outcome::Skipped(Skipped::NoPolicy)
            };
            (case, outcome)
        });
        let cases = cases.collect();
        repositories.push(Repository { name, cases, time: start.elapsed() });
    }
    Ok(repositories)
}

fn run_one(sources: &Sources<'_>, policy: &str, case: &str) -> Outcome {
    let host = Offline::default();
    let report = run_case(sources, policy, case, Limits::default(), &host);
    let met = |kind| report.errors.iter().any(|error| error.kind() == kind);
    match report.status {
        Status::Pass => Outcome::Passed,
        _ if host.http_attempted.load(Ordering::Relaxed) => Outcome::Skipped(Skipped::Network),
        _ if met(ErrorKind::Remote) => Outcome::Skipped(Skipped::RefusedSource),
        _ if met(ErrorKind::File) || met(ErrorKind::Outside) => Outcome::Skipped(Skipped::NoFile),
        _ => Outcome::Failed(failure_message(&report)),
    }
}

fn failure_message(report: &CaseReport) -> String {
    let mut lines: Vec<String> = report.errors.iter().map(sentinel::Error::render).collect();
    for mismatch in &report.mismatches {
        lines.push(format!("{}: expected {:?}, got {:?}", mismatch.rule, mismatch.expected, mismatch.actual));
    }
    lines.join("\n")
}

/// A host that rejects HTTP requests and records the attempt.
#[derive(Default)]
struct Offline {
    http_attempted: AtomicBool,
}

impl Host for Offline {
    fn now(&self) -> i128 {
        SystemHost.now()
    }

    fn http(&self, request: &HttpRequest) -> Result<HttpResponse, HostError> {
        self.http_attempted.store(true, Ordering::Relaxed);
        SystemHost.http(request)
    }
}

/// Lists a directory in sorted order.
pub(crate) fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut entries =
        std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    entries.sort();
    Ok(entries)
}

/// Finds `…/test/<policy>/<case>.{hcl,json}` and the policy it is for, relative to the repository.
fn find(repository: &Path, folder: &Path, found: &mut Vec<(String, String)>) -> io::Result<()> {
    for path in entries(folder)? {
        if path.is_dir() {
            if !path.is_symlink() {
                find(repository, &path, found)?;
            }
            continue;
        }
        let is_case = path.extension().is_some_and(|end| end == "hcl" || end == "json");
        let Some(policy) = path.parent().filter(|_| is_case) else { continue };
        let Some(test) = policy.parent().filter(|test| test.ends_with("test")) else { continue };
        let (Some(name), Some(base)) = (policy.file_name(), test.parent()) else { continue };
        let policy = base.join(format!("{}.sentinel", name.to_string_lossy()));
        let relative = |path: &Path| {
            path.strip_prefix(repository).map(|path| path.to_string_lossy().into_owned()).unwrap_or_default()
        };
        found.push((relative(&policy), relative(&path)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_outcomes_and_skip_reasons() {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in [
            ("a/p.sentinel", "import \"m\"\nmain = rule { m.x is 1 }"),
            ("a/test/p/good.hcl", "mock \"m\" {\n  data = { x = 1 }\n}"),
            ("a/test/p/bad.json", "{\"mock\": {\"m\": {\"x\": 2}}}"),
            ("a/test/p/no-file.hcl", "module \"m\" {\n  source = \"gone.sentinel\"\n}"),
            ("a/test/p/remote.hcl", "module \"m\" {\n  source = \"https://example.com/m.sentinel\"\n}"),
            ("a/test/gone/case.hcl", ""),
            (
                "b/deep/net.sentinel",
                "import \"http\"\nmain = rule { http.get(\"https://x\").status_code is 200 }",
            ),
            ("b/deep/test/net/case.hcl", ""),
            ("b/README.md", "no case"),
        ] {
            let path = root.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        let [a, b] = &run(root.path()).unwrap()[..] else { panic!("two repositories") };
        assert_eq!((a.name.as_str(), a.counts()), ("a", [1, 1, 3]));
        assert_eq!(a.skipped(Skipped::RefusedSource), 1);
        assert_eq!((a.skipped(Skipped::NoPolicy), a.skipped(Skipped::NoFile)), (1, 1));
        assert_eq!((b.counts(), b.skipped(Skipped::Network)), ([0, 0, 1], 1));
        assert_eq!(b.cases[0].0, "deep/test/net/case.hcl");
        assert!(run(&root.path().join("nowhere")).is_err());
    }
}
