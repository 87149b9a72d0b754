//! Objects, links and tags.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use jiff::Timestamp;
use lifecycle::id::{
    Id, OrganizationId, PolicyId, PolicySetId, PolicySetVersionId, ProjectId, SignInId, SshKeyId, TokenId,
    VariableId, VariableSetId, WorkspaceId,
};

use super::{Records, Store};
use crate::consent_inputs::Lapses;
use crate::db::{Statement, query};
use crate::record::{
    Link, Links, Membership, Object, ObjectData, ObjectFilter, Organization, Page, PageRequest, Project,
    Relink, TagKind, Team,
};
use crate::writer::Tx;
use crate::{Error, sql};

/// A change of what plans are given makes consent lapse. The authorizer's cache reports changes of permissions.
fn lapses_with(id: &str) -> Lapses {
    let is_given_to_plans = id.parse::<VariableId>().is_ok()
        || id.parse::<VariableSetId>().is_ok()
        || id.parse::<SshKeyId>().is_ok()
        || id.parse::<PolicyId>().is_ok()
        || id.parse::<PolicySetId>().is_ok()
        || id.parse::<PolicySetVersionId>().is_ok();
    if is_given_to_plans { Lapses::Anywhere } else { Lapses::Nowhere }
}

/// Users sign in and out all day, and no cached read depends on that.
fn limit_extent(tx: &mut Tx, id: &str) {
    if id.parse::<TokenId>().is_ok() || id.parse::<SignInId>().is_ok() {
        tx.invalidate_nothing();
    }
}

impl Store {
    /// Creates an object.
    ///
    /// # Errors
    /// [`Error::Exists`] if the name is taken; [`Error::NotFound`] if the parent does not exist.
    pub async fn create<D: ObjectData>(&self, new: Object<D>) -> Result<Object<D>, Error> {
        self.create_with_links(new, Links::new()).await
    }

    /// Like [`Self::create`], and writes the object's links in the same transaction.
    pub async fn create_with_links<D: ObjectData>(
        &self,
        new: Object<D>,
        links: Links,
    ) -> Result<Object<D>, Error> {
        self.write(lapses_with(&new.id.to_string()), move |tx| {
            limit_extent(tx, &new.id.to_string());
            Box::pin(async move {
                sql::objects::insert(tx.sql(), &new).await?;
                sql::objects::replace_links(tx.sql(), &new.id.to_string(), &links).await?;
                tx.involves(new.id);
                sql::objects::by_id(tx.sql(), new.id).await
            })
        })
        .await
    }

    /// Atomically updates an object with `change`.
    ///
    /// # Errors
    /// Any error from `change`; [`Error::NotFound`] if the object does not exist; [`Error::Exists`] if the name is
    /// taken.
    pub async fn change<D, E, F>(&self, id: Id<D::Kind>, now: Timestamp, change: F) -> Result<Object<D>, E>
    where
        D: ObjectData,
        E: From<Error> + Send + 'static,
        F: FnOnce(&mut Object<D>) -> Result<(), E> + Send + 'static,
    {
        self.change_with_links(id, now, Links::new(), change).await
    }

    /// Like [`Self::change`], and replaces the object's links in the same transaction.
    pub async fn change_with_links<D, E, F>(
        &self,
        id: Id<D::Kind>,
        now: Timestamp,
        links: Links,
        change: F,
    ) -> Result<Object<D>, E>
    where
        D: ObjectData,
        E: From<Error> + Send + 'static,
        F: FnOnce(&mut Object<D>) -> Result<(), E> + Send + 'static,
    {
        self.write(lapses_with(&id.to_string()), move |tx| {
            limit_extent(tx, &id.to_string());
            Box::pin(async move {
                let mut object: Object<D> = sql::objects::by_id(tx.sql(), id).await?;
                change(&mut object)?;
                object.updated_at = now;
                sql::objects::update(tx.sql(), &object).await?;
                sql::objects::replace_links(tx.sql(), &id.to_string(), &links).await?;
                Ok(object)
            })
        })
        .await
    }

    /// Deletes an object and its descendants, if it exists.
    pub async fn remove(&self, id: impl ToString) -> Result<(), Error> {
        let id = id.to_string();
        self.write(lapses_with(&id), move |tx| {
            limit_extent(tx, &id);
            Box::pin(async move { sql::objects::remove(tx.sql(), &id).await })
        })
        .await
    }

