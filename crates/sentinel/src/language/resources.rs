//! Tests that every builtin, operator and import function respects the limits on large inputs. Each group runs in its
//! own process, so that its peak memory can be measured.

#![allow(clippy::unwrap_used, reason = "this is a test")]

use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::language::builtins::Builtin;
use crate::language::eval::imports::Std;
use crate::value::Receiver;
use crate::{Data, ErrorKind, Evaluator, FixedHost, Limit, Limits, Outcome, compile};

/// The size of a large argument. The memory limit fits a few of them.
const LARGE: usize = 128 << 10;

/// The environment variable that selects a subprocess's group.
const GROUP: &str = "SENTINEL_GROUP";

/// The allowed growth in peak memory. Covers allocator and test overhead, and a few copies of the largest argument,
/// which is unmetered host data.
const MAX_RSS_GROWTH: usize = 2 << 20;

/// The time limit per call. Metered calls finish well within it; unmetered work far exceeds it.
const TIME: Duration = Duration::from_secs(10);

/// The functions that accept three arguments.
const TERNARY_FUNCTIONS: [&str; 6] =
    ["range", "print", "strings.replace", "collection.reduce", "maps.get", "maps.set"];

/// Builds worst-case arguments of various shapes.
fn arguments() -> Vec<(&'static str, Data)> {
    let text = |piece: &str| Data::from(piece.repeat(LARGE / piece.len()));
    let numbers = || Data::list((0..7_500).map(Data::Int));
    let mut nested = numbers();
    for _ in 0..100 {
        nested = Data::list([nested]);
    }
    vec![
        ("a", text("a")),
        ("b", text("b")),
        ("late", Data::from("a".repeat(LARGE / 2) + "b")),
        ("dots", text(".")),
        ("numbers", text("1.")),
        ("digits", text("1")),
        ("quotes", text("\u{1}\"")),
        ("list", numbers()),
        ("texts", Data::list((0..125).map(|_| Data::from("long text ".repeat(100))))),
        ("entries", Data::map((0..4_000).map(|at| (format!("key {at}"), Data::Int(at))))),
        ("nested", nested),
        ("brackets", Data::from(format!("[{}0]", "[],".repeat(LARGE / 3)))),
    ]
}

/// Lists all builtins, import functions, methods and operators.
fn members() -> Vec<String> {
    let mut members: Vec<String> = Builtin::ALL.map(|builtin| builtin.name().to_owned()).to_vec();
    for std in Std::ALL {
        let functions = std.functions.iter().flat_map(|(names, _)| *names);
        members.extend(functions.map(|function| format!("{}.{function}", alias(std.name))));
    }
    let receivers = [
        ("time.now", Receiver::Timespace),
        ("decimal.new(7)", Receiver::Decimal),
        ("version.new(\"1.2.3\")", Receiver::Version),
        ("http.client", Receiver::HttpClient),
        ("http.request(\"https://example.com\")", Receiver::HttpRequest),
    ];
    for (receiver, methods) in receivers {
        members.extend(
            methods
                .kind()
                .1
                .iter()
                .flat_map(|(names, _)| *names)
                .map(|method| format!("{receiver}.{method}")),
        );
    }
    for operator in
        ["+", "-", "*", "/", "%", "is", "is not", "<", "contains", "in", "matches", "else", "[", "[1:"]
    {
        members.push(operator.to_owned());
    }
    members
}

/// Returns the member's import or receiver, or an empty string for builtins and operators.
fn group_of(member: &str) -> &str {
    member.rsplit_once('.').map_or("", |(group, _)| group)
}

