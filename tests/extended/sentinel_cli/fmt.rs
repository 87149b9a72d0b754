//! `signalbox sentinel fmt`.

use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown, symlink};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use super::{CliOutput, PolicyDir};

const UGLY: &str = "# why\nmain=rule{ 1 is 1 } // here\n/* the end */\n";
const PRETTY: &str = "# why\nmain = rule { 1 is 1 } // here\n/* the end */\n";

#[test]
fn fmt_rewrites_and_lists_unformatted_files() {
    let desk = PolicyDir::new(&[("a.sentinel", UGLY), ("b.sentinel", PRETTY), ("c.sentinel", "x = \n")]);
    let mode = |name: &str| desk.path(name).metadata().unwrap().permissions().mode() & 0o777;
    std::fs::set_permissions(desk.path("a.sentinel"), std::fs::Permissions::from_mode(0o640)).unwrap();
    symlink("a.sentinel", desk.path("link.sentinel")).unwrap();

    assert_eq!(desk.run("fmt -check link.sentinel b.sentinel").assert_code(1).out, "link.sentinel\n");
    assert_eq!(desk.run("fmt -write=false a.sentinel b.sentinel").assert_code(0).out, PRETTY.repeat(2));
    assert_eq!(desk.read("a.sentinel"), UGLY, "nothing was to be written");

    assert_eq!(desk.run("fmt link.sentinel b.sentinel").assert_code(0).out, "link.sentinel\n");
    assert_eq!(desk.read("a.sentinel"), PRETTY);
    assert_eq!(mode("a.sentinel"), 0o640);
    assert!(desk.path("link.sentinel").symlink_metadata().unwrap().is_symlink());
    assert_eq!(desk.run("fmt a.sentinel b.sentinel").assert_code(0).out, "");
    desk.run("fmt --check a.sentinel").assert_code(0);

    desk.write("a.sentinel", UGLY);
    let json = desk.run("fmt --json a.sentinel c.sentinel b.sentinel").assert_code(1).json();
    assert_eq!(json["unformatted"], serde_json::json!(["a.sentinel"]));
    assert_eq!(desk.read("a.sentinel"), PRETTY, "a mistake in another file changes nothing");
    assert_eq!(desk.read("c.sentinel"), "x = \n");
    let left: Vec<_> =
        std::fs::read_dir(desk.path("")).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left.len(), 4, "{left:?}");
}

#[test]
fn fmt_check_ignores_write_flag() {
    let desk = PolicyDir::new(&[("a.sentinel", UGLY)]);
    for options in ["-check -write=false", "-write=false -check", "-check -write=0", "-check"] {
        assert_eq!(
            desk.run(&format!("fmt {options} a.sentinel")).assert_code(1).out,
            "a.sentinel\n",
            "{options}"
        );
    }
    assert_eq!(desk.read("a.sentinel"), UGLY);
}

#[test]
fn fmt_json_includes_text_unless_written() {
    let desk = PolicyDir::new(&[("a.sentinel", UGLY)]);
    let json = desk.run("fmt -json -write=false a.sentinel").assert_code(0).json();
    assert_eq!((&json["formatted"]["a.sentinel"], &json["written"]), (&PRETTY.into(), &false.into()));
    assert!(desk.run("fmt -json a.sentinel").assert_code(0).json().get("formatted").is_none());
}

#[test]
fn fmt_preserves_hard_links_and_owner() {
    let desk = PolicyDir::new(&[("a.sentinel", UGLY), ("folder/b.sentinel", UGLY)]);
    std::fs::hard_link(desk.path("a.sentinel"), desk.path("other")).unwrap();
    desk.run("fmt a.sentinel").assert_code(0);
    assert_eq!((desk.read("a.sentinel"), desk.read("other")), (PRETTY.to_owned(), PRETTY.to_owned()));

    // Only root can change the owner.
    let (file, owner) = (desk.path("folder/b.sentinel"), |path: &Path| {
        let metadata = path.metadata().unwrap();
        (metadata.uid(), metadata.gid())
    });
    let _ = chown(&file, Some(4321), Some(1234));
    let before = owner(&file);
    desk.run("fmt folder/b.sentinel").assert_code(0);
    assert_eq!((desk.read("folder/b.sentinel"), owner(&file)), (PRETTY.to_owned(), before));
}

