use checks::Level;
use serde_json::{Value, json};

use super::*;
use crate::paths::Located;

const FILES: [&str; 5] =
    ["main.tf", "live/prod/main.tf", "live/prod/a b.tf", "modules/db/main.tf", "live/prod/.terraform/m/x.tf"];

fn checkout() -> Checkout<'static> {
    let roots = vec!["/data/work/ws/main".to_owned()];
    Checkout {
        roots,
        directory: "live/prod".to_owned(),
        is_unit: false,
        is_file: &|path| FILES.contains(&path),
    }
}

fn sarif(rules: Value, results: Value) -> Result<Report, Unreadable> {
    let run = json!({ "tool": { "driver": { "name": "scan", "rules": rules } }, "results": results });
    read(json!({ "version": "2.1.0", "runs": [run] }).to_string().as_bytes(), &checkout()).map(Report::tidied)
}

#[test]
fn paths_become_relative_to_the_repository() {
    for (uri, base, path) in [
        ("main.tf", None, "live/prod/main.tf"),
        ("./a%20b.tf", None, "live/prod/a b.tf"),
        ("../../modules/db/main.tf", None, "modules/db/main.tf"),
        ("/data/work/ws/main/main.tf", None, "main.tf"),
        ("file:///data/work/ws/main/live/prod/../../modules/db/main.tf", None, "modules/db/main.tf"),
        ("data/work/ws/main/main.tf", None, "main.tf"),
        ("main.tf", Some("file:///data/work/ws/main/modules/db/"), "modules/db/main.tf"),
        ("/main.tf", None, "live/prod/main.tf"),
        ("/../../modules/db/main.tf", None, "modules/db/main.tf"),
        ("modules/db/main.tf", None, "modules/db/main.tf"),
        ("live/prod/main.tf", None, "live/prod/main.tf"),
    ] {
        assert_eq!(checkout().locate(uri, base), Located::Inside(path.to_owned()), "{uri}");
    }
}

#[test]
fn other_paths_have_no_place() {
    for uri in
        ["../../../main.tf", "/usr/share/main.tf", "https://example.com/main.tf", ".terraform/m/x.tf", ""]
    {
        assert_eq!(checkout().locate(uri, None), Located::Elsewhere(uri.to_owned()));
    }
    // The `main.tf` of a unit's source is not the one at the root.
    let unit = Checkout { directory: "live/stage".to_owned(), is_unit: true, ..checkout() };
    assert_eq!(unit.locate("main.tf", None), Located::Elsewhere("main.tf".to_owned()));
}

#[test]
fn levels_follow_results_then_rules_and_suppressions_count() {
    let rules = json!([{ "id": "strict", "defaultConfiguration": { "level": "error" } }]);
    let results = json!([
        { "message": { "text": "default" } },
        { "message": { "text": "by id" }, "ruleId": "strict" },
        { "message": { "text": "by index" }, "ruleIndex": 0 },
        { "message": { "text": "lowered" }, "ruleId": "strict", "level": "note" },
        { "message": { "text": "for review" }, "ruleId": "strict", "kind": "review" },
        { "message": { "text": "passed" }, "ruleId": "strict", "kind": "pass" },
        { "message": { "text": "suppressed" }, "suppressions": [{ "kind": "inSource" }] },
        { "message": { "text": "rejected" }, "suppressions": [{ "kind": "external", "status": "rejected" }] },
    ]);
    let findings = sarif(rules, results).unwrap().findings;
    assert_eq!(
        Vec::from_iter(findings.iter().map(|one| (one.level, one.message.as_str()))),
        [
            (Level::Error, "by id"),
            (Level::Error, "by index"),
            (Level::Warning, "default"),
            (Level::Warning, "rejected"),
            (Level::Note, "for review"),
            (Level::Note, "lowered"),
        ]
    );
}

#[test]
fn finding_has_its_rule_its_place_and_one_line() {
    let rules = json!([{
        "id": "open", "helpUri": "https://example.com/open", "shortDescription": { "text": "Open port" },
        "messageStrings": { "port": { "text": "Port {0} is open" } },
    }]);
    let at = |uri| json!([{ "physicalLocation": { "artifactLocation": { "uri": uri }, "region": { "startLine": 41 } } }]);
    let results = json!([
        { "ruleId": "open", "message": { "text": "File: x\nPort: 22" }, "locations": at("gone.tf") },
        { "ruleId": "open", "message": { "id": "port", "arguments": ["5432"] }, "locations": at("main.tf") },
    ]);
    let [elsewhere, inside] = &sarif(rules, results).unwrap().findings[..] else { panic!() };
    assert_eq!((&*elsewhere.message, &*elsewhere.text), ("gone.tf:41: Open port", "File: x\nPort: 22"));
    assert_eq!((&*inside.rule, &*inside.message), ("open", "Port 5432 is open"));
    assert_eq!(inside.place.as_ref().unwrap().to_string(), "live/prod/main.tf:41");
    assert_eq!(inside.url.as_deref(), Some("https://example.com/open"));
}

#[test]
fn many_results_keep_the_worst() {
    let note = |number: usize| json!({ "level": "note", "message": { "text": number.to_string() } });
    let error = json!({ "level": "error", "message": { "text": "last" } });
    let report = sarif(json!([]), (0..500).map(note).chain([error]).collect()).unwrap();
    assert_eq!((report.findings.len(), report.more, &*report.findings[0].message), (100, 401, "last"));
    assert_eq!(sarif(json!([]), (0..30_000).map(note).collect()), Err(Unreadable::TooManyResults));
}

#[test]
fn byte_order_mark_and_crlf_change_nothing() {
    let sarif = "{\"version\": \"2.1.0\",\n\"runs\": []}\n";
    for clean in ["+$720 a month\n\n  db\n", sarif] {
        let windows = format!("\u{feff}{}", clean.replace('\n', "\r\n"));
        let [clean, windows] =
            [clean, &windows].map(|text| read(text.as_bytes(), &checkout()).unwrap().tidied());
        assert_eq!(clean, windows);
    }
}

#[test]
fn malformed_reports_are_refused_without_quoting_them() {
    let nested =
        format!("{}{{\"id\":\"n\"}}{}", "{\"id\":\"n\",\"children\":[".repeat(500), "]}".repeat(500));
    let deep = format!(r#"{{"version":"2.1.0","runs":[{{"graphs":[{{"nodes":[{nested}]}}]}}]}}"#);
    for text in [r#"{"version":"2.1.0","runs":"hunter2"}"#, r#"{"version":"2.1.0","runs":[{"#, "{}", &deep] {
        let error = read(text.as_bytes(), &checkout()).unwrap_err().to_string();
        assert!(error.starts_with("it is not valid SARIF") && !error.contains("hunter2"), "{error}");
    }
    assert_eq!(read(b"\xff\xfeo\0k\0", &checkout()), Err(Unreadable::NotText));
}
