//! Makes the stored objects, tags and projects of workspaces match what the config file declares.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use jiff::Timestamp;
use lifecycle::id::{FileInventoryId, Kind as _, OrganizationId, ProjectId, WorkspaceId};

use super::{audit, objects, push_in, tags, workspaces};
use crate::db::{Db, Statement, query};
use crate::record::{
    AuditEvent, AuditResource, Declared, FileInventory, Labels, Link, Notification, Object, ObjectData,
    ObjectFilter, Project, Relink, ReservedTagKey, TagKind, TeamProjectAccess, Workspace,
};
use crate::{Conflict, Error, SyncError};

const ORGANIZATION: OrganizationId = OrganizationId::CONFIG_FILE;
const INVENTORY: FileInventoryId = ORGANIZATION.sibling();

/// The maximum number of records named in a "project still in use" error.
const MAX_NAMED: usize = 5;

/// Well below SQLite's limit of bound values.
const PER_STATEMENT: usize = 500;

/// A damaged inventory counts as empty. Declared objects are still found by their IDs, and no other is deleted.
pub(crate) async fn inventory(db: &mut Db) -> Result<FileInventory, Error> {
    Ok(objects::readable::<FileInventory>(db).await?.pop().map(|stored| stored.data).unwrap_or_default())
}

/// Returns the workspaces whose project or tags changed. `all` has the removed ones too. Roll back after an error.
pub(crate) async fn store(
    db: &mut Db,
    declared: &Declared,
    all: &[Workspace],
    now: Timestamp,
) -> Result<Vec<WorkspaceId>, SyncError> {
    let (before, mut after) = (inventory(db).await?, declared.inventory());
    if before.fingerprint == after.fingerprint {
        return Ok(Vec::new());
    }
    let gone = before.objects.difference(&after.objects);
    let gone_projects: Vec<ProjectId> = gone.clone().filter_map(|id| id.parse().ok()).collect();
    remove_all(db, &Vec::from_iter(gone.filter(|id| id.parse::<ProjectId>().is_err()))).await?;
    // Parents go first. Stop at their conflicts, because their children cannot be written.
    let mut conflicts = put(db, &declared.projects).await?;
    conflicts.extend(put(db, &declared.variable_sets).await?);
    conflicts.extend(put(db, &declared.run_tasks).await?);
    refuse(conflicts)?;
    let mut conflicts = put(db, &declared.variables).await?;
    conflicts.extend(put(db, &declared.notifications).await?);
    conflicts.extend(put(db, &declared.workspace_tasks).await?);
    attach_sets(db, declared, &after.objects).await?;

    let by_id: HashMap<String, &Workspace> = all.iter().map(|one| (one.id.to_string(), one)).collect();
    let is_removed = |owner: &String| by_id.get(owner).is_some_and(|one| one.removed_at.is_some());
    let kept = before.labels.iter().filter(|(owner, _)| is_removed(owner));
    after.labels.extend(kept.map(|(owner, labels)| (owner.clone(), labels.clone())));
    let reserved: Vec<Object<ReservedTagKey>> =
        objects::matching(db, &ObjectFilter::within(ORGANIZATION)).await?;
    let fixed: Vec<&str> =
        reserved.iter().filter(|key| key.data.disable_overrides).map(Object::name).collect();
    let (none, mut changed) = (Labels::default(), Vec::new());
    // in this order projects come before workspaces, which are checked against their tags
    for owner in before.labels.keys().chain(after.labels.keys()).collect::<BTreeSet<_>>() {
        let [old, new] = [&before, &after].map(|inventory| inventory.labels.get(owner).unwrap_or(&none));
        if old == new {
            continue;
        }
        let mut problems = set_tags(db, owner, old, new).await?;
        if let Some(workspace) = by_id.get(owner) {
            let left = old.project.map(|_| ORGANIZATION.default_project());
            let project = new.project.or(left).unwrap_or(workspace.project);
            if project != workspace.project {
                workspaces::set_project(db, &[workspace.id], project).await?;
                if workspace.project != ORGANIZATION.default_project() {
                    disable_teams_notifications(db, workspace.id, &after.objects).await?;
                }
            }
            problems.extend(overridden(db, project, new, &fixed).await?);
            changed.push(workspace.id);
        }
        conflicts.extend(problems.into_iter().map(|message| Conflict { id: owner.clone(), message }));
    }
    for project in gone_projects {
        conflicts.extend(remove_project(db, project).await?);
    }
    refuse(conflicts)?;
    objects::remove(db, &INVENTORY.to_string()).await?;
    objects::insert(
        db,
        &Object { id: INVENTORY, ..Object::new(ORGANIZATION, ORGANIZATION, None, after, now) },
    )
    .await?;
    Ok(changed)
}

