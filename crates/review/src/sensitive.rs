//! Completes the sensitivity marks of a change.

use crate::Json;
use crate::masked::MASKED_NUMBER;

/// Each side of a change, with the member that marks its sensitive parts.
pub(crate) const SIDES: [(&str, &str); 2] = [("before", "before_sensitive"), ("after", "after_sensitive")];

/// Adds the sensitivity marks that terraform leaves out to a `change` object, and shortens its `replace_paths`.
/// `resource_type` is empty for an output.
pub fn complete_marks(change: &mut Json, resource_type: &str) {
    let Json::Object(members) = change else { return };
    let mut output_was_sensitive = false;
    for (side, name) in SIDES {
        let Some(mut marks) = members.remove(name) else { continue };
        let value = members.get(side).unwrap_or(&Json::Null);
        mark_masked_numbers(value, &mut marks);
        // `terraform_data.output` only repeats `input`, so hiding it hides no edit.
        if resource_type == "terraform_data"
            && let Json::Object(marks) = &mut marks
        {
            let input = marks.get("input").filter(|marks| marks.any_true()).cloned();
            let output = match value.get("output") {
                Some(output) if output == value.member("input") => input,
                Some(_) => None,
                None => output_was_sensitive.then_some(Json::Bool(true)),
            };
            output_was_sensitive = output.as_ref().is_some_and(Json::is_true);
            if let Some(output) = output.filter(|_| !marks.get("output").is_some_and(Json::is_true)) {
                marks.insert("output".to_owned(), output);
            }
        }
        members.insert(name.to_owned(), marks);
    }
    shorten_replace_paths(change);
}

/// Shortens each path that leads into a sensitive value, whose keys are sensitive too.
fn shorten_replace_paths(change: &mut Json) {
    let Json::Object(members) = change else { return };
    if let Some(mut paths) = members.remove("replace_paths") {
        if let Json::List(paths) = &mut paths {
            for marks in SIDES.iter().filter_map(|(_, name)| members.get(*name)) {
                paths.iter_mut().for_each(|path| shorten(path, marks));
            }
        }
        members.insert("replace_paths".to_owned(), paths);
    }
}

fn shorten(path: &mut Json, mut marks: &Json) {
    let Json::List(steps) = path else { return };
    let sensitive = steps.iter().position(|step| {
        marks = match step {
            Json::Text(key) => marks.member(key),
            Json::Number(index) => marks.item(index.parse().unwrap_or(usize::MAX)),
            _ => &Json::Null,
        };
        marks.is_true()
    });
    if let Some(last) = sensitive {
        steps.truncate(last + 1);
    }
}

fn has_masked_number(value: &Json) -> bool {
    match value {
        Json::Text(text) => text.starts_with(MASKED_NUMBER),
        Json::List(items) => items.iter().any(has_masked_number),
        Json::Object(members) => members.values().any(has_masked_number),
        _ => false,
    }
}

fn mark_masked_numbers(value: &Json, marks: &mut Json) {
    if marks.covers(value) || !has_masked_number(value) {
        return;
    }
    *marks = match value {
        Json::List(items) => {
            let mut inner = marks.items().to_vec();
            inner.resize(items.len(), Json::Bool(false));
            items.iter().zip(&mut inner).for_each(|(item, marks)| mark_masked_numbers(item, marks));
            Json::List(inner)
        }
        Json::Object(members) => {
            let mut inner = marks.as_object().cloned().unwrap_or_default();
            for (key, member) in members.iter().filter(|(_, member)| has_masked_number(member)) {
                mark_masked_numbers(member, inner.entry(key.clone()).or_default());
            }
            Json::Object(inner)
        }
        _ => Json::Bool(true),
    };
}