    /// Removes the memberships of these handles in the organization.
    pub async fn remove_memberships(
        &self,
        organization: OrganizationId,
        handles: Vec<String>,
    ) -> Result<(), Error> {
        let filter = ObjectFilter { names: Some(handles), ..ObjectFilter::within(organization) };
        self.write(Lapses::Anywhere, move |tx| {
            Box::pin(async move {
                for membership in sql::objects::matching::<Membership>(tx.sql(), &filter).await? {
                    sql::objects::remove(tx.sql(), &membership.id.to_string()).await?;
                }
                Ok(())
            })
        })
        .await
    }

    /// Creates an organization with its default project, and an owners team that contains `owner`.
    ///
    /// # Errors
    /// [`Error::Exists`] if the name is taken.
    pub async fn create_organization(
        &self,
        new: Object<Organization>,
        project: Object<Project>,
        owners: Object<Team>,
        owner: String,
    ) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                sql::objects::insert(tx.sql(), &new).await?;
                tx.involves(new.id);
                sql::objects::insert(tx.sql(), &project).await?;
                sql::objects::insert(tx.sql(), &owners).await?;
                let owners = owners.id.to_string();
                sql::objects::relink(tx.sql(), Link::Member, &owners, &[owner], Relink::Add).await
            })
        })
        .await
    }

    /// Removes a project, which has to be empty.
    ///
    /// # Errors
    /// [`Error::Refused`] while it has workspaces.
    pub async fn remove_project(&self, id: ProjectId) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                let left = sql::workspaces::count_in_project(tx.sql(), id).await?;
                if left > 0 {
                    let count = text::count(left, "workspace");
                    return Err(Error::Refused(format!(
                        "the project has {count}: move or delete them first"
                    )));
                }
                let default =
                    sql::objects::by_id::<Project>(tx.sql(), id).await?.organization.default_project();
                sql::workspaces::move_removed(tx.sql(), id, default).await?;
                sql::objects::remove(tx.sql(), &id.to_string()).await
            })
        })
        .await
    }

    /// Deletes an organization and its objects.
    ///
    /// # Errors
    /// [`Error::Refused`] if it has workspaces.
    pub async fn remove_organization(&self, id: OrganizationId) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                if sql::workspaces::any_in(tx.sql(), id).await? {
                    return Err(Error::Refused("the organization has workspaces".to_owned()));
                }
                sql::objects::remove_organization(tx.sql(), id).await
            })
        })
        .await
    }

    /// Adds, removes or replaces the links of `owner`.
    pub async fn relink(
        &self,
        link: Link,
        owner: impl ToString,
        others: Vec<String>,
        how: Relink,
    ) -> Result<(), Error> {
        let owner = owner.to_string();
        self.write(lapses_with(&owner), move |tx| {
            Box::pin(async move { sql::objects::relink(tx.sql(), link, &owner, &others, how).await })
        })
        .await
    }

    /// Changes the tag bindings of a workspace or a project.
    pub async fn change_tags(
        &self,
        owner: impl ToString,
        tags: BTreeMap<String, String>,
        how: Relink,
    ) -> Result<(), Error> {
        let owner = owner.to_string();
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move { sql::tags::change(tx.sql(), TagKind::Binding, &owner, &tags, how).await })
        })
        .await
    }

    /// Changes the tag names of a workspace.
    pub async fn change_tag_names(
        &self,
        id: WorkspaceId,
        names: &BTreeSet<String>,
        how: Relink,
    ) -> Result<(), Error> {
        let (owner, tags) = (id.to_string(), sql::tags::without_values(names));
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move { sql::tags::change(tx.sql(), TagKind::Name, &owner, &tags, how).await })
        })
        .await
    }

    /// Removes these tag names from every workspace of the organization.
    pub async fn remove_tags(&self, organization: OrganizationId, keys: Vec<String>) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                let mut delete = Statement::new("DELETE FROM tags WHERE kind = 'name' AND key");
                sql::push_in(&mut delete, &keys);
                delete.push(" AND owner IN (SELECT id FROM workspaces WHERE organization = ");
                delete.push_bind(organization.to_string()).push(")").execute(tx.sql()).await?;
                Ok(())
            })
        })
        .await
    }
}

