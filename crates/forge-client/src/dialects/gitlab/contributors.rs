//! Finds the accounts that opened a merge request or committed to it. Only the GraphQL API links commits to accounts.

use std::collections::BTreeSet;

use serde_json::Value;

use super::merge_requests::{Related, related};
use crate::client::Client;
use crate::documents::Contributors;
use crate::error::{Error, or_absent};

const QUERY: &str = "query($id: MergeRequestID!) { mergeRequest(id: $id) { committers { nodes { id } } \
    commits(first: 100) { pageInfo { hasNextPage } nodes { authorEmail committerEmail author { id } } } } }";

pub(super) async fn of(client: &Client, commit: &str) -> Result<Option<Contributors>, Error> {
    let mut found: Option<Contributors> = None;
    for Related { id, author, .. } in
        or_absent(related(client, commit).await)?.into_iter().filter(Related::is_merged)
    {
        let all = found.get_or_insert_default();
        all.add(author.and_then(|account| account.id));
        let id = format!("gid://gitlab/MergeRequest/{}", id.unwrap_or_default());
        let data = match client.query(QUERY, Some(&id)).await {
            Err(error) if error.is_refusal() => Value::Null,
            data => data?,
        };
        add_commits(all, &data["mergeRequest"], |address| client.is_own_address(address));
    }
    Ok(found)
}

/// Whatever the document lacks counts as an unknown contributor.
fn add_commits(all: &mut Contributors, request: &Value, is_forge: impl Fn(&str) -> bool) {
    let nodes = |list: &str| request[list]["nodes"].as_array().into_iter().flatten();
    let account = |user: &Value| user["id"].as_str()?.strip_prefix("gid://gitlab/User/")?.parse::<i64>().ok();
    let addresses =
        |field| BTreeSet::from_iter(nodes("commits").map(|one| one[field].as_str().map(str::to_lowercase)));
    let authors = BTreeSet::from_iter(nodes("commits").map(|one| account(&one["author"])));
    let committers = BTreeSet::from_iter(nodes("committers").map(account));
    // The list of committers does not say which address is whose, so each further address needs a further account.
    let mut further = &addresses("committerEmail") - &addresses("authorEmail");
    further.retain(|address| !address.as_deref().is_some_and(&is_forge));
    all.has_unknown |= authors.is_empty()
        || request["commits"]["pageInfo"]["hasNextPage"] != false
        || further.len() > committers.difference(&authors).count();
    authors.union(&committers).for_each(|id| all.add(*id));
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each commit has the numbers of its author and committer. 0 has no account, and 9 is the forge.
    fn read(commits: &[(i64, i64)]) -> (Vec<i64>, bool) {
        let user = |id: i64| (id % 9 > 0).then(|| json!({ "id": format!("gid://gitlab/User/{id}") }));
        let node = |&(author, committer): &(i64, i64)| json!({ "authorEmail": author.to_string(), "committerEmail": committer.to_string(), "author": user(author) });
        let request = json!({
            "committers": { "nodes": Vec::from_iter(commits.iter().filter_map(|(_, committer)| user(*committer))) },
            "commits": { "pageInfo": { "hasNextPage": false }, "nodes": Vec::from_iter(commits.iter().map(node)) },
        });
        let mut all = Contributors::default();
        add_commits(&mut all, &request, |address| address == "9");
        (all.accounts.into_iter().collect(), all.has_unknown)
    }

    #[test]
    fn every_address_needs_an_account() {
        assert_eq!(read(&[(1, 1), (1, 9)]), (vec![1], false));
        assert_eq!(read(&[(1, 2), (3, 3)]), (vec![1, 2, 3], false));
        assert_eq!(read(&[(0, 0)]), (vec![], true));
        assert_eq!(read(&[(1, 0), (1, 1)]), (vec![1], true));
        assert_eq!(read(&[]), (vec![], true));
    }
}
