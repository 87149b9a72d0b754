//! The blocks for pushes, pull requests, schedules and drift detection.

#![cfg(test)]

use config::{Checked, Config, Severity, Source, SystemHost};
use lifecycle::Refresh;

const HEAD: &str = r#"
organization = "acme"
vcs "github" { token = "secret-token" }
"#;

fn check(text: &str) -> Checked {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("signalbox.hcl");
    std::fs::write(&file, format!("{HEAD}{text}\n")).unwrap();
    Config::check(&file, &SystemHost)
}

fn workspace(url: &str, blocks: &str) -> String {
    format!("workspace \"app\" {{\nsource \"git\" {{ url = \"{url}\" }}\n{blocks}\n}}")
}

#[test]
fn source_matches_connection_by_host() {
    for (url, expected) in [
        ("https://github.com/acme/infra.git", Some("acme/infra")),
        ("git@github.com:acme/infra.git", Some("acme/infra")),
        ("https://github.com.example/acme/infra.git", None),
        ("http://github.com/acme/infra.git", None),
    ] {
        let config = check(&workspace(url, "vcs { push = true }")).config.unwrap();
        let Some(Source::Git(git)) = &config.workspaces["app"].source else { panic!("{url}") };
        assert_eq!(git.forge.as_ref().map(|link| link.identifier.as_str()), expected, "{url}");
        assert!(!format!("{config:?}").contains("secret-token"));
    }
}

#[test]
fn ineffective_settings_are_rejected() {
    let on_github = |blocks| workspace("https://github.com/acme/infra", blocks);
    for (text, expected) in [
        ("workspace \"app\" {\nvcs { push = true }\n}".to_owned(), "needs a git source"),
        (workspace("https://git.example/a/b", "vcs {\npull_requests {}\n}"), "needs a connection"),
        (on_github("vcs {}"), "starts no runs"),
        (on_github("vcs {\nsupersede = true\npull_requests {}\n}"), "`supersede` needs runs on push"),
        (on_github("depends_on = [\"missing\"]"), "missing"),
        (
            on_github("depends_on = [\"net\"]") + "\nworkspace \"net\" { run_triggers = [\"app\"] }",
            "would wait for itself",
        ),
        (
            on_github("vcs {\npush = true\nauto_apply_reviewed = true\n}"),
            "needs runs on push and pull request plans",
        ),
        (on_github("vcs {\npush = true\npaths = [\"!../docs\"]\n}"), "cannot contain `..`"),
        (on_github("vcs {\npush = true\nconnection = \"gitlab\"\n}"), "gitlab"),
        (on_github("schedule \"a\" { cron = \"0 0 30 2 *\" }"), "invalid `cron`"),
        (on_github("drift_detection { time_zone = \"Mars/Olympus\" }"), "invalid `time_zone`"),
        ("vcs \"gitea\" { token = \"secret-token\" }".to_owned(), "url"),
        ("vcs \"gitlab\" { tokn = \"secret-token\" }".to_owned(), "tokn"),
    ] {
        let Checked { findings, .. } = check(&text);
        assert!(findings.count(Severity::Error) > 0, "{text}");
        let findings = findings.to_string();
        assert!(findings.contains(expected), "{text}\n{findings}");
        assert!(!findings.contains("secret-token"), "{findings}");
    }
}

#[test]
fn stray_whitespace_in_untrusted_patterns_is_reported() {
    for (setting, expected) in [
        (r#"untrusted_authors = split(",", "a, b")"#, "matches nothing"),
        (r#"untrusted_branches = split("\n", "a\r\nb")"#, "control characters"),
    ] {
        let blocks = format!("vcs {{\npull_requests {{ {setting} }}\n}}");
        let findings = check(&workspace("https://github.com/acme/infra", &blocks)).findings.to_string();
        assert!(findings.contains(expected), "{findings}");
    }
}

#[test]
fn refresh_of_pull_requests_has_three_values() {
    let read = |value: &str| {
        let blocks = format!("vcs {{\npull_requests {{ refresh = {value} }}\n}}");
        check(&workspace("https://github.com/acme/infra", &blocks))
    };
    for (value, expected) in [
        ("true", Refresh::Full),
        ("false", Refresh::Skipped),
        (r#""minimal""#, Refresh::Minimal),
        (r#"1 > 2 ? "minimal" : true"#, Refresh::Full),
    ] {
        let config = read(value).config.unwrap();
        let vcs = config.workspaces[0].vcs.as_ref().unwrap();
        assert_eq!(vcs.pull_requests.as_ref().unwrap().refresh, expected, "{value}");
    }
    let findings = read(r#""some""#).findings.to_string();
    assert!(findings.contains(r#"true, false or "minimal""#), "{findings}");
}

#[test]
fn freeze_follows_the_wall_clock_across_daylight_saving_changes() {
    let block = "freeze \"night\" {\nworkspaces = [\"*\"]\ncron = \"* 0-2 * * SUN\"\ntime_zone = \"Europe/Berlin\"\n}";
    let config =
        check(&format!("{}\n{block}", workspace("https://github.com/acme/infra.git", ""))).config.unwrap();
    // In March, the hour from 02:00 is skipped. In October, it is repeated.
    for (first, last) in
        [("2027-03-27T23:00Z", "2027-03-28T00:59:59Z"), ("2027-10-30T22:00Z", "2027-10-31T01:59:59Z")]
    {
        let [first, last] = [first, last].map(|time| time.parse::<jiff::Timestamp>().unwrap().as_second());
        for second in (first - 3600..last + 3600).step_by(30).chain([first - 1, last, last + 1]) {
            let time = jiff::Timestamp::from_second(second).unwrap();
            assert_eq!(config.freezes["night"].is_active(time), (first..=last).contains(&second), "{time}");
        }
    }
}
