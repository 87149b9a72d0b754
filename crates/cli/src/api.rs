//! `signalbox api`.

use std::io::{self, IsTerminal as _, Write as _};
use std::path::Path;

use client::{RawRequest, RawResponse};
use serde_json::{Value, json};

use super::args::api::ApiArgs;
use super::context::Context;
use super::failure::Failure;
use super::{names, terminal};

/// The daemon's limit for its largest JSON request, an inline state.
const MAX_BYTES: u64 = 64 << 20;
/// The maximum nesting depth of a field's key.
const MAX_DEPTH: usize = 32;

pub(super) async fn run(args: &ApiArgs, context: &Context) -> Result<(), Failure> {
    let mut request = request(args)?;
    if request.path.contains("{organization}") {
        request.path = request.path.replace("{organization}", context.client.organization().await?);
    }
    match (&args.workspace, request.path.contains("{workspace}")) {
        (Some(name), true) => {
            request.path = request.path.replace("{workspace}", &names::workspace(name, context).await?.id);
        }
        (None, false) => {}
        _ => {
            return Err(Failure::usage(
                "--workspace and {workspace} in the path need each other",
                "use both or neither",
            ));
        }
    }
    let mut page = 0;
    loop {
        let response = context.client.raw(&request).await?;
        print(&response, args.include)?;
        if !response.status.is_success() {
            return Err(Failure::Local(format!("the daemon answered HTTP {}", response.status)));
        }
        let Some(next) =
            args.paginate.then(|| next_page(&response.body)).flatten().filter(|next| *next > page)
        else {
            return Ok(());
        };
        page = next;
        request.query.retain(|(name, _)| name != "page[number]");
        request.query.push(("page[number]".to_owned(), page.to_string()));
    }
}

/// Pages are requested by number, because the daemon's links name its public URL, which may be another origin.
fn next_page(body: &[u8]) -> Option<u64> {
    serde_json::from_slice::<Value>(body).ok()?["meta"]["pagination"]["next-page"].as_u64()
}

fn request(args: &ApiArgs) -> Result<RawRequest, Failure> {
    let from_stdin = args.field.iter().filter(|field| field.ends_with("=@-")).count();
    if from_stdin + usize::from(args.input.as_deref() == Some(Path::new("-"))) > 1 {
        return Err(Failure::usage("stdin can be read only once", "read the other values from files"));
    }
    let mut fields = Vec::new();
    for (all, is_typed) in [(&args.raw_field, false), (&args.field, true)] {
        for field in all {
            let (key, text) = split(field, '=', "a field must be KEY=VALUE")?;
            fields.push((key, if is_typed { typed(&text)? } else { text.into() }));
        }
    }
    let has_data = args.input.is_some() || !fields.is_empty();
    let default = if has_data && !args.paginate { "POST" } else { "GET" };
    let method = args.method.as_deref().unwrap_or(default).to_uppercase();
    if args.paginate && method != "GET" {
        return Err(Failure::usage("--paginate works only with GET", "remove --paginate or --method"));
    }
    let mut request = RawRequest { method, path: args.path.clone(), ..RawRequest::default() };
    for header in &args.header {
        let (name, value) = split(header, ':', "a header must be NAME:VALUE")?;
        request.headers.push((name, value.trim().to_owned()));
    }
    if args.input.is_some() || request.method == "GET" {
        let text = |value: Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        request.query = fields.into_iter().map(|(key, value)| (key, text(value))).collect();
        request.body = args.input.as_deref().map(read).transpose()?;
    } else if has_data {
        request.body = Some(nested(fields)?.to_string().into_bytes());
    }
    Ok(request)
}

fn split(text: &str, separator: char, problem: &str) -> Result<(String, String), Failure> {
    let (name, value) =
        text.split_once(separator).ok_or_else(|| Failure::usage(problem, format!("add the {separator}")))?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Reads a file or stdin, without a UTF-8 byte order mark.
fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    let unreadable =
        |problem: String, fix: &str| Failure::usage(format!("can't read {}: {problem}", path.display()), fix);
    let bytes = if path == Path::new("-") {
        files::text::read_stream(io::stdin().lock(), MAX_BYTES)
    } else {
        std::fs::File::open(path).and_then(|file| files::text::read_bytes(file, MAX_BYTES))
    };
    let bytes = bytes
        .map_err(|error| unreadable(error.to_string(), "name a file of at most 64 MiB, or - for stdin"))?;
    // A gzipped archive, for an upload URL, is the only body that is not text.
    if bytes.starts_with(b"\x1f\x8b") {
        return Ok(bytes);
    }
    files::text::without_mark(&bytes)
        .map(<[u8]>::to_vec)
        .map_err(|error| unreadable(error.problem(), error.fix()))
}

