//! Policies cannot overflow a default-sized thread stack.

use sentinel::{ErrorKind, Evaluation, Evaluator, Limit, Limits, Outcome, Secrets, compile};

use crate::support::host;

/// Evaluates on a thread with two MiB of stack; an overflow ends the whole test binary.
fn on_small_stack(source: String, limits: Limits) -> Evaluation {
    let run = move || {
        let unit = compile("p.sentinel", source).unwrap();
        let result = Evaluator::new().limits(limits).host(&host()).evaluate(&unit);
        // Masking and rendering also recurse into values.
        let result = result.masked(&Secrets::new(["hidden text".to_owned()]));
        assert!(!result.text().is_empty());
        assert!(!result.json().is_null());
        result
    };
    std::thread::Builder::new().stack_size(2 << 20).spawn(run).unwrap().join().unwrap()
}

/// Generates a policy that processes deeply nested values at many call depths, so that one of them runs with almost no
/// stack left.
fn at_all_depths(setup: &str, last: &str) -> String {
    format!(
        "import \"json\"\nimport \"strings\"\nimport \"collection\"\nimport \"collection/maps\" as maps\n\
         a = [1]\nb = [1]\nm = {{\"k\": 1}}\nn = {{\"k\": 1}}\npath = \"k\"\n\
         for range(480) as _ {{ a = [a]\nb = [b]\nm = {{\"k\": m}}\nn = {{\"k\": n}}\npath += \".k\" }}\n{setup}\n\
         func at(left) {{ if left is 0 {{ return {last} }}\n\treturn at(left - 1) }}\n\
         for range(1, 400, 3) as d {{ x = at(d) }}\nmain = true"
    )
}

#[test]
fn deep_values_never_overflow_stack() {
    let brackets = "json.unmarshal(text) is not empty";
    for (setup, last) in [
        ("", "a is b"),
        ("", "m is n"),
        ("", "[a] contains b"),
        ("", "json.marshal(m)"),
        ("", "strings.join(a, \"\")"),
        ("", "maps.get(m, path)"),
        ("", "maps.set(m, path, 1)"),
        ("", "maps.unset(m, path)"),
        ("", "maps.pick(m, [path])"),
        ("", "collection.matches([m], n)"),
        ("", "print(a)"),
        ("r = func() { x = rule { a }\nreturn x }", "r()"),
        ("text = \"1\"\nfor range(100) as _ { text = \"[\" + text + \"]\" }", brackets),
        ("p = \"a\"\nfor range(100) as _ { p = \"(\" + p + \")*\" }", "\"a\" matches (p + string(left))"),
    ] {
        let result = on_small_stack(at_all_depths(setup, last), Limits::default());
        assert!(result.outcome.passed(), "{last}: {:?}", result.outcome);
    }
}

#[test]
fn renders_deeply_nested_result() {
    let source = "a = [\"hidden text\"]\nfor range(480) as _ { a = [a] }\nr = rule { a }\nmain = rule { r }";
    assert!(matches!(on_small_stack(source.to_owned(), Limits::default()).outcome, Outcome::Failed(_)));
}

/// Nested expressions in a deep recursion need extra stack segments.
#[test]
fn stack_growth_counts_toward_memory_limit() {
    let nested = "not ".repeat(200);
    let source =
        format!("func at(n) {{ if n is 0 {{ return true }}\n\treturn {nested} at(n - 1) }}\nmain = at(1900)");
    let limits = Limits::default().with_memory(32 << 20);
    let Outcome::Errored(error) = on_small_stack(source, limits).outcome else { panic!("it passed") };
    assert_eq!(error.kind(), ErrorKind::Limit(Limit::Memory));
}
