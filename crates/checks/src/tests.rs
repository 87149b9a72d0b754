use super::*;

fn finding(level: Level, message: &str) -> Finding {
    Finding::new(level, message.to_owned())
}

fn check(name: &str, result: Verdict, line: &str, findings: Vec<Finding>) -> Check {
    let report = Report { findings, ..Report::of_text(line.to_owned()) }.tidied();
    Check { source: Source::Hook, name: name.to_owned(), when: None, result, enforcement: None, report }
}

#[test]
fn equal_findings_appear_once_and_the_worst_come_first() {
    let unused = || finding(Level::Warning, "zone is unused");
    let run = |scan, found, cost| {
        vec![
            check("cost", Verdict::Passed, cost, vec![]),
            check("fmt", Verdict::Passed, "", vec![]),
            check("lint", Verdict::Warned, "", vec![unused()]),
            check("scan", scan, "", found),
        ]
    };
    let note = || finding(Level::Note, "old provider");
    let runs = [
        run(Verdict::Passed, vec![note()], "+$0"),
        vec![],
        run(
            Verdict::Failed,
            vec![note(), finding(Level::Note, "rare"), finding(Level::Error, "open")],
            "+$720",
        ),
        run(Verdict::Passed, vec![], "+$0"),
    ];
    let groups = group(runs.iter().map(Vec::as_slice));
    assert_eq!(Vec::from_iter(groups.iter().map(|one| &one.name)), ["scan", "lint", "cost", "fmt"]);
    let [scan, lint, cost, fmt] = &groups[..] else { panic!() };
    let results = Vec::from_iter(scan.results.iter().map(|one| (one.item.result, &one.runs[..])));
    assert_eq!(results, [(Verdict::Failed, &[2][..]), (Verdict::Passed, &[0, 3])]);
    assert_eq!(
        Vec::from_iter(scan.findings.iter().map(|one| &one.item.message)),
        ["open", "rare", "old provider"]
    );
    assert_eq!(scan.tally(), "1 error and 2 notes");
    assert_eq!(lint.findings, [Shared { item: unused(), runs: vec![0, 2, 3] }]);
    let costs = Vec::from_iter(cost.summaries.iter().map(|one| (&*one.item.line, &one.runs[..])));
    assert_eq!(costs, [("+$0", &[0, 3][..]), ("+$720", &[2])]);
    assert!(fmt.is_quiet() && !cost.is_quiet());
}

#[test]
fn findings_of_many_runs_are_bounded() {
    let run = |run| {
        let level = if run == 9 { Level::Error } else { Level::Note };
        [check(
            "scan",
            Verdict::Warned,
            "",
            (0..50).map(|number| finding(level, &format!("{run}/{number}"))).collect(),
        )]
    };
    let runs = Vec::from_iter((0..10).map(run));
    assert_eq!(group(runs.iter().map(|run| &run[..]))[0].tally(), "50 errors, 250 notes and 200 more");
}

#[test]
fn workspaces_are_named_only_among_several() {
    let names = ["dev", "staging", "prod"];
    assert_eq!(workspaces(&[0, 2], &names), "dev and prod");
    assert_eq!(workspaces(&[0, 1, 2], &names), "all 3 workspaces");
    assert_eq!(workspaces(&[0], &["dev"]), "");
}

#[test]
fn status_names_the_level_of_a_failure() {
    let words = |result, enforcement| Status { result, enforcement }.words();
    assert_eq!(words(Verdict::Failed, None), "failed");
    assert_eq!(
        words(Verdict::Overridden, Some(Enforcement::SoftMandatory)),
        "failed (soft-mandatory, overridden)"
    );
    assert_eq!(words(Verdict::Warned, Some(Enforcement::Advisory)), "warned (advisory)");
    assert_eq!(words(Verdict::Passed, Some(Enforcement::Mandatory)), "passed");
}

#[test]
fn first_line_is_the_summary() {
    let summary =
        Report::of_text("\r\n\u{1b}[1m+$720\u{1b}[0m \r\n\r\n  db\t\u{7}\r\n".to_owned()).tidied().summary;
    assert_eq!((&*summary.line, &*summary.text), ("+$720", "  db\t␇"));
}

#[test]
fn secret_at_the_limit_is_masked_before_it_is_cut() {
    let text = format!("{}hunter2-\u{1b}[1msecret{}", "é".repeat(145), "é".repeat(9_000));
    let mut report = Report::of_text(text.clone());
    let place = Some(Place { path: "hunter2-secret.tf".to_owned(), line: None });
    let url = Some("https://example.com/hunter2-secret".to_owned());
    report.findings.push(Finding {
        level: Level::Note,
        place,
        rule: text.clone(),
        message: text.clone(),
        text,
        url,
    });
    report.mask(|text| text.replace("hunter2-secret", "**************"));
    let report = report.tidied();
    let shown = format!("{report:?}");
    assert!(!shown.contains("hunter") && !shown.contains("*****") && shown.contains("é****é"), "{shown}");
    assert!(report.summary.line.ends_with('…') && shown.len() < 12_000);
}

#[test]
fn findings_are_bounded_and_keep_the_worst() {
    let notes = (0..150).map(|number| finding(Level::Note, &number.to_string()));
    let findings = notes.chain([finding(Level::Error, "open"), finding(Level::Error, "open")]).collect();
    let report = Report { findings, more: 7, ..Report::default() }.tidied();
    assert_eq!((report.findings.len(), report.more, &*report.findings[0].message), (100, 58, "open"));
}

#[test]
fn only_web_pages_and_files_inside_are_links() {
    for (path, url, is_kept) in [
        ("a/b.tf", "https://example.com/a", true),
        ("../b.tf", "javascript:alert(1)", false),
        ("/b.tf", "https://example.com/a b", false),
        ("", "file:///etc", false),
    ] {
        let place = Some(Place { path: path.to_owned(), line: None });
        let findings = vec![Finding { place, url: Some(url.to_owned()), ..finding(Level::Note, "x") }];
        let kept = Report { findings, ..Report::default() }.tidied().findings.remove(0);
        assert_eq!([kept.place.is_some(), kept.url.is_some()], [is_kept; 2], "{path}");
    }
}

#[test]
fn link_encodes_the_path() {
    let place = Place { path: "a b/ü#?(1).tf".to_owned(), line: Some(12) };
    assert_eq!(place.url("https://f/blob/c0"), "https://f/blob/c0/a%20b/%C3%BC%23%3F%281%29.tf#L12");
}
