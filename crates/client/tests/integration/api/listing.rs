//! Lists the items of `client`, and the types of other workspace crates that they expose.

use std::collections::BTreeSet;
use std::path::Path;

use public_api::PublicItem;
use regex::Regex;
use serde_json::Value;

/// `client`, and the crates that it takes types from. `.ci/tests/client-api` runs rustdoc on them.
const CRATES: [&str; 5] = ["client", "wire", "lifecycle", "review", "apply_progress"];

/// Ends the line of a struct that programs cannot construct.
pub(super) const PRIVATE_FIELDS: &str = " { .. }";

/// An item's crate, its modules, and its name.
type ItemPath<'a> = (&'a str, &'a str, &'a str);

pub(super) fn of_client() -> String {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("doc");
    let [own, others @ ..] = CRATES.map(|name| lines(&directory.join(format!("{name}.json"))));
    let pattern = Regex::new(&format!(r"\b({})::((?:[a-z_0-9]+::)*)([A-Z]\w*)", CRATES.join("|"))).unwrap();
    let others: Vec<_> =
        others.iter().flatten().filter_map(|line| Some((owner(&pattern, line)?, line))).collect();

    let reexports = own.iter().filter_map(|line| line.strip_prefix("pub use client::"));
    let origin =
        |name| others.iter().map(|(item, _)| *item).filter(|item| item.2 == name).min_by_key(|item| item.1);
    let mut references: BTreeSet<_> = reexports.filter_map(origin).collect();
    references.extend(own.iter().flat_map(|line| paths(&pattern, line)));
    loop {
        let exposed = others.iter().filter(|(item, _)| is_among(*item, &references));
        let (exposed, known) = (Vec::from_iter(exposed.map(|(_, line)| *line)), references.len());
        references.extend(exposed.iter().flat_map(|line| paths(&pattern, output(line))));
        if references.len() == known {
            // Only the daemon can call what takes a type that `client` never gives out.
            let is_named =
                |(of, _, name): ItemPath<'_>| references.iter().any(|it| it.0 == of && it.2 == name);
            let is_usable = |line: &&String| paths(&pattern, line).into_iter().all(is_named);
            let listed = own.iter().chain(exposed.into_iter().filter(is_usable));
            return Vec::from_iter(listed.map(String::as_str)).join("\n");
        }
    }
}

/// Other crates refer to an item by the module that defines it, which may be private, and below its public one.
fn is_among((of, modules, name): ItemPath<'_>, references: &BTreeSet<ItemPath<'_>>) -> bool {
    references.iter().any(|it| it.2 == name && it.0 == of && it.1.starts_with(modules))
}

fn paths<'a>(pattern: &Regex, text: &'a str) -> Vec<ItemPath<'a>> {
    pattern.captures_iter(text).map(|found| found.extract().1.into()).collect()
}

/// The part of a line that names what a program gets from the item.
fn output(line: &str) -> &str {
    match line.split_once(" fn ") {
        Some((_, signature)) => signature.rsplit_once(" -> ").map_or("", |(_, result)| result),
        None if line.starts_with("impl") => "",
        None => line,
    }
}

/// The item that a line declares, or is a part of.
fn owner<'a>(pattern: &Regex, line: &'a str) -> Option<ItemPath<'a>> {
    let subject = line.split_once(" for ").map_or(line, |(_, implementer)| implementer);
    let first = pattern.find(subject)?;
    // A free function has no such path before its parameters.
    (!subject[..first.start()].contains('(')).then(|| paths(pattern, first.as_str())[0])
}

/// One line for each public item of a crate. A trait's implementation is one line, and its associated types.
fn lines(json: &Path) -> Vec<String> {
    let api = public_api::Builder::from_rustdoc_json(json)
        .omit_blanket_impls(true)
        .omit_auto_trait_impls(true)
        .build()
        .expect("another version of the toolchain may need another one of the crate `public-api`");
    let document: Value = serde_json::from_slice(&std::fs::read(json).unwrap()).unwrap();
    let details = |id: u32| &document["index"][id.to_string()]["inner"];
    let is_trait_method = |item: &PublicItem| {
        details(item.id().0)["function"].is_object()
            && item.parent_id().is_some_and(|parent| details(parent.0)["impl"]["trait"].is_object())
    };
    let line = |item: &PublicItem| {
        let is_private = details(item.id().0)["struct"]["kind"]["plain"]["has_stripped_fields"] == true;
        format!("{item}{}", if is_private { PRIVATE_FIELDS } else { "" })
    };
    api.items().filter(|item| !is_trait_method(item)).map(line).collect()
}
