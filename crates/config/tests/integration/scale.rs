//! Large and pathological configurations.

use std::path::Path;

use crate::common::{FakeHost, many};
use config::{Code, Config, Severity};

/// A quadratic algorithm would take minutes here. To measure, run `cargo run --release -p config --example load`.
#[test]
fn loads_and_validates_10000_workspaces() {
    let text = many::large_config(10_000);
    let loaded = Config::parse(&text, Path::new("/etc/signalbox/f"), &FakeHost::new()).unwrap();
    assert!(loaded.warnings.is_empty(), "{}", loaded.warnings);
    assert_eq!(loaded.config.workspaces.len(), 10_000);
    let last = &loaded.config.workspaces["network-9999"];
    assert_eq!((&last.variables["size"], last.working_directory.as_str()), (&9999.into(), "network/9999"));

    let wrong = text.replace("access              = { platform", "access              = { platfrom");
    let found = Config::parse(&wrong, Path::new("/etc/signalbox/f"), &FakeHost::new()).unwrap_err();
    assert_eq!(found.count(Severity::Error), 10_000);
    let (more, told) = found.iter().as_slice().split_last().unwrap();
    assert_eq!(told.len(), 1_000);
    assert!(told.iter().all(|finding| finding.code == Code::UnknownReference));
    assert_eq!(
        more.to_string(),
        "/etc/signalbox/f: error[too-many]: left out: 9000 more errors; fix the other errors first"
    );
    let shown = found.render(false);
    assert_eq!(shown.matches("did you mean `platform`?").count(), 1_000);
    assert!(shown.contains(":14003:27\n"), "{}", &shown[shown.len() - 1_000..]);
}

#[test]
fn warning_limit_does_not_hide_errors() {
    let twice = "\"owner\", ".repeat(5_000);
    let text = format!(
        "organization = \"a\"\nuser \"owner\" {{ token_sha256 = \"{}\" }}\nteam \"owners\" {{ members = [{twice}] }}\n\
         workspace \"w\" {{\n  source \"git\" {{\n  }}\n}}\n",
        "1".repeat(64)
    );
    let found = Config::parse(&text, Path::new("/etc/signalbox/f"), &FakeHost::new()).unwrap_err();
    assert_eq!((found.count(Severity::Error), found.count(Severity::Warning)), (1, 4_999));
    assert!(found.iter().any(|finding| finding.code == Code::Missing));
    assert_eq!(found.iter().last().unwrap().severity, Severity::Warning);
}

