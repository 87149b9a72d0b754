//! The audit log of format 7, whose entries lacked what their sentences need.

use client::AuditFilter;

use super::kept::Kept;
use super::team::cli;
use crate::support::World;

/// Oldest first.
async fn sentences(world: &World, workspace: &str) -> Vec<String> {
    let filter = AuditFilter { workspace: workspace.to_owned(), ..AuditFilter::default() };
    let page = world.client("owner").audit_sentences(&filter, None).await.unwrap();
    assert_eq!(page.next, None);
    page.entries.iter().rev().map(|sentence| sentence.text()).collect()
}

#[tokio::test]
async fn entries_of_format_7_still_read_and_no_longer_change() {
    let mut kept = Kept::unpack(include_bytes!("../../kept/format-7.tar.gz"));
    kept.start_daemon();
    let world = &kept.world;
    let all = sentences(world, "").await;
    for expected in [
        "ada created an API token",
        // Sam's token was gone before the upgrade.
        "sam signed in or created an API token",
        "owner started a freeze: “Incident 41”",
        "owner ended a freeze",
        "owner created a token for the team pipelines",
        "owner created the sensitive variable password of locked",
    ] {
        assert!(all.iter().any(|one| one == expected), "{expected}: {all:#?}");
    }
    assert!(!all.iter().any(|one| one.contains("(unknown)") || one.contains(" did ")), "{all:#?}");
    let approved = sentences(world, "appro*").await;
    assert!(approved.iter().any(|one| one.starts_with("ada approved ")), "{approved:#?}");

    cli(world, &["user", "suspend", "ada"]);
    cli(world, &["workspace", "delete", "locked", "--force", "--yes"]);
    assert_eq!(sentences(world, "").await[..all.len()], all);
}
