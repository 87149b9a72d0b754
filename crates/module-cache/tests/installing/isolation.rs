//! A run obtains only what it could download, and changes nothing for other runs.

use std::fs;
use std::os::unix::fs::symlink;

use crate::fixture::Fixture;
use crate::server::GitServer;

#[test]
fn cached_module_needs_the_runs_own_credentials() {
    let fixture = Fixture::new();
    let commit = fixture.server.release("r", "private");
    for address in ["r?ref=v1", &format!("r?ref={commit}")] {
        assert_eq!(fixture.calling(address).installed_value().unwrap(), "private");
        assert_eq!(fixture.calling(address).with("MODULES_PASSWORD", "wrong").installed_value(), None);
    }
}

#[test]
fn advertising_a_hash_neither_obtains_nor_replaces_a_module() {
    let (fixture, other) = (Fixture::new(), GitServer::start());
    let commit = fixture.server.release("r", "private");
    // The other server stores a commit of its own under the known hash.
    let own = other.release("r", "forged");
    let object = |hash: &str| format!(".git/objects/{}/{}", &hash[..2], &hash[2..]);
    let (from, to) = (object(&own), object(&commit));
    other.shell(
        "r",
        &format!("mkdir -p $(dirname {to}); cp {from} {to}; echo {commit} > .git/refs/heads/main"),
    );
    assert!(other.shell("r", "git ls-remote . main").starts_with(&commit));
    for _ in 0..2 {
        let alias = format!("url.{}.insteadOf", other.url);
        for run in [
            fixture.calling("r?ref=main").with("http_proxy", &other.url),
            fixture.calling("r?ref=main").with_git(&alias, &fixture.server.url),
            fixture.run(&other.call("m", "r?ref=main")),
        ] {
            let log = run.install();
            assert!(log.contains("cannot download the commit") && !run.path(".terraform").exists(), "{log}");
        }
        assert_eq!(fixture.calling("r?ref=main").installed_value().unwrap(), "private");
    }
}

#[test]
fn changes_to_an_installed_module_stay_in_its_run() {
    let fixture = Fixture::new();
    fixture.server.release("r", "one");
    let first = fixture.calling("r");
    assert_eq!(first.installed_value().unwrap(), "one");
    first.write(".terraform/modules/m/main.tf", "changed");
    assert_eq!(fixture.calling("r").installed_value().unwrap(), "one");
}

#[test]
fn no_link_leads_out_of_the_working_directory() {
    let (fixture, outside) = (Fixture::new(), tempfile::tempdir().unwrap());
    fixture.server.release("r", "one");
    fs::write(outside.path().join("main.tf"), fixture.server.call("m", "r")).unwrap();
    let local = |source: &str| fixture.run(&format!("module \"local\" {{ source = \"{source}\" }}"));
    for (run, link, target) in [
        (fixture.calling("r"), ".terraform", ""),
        (fixture.calling("r"), ".terraform/modules", ""),
        (fixture.run(""), "linked.tf", "main.tf"),
        (local("./linked"), "linked", ""),
        (local(&format!("./{}{}", "../".repeat(20), outside.path().display())), "unused", ""),
    ] {
        fs::create_dir_all(run.path(link).parent().unwrap()).unwrap();
        symlink(outside.path().join(target), run.path(link)).unwrap();
        assert_eq!(run.installed_value(), None, "{link}");
        assert_eq!(fs::read_dir(&outside).unwrap().count(), 1, "{link}");
    }
}

#[test]
fn git_runs_no_program_of_the_module() {
    let fixture = Fixture::new();
    let trace = fixture.server.path("trace");
    let touch = format!("touch {}", trace.display());
    let hook = format!("printf '#!/bin/sh\\n{touch}' > post-checkout; chmod +x post-checkout");
    fixture.server.shell("r", &format!("{hook}; echo '* filter=large' > .gitattributes"));
    fixture.server.release("r", "one");
    let run = fixture.calling("r").with_git("core.hooksPath", ".").with_git("filter.large.smudge", &touch);
    assert!(run.install().contains("another filter"));
    assert!(!trace.exists());
}

#[test]
fn uploaded_modules_and_exported_settings_bypass_the_cache() {
    let fixture = Fixture::new();
    let [uploaded, exporting] = [(); 2].map(|()| fixture.calling("r"));
    uploaded.write(".terraform/modules/modules.json", "{}");
    assert_eq!(uploaded.install(), "Not using the module cache: .terraform/modules already exists");
    fs::write(&exporting.request.exports, r#"{"GIT_SSH_COMMAND": "ssh", "NAME": "value"}"#).unwrap();
    assert_eq!(exporting.install(), "Not using the module cache: a hook exports GIT_SSH_COMMAND");
}
