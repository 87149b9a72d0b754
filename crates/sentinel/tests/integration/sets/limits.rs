//! A policy that exceeds a resource limit ends with an error.

use std::sync::Arc;
use std::time::{Duration, Instant};

use sentinel::{ErrorKind, Evaluator, Limit, Limits, Outcome, compile};

use crate::support::host;

fn limit_of(source: &str, limits: Limits) -> ErrorKind {
    let unit = compile("p.sentinel", source).unwrap();
    match Evaluator::new().limits(limits).host(&host()).evaluate(&unit).outcome {
        Outcome::Errored(error) => {
            assert!(error.location().is_some(), "{error} has no place");
            error.kind()
        }
        other => panic!("{source} ended as {other:?}"),
    }
}

const ENDLESS: &str = "f = func() { for range(1000) as a { for range(1000) as b { for range(1000) as c { x = a } } }\nreturn 1 }\nmain = f() is 1";

#[test]
fn steps_are_limited() {
    let limits = Limits::default().with_steps(10_000);
    assert_eq!(limit_of(ENDLESS, limits), ErrorKind::Limit(Limit::Steps));
}

#[test]
fn time_is_limited() {
    let limits = Limits::default().with_time(Duration::from_millis(50)).with_steps(u64::MAX);
    let start = Instant::now();
    assert_eq!(limit_of(ENDLESS, limits), ErrorKind::Limit(Limit::Time));
    assert!(start.elapsed() < Duration::from_secs(10));
}

/// Authors need to know whether their policy was slow or others used up the shared budget.
#[test]
fn timeout_error_distinguishes_shared_deadline() {
    let unit = compile("p.sentinel", ENDLESS).unwrap();
    let message = |limits: Limits| match Evaluator::new().limits(limits).host(&host()).evaluate(&unit).outcome
    {
        Outcome::Errored(error) => error.render(),
        other => panic!("{other:?}"),
    };
    let own = Limits::default().with_time(Duration::from_millis(20)).with_steps(u64::MAX);
    let text = message(own);
    assert!(text.contains("the policy ran longer than 0.02 seconds"), "{text}");
    let text = message(Limits::default().with_deadline(Some(Instant::now())));
    assert!(text.contains("there was no time left for the policy"), "{text}");
}

#[test]
fn call_depth_is_limited() {
    for source in [
        "f = func(n) { return f(n + 1) }\nmain = f(0)",
        "f = func(n) { return [f(n + 1)] }\nmain = f(0)",
        "f = func(n) { g = rule { f(n + 1) }\nreturn g }\nmain = f(0)",
        "f = func(n) { for [1] as x { if true { return any [n] as y { f(y) } } }\nreturn 1 }\nmain = f(0)",
        "import \"collection\"\nf = func(n) { return collection.filter([1], f) }\nmain = f(0)",
    ] {
        assert_eq!(limit_of(source, Limits::default()), ErrorKind::Limit(Limit::Depth), "{source}");
    }
}

#[test]
fn call_depth_limit_is_exact() {
    let source = "f = func(n) { if n is 0 { return 0 }\nreturn f(n - 1) }\nmain = f(9) is 0";
    let ends = |depth| {
        let unit = compile("p.sentinel", source).unwrap();
        let limits = Limits::default().with_depth(depth);
        Evaluator::new().limits(limits).host(&host()).evaluate(&unit).outcome
    };
    // f(9) to f(0) is ten calls.
    assert!(matches!(ends(10), Outcome::Passed(_)));
    assert!(matches!(ends(9), Outcome::Errored(error) if error.kind() == ErrorKind::Limit(Limit::Depth)));
}

