//! Tests of content that cannot be fetched, inside and outside of what a workspace uses.

use std::fs;

use source_fetch::{FetchRequest, Source};

use crate::common::{Fixture, MAIN, fetch_ok, refused};
use crate::git::{commit, git, local, repository};
use crate::terraform::terraform;

const CIPHERTEXT: &str = "\0GITCRYPT\0…";
const POINTER: &str = "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 1\n";

fn with_problems() -> Fixture {
    let (place, [sha, ..]) = repository();
    place.write("other/secret.yaml", CIPHERTEXT);
    place.write("other/readable.json", "{}");
    place.write("other/video.mp4", POINTER);
    place.link("other/outside", "/etc");
    place.write(".gitmodules", "[submodule \"x\"]\npath = vendor/x\nurl = ../missing\n");
    fs::create_dir_all(place.source().join("vendor/x")).unwrap();
    git(&place, &["update-index", "--add", "--cacheinfo", &format!("160000,{sha},vendor/x")]);
    place
}

/// The same files as a repository and as a directory.
fn requests(place: &Fixture, main: &str) -> [FetchRequest; 2] {
    place.write("network/main.tf", main);
    commit(place, "Next");
    let _ = fs::remove_file(place.path("report.json"));
    [
        local(place, "main", "network"),
        FetchRequest { working_directory: "network".into(), ..place.directory() },
    ]
}

fn output(expression: &str) -> String {
    format!("variable \"path\" {{}}\noutput \"x\" {{\n  value = {expression}\n}}\n")
}

#[test]
fn problems_elsewhere_do_not_fail_the_fetch() {
    let place = with_problems();
    for main in [
        MAIN.to_owned(),
        output("file(\"../other/readable.json\")"),
        output("fileset(\"../other\", \"*.json\")"),
        output("[file(var.path), try(var.path.name, \"\")]"),
    ] {
        for request in requests(&place, &main) {
            let (_, log) = fetch_ok(&request);
            assert!(
                log.contains("Withheld: 4 paths that this workspace does not name, such as other/outside"),
                "{log}"
            );
            for path in ["other/secret.yaml", "other/video.mp4", "other/outside", "vendor/x"] {
                let error = fs::metadata(place.work().join(path)).unwrap_err();
                assert_eq!(error.raw_os_error(), Some(rustix::io::Errno::LOOP.raw_os_error()), "{path}");
            }
        }
    }
}

#[test]
fn content_that_may_be_used_is_refused() {
    let place = with_problems();
    place.write("modules/x/main.tf", &output("file(\"${path.module}/../../other/secret.yaml\")"));
    place.write("templates/a.tpl", "${try(file(\"../other/secret.yaml\"), \"\")}");
    for (main, expected) in [
        (output("file(\"../other/secret.yaml\")"), "other/secret.yaml is encrypted"),
        (output("fileset(\"../other\", \"*.mp4\")"), "other/video.mp4 is stored in Git LFS"),
        (output("file(\"../other/outside/hostname\")"), "other/outside leads to /etc"),
        ("module \"x\" {\n  source = \"../modules/x\"\n}\n".to_owned(), "other/secret.yaml is encrypted"),
        ("module \"x\" {\n  source = \"../vendor/x/inner\"\n}\n".to_owned(), ""),
        (output("fileset(\"../other\", \"*/*.json\")"), "other/outside leads to /etc"),
        (output("fileset(\"../vendor\", \"**/*.json\")"), ""),
        (output("fileset(\"..\", \"v*/*/a.json\")"), ""),
        (output("templatefile(\"../templates/a.tpl\", {})"), "other/outside"),
        (output("fileset(var.path, \"*\")"), "other/outside"),
        (output("try(file(var.path), \"\")"), "other/outside"),
        ("output \"x\" { value = file( }".to_owned(), "other/outside"),
    ] {
        for request in requests(&place, &main) {
            let words = refused(&request).to_string();
            assert!(words.contains(expected), "{main}: {words}");
        }
    }
    for mut request in requests(&place, MAIN) {
        request.invocation.var_files = vec!["../other/secret.yaml".to_owned()];
        assert!(refused(&request).to_string().contains("git-crypt unlock"));
    }
}

#[test]
fn submodule_that_is_turned_off_is_not_an_empty_module() {
    let place = with_problems();
    let [mut request, _] = requests(&place, "module \"x\" { source = \"../vendor/x\" }");
    request.invocation.skip_submodules = true;
    assert!(refused(&request).to_string().contains("`ingress-submodules` off"));

    place.write(".gitmodules", "[submodule \"x\"]\npath = vendor/x\nurl = ../x\nupdate = none\n");
    let [git, directory] = requests(&place, "module \"y\" { source = \"../vendor/x\" }");
    assert!(refused(&git).to_string().contains("`update = none`"));
    assert!(refused(&directory).to_string().contains("vendor/x"));
}

#[test]
fn recorded_configuration_is_checked_again() {
    let place = with_problems();
    place.write("other/main.tf", MAIN);
    let [request, _] = requests(&place, MAIN);
    fetch_ok(&request);
    let again = Fixture::new();
    let recorded = |directory: &str| FetchRequest {
        working_directory: directory.into(),
        ..again.request(Source::Archive { path: request.archive.clone().unwrap() })
    };
    let words = refused(&recorded("other")).to_string();
    assert!(words.contains("other/outside was a link that leaves the configuration"), "{words}");
    fetch_ok(&recorded("network"));
}

/// The paths come from a variable, so only Terraform can tell that they are used.
#[test]
fn terraform_cannot_read_withheld_files() {
    let place = with_problems();
    for (expression, path) in [
        ("file(var.path)", "../other/secret.yaml"),
        ("fileexists(var.path)", "../other/video.mp4"),
        ("fileexists(var.path)", "../vendor/x/a"),
    ] {
        let [_, request] = requests(&place, &output(expression));
        let (report, _) = fetch_ok(&request);
        let (succeeded, words) = terraform(&report.root, &["plan", &format!("-var=path={path}")]);
        assert!(!succeeded && words.contains("while calling file"), "{expression}: {words}");
    }
}

/// Terraform's `fileset` omits a withheld file from `**` without an error.
#[test]
fn directory_that_a_remote_module_may_list_is_refused() {
    let place = with_problems();
    let main = "module \"site\" {\n  source = \"hashicorp/dir/template\"\n  base_dir = var.path\n}\n";
    place.write("network/terraform.tfvars", "path = \"../modules\"\n");
    for request in requests(&place, main) {
        fetch_ok(&request);
    }
    place.write("network/terraform.tfvars", "path = \"../other\"\n");
    for request in requests(&place, main) {
        assert!(refused(&request).to_string().contains("other/"));
    }
}
