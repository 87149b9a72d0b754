//! The override form, for each code.

use crate::driver::{Browser, DESKTOP};
use crate::support::{Obstacle, wait_for};
use crate::{audit, run_path};

crate::for_each_obstacle!(form_overrides);

async fn form_overrides(scene: &str) {
    let obstacle = Obstacle::of(scene).await;
    let browser = Browser::signed_in(&obstacle.world, "owner", DESKTOP).await;
    browser.goes_to(&run_path(&obstacle.run)).await;
    if browser.count("#more #override").await > 0 {
        browser.clicks("#more > summary").await;
    }
    browser.clicks("#override summary").await;
    browser.shows("#override", &obstacle.code).await;
    if let Some(earlier) = &obstacle.earlier {
        browser.shows("#discarded", &earlier.id).await;
    }
    browser.types("#why-override", "the <b>fix</b>").await;
    if ["frozen", "earlier-run-held"].contains(&scene) {
        audit(&browser, DESKTOP, &format!("override-{scene}")).await;
    }
    browser.clicks("#override button").await;
    obstacle.is_passed().await;
    browser.shows("#moments .state.waits", "Override").await;
    browser.shows("#moments", "the <b>fix</b>").await;
    // The page may still be the one from before the earlier run had ended.
    wait_for("the form is gone", async || (browser.count("#override").await == 0).then_some(())).await;
}
