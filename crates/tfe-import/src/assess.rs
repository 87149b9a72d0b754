//! Compares the source with Signalbox, and decides which workspaces must not move yet, without I/O.

use text::shell_word;

use crate::document::Resource;
use crate::options::Mode;
use crate::pairing::Pairing;
use crate::report::{Finding, Kind};
use crate::settings::{self, readable_value, same_key, scope};
use crate::snapshot::{List, Object, is_owner};
use crate::{declared, environment, marker};

/// The lists without which a run could differ from one in the source, or skip a check.
const ESSENTIAL: [List; 6] =
    [List::VARIABLES, List::SETS, List::SET_VARIABLES, List::POLICY_SETS, List::TASKS, List::ATTACHED_TASKS];

/// The source still needs its own form of the setting.
const WORK_AROUND: &str = "do that in Signalbox only, then --ignore this";

struct Assessment<'a> {
    pairing: &'a Pairing<'a>,
    /// Whether settings were copied, so that anything missing will stay so.
    is_copied: bool,
    findings: Vec<Finding>,
}

pub(crate) fn findings(pairing: &Pairing<'_>, mode: Mode) -> Vec<Finding> {
    let mut assessment = Assessment { pairing, is_copied: mode != Mode::Preview, findings: Vec::new() };
    assessment.organization();
    pairing.source.projects.iter().for_each(|project| assessment.project(project));
    pairing.source.sets.iter().for_each(|set| assessment.set(set));
    pairing.selected.iter().for_each(|workspace| assessment.workspace(workspace));
    assessment.findings
}