#[test]
fn memory_is_limited() {
    let limits = Limits::default().with_memory(1 << 18);
    for body in [
        "append(l, i)",
        "l += [i]",
        "m[i] = i",
        "m[i] = m",
        "s += \"0123456789\"",
        "l = [l]",
        "m = {\"a\": m}",
        "print(\"a long line of text that is printed again and again\")",
        "s = strings.join([s, s], \"\")",
        "s = strings.replace(s, \"\", \"ab\")",
        "s = json.marshal([s, s])",
        "l = map l as e { [e] }",
        "append(l, func() { return i })",
        "append(l, rule { i })",
        "l = [l, filter r as e { true }]",
        "l = [l, filter q as k, v { true }]",
        "l = [l, map q as k, v { v }]",
        "l = [l, r[1:]]",
        "l = [l, keys(q)]",
        "l = [l, values(q)]",
        "l = [l, maps.get(z, \"r.*\")]",
        "l = [l, maps.omit(z, [\"r.1\"])]",
        "l = [l, collection.filter(r, f)]",
        "l = [l, lists.concat(r, r)]",
        "l = [l, strings.split(\"a b c d e f g h i j k l\", \" \")]",
    ] {
        let source = filled(body);
        assert_eq!(limit_of(&source, limits), ErrorKind::Limit(Limit::Memory), "{source}");
    }
    for source in
        ["x = range(10000000)\nmain = true", "x = map range(100000) as i { [i, i, i] }\nmain = true"]
    {
        assert_eq!(limit_of(source, limits), ErrorKind::Limit(Limit::Memory), "{source}");
    }
}

#[test]
fn literals_iteration_and_slices_are_metered() {
    let ends = |source: &str, memory| {
        let unit = compile("p.sentinel", source).unwrap();
        let limits = Limits::default().with_memory(memory);
        Evaluator::new().limits(limits).host(&host()).evaluate(&unit).outcome
    };
    let list = format!("x = 0\nl = [{}]\nmain = true", "x,".repeat(5_000));
    let map =
        format!("x = 0\nm = {{{}}}\nmain = true", (0..5_000).map(|n| format!("{n}:x,")).collect::<String>());
    // The limit is well above the element count, but below the size in bytes.
    for source in [list.as_str(), map.as_str()] {
        assert!(matches!(ends(source, 1 << 20), Outcome::Passed(_)));
        assert_eq!(limit_of(source, Limits::default().with_memory(50_000)), ErrorKind::Limit(Limit::Memory));
    }
    // Iteration holds a snapshot in addition to the collection.
    let walk = "l = range(10000)\nmain = all l as i { true }";
    let alone = "l = range(10000)\nmain = true";
    let enough = (1..).map(|n| n * 10_000).find(|memory| matches!(ends(alone, *memory), Outcome::Passed(_)));
    let enough = enough.unwrap();
    assert_eq!(
        limit_of(walk, Limits::default().with_memory(enough + 300_000)),
        ErrorKind::Limit(Limit::Memory)
    );
    assert!(matches!(ends(walk, enough + 1_000_000), Outcome::Passed(_)));
    // A slice's cost depends on its length, not its offset.
    let min = |slice: &str| {
        let text = "s = strings.join(map range(1000) as i { \"0123456789\" }, \"\")";
        let source = format!("import \"strings\"\n{text}\nl = range(10000)\nx = {slice}\nmain = true");
        (1..).map(|n| n * 1_000).find(|memory| matches!(ends(&source, *memory), Outcome::Passed(_))).unwrap()
    };
    for of in ["s", "l"] {
        let (first, last) = (min(&format!("{of}[:1]")), min(&format!("{of}[9999:]")));
        assert!(first.abs_diff(last) < 5_000, "{of}: {first} and {last}");
        assert!(min(&format!("{of}[:9999]")) > first + 5_000, "{of}: the whole costs more than a part");
    }
}

#[test]
fn closures_and_rules_count_toward_memory() {
    let limits = Limits::default().with_memory(1 << 18);
    let source =
        |item: &str| format!("for range(300) as i {{ l = [{}] }}\nmain = true", [item; 20].join(", "));
    for item in ["func() { return i }", "rule { i }"] {
        assert_eq!(limit_of(&source(item), limits), ErrorKind::Limit(Limit::Memory), "{item}");
    }
    let unit = compile("p.sentinel", source("i")).unwrap();
    assert!(Evaluator::new().limits(limits).host(&host()).evaluate(&unit).outcome.passed());
}

