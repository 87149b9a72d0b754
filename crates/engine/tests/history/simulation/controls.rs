//! The people, the approval rule and the freezes.

use std::collections::BTreeSet;

use jiff::Timestamp;

/// `Ada` and `Bob` take turns to open pull requests. `Eve` may only read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Person {
    Owner,
    Ada,
    Bob,
    Cyd,
    Eve,
}

impl Person {
    pub const ALL: [Self; 5] = [Self::Owner, Self::Ada, Self::Bob, Self::Cyd, Self::Eve];

    pub const fn name(self) -> &'static str {
        ["owner", "ada", "bob", "cyd", "eve"][self as usize]
    }
}

/// A rule for the team `dba`, in every workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rule {
    pub count: usize,
    pub only_deletes: bool,
}

#[derive(Debug, Default)]
pub struct Controls {
    pub rule: Option<Rule>,
    /// Whether the rule has `forge_reviews`.
    pub takes_reviews: bool,
    /// Whether the rule and the freezes select a project, which has every workspace and makes the writers admins.
    pub is_by_project: bool,
    pub outside_team: BTreeSet<Person>,
    /// The end of the freeze in the config file.
    pub frozen_until: Option<Timestamp>,
    /// The names of the freezes that the owner has started.
    pub started: BTreeSet<String>,
}

impl Controls {
    pub fn freezes(&self, at: Timestamp) -> BTreeSet<String> {
        let block = self.frozen_until.filter(|until| at < *until).map(|_| "holidays".to_owned());
        self.started.iter().cloned().chain(block).collect()
    }

    /// Whether the person's approval can count.
    pub fn may_approve(&self, person: Person) -> bool {
        person != Person::Eve && !self.outside_team.contains(&person)
    }

    /// Whether the person's review can count.
    pub fn may_review(&self, person: Person) -> bool {
        let is_linked = matches!(person, Person::Ada | Person::Bob | Person::Eve);
        self.rule.is_some() && self.takes_reviews && is_linked && self.may_approve(person)
    }

    pub fn blocks(&self, has_forge: bool) -> String {
        let members = Person::ALL.into_iter().filter(|one| !self.outside_team.contains(one));
        let mut text =
            format!("team \"dba\" {{ members = {:?} }}\n", Vec::from_iter(members.map(Person::name)));
        text += r#"
            user "cyd" { email = "cyd@example.com" }
            team "writers" { members = ["ada", "bob", "cyd"] }
            team "readers" { members = ["eve"] }
        "#;
        for (name, account) in [("ada", 1), ("bob", 2), ("eve", 4)] {
            let link = if has_forge {
                format!(r#"vcs_accounts = {{ gitea = "account-{account}" }}"#)
            } else {
                String::new()
            };
            text += &format!("user {name:?} {{\nemail = \"{name}@example.com\"\n{link}\n}}\n");
        }
        let selection = if self.is_by_project { "projects = [\"shop\"]" } else { "workspaces = [\"*\"]" };
        if self.is_by_project {
            text += "project \"shop\" { access = { writers = \"admin\" } }\nworkspace_defaults { project = \"shop\" }\n";
        }
        if let Some(Rule { count, only_deletes }) = self.rule {
            let actions = if only_deletes { "actions = [\"delete\"]" } else { "" };
            let reviews = self.takes_reviews;
            text += &format!(
                "approval \"rule\" {{\n{selection}\nteams = [\"dba\"]\ncount = {count}\n{actions}\nforge_reviews = {reviews}\n}}\n"
            );
        }
        if let Some(until) = self.frozen_until {
            text += &format!("freeze \"holidays\" {{\n{selection}\nuntil = \"{until}\"\n}}\n");
        }
        text
    }
}
