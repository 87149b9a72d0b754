//! `signalbox init`: generates a config file for a directory of Terraform configurations.

mod choice;
mod report;
mod steps;

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use cli::args::CONFIG_FILE;
use cli::context::run_async;
use cli::credentials::Credentials;
use cli::failure::Failure;
use cli::output::Output;
use cli::{paint, terminal};
use config::{Config, Severity, SystemHost, TokenDigest};
use discovery::{Options, Proposal, Repository, Source, name_of};
use hcl_reader::quoted;
use serde_json::json;

use self::report::Report;
use super::args::admin::InitArgs;
use super::{pass_env, token};

/// The ports to try, starting with the default.
const PORTS: std::ops::Range<u16> = 8080..8100;
/// The largest config file that can end with a report. It leaves room for edits.
const MAX_BYTES_WITH_REPORT: u64 = SystemHost::FILE_LIMIT / 4 * 3;

pub(crate) fn run(args: &InitArgs, output: Output) -> Result<(), Failure> {
    let base = fs::canonicalize(&args.directory).map_err(|error| {
        Failure::usage(
            format!("can't read {}: {error}", terminal::line(&args.directory.display().to_string())),
            "name the directory with your terraform configurations",
        )
    })?;
    let path = args.output.clone().unwrap_or_else(|| base.join(CONFIG_FILE));
    if path.exists() {
        return Err(Failure::refused(
            format!("{} already exists", path.display()),
            "choose another file with --output",
        ));
    }
    let current_file = base.join(CONFIG_FILE);
    let current = current_file.exists().then(|| Config::check(&current_file, &SystemHost));
    let mut proposal = discover(&base, current.as_ref().and_then(|file| file.config.as_ref()), args, output)?;
    let repository = Repository::find(&base);
    let source = choice::source(args, repository.clone(), &proposal, output)?;
    let offers_workflow = repository.is_some() && !matches!(source, Source::Workflow(..));
    proposal.set_source(source);

    let user = args.user.clone().or_else(current_user).unwrap_or_else(|| "admin".to_owned());
    let user = name_of(&user, "admin");
    let listen = match args.listen {
        Some(listen) => listen.to_string(),
        None => free_address(),
    };
    let data_dir = match &args.data_dir {
        Some(directory) => std::path::absolute(directory).unwrap_or_else(|_| directory.clone()),
        None => {
            let usual = data_dir(&name_of(&base.file_name().unwrap_or_default().to_string_lossy(), "main"))?;
            let own = reserve(&usual)?;
            if own != usual && has_entries(&usual) {
                proposal.warn_of_other_data(&usual);
            }
            own
        }
    };
    match &current {
        Some(file) if file.findings.count(Severity::Error) > 0 => {
            proposal.warn_of_unknown_names(Path::new(CONFIG_FILE))
        }
        None if has_entries(&data_dir) => proposal.warn_of_unknown_names(&data_dir),
        _ => {}
    }
    let pass_env = pass_env::suggestion(&[]);
    if let Some(setting) = &pass_env {
        proposal.warn_of_withheld_credentials(setting);
    }
    let own_token = token::generate()?;
    let header = format!(
        include_str!("header.hcl.in"),
        listen = quoted(&listen),
        pass_env = pass_env.as_deref().unwrap_or("pass_env = [\"AWS_*\"]"),
        data_dir = quoted(&data_dir.to_string_lossy()),
        organization = quoted(&proposal.organization),
        user = quoted(&user),
        digest = quoted(&TokenDigest::of(&own_token).to_string()),
    );
    let mut content = header + &proposal.blocks();
    search_as_daemon(&mut proposal, &content, &path)?;
    let Proposal { workspaces, notes, .. } = &proposal;
    let steps = steps::of(&path, workspaces);
    let mut report = Report::new(workspaces, notes, &steps, output.paint);
    if report.is_summary {
        let appendix = report::appendix(workspaces, notes, &steps);
        // A report that does not fit into the file is printed in full.
        report.is_summary = (content.len() + appendix.len()) as u64 <= MAX_BYTES_WITH_REPORT;
        content.extend(report.is_summary.then_some(appendix));
    }
    write(&path, &content)?;

    let address = format!("http://{listen}");
    let mut credentials = Credentials::read()?;
    let before = credentials.address().filter(|before| *before != address);
    let file = path
        .canonicalize()
        .map_err(|error| Failure::Local(format!("can't read {}: {error}", path.display())))?;
    credentials.insert_for(file.parent().unwrap_or(&file), &address, &own_token);
    let kept_in = credentials.write()?;
    if output.json {
        let workspaces: Vec<_> = workspaces.iter().map(|workspace| &workspace.name).collect();
        let next: Vec<_> = steps.iter().map(|step| &step.command).collect();
        return output.document(
            &json!({ "file": path, "workspaces": workspaces, "user": user, "address": address,
                "token_file": kept_in, "next": next, "left_out": notes.left_out, "to_check": notes.to_check,
                "not_translated": notes.not_translated, "files": proposal.file_users() }),
            false,
        );
    }
    let mut text = report.workspaces(&path, workspaces);
    text += &format!("  user {user}, an owner; the token for {address} is stored in {}\n", kept_in.display());
    text += &report.notes(notes);
    if report.is_summary {
        let file = terminal::line(&path.to_string_lossy());
        text += &format!("\nThis is a summary. The full report is at the end of {file}.\n");
    }
    if offers_workflow {
        text += "\nTo start runs on push and plan pull requests, delete the file and add --git-workflow.\n";
    }
    if let Some(before) = before {
        output.note(&format!(
            "{} commands go to {address} from now on, and no longer to {before}: --address names another daemon",
            output.notes.with(paint::ATTENTION, "note:")
        ));
    }
    output.print(&(text + &report.next(&steps)))
}

