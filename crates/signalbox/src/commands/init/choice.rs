//! Chooses the configuration source, from the flags or a prompt.

use std::io::BufRead as _;

use cli::failure::Failure;
use cli::output::Output;
use cli::terminal;
use discovery::{Proposal, Repository, Source};

use crate::commands::args::admin::{InitArgs, InitSource};

pub(super) fn source(
    args: &InitArgs,
    repository: Option<Repository>,
    proposal: &Proposal,
    output: Output,
) -> Result<Source, Failure> {
    match (args.source.or(args.git_workflow.then_some(InitSource::Git)), repository) {
        (Some(InitSource::Directory), _) if args.git_workflow => {
            Err(Failure::usage("--git-workflow needs a git source", "remove --source directory"))
        }
        // Atlantis's `autoplan` implies the Git workflow.
        (Some(InitSource::Git), Some(repository))
            if args.git_workflow || proposal.atlantis_file.is_some() =>
        {
            Ok(workflow(repository))
        }
        (Some(InitSource::Git), Some(repository)) => Ok(Source::Git(repository)),
        (Some(InitSource::Git), None) => Err(Failure::refused(
            "the directory belongs to no git repository with a remote called origin",
            "--source directory uses the files in this directory",
        )),
        (None, Some(repository)) if output.can_prompt && !args.yes => ask(repository, proposal, output),
        _ => Ok(Source::Directory),
    }
}

/// A connection is written only if its token is set, because the file would be invalid otherwise.
fn workflow(repository: Repository) -> Source {
    let is_set = |name| std::env::var(name).is_ok_and(|token| !token.trim().is_empty());
    let forge = repository.forge().filter(|forge| is_set(forge.token_variable));
    Source::Workflow(repository, forge)
}

fn ask(repository: Repository, proposal: &Proposal, output: Output) -> Result<Source, Failure> {
    let (url, branch) = (terminal::line(&repository.url), terminal::line(&repository.branch));
    output
        .note(&format!("Found {} in a git repository.", text::count(proposal.workspaces.len(), "workspace")));
    output.note("  directory  the files in this directory (default)");
    output.note(&format!("  git        {url}, branch {branch}"));
    output.note("  workflow   that branch, with runs on push and plans of pull requests");
    output.prompt("What should runs use? [directory/git/workflow] ");
    let mut answer = String::new();
    std::io::stdin().lock().read_line(&mut answer)?;
    match answer.trim() {
        "" | "directory" | "d" => Ok(Source::Directory),
        "git" | "g" => Ok(Source::Git(repository)),
        "workflow" | "w" => Ok(workflow(repository)),
        _ => Err(Failure::refused(
            "nothing was written",
            "answer directory, git or workflow, or pass --source",
        )),
    }
}