impl Assessment<'_> {
    fn add(&mut self, kind: Kind, id: &str, message: &str, holds: &[&str]) {
        self.findings.push(Finding::new(kind, id, message).holding(holds));
    }

    fn unreadable(&mut self, object: &Object, owner: &str, holds: &[&str]) {
        for list in object.unreadable().filter(|list| !self.pairing.source.lacks_feature(*list)) {
            let message = "the token lacks permission, or the source lacks this feature";
            let holds = if ESSENTIAL.contains(&list) { holds } else { &[] };
            self.add(Kind::Unreadable, &format!("{owner}/{}", list.name), message, holds);
        }
    }

    fn organization(&mut self) {
        let (original, copy) = (&self.pairing.source.organization, &self.pairing.destination.organization);
        let all = self.pairing.pending_where(&|_| true);
        self.unreadable(original, "organization", &all);
        if !is_owner(original) {
            let message = "the source may omit workspaces, teams and sets; use an owner's token";
            self.add(Kind::Unreadable, "organization/token", message, &all);
        }
        if original.id != copy.id {
            let message =
                format!("is {} in Signalbox; update `cloud` blocks and remote state readers", copy.id);
            self.add(Kind::Different, "organization/name", &message, &[]);
        }
        if self.pairing.source.is_enterprise && !all.is_empty() {
            let message = "Terraform Enterprise ignores a terraform.tfvars file, and Signalbox loads it; delete any with local values";
            self.add(Kind::Different, "organization/terraform.tfvars", message, &[]);
        }
        for team in original.items(List::TEAMS).iter().filter(|team| team.name() != "owners") {
            for permission in settings::organization_access(team).1 {
                let id = format!("teams/{}/permissions/{permission}", team.name());
                self.add(Kind::NotCopied, &id, "Signalbox has no such permission", &[]);
            }
            let Some(existing) = self.pairing.counterpart(List::TEAMS, Some(&team.id)) else { continue };
            let [one, other] = [team, existing].map(|team| &team.attributes["organization-access"]);
            if !settings::agree(one, other) {
                let id = format!("teams/{}", team.name());
                self.add(Kind::Different, &id, "has other organization permissions in Signalbox", &[]);
            }
        }
    }

    fn project(&mut self, original: &Object) {
        let id = format!("projects/{}", original.name());
        self.unreadable(original, &id, &[]);
        let Some(copy) = self.pairing.project(original) else { return };
        let has_settings =
            [List::PROJECT_TAGS, List::PROJECT_ACCESS].map(|list| original.items(list).len()) != [0, 0];
        if has_settings && self.pairing.has_foreign_workspaces(copy) {
            let message = "its tags and team access would reach existing workspaces; add them yourself";
            self.add(Kind::NotCopied, &id, message, &[]);
        }
        let holds =
            self.pairing.pending_where(&|workspace| workspace.related("project") == Some(&original.id));
        self.grants(List::PROJECT_ACCESS, original, copy, &id, &holds);
    }

    fn set(&mut self, original: &Object) {
        let pairing = self.pairing;
        let (id, holds) = (format!("variable-sets/{}", original.name()), pairing.pending_with_set(original));
        self.unreadable(original, &id, &holds);
        if settings::has_unknown_scope(original) {
            let message = "the source does not list all of its workspaces; attach it yourself";
            self.add(
                Kind::Unreadable,
                &format!("{id}/workspaces"),
                message,
                &pairing.pending_where(&|_| true),
            );
        }
        if pairing.is_set_name_taken(original) {
            return self.add(
                Kind::NotCopied,
                &id,
                "Signalbox has another set of this name; rename one",
                &holds,
            );
        }
        let copy = pairing.set(original);
        self.variables(List::SET_VARIABLES, original, copy, &id, &holds);
        let Some(copy) = copy.filter(|_| self.is_copied) else { return };
        if copy.flag("priority") != original.flag("priority") {
            self.add(Kind::Different, &format!("{id}/priority"), "differs in Signalbox", &holds);
        }
        let (mut differs, mut affected) = (false, Vec::new());
        for workspace in &pairing.pending {
            let Some(target) = pairing.copy(&workspace.id) else { continue };
            let (before, after) = (scope(original, workspace), scope(copy, target));
            differs |= before != after;
            if before != after && (before.is_none() || after.is_none() || self.competes(original, workspace))
            {
                affected.push(workspace.name());
            }
        }
        if differs {
            let message = "is attached differently in Signalbox; check `signalbox variable list --effective`";
            self.add(Kind::Different, &format!("{id}/scope"), message, &affected);
        }
    }

    /// Returns whether another set defines one of the same keys for the workspace, so that scope determines precedence.
    fn competes(&self, set: &Object, workspace: &Resource) -> bool {
        let sets = self.pairing.source.sets.iter();
        sets.filter(|other| other.id != set.id && scope(other, workspace).is_some())
            .flat_map(|other| other.items(List::SET_VARIABLES))
            .any(|other| set.items(List::SET_VARIABLES).iter().any(|own| same_key(own, other)))
    }

    fn workspace(&mut self, original: &Object) {
        let pairing = self.pairing;
        let (id, holds) = (format!("workspaces/{}", original.name()), [original.name()]);
        let copy = pairing.copy(&original.id);
        if copy.is_some_and(|copy| marker::is_finished(copy)) {
            if !original.flag("locked") {
                let message = "has moved, but the source is unlocked and could apply too; lock it";
                self.add(Kind::Different, &format!("{id}/lock"), message, &[]);
            }
            return;
        }
        if pairing.is_name_taken(original) {
            let message =
                "Signalbox has another workspace of this name, from the API or with a state; rename one";
            return self.add(Kind::Error, &id, message, &holds);
        }
        // The cutover checks the lock itself, because a run may end before then.
        let is_ours = copy.is_some_and(|copy| marker::has_lock(original, &marker::source_lock(copy)));
        if !self.is_copied && original.flag("locked") && !is_ours {
            self.add(Kind::Error, &id, &marker::foreign_lock(original, "the source"), &holds);
        }
        self.unreadable(original, &id, &holds);
        self.variables(List::VARIABLES, original, copy, &id, &holds);
        if let Some(problem) = environment::credentials_problem(&pairing.source.sets, original) {
            let message = format!("{problem}; {WORK_AROUND}");
            self.add(Kind::NotCopied, &format!("{id}/dynamic-credentials"), &message, &holds);
        }
        let has_values = !environment::effective(&pairing.source.sets, original, "terraform").is_empty();
        if has_values && original.attributes["var-files"].get(0).is_some() {
            let message = "variables override these files in Signalbox, unlike in the source; check that none sets the same key";
            self.add(Kind::Different, &format!("{id}/var-files/precedence"), message, &[]);
        }
        let Some(copy) = copy else { return };
        if declared::is_declared(copy) {
            self.findings.extend(declared::findings(&pairing.source.sets, original, copy));
        }
        self.grants(List::ACCESS, original, copy, &id, &holds);
        for set in pairing.destination.sets.iter().filter(|set| scope(set, copy).is_some()) {
            if !pairing.source.sets.iter().filter_map(|one| pairing.set(one)).any(|one| one.id == set.id) {
                let id = format!("variable-sets/{}/scope", set.name());
                self.add(Kind::Different, &id, "applies to imported workspaces only in Signalbox", &holds);
            }
        }
    }

    fn variables(
        &mut self,
        list: List,
        original: &Object,
        copy: Option<&Object>,
        owner: &str,
        holds: &[&str],
    ) {
        let existing = copy.map(|copy| copy.items(list)).unwrap_or_default();
        for variable in original.items(list) {
            let id = settings::variable_id(owner, variable);
            if let Some(why) = environment::refusal(variable) {
                self.add(Kind::NotCopied, &id, &format!("{why}; {WORK_AROUND}"), holds);
                continue;
            }
            let other = existing.iter().find(|other| same_key(variable, other));
            match (readable_value(variable), other.map(readable_value)) {
                // A readable value is a placeholder, or dates from before the variable became sensitive.
                (None, None | Some(Some(_))) => {
                    self.add(Kind::Secret, &id, &secret_command(list, original, variable), holds);
                }
                (Some(_), None) if self.is_copied => {
                    self.add(Kind::NotCopied, &id, "is missing in Signalbox; set it there", holds);
                }
                (Some(value), Some(Some(copied))) if value != copied => {
                    self.add(
                        Kind::Different,
                        &id,
                        "has another value in Signalbox; change one of them",
                        holds,
                    );
                }
                _ if other.is_some_and(|other| settings::is_hcl(other) != settings::is_hcl(variable)) => {
                    self.add(Kind::Different, &id, "is HCL on only one side; change one of them", holds);
                }
                _ => {}
            }
        }
        for extra in
            existing.iter().filter(|one| !original.items(list).iter().any(|other| same_key(one, other)))
        {
            self.add(
                Kind::Different,
                &settings::variable_id(owner, extra),
                "exists only in Signalbox",
                holds,
            );
        }
    }

    fn grants(&mut self, list: List, original: &Object, copy: &Object, owner: &str, holds: &[&str]) {
        let pairing = self.pairing;
        let id = |organization: &Object, grant: &Resource| {
            let team = organization.item(List::TEAMS, grant.related("team")).map(Resource::name);
            format!("{owner}/team-access/{}", team.or(grant.related("team")).unwrap_or_default())
        };
        let same_team = |grant: &Resource, other: &Resource| {
            let team = pairing.counterpart(List::TEAMS, grant.related("team"));
            team.is_some_and(|team| other.related("team") == Some(&team.id))
        };
        for grant in original.items(list) {
            if self.is_copied && !copy.items(list).iter().any(|other| same_team(grant, other)) {
                let id = id(&pairing.source.organization, grant);
                self.add(Kind::NotCopied, &id, "is missing in Signalbox; grant it there", &[]);
            }
        }
        for other in copy.items(list) {
            let grant = original.items(list).iter().find(|grant| same_team(grant, other));
            if !grant.is_some_and(|grant| settings::agree(&settings::access(grant), &other.attributes)) {
                let id = id(&pairing.destination.organization, other);
                self.add(
                    Kind::Different,
                    &id,
                    "the source does not grant this; revoke it in Signalbox",
                    holds,
                );
            }
        }
    }
}

fn secret_command(list: List, owner: &Resource, variable: &Resource) -> String {
    let option = if list == List::VARIABLES { "workspace" } else { "variable-set" };
    let kind = match variable.text("category") {
        "env" => " --env",
        _ if settings::is_hcl(variable) => " --hcl",
        _ => "",
    };
    let separator = if variable.text("key").starts_with('-') { " --" } else { "" };
    let (owner, key) = (shell_word(owner.name()), shell_word(variable.text("key")));
    format!("signalbox variable set --{option}={owner} --sensitive --stdin{kind}{separator} {key}")
}
