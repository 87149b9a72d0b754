//! Truncates policy output, which could otherwise make reports too large to store and serve.

use ::sentinel::{Data, Key, RuleTrace};

/// The maximum number of messages, printed lines or traced rules per policy.
const MAX_LINES: usize = 1_000;
/// The maximum total size of a policy's messages, printed lines or traced values.
const MAX_BYTES: usize = 256 * 1024;

/// Truncates `lines` to the limits, and appends the number omitted.
pub(crate) fn lines(lines: Vec<String>) -> Vec<String> {
    let mut left = MAX_BYTES;
    let all = lines.len();
    let mut kept = Vec::new();
    for line in lines {
        if kept.len() == MAX_LINES || left == 0 {
            break;
        }
        kept.push(text(line, &mut left));
    }
    if kept.len() < all {
        kept.push(more(all - kept.len()));
    }
    kept
}

/// Truncates an error message or a trace to the size limit.
#[cfg(feature = "rego")]
pub(crate) fn message(message: String) -> String {
    let mut left = MAX_BYTES;
    text(message, &mut left)
}

/// Truncates a rule trace and its values, putting `main` first.
pub(crate) fn rules(mut rules: Vec<RuleTrace>) -> Vec<RuleTrace> {
    // The `main` that finishes last decides the verdict.
    let main = rules.iter().rposition(|rule| rule.ident == "main").map(|at| rules.remove(at));
    rules.truncate(MAX_LINES);
    let mut left = MAX_BYTES;
    let mut kept: Vec<RuleTrace> = Vec::with_capacity(rules.len() + 1);
    for rule in main.into_iter().chain(rules) {
        kept.push(RuleTrace { value: data(&rule.value, &mut left), ..rule });
    }
    kept
}

/// Truncates `text` to the remaining byte budget, `left`.
fn text(mut text: String, left: &mut usize) -> String {
    match left.checked_sub(text.len()) {
        Some(rest) => *left = rest,
        None => {
            let cut = text.floor_char_boundary(*left);
            let gone = text.len() - cut;
            text.truncate(cut);
            text.push_str(&format!("… ({gone} more bytes)"));
            *left = 0;
        }
    }
    text
}

/// Recursively truncates `value` to the remaining byte budget, `left`.
fn data(value: &Data, left: &mut usize) -> Data {
    const BYTES_PER_VALUE: usize = 8;
    *left = left.saturating_sub(BYTES_PER_VALUE);
    match value {
        Data::Str(string) => text(string.to_text().into_owned(), left).into(),
        Data::List(items) => {
            let mut kept = Vec::new();
            for item in items.iter() {
                if *left == 0 {
                    kept.push(more(items.len() - kept.len()).into());
                    break;
                }
                kept.push(data(item, left));
            }
            Data::list(kept)
        }
        Data::Map(map) => {
            let mut kept: Vec<(Key, Data)> = Vec::new();
            for (key, item) in map.entries() {
                if *left == 0 {
                    kept.push((Key::from("…"), more(map.len() - kept.len()).into()));
                    break;
                }
                *left = left.saturating_sub(key.as_str().map_or(BYTES_PER_VALUE, str::len));
                kept.push((key.clone(), data(item, left)));
            }
            Data::map(kept)
        }
        other => other.clone(),
    }
}

fn more(count: usize) -> String {
    format!("… and {count} more")
}

#[cfg(test)]
mod tests {
    use ::sentinel::Position;

    use super::*;

    fn rule(ident: &str, value: Data) -> RuleTrace {
        let position = Position { filename: "p.sentinel".into(), offset: 0, line: 1, column: 1 };
        RuleTrace { ident: ident.into(), description: String::new(), position, value }
    }

    #[test]
    fn small_output_is_unchanged() {
        let said = vec!["a".to_owned(), "b".repeat(10_000)];
        assert_eq!(lines(said.clone()), said);
        let value = Data::map([("a", Data::list([Data::Int(1), "x".into(), Data::Null]))]);
        assert_eq!(rules(vec![rule("main", value.clone())])[0].value, value);
    }

    #[test]
    fn excess_lines_are_counted() {
        let kept = lines((0..1_005).map(|n| n.to_string()).collect());
        assert_eq!(kept.len(), 1_001);
        assert_eq!(kept.last().unwrap(), "… and 5 more");
    }

    #[test]
    fn long_line_is_truncated() {
        let kept = lines(vec!["é".repeat(MAX_BYTES), "after it".into()]);
        assert!(kept[0].len() < MAX_BYTES + 100);
        assert_eq!(kept[0].chars().last(), Some(')'));
        assert_eq!(kept[1..], ["… and 1 more"]);
    }

    #[test]
    fn trace_is_truncated_with_main_first() {
        let wide = Data::list((0..100_000).map(Data::Int));
        let deep = Data::map([("list", wide.clone()), ("text", "x".repeat(10_000_000).as_str().into())]);
        let kept = rules(vec![rule("a", wide), rule("b", deep), rule("main", Data::Bool(false))]);
        assert_eq!(kept[0].ident, "main");
        assert_eq!(kept[0].value, Data::Bool(false));
        let json = serde_json::to_string(&kept).unwrap();
        assert!(json.len() < 2 * MAX_BYTES, "{}", json.len());
        assert!(json.contains("more\""));
    }
}
