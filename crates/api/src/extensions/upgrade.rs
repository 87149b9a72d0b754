//! The result of rehearsing a provider upgrade.

use lifecycle::upgrade::UpgradeReport;

use crate::jsonapi::{ApiError, Result};
use crate::operation::{AuthorizedRequest, OnRun, Plain};

pub(super) async fn show(on: OnRun, _: AuthorizedRequest) -> Result<Plain<UpgradeReport>> {
    let report = on.reader.api.engine().upgrade_report(&on.run).await?;
    report.map(Plain).ok_or_else(|| ApiError::not_found(format_args!("provider upgrade of {}", on.run.id)))
}
