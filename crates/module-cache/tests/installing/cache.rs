//! When modules are downloaded.

use std::{fs, thread};

use crate::fixture::Fixture;

#[test]
fn concurrent_runs_download_once() {
    let fixture = Fixture::new();
    fixture.server.release("r", "one");
    thread::scope(|scope| {
        for _ in 0..6 {
            scope.spawn(|| assert_eq!(fixture.calling("r?ref=v1").installed_value().unwrap(), "one"));
        }
    });
    assert_eq!(fixture.server.downloads(), 1);
}

#[test]
fn next_run_sees_moved_tag_and_branch() {
    let fixture = Fixture::new();
    for value in ["one", "two"] {
        fixture.server.release("r", value);
        for address in ["r?ref=v1", "r?ref=main", "r"] {
            assert_eq!(fixture.calling(address).installed_value().unwrap(), value, "{address}");
        }
    }
    assert_eq!(fixture.server.downloads(), 2);
}

#[test]
fn commit_is_served_only_while_a_clone_would_have_it() {
    let fixture = Fixture::new();
    let address = format!("r?ref={}", fixture.server.release("r", "one"));
    fixture.server.release("r", "two");
    for _ in 0..2 {
        assert_eq!(fixture.calling(&address).installed_value().unwrap(), "one");
    }
    assert_eq!(fixture.server.downloads(), 1);
    fixture.server.shell("r", "git checkout -q --orphan new; git branch -D main");
    fixture.server.release("r", "rewritten");
    assert_eq!(fixture.calling(&address).installed_value(), None);
}

#[test]
fn module_larger_than_the_cache_is_installed_and_evicted() {
    let fixture = Fixture::new();
    fixture.server.release("r", "one");
    let mut run = fixture.calling("r?ref=v1");
    run.request.max_cache_bytes = 0;
    assert_eq!(run.installed_value().unwrap(), "one");
    assert_eq!(fs::read_dir(&fixture.cache).unwrap().count(), 0);
}

#[test]
fn missing_cache_leaves_modules_to_the_engine() {
    let fixture = Fixture::new();
    fixture.server.release("r", "one");
    fs::remove_dir(&fixture.cache).unwrap();
    assert_eq!(fixture.calling("r?ref=v1").installed_value(), None);
}
