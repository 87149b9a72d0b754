//! Wildcard matching with `*` and `?`.

/// Whether the whole name matches. `*` matches any bytes, and `?` matches one.
pub fn matches_wildcard(pattern: &str, name: &str) -> bool {
    let (pattern, name) = (pattern.as_bytes(), name.as_bytes());
    let (mut at, mut seen) = (0, 0);
    let mut star = None;
    while seen < name.len() {
        match pattern.get(at) {
            Some(b'*') => {
                star = Some((at + 1, seen));
                at += 1;
            }
            Some(&byte) if byte == b'?' || Some(&byte) == name.get(seen) => {
                at += 1;
                seen += 1;
            }
            _ => {
                // Backtrack: the last `*` consumes one more byte.
                let Some((after, taken)) = star else { return false };
                star = Some((after, taken + 1));
                (at, seen) = (after, taken + 1);
            }
        }
    }
    pattern.iter().skip(at).all(|&byte| byte == b'*')
}
