//! Matches addresses against the `ignore` patterns of drift detection.

/// Each instance key doubles the spellings of an address. Further keys must be omitted from a pattern, or all be present.
const MAX_SPELLINGS: usize = 64;

/// Whether a pattern matches the address or a module that contains it. A pattern may omit instance keys.
pub(crate) fn is_ignored(patterns: &[String], address: &str) -> bool {
    if patterns.is_empty() {
        return false;
    }
    let matches = |text: &str| patterns.iter().any(|pattern| text::matches_wildcard(pattern, text));
    let mut spellings = vec![String::new()];
    let mut rest = address;
    while !rest.is_empty() {
        let (name, after) = rest.split_at(name_length(rest));
        let (key, after) = after.split_at(key_length(after));
        rest = after;
        for spelling in &mut spellings {
            spelling.push_str(name);
        }
        if !key.is_empty() && spellings.len() < MAX_SPELLINGS {
            spellings = spellings.into_iter().flat_map(|bare| [format!("{bare}{key}"), bare]).collect();
        }
        if spellings.iter().any(|spelling| matches(spelling)) {
            return true;
        }
    }
    matches(address)
}

/// The length of the next module call or resource, with its leading dot and without its key.
fn name_length(text: &str) -> usize {
    match text.trim_start_matches('.').strip_prefix("module.") {
        Some(name) => text.len() - name.len() + name.find(['.', '[']).unwrap_or(name.len()),
        None => text.find('[').unwrap_or(text.len()),
    }
}

/// The length of a leading `[0]` or `["key"]`.
fn key_length(text: &str) -> usize {
    if !text.starts_with('[') {
        return 0;
    }
    let (mut is_quoted, mut is_escaped) = (false, false);
    for (index, byte) in text.bytes().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => is_quoted = !is_quoted,
            b']' if !is_quoted => return index + 1,
            _ => {}
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_modules_and_instances() {
        let ignores = |pattern: &str| {
            is_ignored(&[pattern.to_owned()], r#"module.app["a.\"]"].module.db[0].disk.data[12]"#)
        };
        for pattern in [
            "module.app",
            r#"module.app["a.\"]"]"#,
            "module.app.*",
            "module.app.module.db[0]",
            "module.app[*].module.db.disk.data",
            "*.data",
            "*.data[12]",
        ] {
            assert!(ignores(pattern), "{pattern}");
        }
        for pattern in [
            "",
            "module",
            "module.ap",
            "module.db",
            "module.app.module.db[1]",
            "disk.data",
            "*.disk",
            "*.data[1]",
        ] {
            assert!(!ignores(pattern), "{pattern}");
        }
    }
}