fn alias(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Generates expressions that apply `member` to combinations of up to three arguments.
fn expressions(member: &str, names: &[&str]) -> Vec<String> {
    let pairs = || names.iter().flat_map(|a| names.iter().map(move |b| (*a, *b)));
    match member {
        "[" => pairs().map(|(a, b)| format!("{a}[{b}]")).collect(),
        "[1:" => names.iter().map(|a| format!("{a}[1:]")).collect(),
        operator if !operator.contains('.') && Builtin::lookup(operator).is_none() => {
            pairs().map(|(a, b)| format!("{a} {operator} {b}")).collect()
        }
        function => {
            let mut calls = vec![format!("{function}()")];
            for a in names {
                calls.push(format!("{function}({a})"));
                for b in [a, "late", "list", "\"a\"", "\"\"", "\",\"", "[\"a.*\"]", "f", "g", "2"] {
                    calls.push(format!("{function}({a}, {b})"));
                    if function.starts_with("maps.") {
                        calls.push(format!("{function}({{\"a\": {a}}}, {b})"));
                    } else if !function.contains("(") {
                        calls.push(format!("{function}({b}, {a})"));
                    }
                    if TERNARY_FUNCTIONS.contains(&function) {
                        calls.push(format!("{function}({a}, {b}, {a})"));
                    }
                }
            }
            calls
        }
    }
}

fn policy(expression: &str, names: &[&str]) -> String {
    let used = Std::ALL
        .iter()
        .map(|std| std.name)
        .filter(|path| expression.starts_with(&format!("{}.", alias(path))));
    let imports: String = used.map(|path| format!("import \"{path}\" as {}\n", alias(path))).collect();
    let params: String = names.iter().map(|name| format!("param {name}\n")).collect();
    let functions = "f = func(x) { return x }\ng = func(x, y) { return x }\n";
    let is_statement = ["append", "delete", "print", "error"].iter().any(|name| expression.starts_with(name));
    let statement = if is_statement { expression.to_owned() } else { format!("x = {expression}") };
    format!("{imports}{params}{functions}for range(3) as _ {{ {statement} }}\nmain = true")
}

/// Reads a size from `/proc/self/status`, in bytes.
fn status(name: &str) -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with(name)).unwrap();
    line.split_whitespace().nth(1).unwrap().parse::<usize>().unwrap() * 1024
}

/// Runs a closure and measures the growth in peak RSS.
fn grown<T>(run: impl FnOnce() -> T) -> (T, usize) {
    // Reset the peak to the current RSS.
    std::fs::write("/proc/self/clear_refs", "5").unwrap();
    let before = status("VmRSS:");
    let result = run();
    (result, status("VmHWM:").saturating_sub(before))
}

/// The subprocess entry point for one group.
#[test]
#[ignore = "is run by the test below, for one group at a time"]
fn group_respects_limits() {
    let group = std::env::var(GROUP).unwrap();
    let arguments = arguments();
    let names: Vec<&str> = arguments.iter().map(|(name, _)| *name).collect();
    let params = arguments.iter().map(|(name, data)| ((*name).to_owned(), data.clone()));
    let limits = Limits { steps: 12_500, memory: 4 * LARGE as u64, time: TIME, ..Limits::default() };
    let host = FixedHost { now: 1_700_000_000 };
    let evaluator = Evaluator::new().params(params).limits(limits).host(&host);
    let members = members().into_iter().filter(|member| group_of(member) == group);
    for expression in members.flat_map(|member| expressions(&member, &names)) {
        let unit = compile("p.sentinel", policy(&expression, &names)).unwrap();
        let start = Instant::now();
        let (result, grown) = grown(|| evaluator.evaluate(&unit));
        assert!(grown < MAX_RSS_GROWTH, "{expression} took {} MiB", grown >> 20);
        assert!(start.elapsed() < TIME, "{expression} took {:?}", start.elapsed());
        if let Outcome::Errored(error) = result.outcome {
            assert!(error.kind() != ErrorKind::Limit(Limit::Time), "{expression} is not counted");
            assert!(error.message().len() < 20 << 10, "{expression} repeats what it was given");
        }
    }
}

#[test]
fn large_arguments_respect_limits() {
    let program = std::env::current_exe().unwrap();
    let groups: BTreeSet<String> = members().iter().map(|member| group_of(member).to_owned()).collect();
    let check = |group: &String| {
        let output = Command::new(&program)
            .args(["language::resources::group_respects_limits", "--exact", "--ignored", "--nocapture"])
            .env(GROUP, group)
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{group}: {} {said}", output.status);
    };
    std::thread::scope(|scope| {
        scope.spawn(|| groups.iter().step_by(2).for_each(check));
        groups.iter().skip(1).step_by(2).for_each(check);
    });
}
