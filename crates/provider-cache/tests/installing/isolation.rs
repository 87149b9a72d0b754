//! One workspace can neither obtain nor change another's packages.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use crate::fixture::*;

#[test]
fn cached_private_package_requires_valid_token() {
    for via in [Via::Registry, Via::NetworkMirror] {
        let fixture = Fixture::new();
        fixture.server.state().token = Some("valid");
        let owner = fixture.run(via, &[USES_A]);
        fixture.log_in(&owner, "valid");
        assert!(owner.fetches());
        owner.terraform("init").unwrap();
        let lock = fs::read_to_string(owner.path(LOCK_FILE)).unwrap();
        fixture.run(via, &[USES_A, (LOCK_FILE, &lock)]).assert_bypassed("401");
        fixture.server.state().token = Some("rotated");
        owner.assert_bypassed("401");
    }
}

#[test]
fn other_server_cannot_read_or_poison_cache() {
    // Each fixture proxies this hostname to itself, so only the proxy and CA settings differ.
    let same_url = requiring("a = { source = \"registry.test/hashicorp/a\" }");
    for (via, main) in [(Via::Registry, USES_A.1), (Via::NetworkMirror, USES_A.1), (Via::Registry, &same_url)]
    {
        let (genuine, other) = (Fixture::new(), Fixture::new());
        let files = [("main.tf", main)];
        assert!(genuine.run(via, &files).fetches());

        let mut run = other.run(via, &files);
        run.request.cache_dir = genuine.path("data/cache");
        other.server.state().files.remove("/files/a-1.0.0.zip");
        run.assert_bypassed("404");
        other.release("a", "1.0.0", &package("a", "different"));
        assert!(run.fetches());

        assert!(!genuine.run(via, &files).fetches());
        assert_installs_like_engine(|| genuine.run(via, &files));
    }
}

#[test]
fn hidden_files_cannot_be_read_indirectly() {
    let fixture = Fixture::new();
    let archive = packed_path("a", "1.0.0");
    let hidden = fixture.path("data/other-run");
    write(&hidden.join(&archive), package("a", "private"));
    write(&hidden.join("main.tf"), "provider private {}");

    let run = fixture.run(Via::Registry, &[USES_A]);
    run.use_methods(&format!("filesystem_mirror {{ path = {hidden:?} }}"));
    run.assert_bypassed("runs may not read");
    let run = fixture.run(Via::Registry, &[("main.tf", "module m { source = \"../../other-run\" }")]);
    run.assert_bypassed("runs may not read");
    let vendored = format!("terraform.d/plugins/{archive}");
    for (link, target) in [(vendored.as_str(), archive.as_str()), ("b.tf", "main.tf"), (LOCK_FILE, "main.tf")]
    {
        let run = fixture.run(Via::Registry, &[USES_A]);
        fs::create_dir_all(run.path(link).parent().unwrap()).unwrap();
        symlink(hidden.join(target), run.path(link)).unwrap();
        run.assert_bypassed("runs may not read");
    }
}

#[test]
fn writes_stay_inside_working_directory() {
    let fixture = Fixture::new();
    let outside = fixture.path("outside");
    write(&outside.join("lock"), "# shared");

    let run = fixture.run(Via::Registry, &[USES_A]);
    symlink(&outside, run.path(".terraform")).unwrap();
    assert!(run.install().contains("symbolic link"));
    let mut run = fixture.run(Via::Registry, &[USES_A]);
    run.request.environment.insert("TF_DATA_DIR".into(), outside.display().to_string());
    assert!(run.install().contains("outside the working directory"));
    let run = fixture.run(Via::Registry, &[USES_A]);
    symlink(outside.join("lock"), run.path(LOCK_FILE)).unwrap();
    run.fetches();
    for name in ["../../x", outside.join("x").to_str().unwrap()] {
        fixture.release("a", "1.0.0", &zip(&[(name, "")]));
        fixture.run(Via::Registry, &[USES_A]).assert_bypassed("unsupported entry");
    }

    assert_eq!(fs::read_dir(&outside).unwrap().count(), 1);
    assert_eq!(fs::read(outside.join("lock")).unwrap(), b"# shared");
}

#[test]
fn unbounded_input_is_refused() {
    let fixture = Fixture::new();
    let run = fixture.run(Via::Registry, &[("main.tf", "module itself { source = \"./\" }")]);
    run.assert_bypassed("nested too deeply");
    fs::File::create(run.path("large.tf")).unwrap().set_len(1 << 32).unwrap();
    run.assert_bypassed("larger than 16 MiB");
    assert!(Command::new("mkfifo").arg(run.path("fifo.tf")).status().unwrap().success());
    run.assert_bypassed("not a regular file");
}