/// Rescanning the line, all names or the whole text for each error would take minutes here.
#[test]
fn pathological_input_fails_with_bounded_output() {
    const BYTES: usize = 1 << 18;
    let repeated = |piece: &str| piece.repeat(BYTES / piece.len());
    let value = |value: String| {
        format!(
            "organization = \"a\"\nworkspace \"w\" {{\n  source \"directory\" {{ path = \"x\" }}\n  variables = {{ v = {value} \
             }}\n}}\n"
        )
    };
    let grown = |step: &str, times: usize| {
        format!("{}[1]{}", "[for x in ".repeat(times), format!(" : {step}]").repeat(times))
    };
    let numbered = |count: usize, block: fn(usize) -> String| -> String { (0..count).map(block).collect() };
    let users = |number| format!("user \"user{number}\" {{ token_sha256 = \"{number:064x}\" }}\n");
    for (text, code) in [
        (value(repeated("[")), Code::Syntax),
        (value(repeated("{ a = ")), Code::Syntax),
        (value(repeated("\"${")), Code::Syntax),
        (repeated("a {\n"), Code::Syntax),
        (repeated("/*"), Code::Syntax),
        (repeated("\0"), Code::Syntax),
        (value(format!("\"{}", repeated("x"))), Code::Syntax),
        (value(repeated("1")), Code::NumberPrecision),
        (value(format!("0.{}", repeated("1"))), Code::NumberPrecision),
        (value(format!("1{}", repeated("+1"))), Code::InvalidExpression),
        (value(format!("{}1", repeated("1 - 2 - (")) + &repeated(")")), Code::Syntax),
        (value(format!("{}1", repeated("true ? 1 : "))), Code::Syntax),
        (value(format!("{}true", repeated("!"))), Code::Syntax),
        (value(format!("1{}", repeated("[*]"))), Code::Syntax),
        (value(format!("\"{}\"", repeated("%{ if true }"))), Code::Syntax),
        (value(format!("{}1{}", "[for x in [0, 1] : ".repeat(60), "]".repeat(60))), Code::InvalidExpression),
        (value(grown("[x, x]", 60)), Code::InvalidExpression),
        (value(grown("\"${x}${x}\"", 60)), Code::InvalidExpression),
        (value(grown("[[[[[x]]]]]", 60)), Code::InvalidExpression),
        (value(format!("a{}", repeated(".a"))), Code::UndefinedVariable),
        (value(format!("\"{}\"", repeated("${a}"))), Code::TooMany),
        (value(format!("<<-E\n{}E\n", repeated("  ${a}\n"))), Code::TooMany),
        (value(format!("[{}]", repeated("a,"))), Code::TooMany),
        (value(format!("[{}]", repeated("f(1),"))), Code::TooMany),
        (value(format!("{{ {} }}", repeated("a = 1, "))), Code::TooMany),
        (repeated("a = 1\n"), Code::TooMany),
        (repeated("a {}\n"), Code::TooMany),
        (numbered(20_000, |number| format!("a{number} = 1\n")), Code::TooMany),
        (
            numbered(1_000, users)
                + &numbered(10_000, |number| {
                    format!("team \"t{number}\" {{ members = [\"usre{number}\"] }}\n")
                }),
            Code::TooMany,
        ),
        (
            format!("user \"u\" {{ token_sha256 = [{}] }}\n", repeated(&format!("\"{}\", ", "1".repeat(64)))),
            Code::TooMany,
        ),
    ] {
        let found = Config::parse(&text, Path::new("/etc/signalbox/f"), &FakeHost::new()).unwrap_err();
        assert!(found.iter().any(|finding| finding.code == code), "{text:.100}: {code:?}");
        assert!(found.len() <= 2_002);
        assert!(found.render(false).len() < 4 << 20, "{text:.100}");
    }
}

#[test]
fn oversized_file_is_rejected() {
    let text = "#\n".repeat((8 << 20) + 1);
    let found = Config::parse(&text, Path::new("/etc/signalbox/f"), &FakeHost::new()).unwrap_err();
    let said = found.to_string();
    assert!(said.contains("the text has more than 16777216 bytes"), "{said}");
}

#[test]
fn detects_duplicate_keys_across_large_maps() {
    let variables = |kind: &str| -> String {
        (0..50_000).map(|number| format!("    {kind}{number} = \"1\"\n")).collect()
    };
    let text = format!(
        "organization = \"a\"\nworkspace \"w\" {{\n  source \"directory\" {{ path = \"x\" }}\n  variables = {{\n{}  }}\n  \
         sensitive_variables = {{\n{}    a7 = 1\n  }}\n  environment = {{\n{}    TF_VAR_a8 = \"1\"\n  }}\n}}\n",
        variables("a"),
        variables("b"),
        variables("TF_VAR_c"),
    );
    let found = Config::parse(&text, Path::new("/etc/signalbox/f"), &FakeHost::new()).unwrap_err();
    let said = found.to_string();
    assert!(
        said.contains("the variable `a7` is set twice") && said.contains("the variable `a8` is set twice"),
        "{said}"
    );
    assert_eq!(found.iter().filter(|finding| finding.code == Code::Duplicate).count(), 2);
}

/// `toset` of `outer` times 1,000 strings.
fn keys(outer: usize) -> String {
    let list = |count: usize| format!("{:?}", (0..count).collect::<Vec<_>>());
    format!(
        "toset(flatten([for a in {} : [for b in local.inner : \"${{a}}-${{b}}\"]]))\ninner = {}",
        list(outer),
        list(1_000)
    )
}

fn parse(text: &str) -> Result<config::Loaded, config::Diagnostics> {
    Config::parse(&format!("organization = \"a\"\n{text}\n"), Path::new("/etc/signalbox/f"), &FakeHost::new())
}

