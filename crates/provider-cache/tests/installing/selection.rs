//! Selection of providers, versions and sources.

use crate::fixture::*;

#[test]
fn version_selection_matches_engine() {
    let fixture = Fixture::new();
    let constraints = [
        "",
        "~> 1",
        "~> 1.2",
        "~> 1.2.0",
        "~> 0",
        "1.2",
        "= 1",
        "<= 1.2",
        "> 1.2, < 1.3",
        "!= 2",
        ">=1,<2",
        "3.0.0-rc1",
        ">= 1.0, 3.0.0-rc1",
        ">= 2.0.0-rc1",
        "~> 1.2, != 1.10.0",
    ];
    let mut entries = String::new();
    for (index, constraint) in constraints.iter().enumerate() {
        let name = format!("p{index}");
        for version in ["0.0.1", "0.9.0", "1.0.0", "1.2.0", "1.2.5", "1.10.0", "2.0.0", "3.0.0-rc1"] {
            write(&fixture.path("mirror").join(packed_path(&name, version)), package(&name, version));
        }
        let version = if constraint.is_empty() { String::new() } else { format!("version = {constraint:?}") };
        entries += &format!("{name} = {{ {version} }}\n");
    }
    assert_installs_like_engine(|| fixture.run(Via::FilesystemMirror, &[("main.tf", &requiring(&entries))]));
}

#[test]
fn requirements_cover_all_files_and_blocks() {
    let fixture = Fixture::new();
    for name in ["a", "b", "c", "d", "e", "f", "g", "h", "i"] {
        fixture.publish(name, &["1.0.0", "2.0.0"]);
    }
    write(&fixture.path("remote/main.tf"), "module \"inner\" { source = \"./inner\" }");
    write(&fixture.path("remote/inner/main.tf"), requiring("a = { version = \"< 2\" }"));
    let remote = format!("module \"remote\" {{ source = \"file://{}\" }}", fixture.path("remote").display());
    let main = r#"
        resource "a_thing" "x" { count = length([for x in ["${1 + 1}"] : x if x != "}"]) }
        resource "terraform_data" "x" {}
        data "unrelated_thing" "x" { provider = renamed.west }
        provider "renamed" { alias = "west" }
        provider "c" { version = "1.0.0" }
        module "child" { source = "./overridden" }
        check "health" {
          data "d_thing" "x" {}
          assert {
            condition     = data.d_thing.x.ok
            error_message = "Unhealthy."
          }
        }"#;
    let json = r#"{"provider": {"f": [{"version": "1.0.0"}]}, "provider": {"g": {}}, "//": "comment"}"#;
    let files = [
        ("main.tf", main),
        ("remote.tf", &remote),
        ("versions.tf", &requiring("renamed = { source = \"HashiCorp/B\" }\ne = \"2.0.0\"")),
        ("a_override.tf", &(requiring("e = \"1.0.0\"") + "module \"child\" { source = \"./child\" }")),
        ("child/main.tf.json", json),
        ("shadowed.tf", "\u{feff}provider \"h\" {}\r\n"),
        ("shadowed.tofu", "provider \"i\" {}"),
        ("unused/main.tf", &requiring("a = \"9.0.0\"")),
        (
            ".terraform/modules/modules.json",
            r#"{"Modules": [{"Key": "old", "Source": "./unused", "Dir": "unused"}]}"#,
        ),
        ("tests/main.tftest.hcl", "run \"setup\" {\n module {\n source = \"./tests/setup\"\n }\n}\n"),
        ("tests/setup/main.tf", &requiring("g = \"1.0.0\"")),
    ];
    assert_installs_like_engine(|| {
        let run = fixture.run(Via::Registry, &files);
        run.terraform("get").unwrap();
        run
    });
}

#[test]
fn methods_are_filtered_and_tried_in_order() {
    let fixture = Fixture::new();
    fixture.publish("b", &["1.0.0", "2.0.0"]);
    fixture.publish("c", &["1.0.0", "2.0.0"]);
    for explicit in [true, false] {
        assert_installs_like_engine(|| {
            let run = fixture.run(Via::Registry, &[("main.tf", &requiring("a = {}\nb = {}\nc = {}"))]);
            for name in ["a", "b", "c"] {
                write(
                    &run.path("terraform.d/plugins").join(packed_path(name, "1.0.0")),
                    package(name, "vendored"),
                );
            }
            if explicit {
                run.use_methods(
                    r#"filesystem_mirror { path = "terraform.d/plugins", include = ["hashicorp/*"] }
                       direct { exclude = ["hashicorp/c"] }"#,
                );
            }
            run
        });
    }
}

