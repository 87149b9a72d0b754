//! Stacks: pull requests whose target is the source branch of another.

use forge_client::PullRequest;

/// The branch that a pull request's changes will reach: the nearest one that a workspace follows, through the `open` pull requests
/// below it. Without one, its own target.
pub fn destination<'a>(
    of: &'a PullRequest,
    open: &'a [PullRequest],
    is_followed: impl Fn(&str) -> bool,
) -> &'a str {
    let (mut branches, mut next) = (vec![of.base.as_str()], 0);
    while let Some(&branch) = branches.get(next) {
        if is_followed(branch) {
            return branch;
        }
        for below in open.iter().filter(|one| one.same_repository && one.head_branch == branch) {
            if !branches.contains(&below.base.as_str()) {
                branches.push(&below.base);
            }
        }
        next += 1;
    }
    &of.base
}

/// The number of the pull request through which one reaches its [`destination`], unless that is its own target.
pub fn below(of: &PullRequest, open: &[PullRequest], is_followed: impl Fn(&str) -> bool) -> Option<u64> {
    let end = Some(destination(of, open, &is_followed)).filter(|end| *end != of.base)?;
    let leads_there = |one: &&PullRequest| {
        one.same_repository && one.head_branch == of.base && destination(one, open, &is_followed) == end
    };
    open.iter().find(leads_there).map(|one| one.number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stack_ends_at_the_nearest_followed_branch() {
        let pairs = [
            ("c", "b"),
            ("b", "a"),
            ("a", "dev"),
            ("dev", "main"),
            ("x", "y"),
            ("y", "x"),
            ("z", "fork"),
            ("fork", "main"),
        ];
        let open = pairs.map(|(source, target)| PullRequest {
            number: source.len() as u64,
            title: String::new(),
            author: String::new(),
            head: String::new(),
            head_branch: source.to_owned(),
            base: target.to_owned(),
            same_repository: source != "fork",
            draft: false,
            state: forge_client::PullRequestState::Open,
        });
        let found =
            open.each_ref().map(|one| destination(one, &open, |branch| ["dev", "main"].contains(&branch)));
        assert_eq!(found, ["dev", "dev", "dev", "main", "y", "x", "fork", "main"]);
        let lower = open.each_ref().map(|one| below(one, &open, |branch| branch == "main"));
        assert_eq!(lower, [Some(1), Some(1), Some(3), None, None, None, None, None]);
    }
}
