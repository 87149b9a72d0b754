//! The arguments of `signalbox sentinel`.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{ArgAction, Args, Subcommand, ValueHint};
use config::HttpHost;

use super::duration;
use super::run::parse_run_selector;

#[derive(Debug, Subcommand)]
#[command(after_help = "\
Options accept one dash, as in the Sentinel CLI: `-run=REGEX`.

From a run to a tested policy:
  signalbox sentinel mocks run-CZcmD7eagjhyX1vN -o mocks
  signalbox sentinel apply -config=mocks/sentinel.hcl small-servers.sentinel
  signalbox sentinel test")]
pub(crate) enum SentinelCommand {
    /// Run policy tests
    ///
    /// The test cases of POLICY.sentinel are `test/POLICY/*.hcl` and `*.json` in its directory. Each has mocks,
    /// parameters and a `test` block with the expected rule values; without that block, the policy must pass. Exits
    /// with 1 if a case fails or cannot be run.
    Test(TestArgs),
    /// Evaluate a policy, or all policies of a configuration
    ///
    /// Exits with 0 if the policy passes, 1 if it fails, 2 if it is undefined, 3 on a runtime error, and 9 on any other
    /// error. For a configuration, the status is the highest among its non-advisory policies.
    Apply(ApplyArgs),
    /// Format policies, and print the names of the changed files
    ///
    /// Files with syntax errors are left unchanged.
    Fmt(FmtArgs),
    /// Generate mocks from a run or a plan, to test policies with
    ///
    /// Writes mocks of tfplan/v2, tfconfig/v2, tfstate/v2, their legacy versions and tfrun, and a sentinel.hcl that
    /// loads them. Sensitive values are masked. For a run, you need admin access to its workspace, because the
    /// unredacted plan is read.
    Mocks(MocksArgs),
}

#[derive(Debug, Clone, Args)]
pub(crate) struct TestArgs {
    /// Policy files or directories. Default: the current directory
    #[arg(value_name = "PATH", value_hint = ValueHint::AnyPath)]
    pub(crate) paths: Vec<String>,
    /// Test only matching policies; POLICY/CASE also filters the test cases
    #[arg(long, value_name = "REGEX")]
    pub(crate) run: Option<String>,
    /// Allow the http import to reach HOST or HOST:PORT, like `http_hosts` in a policy set; repeatable
    #[arg(long, value_name = "HOST")]
    pub(crate) http_host: Vec<HttpHost>,
    /// Also show traces and print output for passing cases
    #[arg(long)]
    pub(crate) verbose: bool,
    /// Time limit for all cases together, such as 30s or 1m30s
    #[arg(long, value_name = "DURATION", default_value = "5m", value_parser = duration::parse)]
    pub(crate) timeout: Duration,
    /// How many cases run at once. Default: the number of processors
    #[arg(long, visible_alias = "maxConcurrency", value_name = "NUMBER")]
    pub(crate) max_concurrency: Option<NonZeroUsize>,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct ApplyArgs {
    /// A policy file, or the name of a policy in the configuration. Default: all policies in the configuration
    #[arg(value_hint = ValueHint::FilePath)]
    pub(crate) policy: Option<String>,
    /// A configuration file or directory. Default: the .hcl files or sentinel.json in the current directory. Its paths
    /// are relative to its own directory, or else to the current one; a path that matches different files in both is an
    /// error
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath)]
    pub(crate) config: Option<String>,
    /// Set a parameter to a string, a number (read as a float), or a JSON list or map; repeatable. Overrides
    /// SENTINEL_PARAM_name, which overrides the configuration. On a terminal, you are prompted for missing parameters
    #[arg(long, value_name = "NAME=VALUE", value_parser = key_value)]
    pub(crate) param: Vec<(String, String)>,
    /// Set a global value, in the same format as --param; repeatable
    #[arg(long, value_name = "NAME=VALUE", value_parser = key_value)]
    pub(crate) global: Vec<(String, String)>,
    /// Allow the http import to reach HOST or HOST:PORT, like `http_hosts` in a policy set; repeatable
    #[arg(long, value_name = "HOST")]
    pub(crate) http_host: Vec<HttpHost>,
    /// Time limit for all policies together, such as 30s or 1m30s. Default: one minute per policy
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) timeout: Option<Duration>,
    /// Show rule values even if the policy passes
    #[arg(long)]
    pub(crate) trace: bool,
    /// Print only the value of this rule, as JSON
    #[arg(long, value_name = "RULE", requires = "policy")]
    pub(crate) json_rule: Option<String>,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct FmtArgs {
    /// Policy files; - reads from stdin and writes to stdout
    #[arg(value_name = "FILE", required = true, value_hint = ValueHint::FilePath)]
    pub(crate) files: Vec<String>,
    /// Change nothing, and exit with 1 if a file is not formatted
    #[arg(long)]
    pub(crate) check: bool,
    /// Rewrite the files; =false prints to stdout instead
    #[arg(
        long, value_name = "BOOL", action = ArgAction::Set, default_value_t = true, num_args = 0..=1,
        require_equals = true, default_missing_value = "true", hide_default_value = true
    )]
    pub(crate) write: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct MocksArgs {
    /// A run ID, or a file with the output of `terraform show -json` for a saved plan
    #[arg(value_name = "RUN|PLAN.json", value_hint = ValueHint::FilePath)]
    pub(crate) source: String,
    /// The output directory; created if missing
    #[arg(long, short, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) output: PathBuf,
    /// Overwrite existing mocks
    #[arg(long)]
    pub(crate) force: bool,
}

impl MocksArgs {
    /// Returns the source if it is a run ID and not an existing file.
    pub(crate) fn run_id(&self) -> Option<String> {
        let is_id = self.source.starts_with("run-") && parse_run_selector(&self.source).is_ok();
        (is_id && !Path::new(&self.source).exists()).then(|| self.source.clone())
    }
}

fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("write it as NAME=VALUE".to_owned()),
    }
}