/// A workspace that leaves a project must not go on telling that team about its runs. `declared` has the config file's objects.
async fn disable_teams_notifications(
    db: &mut Db,
    workspace: WorkspaceId,
    declared: &BTreeSet<String>,
) -> Result<(), Error> {
    let all: Vec<Object<Notification>> = objects::matching(db, &ObjectFilter::within(workspace)).await?;
    for mut one in all.into_iter().filter(|one| one.data.enabled && !declared.contains(&one.id.to_string())) {
        one.data.enabled = false;
        objects::update(db, &one).await?;
        let mut event = AuditEvent::of_config_file("notification.disable", one.id.to_string(), Vec::new());
        audit::describe(db, &mut event.resources, vec![AuditResource::new(one.id.to_string())]).await?;
        audit::insert(db, vec![event], Timestamp::now()).await?;
    }
    Ok(())
}

fn refuse(conflicts: Vec<Conflict>) -> Result<(), SyncError> {
    if conflicts.is_empty() { Ok(()) } else { Err(SyncError::Conflicts(conflicts)) }
}

/// Deletes objects whose children are all among them. [`objects::remove`] would scan all links for each one.
async fn remove_all(db: &mut Db, ids: &[&String]) -> Result<(), Error> {
    let links = format!("DELETE FROM links WHERE kind = '{}' AND owner", Link::VariableSet.as_str());
    for batch in ids.chunks(PER_STATEMENT) {
        for start in [&links, "DELETE FROM deliveries WHERE notification", "DELETE FROM objects WHERE id"] {
            let mut delete = Statement::new(start.to_owned());
            push_in(&mut delete, batch);
            delete.execute(db).await?;
        }
    }
    Ok(())
}

/// Creates and updates these objects, except those whose name another object has.
async fn put<D: ObjectData>(db: &mut Db, declared: &[Object<D>]) -> Result<Vec<Conflict>, Error> {
    let stored: Vec<Object<D>> = objects::readable(db).await?;
    let damaged: HashSet<_> = objects::damaged::<D>(db).await?.into_iter().map(|(id, _)| id).collect();
    let by_name: HashMap<_, _> = stored.iter().map(|one| ((&one.parent, &one.name), one)).collect();
    let ids: HashSet<_> = stored.iter().map(|one| one.id).chain(damaged).collect();
    let mut conflicts = Vec::new();
    for object in declared {
        match by_name.get(&(&object.parent, &object.name)) {
            Some(other) if other.id != object.id => conflicts.push(Conflict {
                id: object.id.to_string(),
                message: format!(
                    "the {} {:?} already exists as {}, which the config file does not manage; rename one of them, or delete \
                     that one",
                    D::Kind::NAME,
                    object.name(),
                    other.id
                ),
            }),
            Some(same) if same.data == object.data => {}
            _ if ids.contains(&object.id) => objects::update(db, object).await?,
            _ => objects::insert(db, object).await?,
        }
    }
    Ok(conflicts)
}