#[test]
fn scalars_use_no_memory() {
    let limits = Limits::default().with_memory(1 << 18);
    for body in ["n = i", "n = i * 2 + 1", "n = i in [] or i is 7", "n = f(i)"] {
        let unit = compile("p.sentinel", filled(body)).unwrap();
        let outcome = Evaluator::new().limits(limits).host(&host()).evaluate(&unit).outcome;
        assert!(matches!(outcome, Outcome::Passed(_)), "{body}: {outcome:?}");
    }
}

/// Generates a policy that runs `body` 90,000 times, using nested loops over a small list.
fn filled(body: &str) -> String {
    format!(
        "import \"strings\"\nimport \"json\"\nimport \"collection\"\n\
         import \"collection/maps\" as maps\nimport \"collection/lists\" as lists\nr = range(300)\n\
         q = {{}}\nfor r as k {{ q[k] = k }}\nz = {{\"r\": r}}\nf = func(x) {{ return x }}\n\
         l = [0]\nm = {{}}\ns = \"a\"\nn = 0\n\
         for r as a {{ for r as b {{ i = a * 300 + b\n{body} }} }}\nmain = true"
    )
}

#[test]
fn value_depth_is_limited() {
    let nest = "l = []\nfor range(100000) as i { l = [l] }\n";
    let maps = "m = {}\nfor range(100000) as i { m = {1: m} }\n";
    for (nest, main) in [(nest, "l == [l]"), (maps, "m == {1: m}")] {
        let source = format!("{nest}main = {main}");
        assert_eq!(limit_of(&source, Limits::default()), ErrorKind::Limit(Limit::Depth), "{source}");
    }
    let json = format!("import \"json\"\n{nest}main = json.marshal(l)");
    assert_eq!(limit_of(&json, Limits::default()), ErrorKind::Limit(Limit::Depth));
}

#[test]
fn deeply_nested_value_drops_without_overflow() {
    let unit = compile("p.sentinel", "l = []\nfor range(100000) as i { l = [l] }\nm = {}\nfor range(100000) as i { m = {\"m\": m} }\nmain = true").unwrap();
    let result = Evaluator::new().host(&host()).evaluate(&unit);
    assert!(result.outcome.passed(), "{:?}", result.outcome);
}

#[test]
fn closure_chain_drops_without_overflow() {
    let source = "wrap = func(inner) { return func() { return inner } }\nf = undefined\nfor range(100000) as i { f = wrap(f) }\nmain = true";
    let unit = compile("p.sentinel", source).unwrap();
    let result = Evaluator::new().host(&host()).evaluate(&unit);
    assert!(result.outcome.passed(), "{:?}", result.outcome);
}

/// Forty lists that each contain the previous one twice expand to more text than fits in memory.
#[test]
fn exponential_output_is_truncated() {
    let source = "l = [1]\nfor range(40) as i { l = [l, l] }\nprint(l)\nmain = true";
    let unit = compile("p.sentinel", source).unwrap();
    let result = Evaluator::new().host(&host()).evaluate(&unit);
    assert!(result.outcome.passed(), "{:?}", result.outcome);
    assert!(result.trace.print.len() < 5 << 20);
    let source = "l = [1]\nfor range(40) as i { l = [l, l] }\nr = rule { l }\nmain = r is []";
    let limits = Limits::default().with_steps(1_000_000);
    assert_eq!(limit_of(source, limits), ErrorKind::Limit(Limit::Steps));
}

#[test]
fn regex_compilation_costs_steps() {
    let source = "for range(100000) as i { x = \"a\" matches (string(i) + \"(a{20}){20}\") }\nmain = true";
    let limits = Limits::default().with_steps(2_000_000);
    assert_eq!(limit_of(source, limits), ErrorKind::Limit(Limit::Steps));
}