/// Space for the longer text is allocated before writing.
#[test]
fn fmt_leaves_file_intact_without_space() {
    // Indentation pushes the file past the size limit.
    let ugly = format!("main = rule {{\n{}true\n}}\n", "true and\n".repeat(900));
    let desk = PolicyDir::new(&[("a.sentinel", &ugly)]);
    // A hard link forces an in-place write.
    std::fs::hard_link(desk.path("a.sentinel"), desk.path("other")).unwrap();
    let fmt = desk.command("fmt a.sentinel");
    let mut limited = Command::new("sh");
    let blocks = ugly.len().div_ceil(512);
    limited.args(["-c", "trap '' XFSZ; ulimit -f \"$0\"; exec \"$@\"", &blocks.to_string()]);
    limited.arg(fmt.get_program()).args(fmt.get_args()).current_dir(desk.path(""));
    CliOutput::of(&mut limited).assert_code(1).assert_stderr("can't write a.sentinel: File too large");
    assert!(desk.read("a.sentinel") == ugly, "the file has changed");
}

/// Replacing the file would change its owner and group.
#[test]
fn fmt_by_group_member_preserves_ownership() {
    let desk = PolicyDir::new(&[("a.sentinel", UGLY)]);
    let file = desk.path("a.sentinel");
    // Switching users requires root.
    if chown(&file, Some(4321), Some(1234)).is_err() {
        return;
    }
    let allow =
        |path: &Path, mode| std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode)).unwrap();
    allow(&file, 0o664);
    allow(desk.dir.path(), 0o755);
    allow(&desk.path(""), 0o777);
    let mut fmt = desk.command("fmt a.sentinel");
    match fmt.uid(5678).gid(1234).output() {
        // The binary may be inaccessible to other users.
        Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied => return,
        done => assert!(done.unwrap().status.success()),
    }
    let metadata = file.metadata().unwrap();
    assert_eq!((metadata.uid(), metadata.gid(), metadata.mode() & 0o777), (4321, 1234, 0o664));
    assert_eq!(desk.read("a.sentinel"), PRETTY);
    assert_eq!(std::fs::read_dir(desk.path("")).unwrap().count(), 1);
}

#[test]
fn fmt_rejects_invalid_or_unreadable_files() {
    let desk = PolicyDir::new(&[("a.sentinel", "x = \n"), ("folder/b.sentinel", "")]);
    desk.run("fmt a.sentinel").assert_code(1).assert_stderr("--> a.sentinel:2:1");
    assert_eq!(desk.read("a.sentinel"), "x = \n");
    desk.run("fmt gone.sentinel").assert_code(2).assert_stderr("can't read gone.sentinel");
    desk.run("fmt folder").assert_code(2).assert_stderr("can't read folder");
    std::fs::write(desk.path("bytes.sentinel"), b"x = \"\xff\"").unwrap();
    desk.run("fmt bytes.sentinel").assert_code(2).assert_stderr("UTF-8");
    desk.run("fmt").assert_code(2);
}

#[test]
fn fmt_reads_stdin() {
    let desk = PolicyDir::new(&[]);
    let formatted = |line: &str, text: &str| {
        let mut command = desk.command(line);
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
        let output = child.wait_with_output().unwrap();
        (output.status.code(), String::from_utf8(output.stdout).unwrap())
    };
    assert_eq!(formatted("fmt -", UGLY), (Some(0), PRETTY.to_owned()));
    assert_eq!(formatted("fmt -check -", UGLY), (Some(1), "-\n".to_owned()));
    assert_eq!(formatted("fmt -", "x ="), (Some(1), String::new()));
}