/// Copying or scanning the map for each workspace would exceed the size limit, and following each trigger would take hours.
#[test]
fn shared_maps_and_trigger_chains_scale() {
    let previous: String =
        (1..=10_000).map(|number| format!("\"{number}\" = \"w-{}\"\n", number - 1)).collect();
    let text = format!(
        "locals {{\nprevious = {{\n{previous}}}\n}}\nworkspace \"w-0\" {{}}\nworkspace \"w\" {{\nfor_each = local.previous\n\
         run_triggers = [local.previous[each.key]]\ndescription = lookup(local.previous, each.key, null)\n}}"
    );
    let workspaces = parse(&text).unwrap().config.workspaces;
    assert_eq!(workspaces.len(), 10_001);
    assert_eq!(workspaces["w-10000"].run_triggers, ["w-9999"]);
    let found = parse(&text.replace("\"w-0\" {}", "\"w-0\" { run_triggers = [\"w-10000\"] }")).unwrap_err();
    assert!(found.to_string().contains("would trigger itself"), "{found}");
}

#[test]
fn defaults_scale_to_10000_workspaces() {
    let text = format!(
        "locals {{\nkeys = {}\n}}\nproject \"shop\" {{}}\nvariable_set \"set\" {{}}\nrun_task \"scan\" {{ url = \"https://a\" }}\n\
         workspace_defaults {{\nproject = \"shop\"\nvariable_sets = [\"set\"]\nrun_task \"scan\" {{}}\n\
         notification \"chat\" {{\ntype = \"slack\"\nurl = \"https://b\"\n}}\n}}\n\
         workspace \"w\" {{\nfor_each = local.keys\ntags = {{ key = each.key }}\n}}",
        keys(10)
    );
    let workspaces = parse(&text).unwrap().config.workspaces;
    let last = &workspaces["w-9-999"];
    assert_eq!((workspaces.len(), last.notifications.len(), last.run_tasks.len()), (10_000, 1, 1));
}

#[test]
fn workspace_limit_is_checked_before_decoding() {
    let block = |label| format!("workspace \"{label}\" {{\nfor_each = local.keys\nauto_apply = 1\n}}\n");
    let found =
        parse(&format!("locals {{\nkeys = {}\n}}\n{}{}", keys(51), block("a"), block("b"))).unwrap_err();
    assert_eq!(found.count(Severity::Error), 1);
    assert!(found.to_string().contains("at least 102000 workspaces, and the limit is 100000"), "{found}");
}

#[test]
fn unbounded_growth_exceeds_evaluation_budget() {
    let doubled = |step: &str| -> String {
        let steps = (0..60)
            .map(|number| format!("a{} = {}\n", number + 1, step.replace('@', &format!("local.a{number}"))));
        format!("locals {{\na0 = \"x\"\n{}}}", steps.collect::<String>())
    };
    let large = "x".repeat(1 << 20);
    for text in [
        doubled("[@, @]"),
        doubled("\"${@}${@}\""),
        format!("locals {{ a = setproduct({}) }}", "[1, 2], ".repeat(100)),
        format!("locals {{ a = join(\"{large}\", [{}]) }}", "1, ".repeat(1_000)),
        format!(
            "locals {{\nkeys = {}\n}}\nworkspace \"w\" {{\nfor_each = local.keys\nvariables = {{ a = \"{large}\" }}\n}}",
            keys(1)
        ),
    ] {
        let found = parse(&text).unwrap_err();
        assert_eq!(found.count(Severity::Error), 1, "{text:.100}");
        assert!(found.to_string().contains("compute more than 64 MiB"), "{found}");
    }
}

#[test]
fn long_locals_chain_does_not_overflow_stack() {
    let chain: String = (0..20_000).map(|number| format!("a{number} = local.a{}\n", number + 1)).collect();
    let text =
        format!("locals {{\n{chain}a20000 = \"end\"\n}}\nworkspace \"w\" {{ description = local.a0 }}");
    assert_eq!(parse(&text).unwrap().config.workspaces["w"].description.as_deref(), Some("end"));
}
