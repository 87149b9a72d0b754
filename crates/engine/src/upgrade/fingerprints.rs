//! Step 15. Up to format 6, some fingerprints were made of a setting as it was written: a URL with its user or query, or a path
//! with redundant parts. They last until the next accepted plan, and in finished runs for good.
//!
//! A digest cannot be normalized, so the step tries the spellings of the workspace's settings. Any other fingerprint stays, and
//! counts as another source.

use std::collections::HashMap;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use store::{Origin, Settings, Source, Workspace};

use crate::context::Context;
use crate::workspaces::fingerprints::{self, Selection, normalized, references, remote_urls};
use crate::workspaces::settings::without_values;

/// Concurrent writes share disk syncs.
const CONVERTED_AT_ONCE: usize = 16;

pub(super) async fn normalize_all(context: &Context) -> Result<(), store::Error> {
    let workspaces = context.store.workspaces().await?;
    let work = Vec::from_iter(workspaces.iter().map(|workspace| normalize(context, workspace)));
    stream::iter(work).buffer_unordered(CONVERTED_AT_ONCE).try_collect().await
}

async fn normalize(context: &Context, workspace: &Workspace) -> Result<(), store::Error> {
    let mut all = HashMap::new();
    let stored = match workspace.origin {
        Origin::ConfigFile => {
            let config = context.config();
            if let Some(block) =
                config.workspaces.get(&workspace.name).or(config.retired.get(&workspace.name))
            {
                all = replacements(&without_values(&config, block));
            }
            // The config file may have changed together with the release.
            context.settings.of_last_run(workspace).await
        }
        Origin::Api => context.store.workspace_settings(workspace.id).await,
    };
    match stored {
        Ok(Some(settings)) => all.extend(replacements(&settings)),
        Ok(None) => {}
        Err(error) if error.is_transient() => return Err(error),
        Err(error) => tracing::warn!(%error, workspace = %workspace.name, "cannot read the last settings"),
    }
    if all.is_empty() { Ok(()) } else { context.store.replace_fingerprints(workspace.id, all).await }
}

/// The current fingerprint for each earlier one that these settings may have had.
fn replacements(settings: &Settings) -> HashMap<String, String> {
    let selection = Selection { settings, refs: None };
    let mut all = HashMap::new();
    for (source, directory) in written_sources(&selection) {
        let current = selection.of_source(&Some(normalized(&source)), &directory);
        all.insert(selection.of_source(&Some(source), &directory), current);
    }
    let plain = selection.var_files();
    let dotted = Vec::from_iter(plain.iter().map(|file| format!("./{file}")));
    for files in [&settings.command_options.var_files, &dotted] {
        all.insert(fingerprints::of(files), fingerprints::of(&plain));
    }
    all.retain(|earlier, current| earlier != current);
    all
}

/// How the source and the working directory may have been written.
fn written_sources(selection: &Selection<'_>) -> Vec<(Source, String)> {
    let directory = &selection.settings.working_directory;
    let mut all = Vec::new();
    match &selection.settings.source {
        Some(Source::Git { url, reference }) => {
            let mut references = references(reference, None);
            // The refs, which would tell whether it is the same branch, are not fetched yet.
            references.push("HEAD".to_owned());
            for url in written_urls(url) {
                for reference in &references {
                    all.push((
                        Source::Git { url: url.clone(), reference: reference.clone() },
                        directory.clone(),
                    ));
                }
            }
        }
        Some(written @ Source::Directory { .. }) => {
            all.push((written.clone(), directory.clone()));
            for (source, rest) in selection.spellings() {
                if let Some(Source::Directory { path }) = source {
                    all.push((Source::Directory { path: path.join("") }, rest));
                }
            }
        }
        None => {}
    }
    all
}

fn written_urls(url: &str) -> Vec<String> {
    let mut all = vec![url.to_owned(), text::url::without_login(url)];
    let Some(path) = config::local_repository(&fingerprints::public_url(url)) else {
        return all.iter().flat_map(|url| remote_urls(url)).collect();
    };
    let mut paths = vec![path.clone()];
    for (at, _) in path.match_indices('/') {
        let (start, rest) = path.split_at(at);
        paths.extend([format!("{start}/.{rest}"), format!("{start}/{rest}")]);
    }
    for path in paths {
        for end in ["", "/", "/."] {
            all.extend([format!("{path}{end}"), format!("file://{path}{end}")]);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    fn git(url: &str, reference: &str) -> Settings {
        Settings {
            source: Some(Source::Git { url: url.into(), reference: reference.into() }),
            ..Settings::default()
        }
    }

    fn directory(path: &str, working_directory: &str) -> Settings {
        let source = Some(Source::Directory { path: path.into() });
        Settings { source, working_directory: working_directory.into(), ..Settings::default() }
    }

    fn means_after_the_step(settings: &Settings, stored: String) -> bool {
        let converted = replacements(settings).remove(&stored).unwrap_or(stored);
        Selection { settings, refs: None }.means(&converted)
    }

    #[test]
    fn source_as_it_was_written_keeps_its_meaning() {
        let mut table = vec![
            (git("ssh://git@host/infra", "main"), git("ssh://git@host/infra.git", "refs/heads/main"), true),
            (git("https://host/infra?x=1", "main"), git("https://a:b@host/infra?x=1", "main"), true),
            (git("ssh://git@host/infra", "HEAD"), git("ssh://git@host/infra", "main"), false),
            (git("ssh://git@host/infra", "dev"), git("ssh://git@host/infra", "main"), false),
            (directory("/srv/infra/", "net"), directory("/srv/infra/net", ""), true),
            (directory("/srv/./infra", "net"), directory("/srv/./infra", "net"), true),
            (directory("/srv/infra/", "net"), directory("/srv/infra/", "app"), false),
        ];
        for url in
            ["ssh://git@host/infra.git", "git@host:infra", "https://host/infra?x=1", "/./srv/.//infra//"]
        {
            table.push((git(url, "main"), git(url, "main"), true));
        }
        for url in ["/srv/infra/", "/srv/./infra", "/srv//infra", "file:///srv/infra", "file:///srv/infra/"] {
            table.push((git(url, "main"), git("/srv/infra", "main"), true));
        }
        for url in ["/srv/infra.git", "file:///srv/infra.git/", "/srv/infra/net", "/srv/x/../infra"] {
            table.push((git(url, "main"), git("/srv/infra", "main"), false));
        }
        for (earlier, current, is_same) in table {
            let stored = fingerprints::of(&(&earlier.source, &earlier.working_directory));
            assert_eq!(means_after_the_step(&current, stored), is_same, "{:?}", earlier.source);
        }
    }

    #[test]
    fn variable_files_as_they_were_written_keep_their_meaning() {
        let mut settings = Settings::default();
        settings.command_options.var_files = vec!["./a".into(), "b".into()];
        for (earlier, is_same) in [(["./a", "b"], true), (["./a", "./b"], true), (["./b", "./a"], false)] {
            assert_eq!(means_after_the_step(&settings, fingerprints::of(&earlier)), is_same, "{earlier:?}");
        }
    }

    #[test]
    fn usual_url_needs_no_write() {
        assert_eq!(replacements(&git("https://host/infra.git", "main")), HashMap::new());
    }
}
