//! The step that puts the configuration into the working directory.

use executor::Step;
use lifecycle::StageError;
use source_fetch::{FetchRequest, Invocation, Reuse, Source};

use super::{confinement, environment, setup};
use crate::checkouts;
use crate::job::{Access, Checkout, CheckoutSource};
use crate::machine::Runner;
use crate::owner::Owner;
use crate::run_dir::RunDir;
use crate::run_files::write_private;
use crate::state_files::REGULAR_STATE;
use crate::steps::FETCH;
use crate::workdir::Workdir;

pub(super) async fn step(
    runner: &Runner,
    run_dir: &RunDir,
    place: &Workdir,
    take: &Checkout,
    access: &Access,
    owner: &impl Owner,
) -> Result<Step, StageError> {
    let request = request(runner, run_dir, place, take.clone(), owner).await?;
    write_private(&run_dir.fetch_request(), &request)?;
    let mut environment = environment::for_source(runner.host(), run_dir, access)?;
    setup::provide_ssh_key(run_dir, access, &mut environment)?;
    let arguments = [FETCH.to_owned(), run_dir.fetch_request().display().to_string()];
    let mut take = Step::new(FETCH, runner.program()).arguments(arguments);
    take.must_write = vec![run_dir.fetch_report()];
    // The working directory is not populated until this step runs.
    take.working_dir = Some(run_dir.root().to_owned());
    let archive = match &request.source {
        Source::Archive { path } => Some(path.clone()),
        Source::Directory { .. } | Source::Git { .. } | Source::Revision => None,
    };
    let agent = confinement::ssh_agent(&environment);
    let mirror = request
        .invocation
        .mirrored
        .as_ref()
        .map(|mirrored| mirrored.path.clone())
        .filter(|path| path.exists());
    let visible = request.state.iter().cloned().chain(archive).chain(mirror).chain(agent).collect();
    take.confinement = confinement::for_internal_step(runner, run_dir, Some(place), visible);
    take.environment = Some(environment);
    Ok(take)
}

async fn request(
    runner: &Runner,
    run_dir: &RunDir,
    place: &Workdir,
    take: Checkout,
    owner: &impl Owner,
) -> Result<FetchRequest, StageError> {
    let reuse = |stored| Reuse {
        lease: run_dir.lease(),
        stored,
        parts: run_dir.transfers(),
        revision: run_dir.revision(),
    };
    let (source, archive, reuse) = match take.source {
        CheckoutSource::Upload(digest) => {
            let path = owner.input(&digest, run_dir.plaintext_copies().join("configuration.tar.gz")).await?;
            (Source::Archive { path }, None, None)
        }
        CheckoutSource::Revision(base) => {
            checkouts::restore(run_dir, place, &base, Default::default(), owner).await?;
            (Source::Revision, None, Some(reuse(Vec::new())))
        }
        CheckoutSource::Workspace { source, pool, stored } => {
            checkouts::borrow(run_dir, place, &pool)?;
            (source, Some(run_dir.archive()), Some(reuse(stored)))
        }
    };
    let state = match &take.state {
        Some(digest) => Some(owner.input(digest, run_dir.plaintext_copies().join(REGULAR_STATE)).await?),
        None => None,
    };
    Ok(FetchRequest {
        format: source_fetch::FORMAT,
        source,
        working_directory: take.working_directory,
        work: place.directory().to_owned(),
        scratch: run_dir.root().to_owned(),
        archive,
        state,
        workspace: take.workspace,
        kept: take.kept,
        allow_new_state: take.allow_new_state,
        report: run_dir.fetch_report(),
        leave_out: confinement::hidden_files(runner),
        limits: take.limits,
        reuse,
        invocation: Invocation {
            no_modules_marker: Some(run_dir.no_modules_marker()),
            no_backend_marker: Some(run_dir.no_backend_marker()),
            ..take.invocation
        },
    })
}