#[test]
fn unpacked_mirror_is_used_in_place() {
    let fixture = Fixture::new();
    let unpacked = fixture.path(&format!(
        "mirror/{}/1.0.0/{}/terraform-provider-a",
        address("a"),
        toolchain::platform()
    ));
    write(&unpacked, "unpacked");
    let run = fixture.run(Via::FilesystemMirror, &[USES_A]);
    run.assert_bypassed("already unpacked");
    run.terraform("init").unwrap();
    assert_eq!(run.executable().canonicalize().unwrap(), unpacked.canonicalize().unwrap());
}

#[test]
fn show_preserves_user_dev_overrides() {
    let fixture = Fixture::new();
    for (methods, is_replaced) in
        [("direct {}", true), ("dev_overrides { \"hashicorp/b\" = \"/b\" } direct {}", false)]
    {
        let run = fixture.run(Via::Registry, &[USES_A]);
        run.use_methods(methods);
        run.fetches();
        let file = provider_cache::show_environment_file(&run.request.packages_dir);
        assert_eq!(file.exists(), is_replaced, "{methods}");
    }
}

#[test]
fn unsupported_settings_bypass_cache() {
    let fixture = Fixture::new();
    let mirror = format!("network_mirror {{ url = \"https://{}/mirror/\" }}", fixture.server.host);
    for (config, reason) in [
        ("provider_installation { oci_mirror {} }", "does not support oci_mirror"),
        ("provider_installation { dev_overrides { \"hashicorp/a\" = \"/a\" } }", "development override"),
        (
            &format!("credentials_helper vault {{}} provider_installation {{ {mirror} }}"),
            "credentials helper",
        ),
    ] {
        let run = fixture.run(Via::Registry, &[USES_A]);
        write(&run.request.cli_config, config);
        run.assert_bypassed(reason);
    }
}

#[test]
fn install_without_external_providers_is_noop() {
    let fixture = Fixture::new();
    let run = fixture.run(Via::Registry, &[("main.tf", "resource \"terraform_data\" \"x\" {}")]);
    assert_eq!(run.install(), "");
    assert!(!run.request.cache_dir.exists() && !run.path(LOCK_FILE).exists());
}

#[test]
fn mirror_url_without_slash_drops_last_segment() {
    let fixture = Fixture::new();
    assert_installs_like_engine(|| {
        let run = fixture.run(Via::Registry, &[USES_A]);
        run.use_methods(&format!(
            "network_mirror {{ url = \"https://{}/mirror/last\" }}",
            fixture.server.host
        ));
        run
    });
}

#[test]
fn tls_is_turned_off_only_for_private_sockets_of_known_providers() {
    let fixture = Fixture::new();
    let required = ("other.tf", "terraform {\nrequired_providers {\nb = { source = \"acme/b\" }\n}\n}\n");
    let lock_file = format!("provider \"{}/acme/b\" {{\nversion = \"1.0.0\"\n}}\n", registry());
    let locked = (".terraform.lock.hcl", lock_file.as_str());
    for (files, has_private_sockets, expected) in [
        (&[USES_A][..], true, true),
        (&[USES_A], false, false),
        (&[USES_A, required], true, false),
        (&[USES_A, locked], true, false),
    ] {
        let mut run = fixture.run(Via::FilesystemMirror, files);
        run.request.has_private_sockets = has_private_sockets;
        run.install();
        assert_eq!(
            provider_cache::plain_sockets_file(&run.request.packages_dir).exists(),
            expected,
            "{files:?}"
        );
        let of_show =
            std::fs::read_to_string(provider_cache::show_environment_file(&run.request.packages_dir));
        assert_eq!(of_show.unwrap().contains(provider_cache::PLAIN_SOCKETS_VARIABLE), expected, "{files:?}");
    }
}
