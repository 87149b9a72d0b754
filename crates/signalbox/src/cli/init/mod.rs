//! `signalbox init`: from a directory with terraform configurations to a daemon's first config file.

mod discover;
mod environments;
mod file;
mod file_kind;

use std::collections::BTreeSet;
use std::fs;
use std::io::BufRead as _;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use config::{Config, SystemHost, TokenDigest};
use serde_json::json;
use source::StateKept;

use super::args::CONFIG_FILE;
use super::args::admin::{InitArgs, InitSource};
use super::credentials::Credentials;
use super::failure::Failure;
use super::output::Output;
use super::{paint, terminal, token};
use discover::{Note, Repository, RootModule};
use file::{Plan, Proposed, name_of};

/// Ports that are tried, the usual one first.
const PORTS: std::ops::Range<u16> = 8080..8100;

/// Something to type next, and what it does.
struct Step {
    command: String,
    does: String,
}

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
    let (modules, mut left_out) = discover::root_modules(&base);
    if modules.is_empty() {
        return Err(Failure::refused(
            format!("no terraform configuration found in {}", base.display()),
            "name the directory that has yours; `signalbox demo` needs none",
        ));
    }
    let repository = discover::repository(&base);
    let repository = chosen(args, repository.as_ref(), &modules, output)?;

    let own = base.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    let organization = name_of(&own, "main");
    let mut to_check = Vec::new();
    let workspaces = propose(&modules, &organization, &mut left_out, &mut to_check);
    if repository.is_some() {
        let text =
            "not in git, so runs cannot read it; commit it, or move its values to the workspace's settings";
        let untracked = discover::untracked_settings(&base, &modules);
        to_check.extend(untracked.into_iter().map(|path| Note { path, text: text.to_owned() }));
    }
    left_out.sort();
    let user = args.user.clone().or_else(current_user).unwrap_or_else(|| "admin".to_owned());
    let user = name_of(&user, "admin");
    let listen = match args.listen {
        Some(listen) => listen.to_string(),
        None => free_address(),
    };
    let data_dir = match &args.data_dir {
        Some(directory) => std::path::absolute(directory).unwrap_or_else(|_| directory.clone()),
        None => data_dir(&organization)?,
    };
    let own_token = token::generate()?;
    let plan = Plan {
        listen: listen.clone(),
        data_dir: &data_dir,
        organization,
        user: &user,
        token_sha256: TokenDigest::of(&own_token).to_string(),
        repository,
        base: &base,
        workspaces: &workspaces,
    };
    write(&path, &plan.text())?;

    let address = format!("http://{listen}");
    let mut credentials = Credentials::read()?;
    let before = credentials.address.clone().filter(|before| *before != address);
    credentials.keep(&address, &own_token);
    let kept_in = credentials.write()?;
    let steps = steps(&path, &workspaces);
    if output.json {
        let workspaces: Vec<_> = workspaces.iter().map(|workspace| &workspace.name).collect();
        let next: Vec<_> = steps.iter().map(|step| &step.command).collect();
        return output.document(
            &json!({ "file": path, "workspaces": workspaces, "user": user, "address": address,
                "token_file": kept_in, "next": next, "left_out": left_out, "to_check": to_check }),
            false,
        );
    }
    let heading = |text: &str| output.paint.with(paint::HEADING, text);
    let mut text = format!("{}\n", heading(&format!("Wrote {}", path.display())));
    let faint = |text: &str| output.paint.with(paint::FAINT, &terminal::line(text));
    for Proposed { name, module, environment } in &workspaces {
        let files = environment.var_files.iter().chain(&environment.backend_config_files).cloned();
        let parts: Vec<_> = [shown(&module.path)].into_iter().chain(files).collect();
        text += &format!("  workspace {name}  {}\n", faint(&parts.join(", ")));
    }
    text += &format!("  user {user}, an owner; the token for {address} is stored in {}\n", kept_in.display());
    for (title, notes) in [("Left out", &left_out), ("Check before the first run", &to_check)] {
        if !notes.is_empty() {
            text += &format!("\n{}\n", heading(title));
        }
        for note in notes {
            text += &format!("  {}  {}\n", terminal::line(&shown(&note.path)), faint(&note.text));
        }
    }
    text += &format!("\n{}\n", heading("Next"));
    if let Some(before) = before {
        output.note(&format!(
            "{} commands go to {address} from now on, and no longer to {before}: --address names another daemon",
            output.notes.with(paint::WAITS, "note:")
        ));
    }
    for Step { command, does } in &steps {
        text += &format!("  {}\n      {}\n", terminal::line(command), faint(does));
    }
    output.print(&text)
}

