//! Error messages and their rendering.

use sentinel::{Error, Outcome, compile};

use crate::support::run;

fn syntax(source: &str) -> Error {
    compile("p.sentinel", source).unwrap_err()
}

fn runtime(source: &str) -> Error {
    match run(source).unwrap().outcome {
        Outcome::Errored(error) => error,
        other => panic!("{other:?}"),
    }
}

#[test]
fn syntax_error_shows_line_and_caret() {
    let shown = syntax("x = 1\nmain = rule { x is }\n").render();
    let expected = "\
error: expected an expression, found `}`
 --> p.sentinel:2:20
  |
2 | main = rule { x is }
  |                    ^ expected an expression";
    assert_eq!(shown, expected);
}

#[test]
fn unexpected_line_end_has_hint() {
    let error = syntax("x = [1,\n2\n]");
    assert_eq!(error.to_string(), "p.sentinel:2:2: expected `,` or `]`, found the end of the line");
    assert!(error.notes()[0].contains("a continued line"));
}

#[test]
fn runtime_error_points_at_expression() {
    let error = runtime("x = {\"a\": 1}\nmain = rule {\n  1 + x\n}");
    assert_eq!(error.to_string(), "policy.sentinel:3:3: `+` is not defined for int and map");
    assert!(error.render().contains("3 |   1 + x\n  |   ^^^^^"), "{}", error.render());
}

#[test]
fn non_bool_not_operand_has_precedence_hint() {
    let note = |source: &str| runtime(source).notes().to_vec();
    let binds = "`not` binds tighter than any other operator: use parentheses";
    assert_eq!(note("x = 1\nmain = not x is 1"), [binds]);
    assert_eq!(note("x = \"a\"\nmain = -x"), Vec::<String>::new());
}

#[test]
fn error_reports_origin_of_undefined() {
    let error = runtime("m = {}\nx = m.missing\nfor x as y { }\nmain = true");
    assert_eq!(error.message(), "`for` needs a list or a map, not undefined");
    assert_eq!(error.notes(), ["the undefined value came into being at policy.sentinel:2:5"]);
}

#[test]
fn caret_handles_wide_characters() {
    let error = runtime("main = \"日本語\" + 1");
    assert_eq!(error.location().unwrap().position.column, 8);
    assert!(error.render().contains("^^^"));
}

#[test]
fn message_column_counts_characters() {
    let error = runtime("main = [\"日本語\", 1 / 0]");
    let column = error.to_string().split(':').nth(2).unwrap().to_owned();
    assert!(
        error.render().contains(&format!("--> policy.sentinel:1:{column}\n")),
        "{error}\n{}",
        error.render()
    );
    // Each of these characters takes three bytes.
    assert!(error.location().unwrap().position.column == column.parse::<usize>().unwrap() + 6, "{error}");
}

/// Long source lines are truncated.
#[test]
fn snippet_omitted_beyond_line_limit() {
    let error = runtime(&format!("main = [\"{}\", 1 / 0]", "é".repeat(5_000)));
    let (column, rendered) = (error.to_string().split(':').nth(2).unwrap().to_owned(), error.render());
    assert!(column.parse::<usize>().unwrap() > 5_000, "{error}");
    assert!(rendered.ends_with(&format!("\n --> policy.sentinel:1:{column}")), "{rendered}");
}

#[test]
fn undefined_result_shows_origin() {
    let evaluation = run("m = {}\nmain = rule { m.a.b }").unwrap();
    let text = evaluation.text();
    let expected = "\
error: the result of `main` is undefined
 --> policy.sentinel:2:15
  |
2 | main = rule { m.a.b }
  |               ^ the undefined value came into being here";
    assert!(text.contains(expected), "{text}");
}

#[test]
fn renders_error_without_location() {
    let error = sentinel::set::Config::parse("x.json", "[]").unwrap_err();
    assert!(error.render().starts_with("error: the file must be a JSON object"));
}

#[test]
fn keyword_as_identifier_has_hint() {
    for word in [
        "all", "any", "as", "break", "case", "continue", "default", "else", "empty", "filter", "for", "func",
        "if", "import", "map", "param", "return", "rule", "when", "in", "and", "not",
    ] {
        for source in [format!("{word} = 1"), format!("{word} += 1"), format!("x = 1\n{word} = 1")] {
            let error = syntax(&source);
            assert_eq!(
                error.notes(),
                [format!("`{word}` is reserved and cannot be a name")],
                "{source}: {error}"
            );
        }
    }
    assert_eq!(syntax("x = 1 + when").notes(), ["`when` is reserved and cannot be a name"]);
    assert_eq!(syntax("if = 1").to_string(), "p.sentinel:1:1: expected a statement, found the keyword `if`");
}

#[test]
fn unknown_identifier_suggests_closest_name() {
    for (source, near) in [
        ("resources = 1\nmain = resourcs", "resources"),
        ("import \"strings\"\nmain = string_s", "strings"),
        ("main = lenght([])", "length"),
        ("f = func(x) { return allowed_type }\nallowed_types = []\nmain = f(1)", "allowed_types"),
    ] {
        assert_eq!(runtime(source).notes(), [format!("did you mean `{near}`?")], "{source}");
    }
    for (source, near) in [("main = True", "true"), ("main = nul", "null"), ("main = undefned", "undefined")]
    {
        assert_eq!(runtime(source).notes(), [format!("did you mean `{near}`?")], "{source}");
    }
    // Short names get no suggestion, because they all resemble each other.
    assert!(runtime("ab = 1\nmain = xy").notes().is_empty());
    assert!(runtime("main = nowhere_at_all").notes().is_empty());
}

#[test]
fn use_before_assignment_has_hint() {
    for source in
        ["print(later)\nlater = 1\nmain = true", "f = func() { return later }\nx = f()\nlater = 1\nmain = x"]
    {
        let error = runtime(source);
        assert_eq!(error.message(), "unknown identifier `later`");
        assert_eq!(
            error.notes(),
            ["`later` is assigned in this file, but has no value yet where it is read"]
        );
    }
}

#[test]
fn c_style_operators_have_hints() {
    for (main, hint) in
        [("a && b", "is written `and`"), ("a || b", "is written `or`"), ("a ? 1 : 2", "an `if`")]
    {
        let shown = syntax(&format!("main = {main}\n")).render();
        assert!(shown.contains(hint), "{shown}");
    }
}

#[test]
fn undefined_result_reports_operand_type() {
    for (main, note) in [
        ("all [1] as x { x }", "a bool is needed here, not int"),
        ("any [[]] as x { x }", "a bool is needed here, not list"),
        ("filter [1] as x { \"a\" }", "a bool is needed here, not string"),
        ("not (null > 100)", "null and int have no order"),
    ] {
        let Outcome::Undefined(error) = run(&format!("main = {main}\n")).unwrap().outcome else {
            panic!("{main}")
        };
        assert_eq!(error.notes(), [note]);
    }
}

#[test]
fn module_error_shows_call_site() {
    let module = "g = func(x) { return 1 / x }\nf = func(x) { return g(x) }\n";
    let mut environment = sentinel::Environment::default();
    environment.set_module("m", compile("m.sentinel", module).unwrap());
    let policy = compile("p.sentinel", "import \"m\"\nmain = m.f(0)\n").unwrap();
    let outcome = sentinel::Evaluator::new().environment(environment).evaluate(&policy).outcome;
    let error = outcome.error().unwrap();
    assert_eq!(error.to_string(), "m.sentinel:1:22: division by zero");
    assert_eq!(error.notes(), ["called at p.sentinel:2:8: main = m.f(0)"]);
}