fn discover(
    base: &Path,
    existing: Option<&Config>,
    args: &InitArgs,
    output: Output,
) -> Result<Proposal, Failure> {
    let programs = std::env::var_os("PATH").unwrap_or_default();
    let has_tofu = std::env::split_paths(&programs).any(|directory| directory.join("tofu").is_file());
    let options = Options { ignore_atlantis: args.ignore_atlantis, has_tofu, existing };
    let proposal = discovery::discover(base, options).map_err(|error| {
        Failure::refused(text::escaped(&error.to_string()), "correct the file, or pass --ignore-atlantis")
    })?;
    if proposal.workspaces.is_empty() {
        let reasons = Report::new(&[], &proposal.notes, &[], output.notes).notes(&proposal.notes);
        if !reasons.is_empty() && !output.json {
            output.note(reasons.trim_start());
        }
        return Err(Failure::refused(
            format!("no terraform configuration found in {}", base.display()),
            "name the directory that has yours; `signalbox demo` needs none",
        ));
    }
    Ok(proposal)
}

/// Makes the proposal list what the daemon's own discovery finds with this config file.
fn search_as_daemon(proposal: &mut Proposal, content: &str, path: &Path) -> Result<(), Failure> {
    let Some(commit) = proposal.commit_to_search() else { return Ok(()) };
    // Writing an invalid file reports its errors.
    let Ok(loaded) = Config::parse(content, path, &SystemHost) else { return Ok(()) };
    match run_async(async { Ok(watcher::preview_checkout(&loaded.config, &commit).await) })? {
        Ok(preview) => proposal.adopt(&preview.config, &preview.conflicts),
        Err(reason) => proposal.warn_of_failed_search(&reason),
    }
    Ok(())
}

fn has_entries(directory: &Path) -> bool {
    fs::read_dir(directory).is_ok_and(|mut entries| entries.next().is_some())
}

fn current_user() -> Option<String> {
    ["USER", "LOGNAME"].iter().find_map(|name| std::env::var(name).ok()).filter(|name| !name.is_empty())
}

/// Finds an unused loopback address.
fn free_address() -> String {
    let free = |port: &u16| TcpListener::bind(("127.0.0.1", *port)).is_ok();
    let port = PORTS.into_iter().find(free).unwrap_or(PORTS.start);
    format!("127.0.0.1:{port}")
}

/// The default data directory. It must be outside the repository, which runs copy in full.
fn data_dir(name: &str) -> Result<PathBuf, Failure> {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let data = set("XDG_DATA_HOME").filter(|path| path.is_absolute());
    let data = data.or_else(|| set("HOME").map(|home| home.join(".local").join("share")));
    let none =
        || Failure::usage("there is no location for the daemon's data", "set HOME, or pass --data-dir");
    Ok(data.ok_or_else(none)?.join("signalbox").join(name))
}

/// Creates `usual`, or else the first of `usual-2`, `usual-3` and so on that does not exist. Another project may have the same name,
/// even before its daemon has started.
fn reserve(usual: &Path) -> Result<PathBuf, Failure> {
    let cannot = |error: std::io::Error| Failure::Local(format!("can't create {}: {error}", usual.display()));
    usual.parent().map_or(Ok(()), fs::create_dir_all).map_err(cannot)?;
    let mut path = usual.to_owned();
    for number in 2.. {
        match fs::DirBuilder::new().mode(0o700).create(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {
                path = format!("{}-{number}", usual.display()).into()
            }
            created => return created.map(|()| path).map_err(cannot),
        }
    }
    Ok(path)
}

/// Validates the config file, and creates it atomically.
fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let cannot = |error: std::io::Error| Failure::Local(format!("can't write {}: {error}", path.display()));
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut draft = tempfile::Builder::new()
        .prefix(".signalbox-")
        .suffix(".hcl")
        .tempfile_in(directory)
        .map_err(cannot)?;
    std::io::Write::write_all(&mut draft, text.as_bytes()).map_err(cannot)?;
    let checked = Config::check(draft.path(), &SystemHost);
    if checked.config.is_none() {
        return Err(Failure::Local(format!(
            "the generated config file is invalid, which is a bug in signalbox:\n{}",
            checked.findings.render(false)
        )));
    }
    draft.persist_noclobber(path).map_err(|error| cannot(error.error))?;
    Ok(())
}
