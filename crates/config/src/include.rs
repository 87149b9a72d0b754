//! Resolves the `include` attribute, and reads the included files.

use std::path::{Path, PathBuf};

use files::text::{check_line_endings, decode};
use hcl_reader::Body;
use indexmap::IndexMap;

use crate::context::{Context, Issue, Span};
use crate::decode::{Decode as _, OneOrMore};
use crate::diagnostic::Code;
use crate::expression::{Mode, evaluate};
use crate::host::SystemHost;
use crate::suggest::quoted;
use crate::text::{FromText, ValueError, resolve};

/// The maximum number of included files. Hiding each one adds overhead to every step of every run.
const MAX_FILES: usize = 1_000;

/// The maximum total length of included paths. They are passed to each step in one argument, which Linux limits to 128
/// KiB.
const MAX_PATH_KIB: usize = 96;

/// The maximum number of patterns. The daemon polls each one for changes.
const MAX_PATTERNS: usize = 100;

/// The text of the included files, each at the offset of its spans.
#[derive(Default)]
pub(crate) struct Included {
    pub(crate) buffer: String,
    pub(crate) files: Vec<Span>,
}

enum Include {
    File(PathBuf),
    Matching { directory: PathBuf, pattern: String },
}

impl FromText for Include {
    fn from_text(text: &str, base: &Path) -> Result<Self, ValueError> {
        if text.contains(['[', '{']) {
            return Err(ValueError::new(
                "`[` and `{` are not supported",
                "the wildcards are `*`, `?` and `**`",
            ));
        }
        let Some(wildcard) = text.find(['*', '?']) else { return resolve(text, base).map(Self::File) };
        let (fixed, pattern) = text.split_at(text[..wildcard].rfind('/').map_or(0, |slash| slash + 1));
        let directory = resolve(if fixed.is_empty() { "." } else { fixed }, base)?;
        Ok(Self::Matching { directory, pattern: pattern.to_owned() })
    }
}

/// Reads the files that the main file includes. `None` if any is missing, because the rest would be misread without it.
pub(crate) fn read(main: &Body<'_>, context: &mut Context<'_>) -> Option<Included> {
    let mut included = Included::default();
    let Some(attribute) = main.attribute("include") else { return Some(included) };
    let errors = context.errors();
    let node = evaluate(&attribute.value, Mode::Include, context);
    if node.is_null() {
        return Some(included);
    }
    let OneOrMore(includes) = OneOrMore::<Include>::decode(&node, "include", context)?;
    let paths = find(includes, context)?;
    context.included = paths.keys().cloned().collect();
    let mut bytes = context.sources().main().file.text().len();
    for (path, span) in &paths {
        let Some(text) = text_of(path, span, context) else { continue };
        bytes += text.len();
        if bytes as u64 > SystemHost::FILE_LIMIT {
            let message =
                format!("the config files have more than {} MiB in total", SystemHost::FILE_LIMIT >> 20);
            return refuse(span, message, context);
        }
        let start = context.add_source(path, name_of(path, context), &text);
        included.buffer += &" ".repeat(start - included.buffer.len());
        included.buffer += &text;
        included.files.push(start..included.buffer.len());
    }
    (context.errors() == errors).then_some(included)
}

/// Returns each matching file once, with the span of the first pattern that matches it.
fn find(includes: Vec<(Include, Span)>, context: &mut Context<'_>) -> Option<IndexMap<PathBuf, Span>> {
    if let Some((_, span)) = includes.get(MAX_PATTERNS) {
        return refuse(span, format!("`include` has more than {MAX_PATTERNS} patterns"), context);
    }
    let mut paths = IndexMap::new();
    for (include, span) in includes {
        let found = match include {
            Include::File(path) => Ok(vec![path]),
            Include::Matching { directory, pattern } => context.host.find_files(&directory, &pattern),
        };
        let mut found = match found {
            Ok(found) => found,
            Err(error) => {
                let message =
                    format!("cannot search for included files: {}", ::text::escaped(&error.to_string()));
                let help = "name a directory that exists, that the daemon can read, and that holds only configuration";
                context.report(Issue::error(Code::UnreadableFile, &span, message).help(help));
                continue;
            }
        };
        found.retain(|path| *path != *context.sources().main().path);
        if found.is_empty() {
            let issue = Issue::warning(Code::NoEffect, &span, "this pattern includes no file");
            context.report(issue.help("patterns are relative to this file's directory"));
        }
        for path in found {
            paths.entry(path).or_insert_with(|| span.clone());
        }
        if paths.len() > MAX_FILES {
            return refuse(&span, format!("`include` matches more than {MAX_FILES} files"), context);
        }
        if paths.keys().map(|path| path.as_os_str().len()).sum::<usize>() > MAX_PATH_KIB << 10 {
            let message =
                format!("the paths of the included files have more than {MAX_PATH_KIB} KiB in total");
            return refuse(&span, message, context);
        }
    }
    Some(paths)
}

fn refuse<T>(span: &Span, message: String, context: &mut Context<'_>) -> Option<T> {
    context.report(
        Issue::error(Code::InvalidValue, span, message)
            .help("include less, or generate workspaces with `for_each`"),
    );
    None
}

fn text_of(path: &Path, span: &Span, context: &mut Context<'_>) -> Option<String> {
    let (problem, help) = match context.host.read_file(path) {
        Err(error) => (
            error.to_string(),
            "name a file that the daemon can read, or a pattern such as \"workspaces/*.hcl\"",
        ),
        Ok(content) => match decode(&content).and_then(|text| check_line_endings(&content).map(|()| text)) {
            Ok(text) => return Some(text.to_owned()),
            Err(error) => (error.problem().to_string(), error.fix()),
        },
    };
    let name = path.strip_prefix(context.base).unwrap_or(path).to_string_lossy();
    let message = format!("cannot read the included file {}: {problem}", quoted(&name));
    context.report(Issue::error(Code::UnreadableFile, span, message).help(help));
    None
}

/// The file's name in diagnostics, which is relative if the main file's is.
fn name_of(path: &Path, context: &Context<'_>) -> String {
    let main = Path::new(context.sources().main().file.name());
    let relative = path.strip_prefix(context.base).unwrap_or(path);
    ::text::escaped(&main.parent().unwrap_or(main).join(relative).to_string_lossy())
}