impl Records {
    /// The object with this ID.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the record does not exist.
    pub async fn object<D: ObjectData>(&self, id: Id<D::Kind>) -> Result<Object<D>, Error> {
        sql::objects::by_id(&mut self.reader().await?, id).await
    }

    /// Returns all objects of a kind, in creation order.
    ///
    /// # Errors
    /// [`Error::Damaged`] if one cannot be decoded.
    pub async fn all_objects<D: ObjectData>(&self) -> Result<Vec<Object<D>>, Error> {
        sql::objects::all(&mut self.reader().await?).await
    }

    /// Like [`Self::all_objects`], but skips damaged objects. Use it only where a missing object cannot grant access or
    /// cause a deletion.
    pub async fn readable_objects<D: ObjectData>(&self) -> Result<Vec<Object<D>>, Error> {
        sql::objects::readable(&mut self.reader().await?).await
    }

    /// The IDs of the objects that cannot be decoded, each with its organization if that is known.
    ///
    /// # Errors
    /// [`Error::Damaged`] if even an ID cannot be decoded.
    pub async fn damaged_objects<D: ObjectData>(
        &self,
    ) -> Result<Vec<(Id<D::Kind>, Option<OrganizationId>)>, Error> {
        sql::objects::damaged::<D>(&mut self.reader().await?).await
    }

    /// Returns all objects that match the filter, sorted by name.
    pub async fn all_matching<D: ObjectData>(&self, filter: &ObjectFilter) -> Result<Vec<Object<D>>, Error> {
        sql::objects::matching(&mut self.reader().await?, filter).await
    }

    /// Returns a page of the objects that match the filter, sorted by name.
    pub async fn objects<D: ObjectData>(
        &self,
        filter: &ObjectFilter,
        page: PageRequest,
    ) -> Result<Page<Object<D>>, Error> {
        sql::objects::page(&mut self.snapshot().await?, filter, page).await
    }

    /// Returns the link targets of each owner, omitting owners without links.
    pub async fn linked(
        &self,
        link: Link,
        owners: impl IntoIterator<Item: ToString>,
    ) -> Result<HashMap<String, Vec<String>>, Error> {
        let owners: Vec<String> = owners.into_iter().map(|owner| owner.to_string()).collect();
        let pairs = sql::objects::links(&mut self.reader().await?, link, Some(&owners)).await?;
        let mut linked: HashMap<String, Vec<String>> = HashMap::new();
        for (owner, other) in pairs {
            linked.entry(owner).or_default().push(other);
        }
        Ok(linked)
    }

    /// Returns all links of a type, as `(owner, target)` pairs.
    pub async fn all_links(&self, link: Link) -> Result<Vec<(String, String)>, Error> {
        sql::objects::links(&mut self.reader().await?, link, None).await
    }

    /// Returns the owners that link to `other`.
    pub async fn linking(&self, link: Link, other: impl ToString) -> Result<Vec<String>, Error> {
        sql::objects::linking(&mut self.reader().await?, link, &other.to_string()).await
    }

    /// The tag names and bindings of each of these workspaces and projects; those without any are left out.
    pub async fn tags(
        &self,
        owners: impl IntoIterator<Item: ToString>,
    ) -> Result<HashMap<String, BTreeMap<String, String>>, Error> {
        let owners: Vec<String> = owners.into_iter().map(|owner| owner.to_string()).collect();
        sql::tags::of(&mut self.reader().await?, None, owners).await
    }

    /// Like [`Self::tags`], but for one kind of tag.
    pub async fn tags_of_kind(
        &self,
        kind: TagKind,
        owners: impl IntoIterator<Item: ToString>,
    ) -> Result<HashMap<String, BTreeMap<String, String>>, Error> {
        let owners: Vec<String> = owners.into_iter().map(|owner| owner.to_string()).collect();
        sql::tags::of(&mut self.reader().await?, Some(kind), owners).await
    }

    /// The tag names in the organization, and how many workspaces have each.
    pub async fn tags_of_organization(
        &self,
        organization: OrganizationId,
    ) -> Result<Vec<(String, i64)>, Error> {
        let select = query(
            "SELECT t.key, count(*) FROM tags t JOIN workspaces w ON w.id = t.owner \
             WHERE t.kind = 'name' AND w.organization = $1 AND w.removed_at IS NULL \
             GROUP BY t.key ORDER BY t.key",
        );
        select.bind(organization.to_string()).all(&mut self.reader().await?).await
    }
}
