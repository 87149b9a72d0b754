//! The clap definitions of the whole command line. Doc comments on commands and arguments are the `--help` text.

#[cfg(daemon)]
pub(crate) mod admin;
#[cfg(all(test, daemon))]
mod reference;
#[cfg(daemon)]
pub(crate) mod terraform;

use std::path::PathBuf;

use clap::{Parser, Subcommand, ValueHint};
use cli::args::Global;

const GETTING_STARTED: &str = if cfg!(daemon) {
    "\
Getting started:
  signalbox demo                      try it on this machine, in about a minute
  signalbox init                      write a config file for the configurations in this directory
  signalbox serve                     run the daemon
  signalbox run start WORKSPACE -f    plan, review, confirm and apply"
} else {
    "\
Getting started (this build has no daemon):
  signalbox login ADDRESS             save your token for a daemon
  signalbox run start WORKSPACE -f    plan, review, confirm and apply"
};

const EXIT_STATUS: &str = "\
Exit status:
  0    success; a followed run was applied, or had nothing to apply
  1    failure: the run errored, or the daemon refused the request or is unreachable
  2    invalid usage or configuration
  3    the run was discarded or canceled
  4    a followed change has runs that wait for a user
  130  Ctrl-C stopped --follow; the run continues
  141  a closed pipe stopped --follow; the run continues

The `sentinel` commands have their own exit statuses.

Results go to stdout; errors and warnings go to stderr. With --json a command prints one
JSON document, or one per line while it follows a run. Options accept one dash or two.";

/// Self-hosted run orchestrator for Terraform.
#[derive(Debug, Parser)]
#[command(name = "signalbox", version, after_help = format!("{GETTING_STARTED}\n\n{EXIT_STATUS}"), max_term_width = 100)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: Global,
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    #[command(flatten)]
    Client(Box<cli::args::Command>),
    #[cfg(daemon)]
    #[command(flatten)]
    Admin(admin::AdminCommand),
    /// Print a completion script for your shell
    ///
    /// The script also queries the daemon to complete workspace names and run IDs.
    ///
    ///   bash: source <(signalbox completions bash)        in ~/.bashrc
    ///   zsh:  source <(signalbox completions zsh)         in ~/.zshrc, after compinit
    ///   fish: signalbox completions fish | source         in ~/.config/fish/config.fish
    #[command(verbatim_doc_comment)]
    Completions {
        /// Your shell
        shell: clap_complete::Shell,
    },
    /// Write the man pages into a directory
    ///
    /// Packages install them in /usr/share/man/man1.
    Man {
        /// The output directory; created if missing
        #[arg(value_hint = ValueHint::DirPath)]
        directory: PathBuf,
    },
    /// Print the version, the commit and the data format
    Version,
}

#[cfg(all(test, daemon))]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    fn parse(line: &str) -> Result<Cli, clap::Error> {
        super::super::parse(std::iter::once("signalbox").chain(line.split_whitespace()).map(Into::into))
    }

    #[test]
    fn clap_definition_is_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn valid_commands_parse() {
        for line in [
            "serve",
            "serve --config signalbox.hcl",
            "config check",
            "doctor",
            "demo --yes",
            "config check signalbox.hcl --json",
            "init",
            "init infra --yes --source git --user ada --output s.hcl --data-dir data --listen 127.0.0.1:9000",
            "workspace list --address https://tools.example --color never",
            "workspace show network-prod",
            "workspace lock network-prod --reason maintenance",
            "workspace unlock network-prod --force",
            "run start network-prod --message why --target a.b --target c.d --replace e.f --var a=b -f",
            "run start network-prod --auto-apply --follow",
            "run start network-prod --destroy --no-refresh --auto-apply=false",
            "run start network-prod --allow-empty-apply",
            "run list --workspace network-prod --state applied --state needs-confirmation --limit 5",
            "run show run-CZcmD7eagjhyX1vN",
            "run confirm run-CZcmD7eagjhyX1vN --comment fine --yes --follow",
            "run discard run-CZcmD7eagjhyX1vN",
            "run cancel run-CZcmD7eagjhyX1vN --force",
            "run override run-CZcmD7eagjhyX1vN --comment fine",
            "logs -f --stage policy-check run-CZcmD7eagjhyX1vN",
            "sentinel test",
            "sentinel test policies more/p.sentinel -run=p/^a$ -verbose -json -color=false",
            "sentinel apply p.sentinel",
            "sentinel apply -config=mocks/sentinel.hcl -param region=eu -param zones=[1] -global g=1 -trace p",
            "sentinel fmt p.sentinel q.sentinel -check",
            "sentinel fmt -write=false -",
            "sentinel mocks run-CZcmD7eagjhyX1vN -o mocks",
            "sentinel mocks plan.json --output mocks --force",
            "token new operator",
            "backup signalbox.tar.gz --config signalbox.hcl",
            "restore signalbox.tar.gz --config signalbox.hcl",
            "doctor --config signalbox.hcl --deep",
            "terraform install",
            "terraform install 1.11.4 --config signalbox.hcl",
            "terraform install latest --engine tofu --mirror https://mirror.example --key key.asc",
            "terraform list --available",
            "terraform uninstall 1.11.4",
            "run show network-prod",
            "run list network-prod -n 5",
            "run list --state Applied",
            "run list -limit 5",
            "run start network-prod -target=a.b -var x=1 -var-file=a.tfvars -refresh=false -auto-approve -destroy",
            "run start network-prod -refresh-only -message why -f",
            "run start network-prod -minimal-refresh -destroy",
            "run start network-prod -refresh=true -minimal-refresh",
            "logs -follow network-prod",
            "output network-prod url --raw",
            "output network-prod -json",
            "state list network-prod",
            "state push network-prod -",
            "login https://tools.example",
            "logout",
            "version",
            "completions zsh",
        ] {
            assert!(parse(line).is_ok(), "{line}: {:?}", parse(line).err().map(|error| error.to_string()));
        }
    }

    #[test]
    fn invalid_commands_are_usage_errors() {
        for line in [
            "",
            "run start",
            "run start w --plan-only --auto-apply",
            "run start w --plan-only --allow-empty-apply",
            "run start w --destroy --refresh-only",
            "run start w --destroy --replace a.b",
            "run start w --refresh-only --no-refresh",
            "run start w --minimal-refresh --no-refresh",
            "run start w --minimal-refresh --refresh-only",
            "run start w --refresh-only --replace a.b",
            "run start w --var region",
            "run start w --auto-apply maybe",
            "run show run-../../x",
            "run list --state finished",
            "run list --limit 0",
            "run list network-prod --workspace network-test",
            "output network-prod --raw",
            "logs --stage init run-CZcmD7eagjhyX1vN",
            "sentinel",
            "sentinel test --run",
            "sentinel test -trace",
            "sentinel apply a.sentinel b.sentinel",
            "sentinel apply -param region p.sentinel",
            "sentinel fmt",
            "sentinel fmt --write=perhaps p.sentinel",
            "sentinel mocks plan.json",
            "sentinel mocks -o mocks",
            "terraform install 1.11",
            "terraform install --engine pulumi",
            "terraform uninstall 1.11",
            "token new -x",
            "token new a.b",
            "completions cmd",
        ] {
            assert_eq!(parse(line).err().map(|error| error.exit_code()), Some(2), "{line}");
        }
    }
}
