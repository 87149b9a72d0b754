//! The result equals that of the engine alone.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use module_cache::Manifest;

use crate::fixture::{Fixture, Run};

/// The type, executable bit and content of everything except `.git` and the manifest.
fn tree(directory: &Path) -> BTreeMap<PathBuf, String> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        let (name, metadata) = (PathBuf::from(entry.file_name()), entry.metadata().unwrap());
        if name.ends_with(".git") || name.ends_with("modules.json") {
            continue;
        }
        let content = if metadata.is_dir() {
            found.extend(tree(&entry.path()).into_iter().map(|(path, content)| (name.join(path), content)));
            String::new()
        } else if metadata.is_symlink() {
            fs::read_link(entry.path()).unwrap().display().to_string()
        } else {
            fs::read_to_string(entry.path()).unwrap()
        };
        found.insert(name, format!("{:o} {content}", metadata.permissions().mode() & 0o170_700));
    }
    found
}

fn manifest(run: &Run) -> Manifest {
    let json = fs::read(run.path(".terraform/modules/modules.json")).unwrap();
    let mut manifest: Manifest = serde_json::from_slice(&json).unwrap();
    manifest.modules.sort_by(|one, other| one.key.cmp(&other.key));
    manifest
}

fn assert_same_modules(cached: &Run, bare: &Run) {
    assert_eq!(manifest(cached).modules, manifest(bare).modules);
    assert_eq!(tree(&cached.path(".terraform/modules")), tree(&bare.path(".terraform/modules")));
}

#[test]
fn files_manifest_and_plan_equal_those_of_terraform() {
    let fixture = Fixture::new();
    let server = &fixture.server;
    server.release("leaf", "leaf");
    let files = format!(
        r#"mkdir -p sub/inner only-hidden .github
        echo 'module "inner" {{ source = "./inner/" }}' > sub/main.tf
        echo '{}' > sub/inner/main.tf
        echo 'resource "terraform_data" "r" {{ input = [path.module, file("${{path.module}}/link")] }}' > r.tf
        printf '*.txt text eol=crlf\nrun.sh export-ignore\n' > .gitattributes
        echo line | tee data.txt run.sh only-hidden/.keep .github/ci
        chmod +x run.sh; ln -s data.txt link; ln -s /nowhere dangling"#,
        server.call("leaf", "leaf?ref=v1")
    );
    server.shell("r.git", &files);
    let first = server.release("r.git", "first");
    server.release("r.git", "second");
    server.shell("r.git", &format!("git branch release/1 {first}; git tag -d v1; git tag v2"));
    server.release("r.git", "third");
    let main_tf = [
        server.call("tag", "r.git?ref=v2"),
        server.call("tag_again", "r.git//sub/?ref=v2"),
        server.call("abbreviated", &format!("r.git//.?ref={}", &first[..8])),
        server.call("default", "r.git"),
        server.call("overridden", "missing"),
        r#"module "github" { source = "github.com/acme/r//sub?ref=v1" }
           module "scp" { source = "git@github.com:acme/r.git?ref=release/1&depth=1" }
           module "local" { source = "../shared" }"#
            .to_owned(),
    ];
    let [cached, bare] = [(); 2].map(|()| {
        let alias = format!("url.{}/.insteadOf", server.url);
        let run = fixture.run(&main_tf.concat()).with("GIT_ALLOW_PROTOCOL", "http");
        let run =
            run.with_git(&alias, "https://github.com/acme/").with_git(&alias, "ssh://git@github.com/acme/");
        run.write("override.tf", &server.call("overridden", "leaf?ref=tags/v1"));
        let json = format!(r#"{{"module": {{"json": {{"source": "git::{}/leaf?ref=main"}}}}}}"#, server.url);
        run.write("../shared/main.tf.json", &json);
        symlink("../shared/main.tf.json", run.path("linked.tf.json")).unwrap();
        run
    });
    let log = cached.install();
    assert!(cached.is_complete(), "{log}");
    let downloads = server.downloads();
    assert!(!cached.terraform(&["init"]).contains("Downloading"));
    assert_eq!(server.downloads(), downloads);
    bare.terraform(&["init"]);
    assert_same_modules(&cached, &bare);
    let plan = cached.terraform(&["plan"]);
    assert!(plan.contains("4 to add"), "{plan}");
    assert_eq!(plan, bare.terraform(&["plan"]));
}

#[test]
fn terraform_installs_what_the_cache_leaves_to_it() {
    let fixture = Fixture::new();
    let server = &fixture.server;
    server.release("plain", "plain");
    server.shell("filtered", "echo '*.zip filter=large' > .gitattributes; touch a.zip");
    server.release("filtered", "filtered");
    server.shell(
        "parent",
        &format!("git clone -q ../plain child; git submodule -q add {}/plain child", server.url),
    );
    server.release("parent", "parent");
    let on_disk =
        format!("module \"on_disk\" {{ source = \"git::file://{}\" }}\n", server.path("plain").display());
    let calls =
        ["plain", "filtered", "parent"].map(|name| server.call(name, &format!("{name}?ref=v1"))).concat();
    let [cached, bare, later] = [(); 3].map(|()| fixture.run(&format!("{calls}{on_disk}")));
    let log = cached.install();
    assert!(
        log.contains("for filtered: it uses Git LFS") && log.contains("for parent: it has submodules"),
        "{log}"
    );
    assert_eq!(Vec::from_iter(manifest(&cached).modules.into_iter().map(|record| record.key)), ["", "plain"]);
    assert!(!cached.is_complete());
    later.install();
    assert_eq!(server.downloads(), 3, "a refusal is cached too");
    assert_eq!(cached.terraform(&["get"]).matches("Downloading").count(), 3);
    bare.terraform(&["get"]);
    assert_same_modules(&cached, &bare);
}

#[test]
fn module_that_reads_its_repository_is_left_to_the_engine() {
    let fixture = Fixture::new();
    fixture
        .server
        .shell("r", r#"echo 'output "head" { value = file("${path.module}/.git/HEAD") }' > head.tf"#);
    fixture.server.release("r", "one");
    let log = fixture.calling("r").install();
    assert!(log.contains("it may read its own git repository"), "{log}");
}