/// Where the configurations come from. A person is asked where both ways are open.
fn chosen<'r>(
    args: &InitArgs,
    repository: Option<&'r Repository>,
    modules: &[RootModule],
    output: Output,
) -> Result<Option<&'r Repository>, Failure> {
    match (args.source, repository) {
        (Some(InitSource::Directory), _) | (None, None) => Ok(None),
        (Some(InitSource::Git), Some(repository)) => Ok(Some(repository)),
        (Some(InitSource::Git), None) => Err(Failure::refused(
            "the directory belongs to no git repository with a remote called origin",
            "--source directory uses the files in this directory",
        )),
        (None, Some(repository)) if output.can_ask && !args.yes => {
            output.note(&format!(
                "Found {} of terraform, in a git repository.",
                text::count(modules.len(), "root module")
            ));
            output.ask(&format!(
                "Should runs use the files in this directory, or {}, branch {}? [directory/git] ",
                terminal::line(&repository.url),
                terminal::line(&repository.branch)
            ));
            let mut answer = String::new();
            std::io::stdin().lock().read_line(&mut answer)?;
            match answer.trim() {
                "git" | "g" => Ok(Some(repository)),
                "" | "directory" | "d" => Ok(None),
                _ => {
                    Err(Failure::refused("nothing was written", "answer directory or git, or pass --source"))
                }
            }
        }
        (None, Some(_)) => Ok(None),
    }
}

/// One workspace for each environment of each module, with a unique name.
fn propose<'m>(
    modules: &'m [RootModule],
    otherwise: &str,
    left_out: &mut Vec<Note>,
    to_check: &mut Vec<Note>,
) -> Vec<Proposed<'m>> {
    let mut taken = BTreeSet::new();
    let mut workspaces = Vec::new();
    for module in modules {
        let split = environments::split(module);
        left_out.extend(split.left_out);
        to_check.extend(split.to_check);
        let base = name_of(&module.path.to_string_lossy(), otherwise);
        for environment in split.environments {
            let suffix = environment.name.as_deref().map(|name| format!("-{name:.30}")).unwrap_or_default();
            // leaves room for the suffix and a number
            let room = 86 - suffix.chars().count();
            let stem = name_of(&format!("{base:.room$}{suffix}"), otherwise);
            let (mut name, mut number) = (stem.clone(), 1);
            while !taken.insert(name.clone()) {
                number += 1;
                name = format!("{stem}-{number}");
            }
            workspaces.push(Proposed { name, module, environment });
        }
    }
    workspaces
}

/// A relative path, with `.` for the empty one.
fn shown(path: &Path) -> String {
    let path: PathBuf = path.components().collect();
    if path.as_os_str().is_empty() { ".".to_owned() } else { path.display().to_string() }
}

fn current_user() -> Option<String> {
    ["USER", "LOGNAME"].iter().find_map(|name| std::env::var(name).ok()).filter(|name| !name.is_empty())
}

/// An address of this machine on which nothing listens yet.
fn free_address() -> String {
    let free = |port: &u16| TcpListener::bind(("127.0.0.1", *port)).is_ok();
    let port = PORTS.into_iter().find(free).unwrap_or(PORTS.start);
    format!("127.0.0.1:{port}")
}

/// Outside of the repository, which runs take as a whole.
fn data_dir(name: &str) -> Result<PathBuf, Failure> {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let data = set("XDG_DATA_HOME").filter(|path| path.is_absolute());
    let data = data.or_else(|| set("HOME").map(|home| home.join(".local").join("share")));
    let none =
        || Failure::usage("there is no location for the daemon's data", "set HOME, or pass --data-dir");
    Ok(data.ok_or_else(none)?.join("signalbox").join(name))
}

/// The file as a whole, once it is known that a daemon would take it.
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

fn steps(path: &Path, workspaces: &[Proposed<'_>]) -> Vec<Step> {
    let step = |command: String, does: &str| Step { command, does: does.to_owned() };
    let word = |path: &Path| text::shell_word(&path.to_string_lossy());
    let mut steps = vec![step(
        format!("signalbox serve --config {}", word(path)),
        "starts the daemon; run the other commands in a second terminal",
    )];
    for Proposed { name, module, environment } in workspaces {
        if let Some((file, summary)) = &environment.state {
            let does = format!("uploads the state of {name} ({summary}); do this before its first run");
            steps.push(step(format!("signalbox state push {name} {}", word(file)), &does));
        } else if module.survey.needs_pull {
            let select = environment.terraform_workspace.as_deref().map(text::shell_word);
            let select = select.map(|name| format!("TF_WORKSPACE={name} ")).unwrap_or_default();
            steps.push(step(
                format!("{select}terraform state pull > {name}.tfstate && signalbox state push {name} {name}.tfstate"),
                &format!("copies the state of {name} from its current location; run it in {}", shown(&module.path)),
            ));
        }
    }
    if let Some(Proposed { name, module, .. }) = workspaces.first() {
        let mut does = "plans, shows the changes and asks for confirmation".to_owned();
        if let StateKept::ByBackend { kind } = &module.survey.kept {
            does += &format!("; the state stays in the backend \"{kind}\"");
        }
        steps.push(Step { command: format!("signalbox run start {name} --follow"), does });
    }
    steps.push(step("signalbox page".to_owned(), "prints a sign-in link for the web UI"));
    steps
}