/// Leaves the attachments of other sets alone.
async fn attach_sets(db: &mut Db, declared: &Declared, own: &BTreeSet<String>) -> Result<(), Error> {
    let links = objects::links(db, Link::VariableSet, None).await?;
    let stored: BTreeSet<_> = links.into_iter().filter(|(set, _)| own.contains(set)).collect();
    let removed = stored.difference(&declared.attachments).map(|link| (link, Relink::Remove));
    let added = declared.attachments.difference(&stored).map(|link| (link, Relink::Add));
    for ((set, target), how) in removed.chain(added).collect::<Vec<_>>() {
        objects::relink(db, Link::VariableSet, set, std::slice::from_ref(target), how).await?;
    }
    Ok(())
}

/// Replaces the file's old tags with its new ones. Returns a problem for each key that has another value from the API.
async fn set_tags(db: &mut Db, owner: &str, old: &Labels, new: &Labels) -> Result<Vec<String>, Error> {
    let stored = tags::of(db, Some(TagKind::Binding), [owner]).await?.remove(owner).unwrap_or_default();
    let differs = |(key, value): &(&String, &String)| {
        !old.tags.contains_key(*key) && stored.get(*key).is_some_and(|other| other != *value)
    };
    let problem = |(key, _)| {
        format!(
            "the tag {key:?} has another value that was set through the API; remove that tag, or use its value"
        )
    };
    let problems = new.tags.iter().filter(differs).map(problem).collect();
    let names = [old, new].map(|labels| tags::without_values(&labels.tag_names));
    for (kind, old, new) in [(TagKind::Binding, &old.tags, &new.tags), (TagKind::Name, &names[0], &names[1])]
    {
        if !old.is_empty() {
            tags::change(db, kind, owner, old, Relink::Remove).await?;
        }
        tags::change(db, kind, owner, new, Relink::Add).await?;
    }
    Ok(problems)
}

/// The problem, if a workspace's tags override a value that its project has for a reserved key.
async fn overridden(
    db: &mut Db,
    project: ProjectId,
    labels: &Labels,
    fixed: &[&str],
) -> Result<Option<String>, Error> {
    if fixed.is_empty() {
        return Ok(None);
    }
    let inherited: BTreeMap<_, _> = tags::of(db, None, [project]).await?.into_values().flatten().collect();
    let own = [&labels.tags, &tags::without_values(&labels.tag_names)];
    Ok(own
        .into_iter()
        .find_map(|own| lifecycle::names::check_overrides(own, &inherited, |key| fixed.contains(&key)).err()))
}

/// Deletes a project that nothing refers to. Otherwise renaming it would silently drop its policy sets, access and variables.
async fn remove_project(db: &mut Db, id: ProjectId) -> Result<Option<Conflict>, Error> {
    let project: Object<Project> = match objects::by_id(db, id).await {
        Err(Error::NotFound(_)) => return Ok(None),
        found => found?,
    };
    let select = "SELECT id FROM workspaces WHERE project = $1 AND removed_at IS NULL \
        UNION ALL SELECT id FROM objects WHERE parent = $1 UNION ALL SELECT owner FROM links WHERE other = $1";
    let mut users: Vec<String> = query(select).bind(id.to_string()).all(db).await?;
    let access: Vec<Object<TeamProjectAccess>> = objects::matching(db, &ObjectFilter::within(id)).await?;
    users.extend(access.iter().map(|one| one.id.to_string()));
    if users.is_empty() {
        workspaces::move_removed(db, id, ORGANIZATION.default_project()).await?;
        objects::remove(db, &id.to_string()).await?;
        return Ok(None);
    }
    let message = format!(
        "the project {:?} was removed, but is still used by {} from the API ({}); restore its block until those are moved or deleted",
        project.name(),
        text::count(users.len(), "record"),
        users[..users.len().min(MAX_NAMED)].join(", ")
    );
    Ok(Some(Conflict { id: id.to_string(), message }))
}
