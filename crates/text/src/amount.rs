//! Formats counts, lists and sizes.

/// Formats a count with its noun, such as "1 file" or "3 files".
pub fn count(number: usize, singular: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {singular}{plural}")
}

/// Joins names with commas and the conjunction `last`: `a`, `a and b`, `a, b and c`.
pub fn listed(names: &[String], last: &str) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [rest @ .., end] => format!("{} {last} {end}", rest.join(", ")),
    }
}

/// Like [`listed`], but counts the names after the first `most`: `a, b or 3 others`.
pub fn some_listed(names: &[String], most: usize, last: &str) -> String {
    let others = names.len().checked_sub(most).filter(|others| *others > 0);
    let shown = names.iter().take(most).cloned().chain(others.map(|others| count(others, "other")));
    listed(&Vec::from_iter(shown), last)
}

/// The first `most` characters, and an ellipsis if there are more.
pub fn shortened(text: &str, most: usize) -> String {
    match text.char_indices().nth(most) {
        Some((end, _)) => format!("{}…", text[..end].trim_end()),
        None => text.to_owned(),
    }
}

/// Turns a clause into a sentence, with a capital and a full stop.
pub fn sentence(clause: &str) -> String {
    let mut rest = clause.chars();
    // An ID must stay as it is, to be copied.
    let is_id = ["run-", "sv-", "chg-"].iter().any(|prefix| clause.starts_with(prefix));
    let first = if is_id {
        String::new()
    } else {
        String::from_iter(rest.next().into_iter().flat_map(char::to_uppercase))
    };
    let stop = if clause.ends_with(['.', '!', '?']) { "" } else { "." };
    format!("{first}{}{stop}", rest.as_str())
}

/// Formats a size in binary units, such as "1 byte", "1.5 KiB" or "512 MiB".
pub fn bytes(bytes: u64) -> String {
    const UNITS: [&str; 4] = ["KiB", "MiB", "GiB", "TiB"];
    if bytes < 1024 {
        return count(usize::try_from(bytes).unwrap_or_default(), "byte");
    }
    #[expect(clippy::cast_precision_loss, reason = "shown with one digit after the point")]
    let mut value = bytes as f64 / 1024.0;
    let mut unit = 0;
    while value >= 1024.0 && unit + 1 < UNITS.len() {
        value /= 1024.0;
        unit += 1;
    }
    let number = format!("{value:.1}");
    format!("{} {}", number.strip_suffix(".0").unwrap_or(&number), UNITS[unit])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_use_largest_fitting_unit() {
        let table = [
            (0, "0 bytes"),
            (1, "1 byte"),
            (1023, "1023 bytes"),
            (1024, "1 KiB"),
            (1536, "1.5 KiB"),
            (512 << 20, "512 MiB"),
            (2 << 30, "2 GiB"),
            (u64::MAX, "16777216 TiB"),
        ];
        for (amount, shown) in table {
            assert_eq!(bytes(amount), shown);
        }
    }

    #[test]
    fn count_pluralizes_noun() {
        assert_eq!([0, 1, 2].map(|number| count(number, "file")), ["0 files", "1 file", "2 files"]);
    }
}
