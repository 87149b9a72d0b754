//! Tests of `approval` and `freeze` blocks.

use config::{Config, Diagnostics, Loaded};

use crate::common::FakeHost;

fn parse(blocks: &str) -> Result<Loaded, Diagnostics> {
    let text = format!(
        r#"
        organization = "acme"
        user "ada" {{ token_sha256 = "{:064}" }}
        team "owners" {{ members = ["ada"] }}
        workspace "live" {{
          discover = ["live/**"]
          source "git" {{ url = "https://git.example/infra" }}
        }}
        {blocks}"#,
        0
    );
    Config::parse(&text, "/etc/signalbox/f".as_ref(), &FakeHost::new())
}

#[test]
fn no_one_may_override_a_rule_by_default() {
    let teams = |setting: &str| {
        let loaded = parse(&format!("approval \"a\" {{ {setting} }}"));
        loaded.map(|loaded| loaded.config.approvals["a"].override_teams.join(","))
    };
    assert_eq!(teams("").unwrap(), "");
    assert_eq!(teams("override_teams = []").unwrap(), "");
    assert_eq!(teams("override_teams = [\"owners\"]").unwrap(), "owners");
    assert!(teams("override_teams = [\"ops\"]").unwrap_err().to_string().contains("there is no team `ops`"));
}

#[test]
fn a_rule_for_part_of_a_discover_block_gets_no_warning() {
    let loaded = parse("approval \"prod\" { workspaces = [\"live-prod-*\"] }").unwrap();
    assert!(!loaded.warnings.to_string().contains("no-effect"), "{}", loaded.warnings);
}

#[test]
fn the_reason_of_a_freeze_is_limited_in_bytes() {
    let freeze =
        |reason: String| parse(&format!("freeze \"f\" {{\nfrom = \"2027-01-01\"\nreason = \"{reason}\"\n}}"));
    assert!(freeze("é".repeat(2048)).is_ok());
    let error = freeze("é".repeat(2049)).unwrap_err().to_string();
    assert!(error.contains("`reason` has 4098 bytes, and the limit is 4096"), "{error}");
}
