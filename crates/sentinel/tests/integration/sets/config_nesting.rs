//! Size and nesting limits of configuration files.

use sentinel::Data;
use sentinel::set::Config;

use super::config::hcl;

#[test]
fn rejects_excessive_nesting() {
    for nest in ["[", "(", "{ a = ", "\"${"] {
        let text = format!("param \"p\" {{\n  value = {}", nest.repeat(100_000));
        assert!(Config::parse("s.hcl", &text).unwrap_err().message().contains("nested more than"), "{nest}");
    }
    let blocks = "a {\n".repeat(100_000);
    assert!(Config::parse("s.hcl", &blocks).is_err());
    let heredoc = format!("param \"p\" {{\n  value = <<E\n${{{}\nE\n}}", "[".repeat(100_000));
    assert!(Config::parse("s.hcl", &heredoc).is_err());
    assert!(Config::parse("s.json", &"[".repeat(100_000)).is_err());
    let signs = format!("param \"p\" {{\n  value = {}1\n}}", "!".repeat(100_000));
    assert!(Config::parse("s.hcl", &signs).is_err());
    let conditions = format!("param \"p\" {{\n  value = {}1\n}}", "true ? 1 : ".repeat(95_000));
    assert!(Config::parse("s.hcl", &conditions).is_err());
}

/// A backtracking parser would take exponential time on these inputs.
#[test]
fn rejects_deeply_nested_operators() {
    for operator in ["/", "-", " - ", "==", " && ", "+", "*", " - /* x */ "] {
        for (opening, closing) in [("(", ")"), ("[", "]"), ("{a=", "}")] {
            let opened = format!("1{operator}2{operator}{opening}").repeat(1_000);
            let error =
                Config::parse("s.hcl", &format!("p = {opened}a{}", closing.repeat(1_000))).unwrap_err();
            assert_eq!(error.message(), "an operator cannot be used here: the value must be a constant");
            assert_eq!(error.location().unwrap().position.column, 5);
            let error = Config::parse("s.hcl", &format!("p = {opened}a!*")).unwrap_err();
            assert!(error.message().contains("is not closed"), "{opened}: {}", error.message());
        }
    }
}

#[test]
fn nesting_ignores_strings_and_comments() {
    let text =
        format!("# {0}\nparam \"p\" {{\n  value = \"{0} \\\" {0}\" // {0}\n}}\n/* {0} */", "[".repeat(200));
    assert_eq!(hcl(&text).params.len(), 1);
    let text = "param \"p\" {\n  value = <<-EOT\n  [[[ \" $${x}\n  EOT\n}";
    assert_eq!(hcl(text).params.len(), 1);
}

/// Published sets contain duplicate keys, which the Sentinel CLI accepts.
#[test]
fn last_duplicate_param_wins() {
    let config = hcl(
        "policy \"a\" {\n  params = {\n    x = 1\n    y = 2\n    x = 3\n    \"y\" = 4\n    x = 5\n  }\n}",
    );
    let mut params = config.policies[0].params.clone();
    params.sort_by(|a, b| a.0.cmp(&b.0));
    assert_eq!(params, [("x".to_owned(), Data::Int(5)), ("y".to_owned(), Data::Int(4))]);
    // Duplicate block attributes are still an error.
    assert!(Config::parse("s.hcl", "policy \"a\" {\n source = \"x\"\n source = \"y\"\n}").is_err());
}

fn value_of(text: &str) -> Data {
    Config::parse("s.hcl", &format!("param \"p\" {{\n  value = {text}\n}}")).unwrap().params[0].1.clone()
}

#[test]
fn last_duplicate_object_key_wins() {
    for (text, expected) in [
        ("{ a = 1, a = 2 }", vec![("a", 2)]),
        ("{\n a = 1 # one\n b = 3\n a = 2 // two\n}", vec![("a", 2), ("b", 3)]),
        ("{ \"a b\" = 1, \"a b\" = 2, \"a b\" = 3 }", vec![("a b", 3)]),
        ("{ \"a\": 1, \"b\": 2, \"a\": 3 }", vec![("a", 3), ("b", 2)]),
        ("{\n /* one */ a = 1\n /* two */ a = 2\n}", vec![("a", 2)]),
        ("{ repeated_key_a = 1, b = 2, b = 3 }", vec![("b", 3), ("repeated_key_a", 1)]),
        ("{ repeated_key_0_a = 1 }", vec![("repeated_key_0_a", 1)]),
    ] {
        let expected = Data::map(expected.into_iter().map(|(key, value)| (key, Data::Int(value))));
        assert_eq!(value_of(text), expected, "{text}");
    }
    let nested =
        "[{ a = { b = 1, b = 2 }, c = { b = 3 } }, { a = \"a = 1, a = 2\", d = <<E\n a = 1\n a = 2\nE\n }]";
    assert_eq!(
        format!("{:?}", value_of(nested)),
        r#"[{"a": {"b": 2}, "c": {"b": 3}}, {"a": "a = 1, a = 2", "d": " a = 1\n a = 2\n"}]"#
    );
    assert!(Config::parse("s.hcl", "param \"p\" {\n value = 1\n value = 2\n}").is_err());
}

#[test]
fn rejects_inexact_numbers() {
    for (text, expected) in [
        ("9223372036854775807", Data::Int(i64::MAX)),
        ("-9223372036854775808", Data::Int(i64::MIN)),
        ("9223372036854775808", Data::Float(9_223_372_036_854_775_808.0)),
        ("1.50", Data::Float(1.5)),
        ("0.1", Data::Float(0.1)),
        ("1e3", Data::Int(1000)),
    ] {
        assert_eq!(value_of(text), expected, "{text}");
    }
    for text in
        ["9223372036854775809", "18446744073709551615", "12345678901234567890123", "0.12345678901234567891"]
    {
        let error = Config::parse("s.hcl", &format!("param \"p\" {{\n  value = [{text}]\n}}")).unwrap_err();
        assert_eq!(error.to_string(), "s.hcl:2:12: this number has too many digits", "{text}");
    }
}

#[test]
fn error_location_after_duplicate_keys() {
    let text = "param \"p\" {\n  value = { a = 1, a = 2, a = 3, b = c }\n}";
    let place = Config::parse("s.hcl", text).unwrap_err().location().unwrap().clone();
    assert_eq!((place.position.line, place.position.column), (2, 38));
}

#[test]
fn parses_thousands_of_duplicate_keys() {
    let keys: String = (0..1_900).map(|at| format!("k{} = {at}\n", at % 100)).collect();
    assert_eq!(value_of(&format!("{{\n{keys}}}")).entries().len(), 100);
}

#[test]
fn enforces_config_size_limits() {
    let message = |text: &str| Config::parse("s.hcl", text).unwrap_err().message().to_owned();
    let keys: String = (0..20_000).map(|at| format!("k{at} = 1\n")).collect();
    assert!(message(&format!("param \"p\" {{\n value = {{\n{keys}}}\n}}")).contains("at most 2000 members"));
    assert!(message(&format!("sentinel {{\n{keys}}}")).contains("at most 2000 members"));
    assert!(message(&"# nothing\n".repeat(200_000)).contains("more than 1048576 bytes"));
    let blocks: String = (0..11_000).map(|at| format!("policy \"{at}\" {{}}\n")).collect();
    assert!(message(&blocks).contains("more than 10000 blocks"));
}
