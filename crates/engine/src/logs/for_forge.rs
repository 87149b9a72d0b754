//! Masks addresses before they are sent to a forge.

use store::Run;

use crate::context::Context;
use crate::logs::secrets;

impl Context {
    /// Masks the addresses of a run's plan with its own secrets, its workspace's, and those for pull requests.
    pub(crate) async fn mask_for_forge(
        &self,
        run: &Run,
        texts: Vec<&mut String>,
    ) -> Result<(), store::Error> {
        if texts.is_empty() {
            return Ok(());
        }
        let registry = self.repositories.registry().await?;
        let config =
            registry.repositories.values().find_map(|one| Some(one.planning_workspace(run.workspace)?.1));
        let environment = config.and_then(|config| config.environment.as_ref());
        let for_pull_requests: Vec<String> = environment
            .iter()
            .flat_map(|(_, sensitive)| sensitive.values())
            .map(|value| value.expose().clone())
            .collect();
        let masks = [
            secrets::mask_of_run(self, run).await?,
            secrets::of_workspace(self, &self.store.workspace(run.workspace).await?).await?,
            secrets::mask_of(for_pull_requests).await?,
        ];
        for text in texts {
            for mask in masks.iter().flatten() {
                *text = mask.masked_address(std::mem::take(text));
            }
        }
        Ok(())
    }
}
