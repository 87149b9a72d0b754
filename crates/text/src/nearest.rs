//! "Did you mean" suggestions.

/// Longer names are skipped, because edit distance takes quadratic time.
const MAX_NAME_LEN: usize = 100;
const MAX_CANDIDATES: usize = 5_000;

/// Suggests the closest known name, allowing for case differences, typos in proportion to length, and truncation.
pub fn nearest<'n>(name: &str, known: impl IntoIterator<Item = &'n str>) -> Option<&'n str> {
    if name.len() > MAX_NAME_LEN {
        return None;
    }
    let lower = name.to_lowercase();
    let characters = name.chars().count();
    let max = (characters.max(3) / 3).min(4);
    let slips = |known: &str| {
        // A UTF-8 character has at most four bytes.
        if known.len().abs_diff(name.len()) > 4 * max {
            return None;
        }
        let slips = strsim::osa_distance(&lower, &known.to_lowercase());
        // At least one character of a short name must match.
        (slips <= max && slips < characters).then_some(slips)
    };
    let likeness = |known: &'n str| {
        let is_cut = || (characters >= 3 && known.starts_with(name)).then_some(usize::MAX);
        Some((slips(known).or_else(is_cut)?, known))
    };
    let others =
        known.into_iter().take(MAX_CANDIDATES).filter(|known| *known != name && known.len() <= MAX_NAME_LEN);
    Some(others.filter_map(likeness).min()?.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typo_tolerance_scales_with_length() {
        let known = ["listen", "data_dir", "terraform", "data.network.deny", "a", "größe"];
        let table = [
            ("lisen", Some("listen")),
            ("Listen", Some("listen")),
            ("teraform", Some("terraform")),
            ("datadir", Some("data_dir")),
            ("data.netwrok.denny", Some("data.network.deny")),
            ("grosse", None),
            ("größte", Some("größe")),
            ("terra", Some("terraform")),
            ("data.network", Some("data.network.deny")),
            ("te", None),
            ("x", None),
            ("A", Some("a")),
            ("retention", None),
            ("listen", None),
            ("", None),
        ];
        for (name, expected) in table {
            assert_eq!(nearest(name, known), expected, "{name}");
        }
    }

    #[test]
    fn ties_break_alphabetically() {
        assert_eq!(nearest("tests", ["tesls", "tesks"]), Some("tesks"));
    }

    #[test]
    fn overlong_names_are_skipped() {
        let long = "x".repeat(1_000_000);
        assert_eq!(nearest(&long, [long[1..].as_ref()]), None);
        assert_eq!(nearest("xxxx", [long.as_str()]), None);
    }
}
