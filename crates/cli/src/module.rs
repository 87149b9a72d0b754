//! `signalbox module`.

use client::RegistryModule;

use super::args::module::ModuleCommand;
use super::context::Context;
use super::failure::{Exit, Failure};
use super::output::Output;
use super::table::Table;
use super::{paint, terminal};

pub(super) async fn run(
    command: ModuleCommand,
    Context { client, output }: &Context,
) -> Result<Exit, Failure> {
    let modules = client.modules().await?;
    match command {
        ModuleCommand::List => list(&modules, *output)?,
        ModuleCommand::Versions { module } => versions(find(&modules, &module)?, *output)?,
    }
    Ok(Exit::Success)
}

fn find<'a>(modules: &'a [RegistryModule], name: &str) -> Result<&'a RegistryModule, Failure> {
    modules.iter().find(|module| module.name.eq_ignore_ascii_case(name)).ok_or_else(|| {
        let help = "name it as NAME/PROVIDER; `signalbox module list` shows all modules";
        Failure::refused(format!("there is no module {name:?}"), help)
    })
}

fn list(modules: &[RegistryModule], output: Output) -> Result<(), Failure> {
    if output.json {
        return output.document(&modules, false);
    }
    if modules.is_empty() {
        output.note("no modules; add a `module` block to the config file");
        return Ok(());
    }
    let mut table = Table::new(["MODULE", "LATEST", "VERSIONS", "REPOSITORY"]);
    for module in modules {
        let count = module.versions.iter().filter(|one| one.status == "published").count().to_string();
        let cells = [&*module.name, module.latest.as_deref().unwrap_or("-"), &count, &module.repository];
        table.row(cells.map(|text| terminal::line(text).into()));
    }
    output.print(&table.render(None, output.paint))?;
    modules.iter().for_each(|module| warn(module, 3, output));
    Ok(())
}

fn versions(module: &RegistryModule, output: Output) -> Result<(), Failure> {
    if output.json {
        return output.document(module, false);
    }
    let mut table = Table::new(["VERSION", "STATUS", "TAG", "COMMIT"]);
    for one in &module.versions {
        let commit = format!("{:.12}", one.commit);
        table.row([&one.version, &one.status, &one.tag, &commit].map(|text| terminal::line(text).into()));
    }
    output.print(&table.render(None, output.paint))?;
    warn(module, usize::MAX, output);
    Ok(())
}

/// Prints the module's own problem, and those of at most `limit` versions.
fn warn(module: &RegistryModule, limit: usize, output: Output) {
    let RegistryModule { name, tag_prefix, error, versions, .. } = module;
    let print = |text: String| {
        output.note(&format!(
            "{} {}",
            output.notes.with(paint::ATTENTION, "warning:"),
            terminal::line(&text)
        ));
    };
    if let Some(error) = error {
        print(format!("{name}: new versions may be missing: {error}"));
    } else if versions.is_empty() {
        print(format!("{name}: no tag looks like {tag_prefix}1.2.0 or {tag_prefix}v1.2.0"));
    }
    let mut problems = versions.iter().filter_map(|one| Some((&one.version, one.problem.as_ref()?)));
    for (version, problem) in problems.by_ref().take(limit) {
        print(format!("{name} {version}: {problem}"));
    }
    if problems.next().is_some() {
        print(format!("`signalbox module versions {name}` shows more problems"));
    }
}
