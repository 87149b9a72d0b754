//! What was applied in a period.

use lifecycle::evidence::Applied;
use serde::{Deserialize, Serialize};
use wire::AppliesPage;

use crate::{Client, ClientError};

/// Selects applies and state pushes. Empty text selects all.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AppliesQuery {
    /// Names or patterns, separated by commas.
    pub workspaces: String,
    /// The start of the period: a time, a UTC date, or an age.
    pub since: String,
    /// Its end. A date belongs to the period.
    pub until: String,
}

impl AppliesQuery {
    /// The parameters of a URL.
    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        let all = [("workspaces", &*self.workspaces), ("since", &*self.since), ("until", &*self.until)];
        all.into_iter().filter(|(_, value)| !value.is_empty())
    }
}

/// The whole answer to a query, as it is exported.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Evidence {
    /// The question.
    pub query: AppliesQuery,
    /// Whether there are no gaps.
    pub is_complete: bool,
    /// Why further applies may match, as sentences.
    pub gaps: Vec<String>,
    /// The newest comes first.
    pub applies: Vec<Applied>,
}

impl Client {
    /// Up to `limit` applies before a cursor, newest first.
    ///
    /// # Errors
    /// For an invalid period, or a pattern that matches no workspace.
    pub async fn applies(
        &self,
        query: &AppliesQuery,
        before: Option<&str>,
        limit: Option<u32>,
    ) -> Result<AppliesPage, ClientError> {
        let pairs = query.pairs().chain(before.map(|cursor| ("before", cursor)));
        let mut pairs = Vec::from_iter(pairs.map(|(name, value)| (name, value.to_owned())));
        pairs.extend(limit.map(|limit| ("limit", limit.to_string())));
        self.get_json(self.extension_url(["organizations", self.organization().await?, "applies"]), &pairs)
            .await
    }

    /// Every page of [`Self::applies`], or the newest `limit`.
    pub async fn evidence(&self, query: AppliesQuery, limit: usize) -> Result<Evidence, ClientError> {
        let mut all = AppliesPage::default();
        loop {
            // One more shows whether the list is complete.
            let missing = u32::try_from((limit - all.applies.len()).saturating_add(1)).ok();
            let page = self.applies(&query, all.next.as_deref(), missing).await?;
            all.applies.extend(page.applies);
            all.gaps.extend(page.gaps);
            all.next = page.next;
            if all.next.is_none() || all.applies.len() > limit {
                break;
            }
        }
        let AppliesPage { mut applies, mut gaps, .. } = all;
        gaps.sort();
        gaps.dedup();
        gaps.extend((applies.len() > limit).then(|| format!("It has only the newest {limit}.")));
        applies.truncate(limit);
        Ok(Evidence { query, is_complete: gaps.is_empty(), gaps, applies })
    }
}
