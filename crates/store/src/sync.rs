//! What has to change for the workspaces to be those of the config file: pure.

use std::collections::BTreeMap;

use lifecycle::AccessLevel;
use lifecycle::id::WorkspaceId;

use crate::record::Origin;

/// What each team may do in a workspace.
pub(crate) type TeamAccess = BTreeMap<String, AccessLevel>;

/// What a sync compares of a stored workspace of the config file's organization.
#[derive(Debug, Clone)]
pub(crate) struct Stored {
    pub(crate) id: WorkspaceId,
    pub(crate) name: String,
    pub(crate) origin: Origin,
    pub(crate) is_removed: bool,
    /// Includes the expired access of a removed workspace, which would apply again if it returned.
    pub(crate) access: TeamAccess,
}

/// One change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Step {
    /// A name that was never seen.
    Insert { name: String, access: TeamAccess },
    /// One that was removed is in the file again.
    Return { id: WorkspaceId },
    /// The file says something else of its teams.
    SetAccess { id: WorkspaceId, access: TeamAccess },
    /// It is in the file no more.
    Remove { id: WorkspaceId, name: String },
    /// The file names a workspace that is not its own, which stays what it is.
    Foreign { name: String },
}

/// The steps that make the workspaces of the config file what the file says. Those of another origin are left alone.
pub(crate) fn steps(there: &[Stored], configured: &BTreeMap<String, TeamAccess>) -> Vec<Step> {
    let mut steps = Vec::new();
    let mut seen: BTreeMap<&str, &Stored> = BTreeMap::new();
    // A workspace that was deleted through the API has freed its name.
    let of_file = |workspace: &&Stored| workspace.origin == Origin::ConfigFile || !workspace.is_removed;
    for workspace in there.iter().filter(of_file) {
        let own = workspace.origin == Origin::ConfigFile;
        // one that is there has the name, and not one that left it
        if !workspace.is_removed || !seen.contains_key(workspace.name.as_str()) {
            seen.insert(&workspace.name, workspace);
        }
        if own && !workspace.is_removed && !configured.contains_key(&workspace.name) {
            steps.push(Step::Remove { id: workspace.id, name: workspace.name.clone() });
        }
    }
    for (name, access) in configured {
        match seen.get(name.as_str()) {
            None => steps.push(Step::Insert { name: name.clone(), access: access.clone() }),
            Some(workspace) if workspace.origin != Origin::ConfigFile => {
                steps.push(Step::Foreign { name: name.clone() });
            }
            Some(workspace) => {
                if workspace.is_removed {
                    steps.push(Step::Return { id: workspace.id });
                }
                if workspace.access != *access {
                    steps.push(Step::SetAccess { id: workspace.id, access: access.clone() });
                }
            }
        }
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    fn workspace(name: &str, origin: Origin, is_removed: bool) -> Stored {
        let id = WorkspaceId::from_entropy([name.as_bytes()[0]; 16]);
        Stored { id, name: name.to_owned(), origin, is_removed, access: TeamAccess::new() }
    }

    #[test]
    fn the_file_changes_its_own_workspaces_and_no_other() {
        let there = [
            workspace("kept", Origin::ConfigFile, false),
            workspace("left", Origin::ConfigFile, false),
            workspace("gone", Origin::ConfigFile, true),
            workspace("back", Origin::ConfigFile, true),
            workspace("made", Origin::Api, false),
            workspace("taken", Origin::Api, false),
        ];
        let [kept, left, _, back, ..] = there.clone().map(|workspace| workspace.id);
        let team: TeamAccess = [("ops".to_owned(), AccessLevel::Write)].into();
        let configured = [
            ("kept", team.clone()),
            ("new", team.clone()),
            ("back", TeamAccess::new()),
            ("taken", team.clone()),
        ]
        .map(|(name, access)| (name.to_owned(), access))
        .into();
        let expected = [
            Step::Remove { id: left, name: "left".to_owned() },
            Step::Return { id: back },
            Step::SetAccess { id: kept, access: team.clone() },
            Step::Insert { name: "new".to_owned(), access: team },
            Step::Foreign { name: "taken".to_owned() },
        ];
        assert_eq!(steps(&there, &configured), expected);
    }

    #[test]
    fn what_is_in_line_needs_no_write() {
        let there =
            [workspace("kept", Origin::ConfigFile, false), workspace("gone", Origin::ConfigFile, true)];
        assert_eq!(steps(&there, &[("kept".to_owned(), TeamAccess::new())].into()), []);
    }
}
