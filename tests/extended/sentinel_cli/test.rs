//! `signalbox sentinel test`.

use serde_json::Value;

use super::{CliOutput, GOOD, PolicyDir, policies};

#[test]
fn runs_all_cases_and_traces_failures() {
    let done = policies().run("test").assert_code(1).assert_stderr("2 passed, 1 failed");
    let expected = "\
FAIL - few.sentinel
  FAIL - test/few/bad.hcl
    expected \"main\" to be true, got: false

    trace:
      few.sentinel:5:1 - Rule \"main\"
        Value:
          false

      few.sentinel:4:1 - Rule \"few\"
        Description:
          Few are few.

        Value:
          false

  PASS - test/few/good.hcl
PASS - other.sentinel
  PASS - test/other/old.json
";
    assert_eq!(done.out, expected);
}

#[test]
fn accepts_sentinel_cli_filters_and_options() {
    let desk = policies();
    let good = "PASS - few.sentinel\n  PASS - test/few/good.hcl\n";
    assert_eq!(desk.run("test -run=few/good").assert_code(0).out, good);
    assert_eq!(desk.run("test --run ^few$/^good$ few.sentinel").assert_code(0).out, good);
    desk.run("test -run /old -verbose .").assert_code(0).assert_stdout("Rule \"main\"");
    let parent = desk.path("..").canonicalize().unwrap();
    let done = CliOutput::of(desk.command("test work").current_dir(&parent)).assert_code(1);
    assert!(done.out.contains("FAIL - work/test/few/bad.hcl"), "{}", done.out);
    let json = desk.run("test -json").assert_code(1).json();
    let case = &json["policies"]["few.sentinel"]["cases"]["test/few/bad.hcl"];
    assert_eq!(case["status"], "FAIL");
    assert_eq!(case["rule_detail"]["main"]["expected"], true);
    assert_eq!(case["trace"]["rules"]["few"]["position"]["line"], 4);
    let coloured = desk.run("test --color always -run=few/good").assert_code(0).out;
    assert_eq!(coloured, good.replace("PASS", "\u{1b}[32mPASS\u{1b}[0m"));
}

#[test]
fn modules_may_be_outside_working_directory() {
    let desk = PolicyDir::new(&[
        ("p.sentinel", "import \"m\"\nmain = rule { m.one is 1 }\n"),
        ("test/p/a.hcl", "module \"m\" {\n  source = \"../../../shared/m.sentinel\"\n}\n"),
        ("../shared/m.sentinel", "one = 1\n"),
    ]);
    desk.run("test").assert_code(0);
    let absolute = desk.path("p.sentinel");
    desk.run(&format!("test {}", absolute.display())).assert_code(0).assert_stdout("PASS");
}

#[test]
fn fails_if_nothing_matches() {
    let desk = policies();
    desk.write("empty/notes.txt", "");
    desk.run("test empty")
        .assert_code(2)
        .assert_stderr("there is no policy in empty")
        .assert_stderr("end with .sentinel");
    desk.run("test nowhere").assert_code(2).assert_stderr("cannot list `nowhere`");
    desk.run("test gone.sentinel").assert_code(2).assert_stderr("cannot read `gone.sentinel`");
    desk.run("test -run=nobody").assert_code(2).assert_stderr("no policy and no case matches `nobody`");
    desk.run("test -run=/nothing").assert_code(2).assert_stderr("no policy and no case matches `/nothing`");
    desk.run("test -run=(")
        .assert_code(2)
        .assert_stderr("error: `(` is not a regular expression: unclosed group\n");
    let said: Value = serde_json::from_str(&desk.run("test --json nowhere").assert_code(2).err).unwrap();
    assert!(said["error"].as_str().unwrap().contains("nowhere"));
    // Like the Sentinel CLI, succeed for a policy without tests.
    desk.write("new/p.sentinel", "main = true\n");
    desk.run("test new")
        .assert_code(0)
        .assert_stdout("? - new/p.sentinel [no test files]")
        .assert_stderr("no test cases");
    desk.write("new/q.sentinel", "main = true\n");
    desk.write("new/test/q/pass.hcl", "test {\n  rules = { main = true }\n}\n");
    desk.run("test new").assert_code(0).assert_stderr("1 passed, 0 failed; 1 of the policies had no cases");
}

#[test]
fn boolean_flags_match_sentinel_cli() {
    let desk = policies();
    desk.run("test --verbose=true few/good.sentinel").assert_code(2);
    desk.run("test -run=few/good --verbose=true").assert_code(0).assert_stdout("Rule \"main\"");
    desk.run("test -run=few/good -verbose=0 -json=F").assert_code(0);
    assert!(desk.run("test -run=few/good -json=1").assert_code(0).json().is_object());
    desk.run("test -color few.sentinel -run=few/good")
        .assert_code(0)
        .assert_stdout("\u{1b}[32mPASS\u{1b}[0m");
}

#[test]
fn timeout_limits_test_run() {
    let desk = PolicyDir::new(&[
        ("p.sentinel", "l = range(5000)\nx = 0\nfor l as i { for l as j { x = x + 1 } }\nmain = true\n"),
        ("test/p/a.hcl", ""),
    ]);
    desk.run("test -timeout=1ms").assert_code(1).assert_stdout("there was no time left for the policy");
    desk.run("test -timeout=5").assert_code(2).assert_stderr("such as 30s, 5m or 1m30s");
    desk.run("test -timeout=0s").assert_code(2);
    policies().run("test -timeout 1m30s other.sentinel").assert_code(0);
}

#[test]
fn timeout_covers_http_requests() {
    // This server accepts connections but never responds.
    let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = server.local_addr().unwrap();
    let policy = format!("import \"http\"\nmain = rule {{ http.get(\"http://{address}/\").body is \"\" }}\n");
    let desk = PolicyDir::new(&[("net.sentinel", &policy), ("test/net/case.hcl", GOOD)]);
    let start = std::time::Instant::now();
    desk.run(&format!("test -timeout=100ms -http-host={address}"))
        .assert_code(1)
        .assert_stderr("1 could not be run");
    // The default request timeout is ten seconds.
    assert!(start.elapsed() < std::time::Duration::from_secs(8), "{:?}", start.elapsed());
}
