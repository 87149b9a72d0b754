//! Discovery in common Terraform repository layouts.

use discovery::State;

use crate::support::{Checkout, PARTIAL, RESOURCE, propose, propose_explicit, s3};

fn cloud(workspaces: &str) -> String {
    format!("terraform {{\n cloud {{\n organization = \"shop\"\n workspaces {{\n{workspaces}\n}}\n}}\n}}\n")
}

fn reads(backend: &str, config: &str) -> String {
    format!("data \"terraform_remote_state\" \"s\" {{\n backend = \"{backend}\"\n config = {config}\n}}\n")
}

#[test]
fn modules_and_fragments_are_not_roots() {
    let checkout = Checkout::new(&[
        ("app/main.tofu.json", r#"{"module":{"m":{"source":"../lib"}}}"#),
        ("lib/main.tf", RESOURCE),
        ("linked/shared.tf", RESOURCE),
        ("common/vars.tf", "variable \"a\" {}"),
        ("_modules/old/main.tf", RESOURCE),
        ("examples/all/main.tf", RESOURCE),
        ("live/test/main.tf", &s3("test")),
        ("with-state/main.tf", ""),
        (
            "with-state/terraform.tfstate",
            r#"{"version":4,"serial":3,"lineage":"x","outputs":{},"resources":[{}]}"#,
        ),
    ]);
    std::os::unix::fs::symlink("../linked/shared.tf", checkout.path("app/shared.tf")).unwrap();
    let found = checkout.propose("");
    assert_eq!(found.names(), ["app", "live-test", "with-state"]);
    for path in ["lib", "linked", "common", "_modules/old", "examples/all"] {
        found.leaves_out(path);
    }
    found.sets("app", "engine = \"tofu\"");
    found.warns("app", "creates everything");
    assert!(matches!(found.proposal.workspaces[2].state, State::File(..)));
}

#[test]
fn root_uses_external_var_and_backend_files() {
    let found = propose_explicit(&[
        ("prod/app/main.tf", &format!("{PARTIAL}variable \"account\" {{}}\nvariable \"unset\" {{}}")),
        ("prod/config/backend.tfvars", "bucket = \"b\""),
        ("prod/config/account.tfvars", "account = 1"),
        ("prod.hcl", "bucket = \"other\""),
    ]);
    found.sets("prod-app", r#"var_files = ["../config/account.tfvars"]"#);
    found.sets("prod-app", r#"backend_config_files = ["../config/backend.tfvars"]"#);
    for text in ["backend files from outside", "incomplete without `key`", "set unset in"] {
        found.warns("prod/app", text);
    }
    found.leaves_out("prod.hcl");
}

#[test]
fn root_uses_only_matching_environment() {
    let found = propose_explicit(&[
        ("prod/app/main.tf", PARTIAL),
        ("dns/main.tf", PARTIAL),
        ("backends/dev.hcl", "bucket = \"dev\"\nkey = \"k\""),
        ("backends/prod.hcl", "bucket = \"prod\"\nkey = \"k\""),
    ]);
    assert_eq!(found.names(), ["dns-dev", "dns-prod", "prod-app"]);
    found.sets("prod-app", r#"["../../backends/prod.hcl"]"#);
    found.warns("prod/app", "such as dns (prod), have the same state location");
}

#[test]
fn content_identifies_backend_files() {
    let found = propose(&[
        ("app/main.tf", &s3("app")),
        ("app/mobile-backend.tfvars", "size = 1"),
        ("app/prod.example.tfvars", ""),
    ]);
    found.sets("app-mobile", r#"var_files = ["mobile-backend.tfvars"]"#);
    found.leaves_out("app/prod.example.tfvars");
}

#[test]
fn cloud_names_have_priority() {
    let found = propose(&[
        ("live/main.tf", &reads("remote", r#"{ organization = "shop", workspaces = { name = "live" } }"#)),
        ("prod/main.tf", &cloud("name = \"live\"\nproject = \"Web shop\"")),
        ("prod/eu.tfvars", ""),
        ("prod/us.tfvars", ""),
        ("remote/main.tf", &PARTIAL.replace("s3", "remote")),
        ("remote/backend.hcl", "organization = \"shop\"\nworkspaces { name = \"old\" }"),
    ]);
    assert_eq!(found.names()[1..], ["live", "old"]);
    found.warns("live", "no unique name");
    assert_eq!(found.proposal.organization, "shop");
    found.sets("live", &format!(r#"project = "Web shop" remote_state_consumers = ["{}"]"#, found.names()[0]));
    found.warns("live", "hostname_aliases");
    found.warns("prod", "signalbox import tfe");
    assert!(!found.block("old").contains("backend_config"));
}

#[test]
fn cloud_tags_are_flagged() {
    let outputs = "data \"tfe_outputs\" \"o\" { workspace = \"app-${var.env}\" }";
    let found = propose(&[
        ("app/main.tf", &cloud("tags = [\"app\"]")),
        ("app/net.tf", "module \"m\" { source = \"app.terraform.io/acme/net/aws\" }"),
        ("web/main.tf", &(cloud("tags = { tier = \"web\" }") + outputs)),
        ("vars/dev/app.tfvars", ""),
        ("vars/prod/app.tfvars", ""),
        ("vars/prod/web.tfvars", ""),
        ("vars/prod/common.tfvars", "env = \"prod\""),
    ]);
    assert_eq!(found.names(), ["app-dev", "app-prod", "web-prod"]);
    found.sets("app-dev", r#"tag_names = ["app"] var_files = ["../vars/dev/app.tfvars"]"#);
    found.sets("web-prod", r#"depends_on = ["app-prod"]"#);
    found.warns("app", "names are guessed");
    found.warns("app", "`module` block");
}

#[test]
fn nearest_version_pin_wins() {
    for (file, text, expected) in [
        ("README", "", r#"terraform_version = "1.9.0""#),
        (".terraform-version", "\u{feff}v1.5.7\r\n", r#"terraform_version = "1.5.7""#),
        (".tool-versions", "go 1.2\nopentofu 1.8.1 # pinned", r#""tofu" terraform_version = "1.8.1""#),
        ("mise.toml", "[tools]\n'aqua:hashicorp/terraform' = { version = '1.10' }", "\"~> 1.10.0\""),
        ("versions.tf", "terraform { required_version = \"= 1.4.2\" }", "\"1.4.2\""),
    ] {
        let files =
            [(".terraform-version", "1.9.0"), ("app/main.tf", RESOURCE), (&format!("app/{file}"), text)];
        Checkout::new(&files).propose("app").sets("app", expected);
    }
    propose(&[("main.tf", RESOURCE), ("mise.toml", "[tools")]).lists("mise.toml", "invalid TOML");
}

#[test]
fn dependencies_form_no_cycle() {
    let states =
        "variable \"env\" { default = \"a\" }\nlocals { states = { a = { key = \"${var.env}\" } } }\n";
    let found = propose(&[
        ("a/main.tf", &(s3("a") + &reads("s3", "{ key = \"b\" }"))),
        ("b/main.tf", &s3("b")),
        ("b/stack.tm.hcl", "stack { after = [\"/a\"] }"),
        ("c/main.tf", &(s3("c") + states + &reads("s3", "merge(local.states[var.env], { bucket = \"b\" })"))),
        ("d/main.tf", &(s3("d") + &reads("s3", "{ key = \"a\", bucket = \"other\" }"))),
        ("e/main.tf", &(reads("s3", "local.x") + "locals { x = { a = local.x, b = local.x } }")),
    ]);
    found.sets("b", r#"depends_on = ["a"]"#);
    found.sets("c", r#"depends_on = ["a"]"#);
    found.lists("a", "cycle");
    found.warns("d", "no single workspace");
    found.warns("e", "no single workspace");
}

#[test]
fn special_characters_in_names_are_sanitized() {
    let found = propose(&[("odd \"name\" ${x}/main.tf", RESOURCE), ("a\nb/main.tf", RESOURCE)]);
    assert_eq!(found.names(), ["odd--name----x"]);
}

#[test]
fn git_sources_omit_credentials() {
    let checkout = Checkout::new(&[("main.tf", RESOURCE)]);
    checkout.git("remote set-url origin https://user:hunter2@git.example.com/infra.git");
    std::fs::write(checkout.path("terraform.tfvars"), "").unwrap();
    let found = checkout.propose("");
    found.omits("hunter2");
    found.warns("terraform.tfvars", "not in git");
}

#[test]
fn atmos_components_are_named_and_left_out() {
    let found = propose(&[
        ("rootfs/usr/local/etc/atmos/atmos.yaml", "components:\n  terraform:\n    base_path: ./parts/tf\n"),
        ("parts/tf/vpc/main.tf", PARTIAL),
        ("bootstrap/main.tf", &s3("bootstrap")),
    ]);
    assert_eq!(found.names(), ["bootstrap"]);
    found.lists("rootfs/usr/local/etc/atmos/atmos.yaml", "Atmos is not supported");
    found.leaves_out("parts/tf/vpc");
    propose(&[("atmos.yaml", "a: ["), ("app/main.tf", RESOURCE)]).warns("atmos.yaml", "cannot be read");
}

#[test]
fn modules_outside_git_are_named() {
    let call = |name: &str| format!("module \"{name}\" {{ source = \"../modules/{name}\" }}\n");
    let checkout = Checkout::new(&[("app/main.tf", &[s3("app"), call("gone"), call("local")].concat())]);
    checkout.write("modules/local/main.tf", RESOURCE);
    let found = checkout.propose("");
    found.warns("app", "../modules/gone is not in the repository");
    found.warns("modules/local", "not in git");
}

#[test]
fn narrower_when_modified_is_named() {
    let found = propose(&[
        ("atlantis.yaml", "version: 3\nprojects: [{ dir: app, autoplan: { when_modified: ['*.tf'] } }]"),
        ("app/main.tf", "module \"m\" { source = \"../modules/m\" }"),
        ("modules/m/main.tf", RESOURCE),
    ]);
    found.warns("app", "`when_modified` leaves out modules/m/main.tf");
}

#[test]
fn constraints_bind_only_the_engines_that_read_them() {
    let required = |constraint: &str| format!("terraform {{ required_version = \"{constraint}\" }}");
    let with = |pin: &str, file: &str, text: &str| {
        propose_explicit(&[
            ("app/main.tf", RESOURCE),
            (".opentofu-version", pin),
            (&format!("app/{file}"), text),
        ])
    };
    let language = "language {\n compatible_with { opentofu = \"~> 1.13.0\" }\n}";
    for (pin, file, text, expected, is_replaced) in [
        ("1.12.1", "versions.tf", required("~> 1.5.0"), "1.12.1", false),
        ("1.12.1", "versions.tofu", required("~> 1.13.0"), "~> 1.13.0", true),
        ("1.12.1", "versions.tf", language.to_owned(), "~> 1.13.0", true),
        ("1.11.5", "versions.tf", "language {}".to_owned(), ">= 1.12.0", true),
        ("1.11.5", "versions.tf", required("~> 1.8.0"), "~> 1.8.0", true),
        ("1.11.5", "versions.tf", required("~> 1.5.0"), ">= 1.12.0", true),
        ("latest", "versions.tf", required("1.9.8"), ">= 1.12.0", false),
    ] {
        let found = with(pin, file, &text);
        found.sets("app", &format!(r#"engine = "tofu" terraform_version = "{expected}""#));
        if is_replaced { found.warns("app", "replaces it") } else { found.omits("replaces it") }
    }
    let json = r#"{ "language": { "compatible_with": { "opentofu": "~> 1.13.0" } } }"#;
    for (file, text) in [("app/versions.tf", language), ("app/versions.tf.json", json)] {
        propose_explicit(&[("app/main.tf", RESOURCE), (file, text)])
            .sets("app", r#"engine = "tofu" terraform_version = "~> 1.13.0""#);
    }
}

#[test]
fn override_file_replaces_the_required_version() {
    let required = |version: &str| format!("terraform {{\n required_version = \"{version}\"\n}}\n{RESOURCE}");
    propose_explicit(&[("app/main.tf", &required("1.5.7")), ("app/a_override.tf", &required("1.11.4"))])
        .sets("app", r#"terraform_version = "1.11.4""#);
}

#[test]
fn tables_and_partitions_separate_states() {
    let pg = |table: &str| {
        format!(
            "terraform {{\n backend \"pg\" {{\n conn_str = \"host=db\"\n schema_name = \"s\"\n {table}\n }}\n}}\n"
        )
    };
    let in_region = |region: &str| s3("app").replace("bucket", &format!("region = \"{region}\"\n bucket"));
    let both = |one: &str, other: &str| propose(&[("a/main.tf", one), ("b/main.tf", other)]);
    both(&pg(""), &pg("table_name = \"own\"")).omits("same state location");
    both(&pg(""), &pg("table_name = \"states\"")).warns("a", "same state location");
    both(&in_region("eu-west-1"), &in_region("cn-north-1")).omits("same state location");
    both(&in_region("eu-west-1"), &in_region("us-east-1")).warns("a", "same state location");

    let reader = s3("c") + &reads("s3", r#"{ key = "app", region = "cn-northwest-1" }"#);
    propose(&[
        ("a/main.tf", &in_region("eu-west-1")),
        ("b/main.tf", &in_region("cn-north-1")),
        ("c/main.tf", &reader),
    ])
    .sets("c", r#"depends_on = ["b"]"#);
}

#[test]
fn each_environment_is_told_its_terraform_workspace() {
    let found = propose(&[
        ("app/main.tf", &s3("app")),
        ("app/dev.tfvars", ""),
        ("app/qa.tfvars", ""),
        ("app/prod.tfvars", ""),
        ("app/prod.tfbackend", "key = \"prod\""),
    ]);
    found.warns("app", "assumed for dev and qa");
    found.warns("app", "the Terraform workspace `default`: prod;");
}
