//! Tests of expressions with unknown parts.

use crate::{Budget, Evaluator, display};

/// The alternatives of an expression in which `x` is unknown.
fn choices(expression: &str) -> Vec<String> {
    let text = format!("value = {expression}\n");
    let document = hcl_reader::parse_with_operations(&text, text.len()).unwrap();
    let value = Evaluator::new(Budget::default()).value(&document.body.attributes[0].value);
    value.choices().iter().map(|text| display(text)).collect()
}

#[test]
fn known_arguments_use_the_functions_of_the_config_file() {
    assert_eq!(choices(r#"format("%03d-%s", 7, title(zipmap(["a"], ["b"]).a))"#), ["007-B"]);
    assert_eq!(choices(r#"try(regex("z", "a"), substr(sha256("a"), 0, 4))"#), ["ca97"]);
}

#[test]
fn a_result_covers_every_outcome() {
    for (expression, expected) in [
        (r#""${x ? "a" : "b"}/${x ? 1 : 2}""#, &["a/1", "a/2", "b/1", "b/2"][..]),
        (r#"upper(x ? "a" : "b")"#, &["A", "B"]),
        (r#"join("/", [x ? "../a" : "b", x])"#, &["../a/**", "b/**"]),
        (r#"try({ k = "a" }[x], "b")"#, &["a", "b"]),
        (r#"lookup(merge(x, { k = "a" }), "k", "b")"#, &["**", "a", "b"]),
        (r#"[for v in ["a", "b"] : "${v}.txt" if x][0]"#, &["a.txt", "b.txt"]),
        (r#"element(formatlist("%s/%s", x, ["a", "b"]), x)"#, &["**/a", "**/b"]),
        (r#"can({ k = "a" }[x])"#, &["**"]),
        (r#"length(flatten([x ? [1, 2] : []]))"#, &["**"]),
    ] {
        assert_eq!(choices(expression), expected, "{expression}");
    }
}

#[test]
fn combinations_are_bounded() {
    let found = choices(&format!("\"{}\"", "${x ? \"a\" : \"b\"}".repeat(40)));
    assert_eq!(found.len(), 64);
    assert!(found.iter().all(|text| text.ends_with("**")));
}
