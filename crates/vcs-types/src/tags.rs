//! Selects the current tag by version or age.

use crate::refs::Tip;

/// A tag's version, ordered like a semantic version.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Version<'a> {
    numbers: Vec<u64>,
    is_release: bool,
    /// Each identifier's text and trailing number, so that `rc10` follows `rc9`.
    prerelease: Vec<(&'a str, Option<u64>)>,
}

/// Splits `app-v1.2.0-rc.1` into its series, `app-`, and its version. A version needs a `v` or a dot, to distinguish it
/// from a hash.
fn parse(tag: &str) -> Option<(&str, Version<'_>)> {
    let is_digit = |char: char| char.is_ascii_digit();
    let candidates = tag.match_indices(is_digit).filter_map(|(start, _)| {
        let (prefix, rest) = tag.split_at(start);
        let series = prefix.strip_suffix(['v', 'V']).unwrap_or(prefix);
        let rest = rest.split('+').next()?;
        let (core, suffix) =
            rest.split_at(rest.find(|char| !is_digit(char) && char != '.').unwrap_or(rest.len()));
        let numbers: Vec<u64> =
            core.split_terminator('.').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        let prerelease = suffix.split(['.', '-']).filter(|part| !part.is_empty()).map(|part| {
            let text = part.trim_end_matches(is_digit);
            (text, part[text.len()..].parse().ok())
        });
        let has_v = series != prefix && !series.ends_with(char::is_alphanumeric);
        (!prefix.ends_with(is_digit) && (has_v || numbers.len() > 1)).then(|| {
            (series, Version { numbers, is_release: suffix.is_empty(), prerelease: prerelease.collect() })
        })
    });
    // In `api-v2/v1.4.0`, the first number belongs to the name.
    candidates.min_by_key(|(_, version)| version.numbers.len() == 1)
}

/// Whether `tag` names a lower version than `other`, in the same series.
pub fn is_lower_version(tag: &str, other: &str) -> bool {
    parse(tag).zip(parse(other)).is_some_and(|(tag, other)| tag.0 == other.0 && tag.1 < other.1)
}

/// The newest tag or, if that names a version, the highest version of its series. `tags` are oldest first.
pub(crate) fn current<'a>(tags: &[&'a Tip]) -> Option<&'a Tip> {
    let newest = *tags.last()?;
    let Some((series, _)) = parse(newest.name.as_str()) else { return Some(newest) };
    tags.iter().copied().max_by_key(|tag| parse(tag.name.as_str()).filter(|(other, _)| *other == series))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_ordered_within_series() {
        let ascending = ["v1", "1.9.0", "v1.10.0-alpha", "v1.10.0-rc9", "v1.10.0-rc10", "v1.10.0+7", "v2"];
        for (prefix, pair) in ["", "ec2-", "k8s/"]
            .iter()
            .flat_map(|prefix| ascending.windows(2).map(move |pair| (prefix, pair)))
        {
            let (lower, higher) = (format!("{prefix}{}", pair[0]), format!("{prefix}{}", pair[1]));
            assert!(
                is_lower_version(&lower, &higher) && !is_lower_version(&higher, &lower),
                "{lower} {higher}"
            );
        }
        assert!(is_lower_version("api-v2/v1.9.0", "api-v2/v1.10.0"));
        for (one, other) in [("app-v1.0", "db-v2.0"), ("deploy-1234567", "deploy-7654321"), ("dev1", "dev2")]
        {
            assert!(!is_lower_version(one, other), "{one}");
        }
    }
}
