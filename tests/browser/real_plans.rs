//! Reviews of recorded AWS plans.

use crate::audit;
use crate::driver::{Browser, LAPTOP, PHONE};
use crate::pictures::picture;
use crate::support::{World, replay};

fn plan_all(world: &World, message: &str) {
    let output =
        world.cli("owner").args(["run", "start", "*", "--follow", "--message", message]).output().unwrap();
    assert_eq!(output.status.code(), Some(4), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Whether the page fits the window's width, and the first line with this text needs no scrolling.
async fn is_in_view(browser: &Browser, text: &str) -> bool {
    let script = format!(
        "const page = document.documentElement; \
        const line = [...document.querySelectorAll('.line')].find((line) => line.textContent.includes({text:?})); \
        return page.scrollWidth === page.clientWidth && line.getBoundingClientRect().bottom < innerHeight"
    );
    browser.eval(&script).await == true
}

#[tokio::test]
async fn opened_port_is_visible_above_tag_change() {
    let world = replay::start();
    replay::select_all(&world, "tag-and-open-database");
    plan_all(&world, "Hand the shop over to the payments team");
    for (looks, name) in [(PHONE, "phone"), (LAPTOP, "wide")] {
        let browser = Browser::signed_in(&world, "owner", looks).await;
        browser.goes_to("/app/acme/workspaces").await;
        browser.shows("#workspaces", "~40").await;
        audit(&browser, looks, &format!("reference-workspaces-{name}")).await;
        browser.goes_to("/app/acme/changes").await;
        browser.clicks("#changes a").await;
        browser.shows(".group .diff", "from_port = 5432").await;
        audit(&browser, looks, &format!("reference-change-{name}")).await;
        assert!(is_in_view(&browser, "0.0.0.0/0").await, "{name}");
        if name == "wide" {
            let claims = [
                (".card.group", "1 workspace also updates aws_security_group.database"),
                (".card.group .members", "prod"),
                (".group .diff", "0.0.0.0/0"),
                (".group ~ .group h3", "3 workspaces update"),
                (".group ~ .group .changes > *", "tags_all.Team change on 107 resources"),
            ];
            picture("change.png", &browser, looks, &claims).await;
        }
        browser.clicks(".members a").await;
        browser.shows("#plan .diff", "from_port = 5432").await;
        audit(&browser, looks, &format!("reference-run-{name}")).await;
        browser.types("#filter-address", "aws_vpc\u{e007}").await;
        browser.shows("#plan .notice", "a part of the plan").await;
        assert_eq!(browser.count(".changes > details").await, 1);
    }
}

#[tokio::test]
async fn documents_replacements_and_warnings_fit_a_phone() {
    let world = replay::start();
    for (workspace, edit) in
        [("dev", "policy-deny-resource"), ("staging", "deprecated-argument"), ("prod", "replace-subnet")]
    {
        replay::select(&world, workspace, &format!("{edit}/dev"));
    }
    plan_all(&world, "Three unrelated edits");
    let browser = Browser::signed_in(&world, "owner", PHONE).await;
    browser.goes_to("/app/acme/changes").await;
    browser.clicks("#changes a").await;
    browser.shows(".destructive .forces", "forces replacement").await;
    browser
        .eval("document.querySelectorAll('.group details').forEach((fold) => { fold.open = true; })")
        .await;
    audit(&browser, PHONE, "reference-mixed-phone").await;
    assert_eq!(browser.excess_width().await, 0);
}
