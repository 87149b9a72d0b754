//! The functions by name.

use self::Body::{General, Query, Search, Test, Text};
use super::call::{Call, Failure, Outcome, texts};
use super::pattern::Patterns;
use super::{convert, encoding, format, json, lists, maps, numbers, queries, search, sets, strings, yaml};
use crate::node::{Node, Value};

/// A function.
pub struct Function {
    /// Its name.
    pub name: &'static str,
    /// Its implementation.
    pub body: Body,
    /// Describes the parameters in error messages.
    pub takes: &'static str,
    /// The arguments of a valid call.
    pub example: &'static str,
}

/// The signature of an implementation.
pub enum Body {
    /// Takes any arguments.
    General(fn(&mut Call, Vec<Node>) -> Outcome),
    /// Borrows its first argument, which may be large and shared by many workspaces.
    Query(fn(&mut Call, &Node, Vec<Node>) -> Outcome),
    /// Uses a regular expression.
    Search(fn(&mut Call, &mut Patterns, Vec<Node>) -> Outcome),
    /// Compares two strings.
    Test(fn(&str, &str) -> bool),
    /// Maps a string to another that is at most a few times as long.
    Text(fn(&str) -> String),
}

impl Function {
    /// Calls the function.
    pub fn apply(&self, call: &mut Call, patterns: &mut Patterns, mut arguments: Vec<Node>) -> Outcome {
        match self.body {
            General(body) => body(call, arguments),
            Query(_) if arguments.is_empty() => Err(Failure::Misuse),
            Query(body) => body(call, &arguments.remove(0), arguments),
            Search(body) => body(call, patterns, arguments),
            Test(body) => texts(arguments).map(|[text, part]| call.plain(Value::Bool(body(&text, &part)))),
            Text(body) => texts(arguments).and_then(|[text]| call.string(body(&text))),
        }
    }
}

const fn function(name: &'static str, body: Body, takes: &'static str, example: &'static str) -> Function {
    Function { name, body, takes, example }
}