#[test]
fn trace_omits_huge_rule_value() {
    let unit = Arc::new(
        compile("p.sentinel", "big = rule { range(300000) }\nmain = rule { big is not empty }").unwrap(),
    );
    let result = Evaluator::new().host(&host()).evaluate(&unit);
    assert!(result.outcome.passed());
    assert_eq!(result.trace.rule("big").unwrap().as_str(), Some("(too large to be shown)"));
}

#[test]
fn reference_cycles_drop_cleanly() {
    // This checks only that each kind of cycle is dropped without crashing. It does not measure leaks.
    let source = "l = []\nappend(l, l)\nm = {}\nm[\"m\"] = m\nm[\"l\"] = l\nappend(l, m)\nf = func() { g = func() { return g }\nreturn g }\nm[\"f\"] = f()\nr = rule { m }\nm[\"r\"] = func() { return r }\nmain = true";
    for _ in 0..1000 {
        let unit = compile("p.sentinel", source).unwrap();
        let result = Evaluator::new().host(&host()).evaluate(&unit);
        assert!(result.outcome.passed());
    }
}

#[test]
fn regex_cost_scales_with_input() {
    let source = "s = \"aaaaaaaaaaaaaaaa\"\nfor range(13) as i { s += s }\nfor range(1000000) as i { x = s matches \"(a|b)*c\" }\nmain = true";
    let limits = Limits::default().with_steps(1_000_000);
    assert_eq!(limit_of(source, limits), ErrorKind::Limit(Limit::Steps));
}

#[test]
fn policy_within_limits_passes() {
    let unit = Arc::new(
        compile(
            "p.sentinel",
            "f = func(n) { if n is 0 { return 0 }\nreturn 1 + f(n - 1) }\nmain = f(1500) is 1500",
        )
        .unwrap(),
    );
    let result = Evaluator::new().host(&host()).evaluate(&unit);
    assert!(result.outcome.passed(), "{:?}", result.outcome);
}

/// Builds a report of 20,000 violations. Freed temporaries must not count, and uniquely owned values must grow in
/// place.
#[test]
fn repeated_append_is_linear() {
    for (list, text) in [("+=", "+="), ("= violations +", "= text +")] {
        let source = format!(
            r#"
violations = []
text = ""
for range(20000) as n {{
	violations {list} [{{"address": "terraform_data.thing[" + string(n) + "]", "message": "is too large"}}]
	text {text} string(n) + ": " + violations[n].address + " is too large\n"
}}
before = violations
violations {list} ["one more"]
print(text)
main = length(violations) is 20001 and length(before) is 20000 and length(text) > 700000
"#
        );
        let unit = compile("p.sentinel", &*source).unwrap();
        let limits = Limits::default().with_memory(32 << 20).with_steps(2_000_000);
        let ended = Evaluator::new().limits(limits).host(&host()).evaluate(&unit);
        assert!(ended.outcome.passed(), "{source}: {:?}", ended.outcome);
        // A second reference forces a copy for each append, which the steps must reveal.
        for name in ["violations", "text"] {
            let copying = source.replacen("as n {", &format!("as n {{\nshared = {name}"), 1);
            assert_eq!(limit_of(&copying, limits), ErrorKind::Limit(Limit::Steps), "{name}");
        }
    }
}

#[test]
fn output_buffers_count_toward_memory() {
    // The steps suffice to fill the memory, but not to finish the output.
    let limits = Limits::default().with_memory(1 << 20).with_steps(1_000_000);
    let many = ["s"; 5_000].join(", ");
    for call in [format!("json.marshal([{many}])"), format!("print({many})")] {
        let source = format!("import \"json\"\ns = \"{}\"\nx = {call}\nmain = true", "x".repeat(100_000));
        assert_eq!(limit_of(&source, limits), ErrorKind::Limit(Limit::Memory), "{call:.12}");
    }
}

#[test]
fn extreme_decimal_exponent_is_rejected() {
    let source = "import \"decimal\"\nmain = decimal.new(\"1e-9223372036854775808\").gt(0)";
    let policy = compile("p.sentinel", source).unwrap();
    assert!(!Evaluator::new().host(&host()).evaluate(&policy).outcome.passed());
}
