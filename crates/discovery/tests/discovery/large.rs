//! Names and summaries in repositories that are large, or that grow.

use std::fs;

use discovery::{Group, Source};

use crate::support::{Checkout, PARTIAL, RESOURCE, s3};

/// Adds 30 root modules, each of which lacks its own variable.
fn add_teams(checkout: &Checkout) {
    for number in 10..40 {
        let text = format!("{}variable \"v{number}\" {{}}", s3(&number.to_string()));
        checkout.write(&format!("teams/t{number}/stack/main.tf"), &text);
    }
}

#[test]
fn summary_has_one_group_for_each_problem() {
    let checkout = Checkout::new(&[("teams/rare/stack/main.tf", PARTIAL)]);
    add_teams(&checkout);
    let found = checkout.propose_with("", Source::Git);
    assert_eq!(found.names()[..2], ["rare", "t10"]);
    let groups = Group::by_kind(&found.proposal.notes.to_check);
    assert_eq!((groups[0].similar, groups[0].total), (29, 30));
    assert!(groups[0].text.starts_with("set v10 in") && groups[0].paths == ["teams/t10/stack"]);
    assert!(groups.iter().any(|group| group.text.contains("backend is incomplete")));
    assert_eq!(Group::by_text(&found.proposal.notes.to_check).len(), groups.len() + 29);
}

#[test]
fn existing_workspaces_keep_their_names() {
    let checkout = Checkout::new(&[
        ("t10/main.tf", RESOURCE),
        ("teams/dns/stack/main.tf", RESOURCE),
        ("teams/web/stack/main.tf", RESOURCE),
        ("teams/web/stack/eu.tfvars", ""),
        ("teams/web/stack/us.tfvars", ""),
    ]);
    checkout.propose_with("", Source::Git);
    fs::remove_dir_all(checkout.path("t10")).unwrap();
    checkout.write("teams/web/stack/asia.tfvars", "");
    add_teams(&checkout);

    let found = checkout.propose("");
    // The name of the deleted directory still has its state.
    assert_eq!(found.names()[..3], ["teams-dns-stack", "t10-stack", "t11"]);
    assert_eq!(found.names()[31..], ["web-asia", "teams-web-stack-eu", "teams-web-stack-us"]);
    found.warns("t10", "t10 is not in the new file");
    assert_eq!(checkout.propose("").names(), found.names());
}

#[test]
fn git_workflow_discovers_groups_of_roots() {
    let checkout = Checkout::new(&[("bootstrap/main.tf", RESOURCE)]);
    add_teams(&checkout);
    let found = checkout.propose("");
    found.sets("teams", r#"discover = ["teams/**"]"#);
    found.sets("bootstrap", r#"working_directory = "bootstrap""#);
    assert_eq!(found.names()[..2], ["bootstrap", "teams-t10-stack"]);
    assert_eq!(found.text.matches("\nworkspace \"").count(), 2, "{}", found.text);
}

#[test]
fn git_workflow_covers_every_directory_or_says_why_not() {
    let checkout = Checkout::new(&[
        ("bootstrap/main.tf", &s3("bootstrap")),
        ("infra/shared/main.tf", &s3("shared")),
        ("infra/prod/app/main.tf", &s3("app")),
    ]);
    checkout.write("infra/prod/vendored/main.tf", &s3("vendored"));
    checkout.write("infra/prod/vendored/.git", "gitdir: elsewhere");
    checkout.write("infra/vendor/main.tf", &s3("vendor"));
    let found = checkout.propose("");
    found.leaves_out("infra/vendor");
    found.sets("infra", r#"discover = ["infra/**", "!infra/prod/**"]"#);
    found.sets("infra-prod", r#"discover = ["infra/prod/**"]"#);
    found.sets("infra-prod-vendored", "working_directory");
    found.warns("infra/prod/vendored", "does not search submodules");
    found.warns("", "new root modules here will get no workspace");
}