/// All functions, sorted by name.
pub const FUNCTIONS: &[Function] = &[
    function("abs", General(numbers::abs), "one number", "-1.5"),
    function("alltrue", General(lists::alltrue), "one list of booleans", "[true, false]"),
    function("anytrue", General(lists::anytrue), "one list of booleans", "[true, false]"),
    function("base64decode", General(encoding::base64decode), "one string of base64", r#""YQ==""#),
    function("base64encode", Text(encoding::base64encode), "one string", r#""text""#),
    function("basename", Text(strings::basename), "one path", r#""a/b""#),
    function("ceil", General(numbers::ceil), "one number", "-1.5"),
    function("chomp", Text(strings::chomp), "one string", r#""text""#),
    function("chunklist", General(lists::chunklist), "a list and a size", "[1, 2], 1"),
    function("coalesce", General(lists::coalesce), "values of one type", r#"null, "a""#),
    function("coalescelist", General(lists::coalescelist), "one or more lists", r#"["a"], ["b"]"#),
    function("compact", General(lists::compact), "one list of strings", r#"["b", "a"]"#),
    function("concat", General(lists::concat), "one or more lists", r#"["a"], ["b"]"#),
    function("contains", Query(queries::contains), "a list and a value", r#"["a"], "a""#),
    function("dirname", Text(strings::dirname), "one path", r#""a/b""#),
    function("distinct", General(sets::distinct), "one list", r#"["a", "b"]"#),
    function("element", Query(queries::element), "a list and an index", r#"["a"], 0"#),
    function("endswith", Test(|text, part| text.ends_with(part)), "two strings", r#""ab", "b""#),
    function("flatten", General(lists::flatten), "one list", r#"[["a"], ["b"]]"#),
    function("floor", General(numbers::floor), "one number", "-1.5"),
    function("format", General(format::format), "a format and a value for each verb", r#""%s-%d", "a", 1"#),
    function("formatlist", General(format::formatlist), "a format and lists or values", r#""a-%d", [1, 2]"#),
    function("indent", General(strings::indent), "a number of spaces and a string", r#"2, "text""#),
    function("index", Query(queries::index), "a list and a value", r#"["a"], "a""#),
    function("join", General(strings::join), "a separator and a list of strings", r#""-", ["a", "b"]"#),
    function("jsondecode", General(json::jsondecode), "one string of valid JSON", r#"file("a.json")"#),
    function("jsonencode", General(json::jsonencode), "one value", "{ a = 1 }"),
    function("keys", General(maps::keys), "one map", "{ a = 1 }"),
    function("length", Query(queries::length), "one string, list, set or map", r#"["a"]"#),
    function("lookup", Query(maps::lookup), "a map, a key and a default", "local.sizes, each.key, 1"),
    function("lower", Text(strings::lower), "one string", r#""text""#),
    function("max", General(numbers::max), "one or more numbers", "1, 2"),
    function("merge", General(maps::merge), "maps", "{ a = 1 }, { b = 2 }"),
    function("min", General(numbers::min), "one or more numbers", "1, 2"),
    function("nonsensitive", General(convert::nonsensitive), "one value", r#"file("a.yaml")"#),
    function("one", General(lists::one), "a list of at most one element", r#"["a"]"#),
    function("parseint", General(numbers::parseint), "a string and a base", r#""ff", 16"#),
    function("range", General(numbers::range), "an end, or a start, an end and a step", "1, 4, 1"),
    function("regex", Search(search::regex), "a regular expression and a string", r#""[a-z]+", "a1""#),
    function("regexall", Search(search::regexall), "a regular expression and a string", r#""[a-z]+", "a1""#),
    function(
        "replace",
        Search(search::replace),
        "a string, a part and its replacement",
        r#""a_b", "_", "-""#,
    ),
    function("reverse", General(lists::reverse), "one list", "[1, 2]"),
    function("setintersection", General(sets::setintersection), "lists or sets", r#"["a"], ["b"]"#),
    function("setproduct", General(sets::setproduct), "two or more lists or sets", r#"["a"], ["b"]"#),
    function("setsubtract", General(sets::setsubtract), "two lists or sets", r#"["a"], ["b"]"#),
    function("setunion", General(sets::setunion), "lists or sets", r#"["a"], ["b"]"#),
    function("sha256", Text(encoding::sha256), "one string", r#""text""#),
    function("signum", General(numbers::signum), "one whole number", "-2"),
    function("slice", General(lists::slice), "a list, a start and an end", "[1, 2], 0, 1"),
    function("sort", General(lists::sort), "one list of strings", r#"["b", "a"]"#),
    function("split", General(strings::split), "a separator and a string", r#""-", "a-b""#),
    function("startswith", Test(|text, part| text.starts_with(part)), "two strings", r#""ab", "a""#),
    function("strcontains", Test(|text, part| text.contains(part)), "two strings", r#""ab", "b""#),
    function("strrev", Text(strings::strrev), "one string", r#""text""#),
    function("substr", General(strings::substr), "a string, an offset and a length", r#""abc", 0, 2"#),
    function("sum", General(numbers::sum), "one list of numbers", "[1, 2]"),
    function("title", Text(strings::title), "one string", r#""text""#),
    function("tobool", General(convert::tobool), "true or false, or a string of either", r#""true""#),
    function("tolist", General(convert::tolist), "one list or set", r#"["a", "b"]"#),
    function("tomap", General(convert::tomap), "one map", "{ a = 1 }"),
    function("tonumber", General(convert::tonumber), "one number or string of digits", r#""1""#),
    function("toset", General(sets::toset), "one list", r#"["a", "b"]"#),
    function("tostring", General(convert::tostring), "one string, number or boolean", "1"),
    function("transpose", General(maps::transpose), "one map of lists of strings", r#"{ a = ["b"] }"#),
    function("trim", General(strings::trim), "two strings", r#""/a/", "/""#),
    function("trimprefix", General(strings::trimprefix), "two strings", r#""/a/", "/""#),
    function("trimspace", Text(|text| text.trim().to_owned()), "one string", r#"" a ""#),
    function("trimsuffix", General(strings::trimsuffix), "two strings", r#""/a/", "/""#),
    function("upper", Text(strings::upper), "one string", r#""text""#),
    function("urlencode", Text(encoding::urlencode), "one string", r#""text""#),
    function("values", General(maps::values), "one map", "{ a = 1 }"),
    function("yamldecode", General(yaml::yamldecode), "one string of valid YAML", r#"file("a.yaml")"#),
    function("zipmap", General(maps::zipmap), "a list of keys and a list of values", r#"["a"], [1]"#),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_function_is_documented_and_compared() {
        let manual = include_str!("../../../docs/reference/functions.md");
        let cases = include_str!("../../config/tests/integration/language/functions.txt");
        for Function { name, .. } in FUNCTIONS {
            assert!(manual.contains(&format!("`{name}`")), "{name}");
            assert!(cases.contains(&format!("\n{name}(")), "{name}");
        }
    }
}
