//! Functions: their results, their limits, and the errors that `try` catches.

#![cfg(test)]

use std::fs::File;
use std::process::Command;

use serde_json::{Value, json};

use super::{valid, variable, with_head};

/// Evaluates an expression to a one-element list that holds its JSON encoding.
fn evaluate(expression: &str) -> Result<Value, String> {
    with_head(&format!("workspace \"w\" {{ variables = {{ v = [jsonencode({expression})] }} }}"))
        .map(|loaded| loaded.config.workspaces["w"].variables["v"].clone())
        .map_err(|found| found.to_string())
}

/// Like [`evaluate`], for all expressions in one `terraform console`. An error yields an empty list.
fn terraform<'e>(expressions: impl Iterator<Item = &'e str>) -> Vec<Value> {
    let cases: String = expressions.map(|case| format!("try([jsonencode({case})], []),")).collect();
    let directory = tempfile::tempdir().unwrap();
    let input = directory.path().join("input");
    std::fs::write(&input, format!("urlencode(jsonencode([{cases}]))\n")).unwrap();
    let output = Command::new("terraform")
        .args(["console", "-no-color"])
        .current_dir(&directory)
        .env("CHECKPOINT_DISABLE", "1")
        .env_remove("TF_CLI_CONFIG_FILE")
        .stdin(File::open(input).unwrap())
        .output()
        .unwrap();
    let encoded: String = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    serde_json::from_str(&url::form_urlencoded::parse(encoded.as_bytes()).next().unwrap().0).unwrap()
}

#[test]
fn results_match_terraform() {
    let lines =
        include_str!("functions.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let cases: Vec<_> = lines.map(|line| (line.trim_start_matches("! "), line.starts_with("! "))).collect();
    let expected = terraform(cases.iter().map(|(case, _)| *case));
    assert_eq!(expected.len(), cases.len());
    let mut differences = String::new();
    for ((case, fails), expected) in cases.into_iter().zip(expected) {
        let ours = evaluate(case);
        if ours.is_err() != fails || ours.clone().unwrap_or(json!([])) != expected {
            differences += &format!("{case}\n  ours: {ours:?}\n  terraform: {expected}\n");
        }
    }
    assert!(differences.is_empty(), "{differences}");
}

fn assert_not_caught(expression: &str, message: &str) {
    let error = evaluate(&format!("try(can({expression}), 1)")).expect_err(expression);
    assert!(error.contains(message) && error.matches("error[").count() == 1, "{expression}: {error}");
}

#[test]
fn growth_is_limited() {
    let aliases: String = (0..40).map(|n| format!("- &a{} [*a{n}, *a{n}]\\n", n + 1)).collect();
    for expression in [
        r#"format("%99999999999999999999999s", "")"#,
        r#"format(replace(format("%999s", ""), " ", "%.1[1]s"), LONG)"#,
        r#"formatlist("%s%d", LONG, range(1000))"#,
        r#"indent(1e18, "\n")"#,
        r#"replace(LONG, "", LONG)"#,
        r#"replace(LONG, "/ /", LONG)"#,
        r#"regex("(?: ?){1000}x", LONG)"#,
        r#"split("", LONG)"#,
        "transpose({ (LONG) = range(1000) })",
        "setproduct(range(1000), range(1000), range(1000))",
        r#"[for n in range(1000) : can(format("%1000000s%s", ""))]"#,
        r#"[for m in range(1000) : [for n in range(20) : can(file("missing"))]]"#,
        &format!(r#"yamldecode("- &a0 {}\n{aliases}")"#, "x".repeat(1000)),
    ] {
        assert_not_caught(&expression.replace("LONG", r#"format("%1100000s", "")"#), "more than 64 MiB");
    }
}

#[test]
fn depth_is_limited() {
    for function in ["jsondecode", "yamldecode"] {
        let nested = |depth| format!("{function}(\"{}{}\")", "[".repeat(depth), "]".repeat(depth));
        evaluate(&nested(100)).unwrap();
        assert_not_caught(&nested(101), "levels deep");
        assert_not_caught(&nested(10_000), "levels deep");
    }
    let aliases: String = (0..200).map(|n| format!("- &a{} [*a{n}]\\n", n + 1)).collect();
    assert_not_caught(&format!(r#"yamldecode("- &a0 x\n{aliases}")"#), "levels deep");
}

#[test]
fn try_propagates_uncatchable_errors() {
    for (expression, message) in [
        ("range(1e18)", "more than 1024 elements"),
        (r#"format("%.1001f", 1)"#, "precision exceeds"),
        (r#"regex("(a{1000}){1000}", "")"#, "more than 256 KiB"),
        (r#"regex(format("%5000s", ""), "")"#, "longer than 4 KiB"),
        (r#"regex(replace(format("%65s", ""), " ", "()"), "")"#, "more than 64 groups"),
        (r#"regex("(", "")"#, "unclosed group"),
        (r#"tonumber("1e999999999")"#, "64 bits"),
        (r#"jsondecode("0.12345678901234567891")"#, "64 bits"),
        (r#"yamldecode("a: 1\nb: 123456789012345678901")"#, "line 2 of the YAML"),
        ("sum([18446744073709551615, 2])", "64 bits"),
        ("1 + 1", "not part of this language"),
        (r#""1" < 2"#, "cannot compare"),
        ("local.missing", "no local value"),
        ("uper({}.a)", "did you mean `upper`"),
        (r#"file("binary")"#, "UTF-8"),
    ] {
        assert_not_caught(expression, message);
    }
}

#[test]
fn try_catches_missing_inputs() {
    assert_eq!(variable(r#"try(env("UNSET"), file("missing"), file("secret"))"#), "from a file");
}

#[test]
fn shared_lists_and_patterns_scale() {
    let config = valid(
        r#"locals { names = formatlist("app_%d", range(1024)) }
workspace "w" {
  for_each   = toset(local.names)
  name       = replace(each.key, "/[^\\pL\\d]+/", "-")
  auto_apply = contains(local.names, each.key) && length(local.names) > 1
}"#,
    );
    assert!(config.workspaces["app-1023"].auto_apply);
}

#[test]
fn errors_name_their_cause() {
    for (expression, message) in [
        (r#"yamldecode("```yaml\na: 1\n```")"#, "Markdown fence"),
        (r#"yamldecode("a:\u00a01\nb: 2")"#, "no-break space"),
        ("yamldecode(<<-EOT \n  a: 1\n  EOT\n)", "whitespace follows the heredoc"),
        (r#"jsondecode("[\n1,,]")"#, "at line 2"),
        (r#"format("%s %s", 1, [])"#, "value 2 is a list"),
    ] {
        let error = evaluate(expression).unwrap_err();
        assert!(error.contains(message), "{error}");
    }
}
