//! `signalbox sentinel apply`.

use std::io::{Read as _, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::process::Command;

use serde_json::json;

use super::{CliOutput, GOOD, PolicyDir, policies};
use crate::support::{Terminal, wait_for};

#[test]
fn apply_evaluates_one_policy() {
    let desk = policies();
    assert_eq!(desk.run("apply few.sentinel").assert_code(0).out, "Pass - few.sentinel\n");
    desk.run("apply -trace few.sentinel").assert_code(0).assert_stdout(
        "\nfew.sentinel:4:1 - Rule \"few\"\n  Description:\n    Few are few.\n\n  Value:\n    true",
    );
    desk.run("apply -param limit=7 few.sentinel")
        .assert_code(1)
        .assert_stdout("Fail - few.sentinel\n")
        .assert_stdout(
            "\nfew.sentinel:4:1 - Rule \"few\"\n  Description:\n    Few are few.\n\n  Value:\n    false",
        );
    let json = desk.run("apply -json -param=limit=7 few.sentinel").assert_code(1).json();
    assert_eq!(json["result"], false);
    assert_eq!(json["policies"][0]["trace"]["rules"]["few"]["value"], false);
    desk.run("apply -param limits=7 few.sentinel")
        .assert_code(9)
        .assert_stderr("the policy has no parameter `limits`")
        .assert_stderr("it has limit");
    desk.run("apply gone.sentinel").assert_code(9).assert_stderr("cannot read `gone.sentinel`");
    desk.run("apply -config=gone.hcl few.sentinel").assert_code(9).assert_stderr("cannot read `gone.hcl`");
    // A daemon config file is not a policy configuration.
    desk.write("signalbox.hcl", "workspace \"net\" {}\n");
    desk.run("apply").assert_code(9).assert_stderr("there is no policy to evaluate");
    desk.write(
        "net.sentinel",
        "import \"http\"\nmain = rule { http.get(\"https://example.com\").status_code is 200 }\n",
    );
    desk.run("apply net.sentinel")
        .assert_code(3)
        .assert_stdout("are not allowed")
        .assert_stdout("allow the host with --http-host");
    desk.run("apply -http-host=elsewhere.example net.sentinel").assert_code(3).assert_stdout("is not in");
    desk.run("apply -http-host=https://example.com/ net.sentinel").assert_code(9).assert_stderr("not a host");
}

#[test]
fn supports_json_rule_and_timeout() {
    let desk = policies();
    desk.write(
        "rules.sentinel",
        "names = rule { [\"a\", \"b\"] }\nnever = rule { true }\nmain = rule { length(names) is 3 }\n",
    );
    assert_eq!(desk.run("apply -json-rule=names rules.sentinel").assert_code(1).json(), json!(["a", "b"]));
    assert_eq!(desk.run("apply -json-rule=main rules.sentinel").assert_code(1).json(), json!(false));
    desk.run("apply -json-rule=never rules.sentinel")
        .assert_code(9)
        .assert_stderr("has evaluated no rule `never`");
    desk.run("apply -json-rule=main").assert_code(9).assert_stderr("POLICY");
    desk.write(
        "long.sentinel",
        "n = 0\nfor range(9000) as i { for range(9000) as j { n += 1 } }\nmain = rule { n > 0 }\n",
    );
    desk.run("apply -timeout=100ms long.sentinel").assert_code(3).assert_stdout("there was no time left");
    desk.run("apply -timeout=soon long.sentinel").assert_code(9).assert_stderr("soon");
}

#[tokio::test]
async fn prompts_for_missing_parameters_on_terminal() {
    let desk = PolicyDir::new(&[
        (
            "few.sentinel",
            "param limit\nparam word default \"a\"\nmain = rule { limit is 7 and word is \"a\" }\n",
        ),
        ("set.hcl", "policy \"few\" {}\n"),
    ]);
    for line in ["apply few.sentinel", "apply -config=set.hcl"] {
        let mut terminal = Terminal::start(desk.command(line));
        wait_for("it asks", async || terminal.screen().contains("parameter limit").then_some(())).await;
        terminal.types("7\n");
        wait_for("it passes", async || terminal.screen().contains("Pass - few").then_some(())).await;
        assert!(!terminal.screen().contains("parameter word"), "it has a value");
    }
    // Without a terminal, there is no prompt.
    desk.run("apply few.sentinel").assert_code(3).assert_stderr("set a value with: -param limit=");
}

#[test]
fn http_import_requires_allowed_host() {
    let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = server.local_addr().unwrap();
    let answering = std::thread::spawn(move || {
        for _ in 0..2 {
            let (mut stream, _) = server.accept().unwrap();
            let mut request = [0; 1024];
            let _ = stream.read(&mut request).unwrap();
            stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\nconnection: close\r\n\r\nok").unwrap();
        }
    });
    let policy =
        format!("import \"http\"\nmain = rule {{ http.get(\"http://{address}/\").body is \"ok\" }}\n");
    let desk = PolicyDir::new(&[("net.sentinel", &policy), ("test/net/case.hcl", GOOD)]);
    desk.run(&format!("apply -http-host={address} net.sentinel")).assert_code(0);
    desk.run(&format!("test -http-host={address}")).assert_code(0);
    answering.join().unwrap();
    desk.run("test").assert_code(1).assert_stdout("are not allowed");
    desk.write("remote.sentinel", "import \"m\"\nmain = m.x\n");
    desk.write("test/remote/a.hcl", "module \"m\" {\n  source = \"http://example.com/m.sentinel\"\n}\n");
    desk.run("test remote.sentinel")
        .assert_code(1)
        .assert_stdout("is not fetched over https")
        .assert_stdout("checksum=sha256");
}

#[test]
fn cli_allows_git_source_without_checksum() {
    let desk = PolicyDir::new(&[("policies/few.sentinel", "main = rule { true }\n")]);
    for arguments in
        ["init -q -b main .", "add .", "-c user.name=a -c user.email=a@example.com commit -q -m first"]
    {
        let git = Command::new("git").args(arguments.split(' ')).current_dir(desk.path("policies")).status();
        assert!(git.unwrap().success());
    }
    let source = |file: &str| format!("git::file://{}//{file}?ref=main", desk.path("policies").display());
    let config = |file: &str| format!("policy \"few\" {{\n  source = \"{}\"\n}}\n", source(file));
    desk.write("sentinel.hcl", &config("few.sentinel"));
    desk.run("apply few")
        .assert_code(0)
        .assert_stdout("Pass - few")
        .assert_stderr("has no checksum, which a daemon requires");
    desk.write("sentinel.hcl", &config("gone.sentinel"));
    desk.run("apply few").assert_code(9).assert_stderr("cannot fetch").assert_stderr("gone.sentinel");
}

#[test]
fn apply_honours_config_option() {
    let desk = policies();
    desk.write(
        "set/sentinel.hcl",
        "policy \"few\" {\n  source = \"../few.sentinel\"\n  enforcement_level = \"hard-mandatory\"\n}\n\
         policy \"own\" {}\nparam \"limit\" {\n  value = 9\n}\nglobal \"word\" {\n  value = \"a\"\n}\n",
    );
    desk.write("set/own.sentinel", "main = rule { word is \"b\" }\n");
    for config in ["set", "set/sentinel.hcl"] {
        desk.run(&format!("apply -config={config} few")).assert_code(1).assert_stdout("Fail - few");
        desk.run(&format!("apply -config={config} -param limit=1 few")).assert_code(0);
        desk.run(&format!("apply -config {config} -global word=b own")).assert_code(0);
        // This is not a configured policy name, so it is a path relative to the current directory.
        desk.run(&format!("apply -config={config} few.sentinel")).assert_code(1);
    }
    desk.run("apply -config=set")
        .assert_code(1)
        .assert_stdout("Fail - few (hard-mandatory)\n")
        .assert_stdout("Fail - own (advisory)\n")
        .assert_stdout("Execution trace.");
    desk.run("apply -config=set -param limit=1")
        .assert_code(0)
        .assert_stdout("Pass - few (hard-mandatory)\n\nFail - own (advisory)");
    let json = desk.run("apply -config=set -json").assert_code(1).json();
    assert_eq!(json["policies"][0]["policy"], "few");
    // The configuration in the current directory is used by default.
    let done = CliOutput::of(desk.command("apply few").current_dir(desk.path("set"))).assert_code(1);
    assert!(done.out.contains("../few.sentinel:5:1"), "{}", done.out);
    desk.write("broken.hcl", "policy \"few\" {\n  enforcement_level = \"hard\"\n}\n");
    desk.run("apply -config=broken.hcl few").assert_code(9).assert_stderr("--> broken.hcl:2:");
}

#[test]
fn apply_rejects_unknown_cli_parameters() {
    let desk = policies();
    desk.write("good.hcl", "policy \"few\" {}\npolicy \"other\" {}\n");
    desk.run("apply -config=good.hcl -param limit=7").assert_code(0).assert_stdout("Fail - few");
    desk.run("apply -config=good.hcl -param limits=7")
        .assert_code(9)
        .assert_stderr("no policy has a parameter `limits`");
    desk.run("apply -config=good.hcl -param limits=7 few")
        .assert_code(9)
        .assert_stderr("the policy has no parameter `limits`");
}

/// Published policy sets contain unused parameters, and the Sentinel CLI accepts them.
#[test]
fn apply_warns_about_unknown_config_parameters() {
    let desk = policies();
    desk.write("own.hcl", "policy \"few\" {\n  params = { limits = 7 }\n}\n");
    desk.write("all.hcl", "policy \"few\" {}\npolicy \"other\" {}\nparam \"limits\" {\n  value = 7\n}\n");
    for (config, name, warning) in [
        ("own.hcl", "few", "own.hcl:2:3: the policy has no parameter `limits`; did you mean `limit`?"),
        ("all.hcl", "few", "all.hcl:3:1: no policy has a parameter `limits`; did you mean `limit`?"),
        ("all.hcl", "other", "all.hcl:3:1: no policy has a parameter `limits`; did you mean `limit`?"),
        ("all.hcl", "few.sentinel", "all.hcl:3:1: no policy has a parameter `limits`; did you mean `limit`?"),
    ] {
        for line in [format!("apply -config={config}"), format!("apply -config={config} {name}")] {
            desk.run(&line)
                .assert_code(0)
                .assert_stdout("Pass - ")
                .assert_stderr(&format!("warning: {warning}\n"));
            let done = desk.run(&format!("{line} -json")).assert_code(0);
            assert_eq!((done.json()["warnings"].clone(), &*done.err), (serde_json::json!([warning]), ""));
        }
    }
    // A parameter used by another policy causes no warning.
    desk.write("all.hcl", "policy \"few\" {}\npolicy \"other\" {}\nparam \"limit\" {\n  value = 2\n}\n");
    assert_eq!(desk.run("apply -config=all.hcl other").assert_code(0).err, "");
}

#[test]
fn apply_json_matches_sentinel_cli() {
    let desk = policies();
    desk.write("sentinel.hcl", "policy \"few\" {\n  enforcement_level = \"soft-mandatory\"\n}\n");
    desk.write("odd.hcl", "import \"plugin\" \"p\" {\n  source = \"/bin/p\"\n}\n");
    for line in ["apply -json", "apply -json few", "apply -json few.sentinel"] {
        let json = desk.run(line).assert_code(0).json();
        let members: Vec<_> = json.as_object().unwrap().keys().map(String::as_str).collect();
        assert_eq!(members, ["duration", "error", "policies", "result", "warnings"], "{line}");
        assert_eq!(json["result"], true);
        assert_eq!(json["policies"][0]["result"], true);
        assert_eq!(json["policies"][0]["trace"]["rules"]["few"]["value"], true);
        assert!(json["warnings"][0].as_str().unwrap().contains("programs are not run"), "{json}");
    }
    let levels =
        |line: &str| desk.run(line).assert_code(1).json()["policies"][0]["enforcement_level"].clone();
    assert_eq!(levels("apply -json -param limit=7"), "soft-mandatory");
    assert_eq!(levels("apply -json -param limit=7 few"), "soft-mandatory");
    assert_eq!(levels("apply -json -param limit=7 few.sentinel"), "advisory");
    // Enforcement levels affect only the result of a set, not that of a single policy.
    assert_eq!(desk.run("apply -json -param limit=7 few.sentinel").json()["result"], false);

    desk.write("broken.sentinel", "main = \n");
    for (line, error) in [
        ("apply -json broken.sentinel", "broken.sentinel:2:1: expected an expression"),
        ("apply -json gone.sentinel", "cannot read `gone.sentinel`"),
        ("apply -json -param x=1 few.sentinel", "the policy has no parameter `x`"),
    ] {
        let json = desk.run(line).assert_code(9).assert_stderr(error).json();
        assert!(json["error"].as_str().unwrap().contains(error), "{json}");
        assert_eq!((&json["result"], &json["policies"]), (&false.into(), &serde_json::json!([])));
    }
}

/// The Sentinel CLI resolves sources relative to the working directory.
#[test]
fn sources_fall_back_to_working_directory() {
    let desk = PolicyDir::new(&[
        (
            "etc/c.hcl",
            "policy \"p\" {\n  source = \"p.sentinel\"\n}\nmodule \"m\" {\n  source = \"m.sentinel\"\n}\n",
        ),
        ("p.sentinel", "import \"m\"\nmain = rule { m.x is 1 }\n"),
        ("etc/m.sentinel", "x = 1\n"),
    ]);
    desk.run("apply -config=etc/c.hcl").assert_code(0);
    desk.run("apply -config=etc/c.hcl p").assert_code(0);
    desk.run("apply -config=etc/c.hcl p.sentinel").assert_code(0);
    desk.write("m.sentinel", "x = 2\n");
    desk.run("apply -config=etc/c.hcl")
        .assert_code(9)
        .assert_stderr("`m.sentinel` is `etc/m.sentinel` next to the configuration and `m.sentinel` in the working directory")
        .assert_stderr("--> etc/c.hcl:5:3");
    std::fs::remove_file(desk.path("m.sentinel")).unwrap();
    std::os::unix::fs::symlink("etc/m.sentinel", desk.path("m.sentinel")).unwrap();
    desk.run("apply -config=etc/c.hcl").assert_code(0);
    std::fs::remove_file(desk.path("p.sentinel")).unwrap();
    desk.run("apply -config=etc/c.hcl").assert_code(0).assert_stdout("cannot read `etc/p.sentinel`");
}

/// A source is ambiguous only if both candidates are files with different contents.
#[test]
fn prefers_source_next_to_config() {
    let desk = PolicyDir::new(&[
        ("etc/c.hcl", "policy \"p\" {\n  source = \"p.sentinel\"\n}\n"),
        ("etc/p.sentinel", "main = true\n"),
        ("p.sentinel", "main = true\n"),
    ]);
    desk.run("apply -config=etc/c.hcl").assert_code(0).assert_stdout("Pass - p");
    std::fs::remove_file(desk.path("p.sentinel")).unwrap();
    desk.write("p.sentinel/a.sentinel", "main = false\n");
    desk.run("apply -config=etc/c.hcl").assert_code(0).assert_stdout("Pass - p");
}

#[test]
fn unreadable_source_does_not_fall_back() {
    let desk = PolicyDir::new(&[
        ("etc/c.hcl", "policy \"p\" {\n  source = \"p.sentinel\"\n}\n"),
        ("p.sentinel", "main = true\n"),
    ]);
    std::os::unix::fs::symlink("gone", desk.path("etc/p.sentinel")).unwrap();
    desk.run("apply -config=etc/c.hcl")
        .assert_stdout("Fail - p")
        .assert_stdout("cannot read `etc/p.sentinel`");
    desk.run("apply -config=etc/c.hcl p").assert_code(9).assert_stderr("cannot read `etc/p.sentinel`");
}

/// In a source, `::` indicates a URL and `?` introduces a checksum.
#[test]
fn directory_names_may_contain_url_syntax() {
    for folder in ["a::b", "q?x", "u:/x"] {
        let desk = PolicyDir::new(&[
            ("c.hcl", "policy \"p\" {}\nmodule \"m\" {\n  source = \"m.sentinel\"\n}\n"),
            ("m.sentinel", "x = 1\n"),
            ("p.sentinel", "import \"m\"\nmain = rule { m.x is 1 }\n"),
            ("test/p/a.hcl", "module \"m\" {\n  source = \"../../m.sentinel\"\n}\n"),
        ]);
        std::fs::create_dir_all(desk.path(folder)).unwrap();
        for name in ["c.hcl", "m.sentinel", "p.sentinel", "test"] {
            std::fs::rename(desk.path(name), desk.path(folder).join(name)).unwrap();
        }
        for line in ["apply -config=FOLDER/c.hcl", "apply -config=FOLDER", "test FOLDER"] {
            desk.run(&line.replace("FOLDER", folder)).assert_code(0).assert_stdout("p");
        }
        desk.run(&format!("apply -config={folder} {folder}/p.sentinel")).assert_code(0);
    }
}

#[test]
fn reads_parameters_from_environment() {
    let desk = policies();
    desk.write("sentinel.hcl", "policy \"few\" {\n  params = { limit = 1 }\n}\n");
    let given = |line: &str| {
        let mut command = desk.command(line);
        CliOutput::of(command.env("SENTINEL_PARAM_limit", "7").env("SENTINEL_PARAM_of_another", "x"))
    };
    given("apply few.sentinel").assert_code(1);
    given("apply few").assert_code(1);
    given("apply").assert_code(0).assert_stdout("Fail - few (advisory)");
    given("apply -param limit=1 few").assert_code(0);
    let mut command = desk.command("apply few");
    CliOutput::of(command.env("SENTINEL_PARAM_limit", std::ffi::OsStr::from_bytes(b"7\xff")))
        .assert_code(9)
        .assert_stderr("the environment variable SENTINEL_PARAM_limit is not UTF-8");
}

#[test]
fn apply_errors_suggest_fixes() {
    let desk = policies();
    desk.run("apply .")
        .assert_code(9)
        .assert_stderr(". is a directory, not a policy")
        .assert_stderr("apply -config=.");
    desk.write("needs.sentinel", "param n\nmain = n is 1\n");
    desk.run("apply needs.sentinel")
        .assert_code(3)
        .assert_stdout("the parameter `n` has no value")
        .assert_stderr("-param n=…");
    desk.run("apply -param n=1 needs.sentinel").assert_code(0);
    desk.run("apply -nonsense few.sentinel")
        .assert_code(9)
        .assert_stderr("unexpected argument '-nonsense' found");
}

#[test]
fn trace_layout_matches_sentinel_cli() {
    let desk =
        PolicyDir::new(&[("p.sentinel", "# Nothing passes.\n\nprint([1, 3])\nmain = rule { false }\n")]);
    let out = desk.run("apply p.sentinel").assert_code(1).out.clone();
    let (head, rest) = out.split_once("\n\n").unwrap();
    assert!(head.starts_with("Execution trace. "), "{out}");
    assert_eq!(
        rest,
        "Fail - p.sentinel\n\nDescription:\n  Nothing passes.\n\nPrint messages:\n\n[1 3]\n\n\
         p.sentinel:4:1 - Rule \"main\"\n  Value:\n    false\n"
    );
}

#[test]
fn exit_code_reflects_worst_mandatory_policy() {
    for (main, status) in [("true", 0), ("false", 1), ("undefined", 2), ("1 / 0", 3)] {
        let desk = PolicyDir::new(&[
            (
                "sentinel.hcl",
                "policy \"advice\" {}\npolicy \"p\" { enforcement_level = \"soft-mandatory\" }\n",
            ),
            ("advice.sentinel", "main = rule { 1 / 0 }\n"),
            ("p.sentinel", &format!("main = rule {{ {main} }}\n")),
        ]);
        desk.run("apply p.sentinel").assert_code(status);
        desk.run("apply").assert_code(status);
        // Exit code 2 would imply that a policy was evaluated.
        desk.run("apply -no-such-option p.sentinel").assert_code(9);
    }
}

#[test]
fn infers_cli_parameter_types() {
    let desk =
        PolicyDir::new(&[("p.sentinel", "import \"types\"\nparam p\nmain = rule { types.type_of(p) }\n")]);
    for (value, kind) in [
        ("42", "float"),
        ("\"42\"", "string"),
        ("t2.micro", "string"),
        ("[1]", "list"),
        ("{}", "map"),
        ("true", "string"),
        ("null", "string"),
    ] {
        let done = desk.run(&format!("apply -json-rule=main -param p={value} p.sentinel"));
        assert_eq!(done.json(), json!(kind), "{value}");
    }
    desk.run("apply -param p=false p.sentinel").assert_stderr("`p` is the string \"false\"");
}
