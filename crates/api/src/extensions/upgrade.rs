//! The result of rehearsing a provider upgrade.

use lifecycle::upgrade::UpgradeReport;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnRun, Plain};

pub(super) async fn show(on: OnRun, _: AuthorizedRequest) -> Result<Option<Plain<UpgradeReport>>> {
    Ok(on.reader.api.engine().upgrade_report(&on.run).await?.map(Plain))
}