fn typed(text: &str) -> Result<Value, Failure> {
    if let Some(path) = text.strip_prefix('@') {
        let bytes = read(Path::new(path))?;
        let text = files::text::decode(&bytes).map_err(|error| {
            Failure::usage(format!("can't read {path}: {}", error.problem()), error.fix())
        })?;
        return Ok(text.into());
    }
    Ok(match text {
        "true" | "false" => (text == "true").into(),
        "null" => Value::Null,
        _ => text.parse::<i64>().map_or_else(|_| text.into(), Value::from),
    })
}

/// Builds an object from keys such as `data[attributes][triggers][]`.
fn nested(fields: Vec<(String, Value)>) -> Result<Value, Failure> {
    let mut body = json!({});
    for (key, value) in fields {
        let mut parts = key.split('[');
        let first = parts.next().filter(|first| !first.is_empty());
        let path: Option<Vec<_>> =
            std::iter::once(first).chain(parts.map(|part| part.strip_suffix(']'))).collect();
        path.filter(|path| path.len() <= MAX_DEPTH)
            .and_then(|path| insert(&mut body, &path, value))
            .ok_or_else(|| {
                Failure::usage(
                    format!("the field {key:?} is malformed, or conflicts with an earlier one"),
                    "write keys as name, name[member] or name[], and set each value once",
                )
            })?;
    }
    Ok(body)
}

/// Inserts `value` at `path`. Returns `None` if that conflicts with an existing value.
fn insert(target: &mut Value, path: &[&str], value: Value) -> Option<()> {
    let Some((step, rest)) = path.split_first() else {
        return target.is_null().then(|| *target = value);
    };
    if target.is_null() {
        *target = if step.is_empty() { json!([]) } else { json!({}) };
    }
    if !step.is_empty() {
        return insert(target.as_object_mut()?.entry(*step).or_insert(Value::Null), rest, value);
    }
    // `list[][a]` and `list[][b]` fill one item, until a member repeats
    let items = target.as_array_mut()?;
    if !rest.is_empty() && items.last_mut().and_then(|last| insert(last, rest, value.clone())).is_some() {
        return Some(());
    }
    items.push(Value::Null);
    insert(items.last_mut()?, rest, value)
}

/// A pipe gets the body unchanged. A terminal gets JSON indented, and no control characters.
fn print(response: &RawResponse, with_head: bool) -> Result<(), Failure> {
    let mut stdout = io::stdout().lock();
    if with_head {
        writeln!(stdout, "HTTP {}", response.status)?;
        for (name, value) in &response.headers {
            writeln!(stdout, "{name}: {}", terminal::line(&String::from_utf8_lossy(value.as_bytes())))?;
        }
        writeln!(stdout)?;
    }
    if stdout.is_terminal() && !response.body.is_empty() {
        let json = serde_json::from_slice::<review::Json>(&response.body);
        let text = json.map_or_else(
            |_| String::from_utf8_lossy(&response.body).into_owned(),
            |json| format!("{json:#}"),
        );
        writeln!(stdout, "{}", terminal::text(&text))?;
    } else {
        stdout.write_all(&response.body)?;
    }
    Ok(stdout.flush()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn body(fields: &[(&str, &str)]) -> Option<Value> {
        nested(fields.iter().map(|(key, text)| ((*key).to_owned(), typed(text).unwrap())).collect()).ok()
    }

    #[test]
    fn brackets_build_objects_and_arrays() {
        let fields = [
            ("a[b]", "1"),
            ("a[c][]", "x"),
            ("a[c][]", "true"),
            ("d[][id]", "1.5"),
            ("d[][type]", "t"),
            ("d[][id]", "null"),
        ];
        let expected =
            json!({ "a": { "b": 1, "c": ["x", true] }, "d": [{ "id": "1.5", "type": "t" }, { "id": null }] });
        assert_eq!(body(&fields), Some(expected));
    }

    #[test]
    fn rejects_malformed_and_conflicting_keys() {
        for keys in [["a", "a"], ["a", "a[b]"], ["a[]", "a[b]"], ["a", "b[c"], ["a", "[b]"]] {
            assert_eq!(body(&keys.map(|key| (key, "1"))), None, "{keys:?}");
        }
    }
}
