//! Objects, what links them, and tags.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use jiff::Timestamp;
use lifecycle::id::{Id, OrganizationId, ProjectId, WorkspaceId};

use super::{Records, Store};
use crate::record::{
    Link, Membership, Object, ObjectData, ObjectFilter, Organization, Page, PageRequest, Project, Relink,
    TagKind, Team,
};
use crate::{Error, sql};

impl Store {
    /// Keeps a new object.
    ///
    /// # Errors
    /// [`Error::Exists`] for a name that is taken; [`Error::NotFound`] if its parent is gone; [`Error`] of the database.
    pub async fn create<D: ObjectData>(&self, new: Object<D>) -> Result<Object<D>, Error> {
        self.write(move |tx| {
            Box::pin(async move {
                sql::objects::insert(tx.sql(), &new).await?;
                tx.created(new.id);
                sql::objects::by_id(tx.sql(), new.id).await
            })
        })
        .await
    }

    /// Changes an object as it is now. What `change` refuses stays as it is.
    ///
    /// # Errors
    /// Of `change`; [`Error::NotFound`]; [`Error::Exists`] for a name that is taken; [`Error`] of the database.
    pub async fn change<D, E, F>(&self, id: Id<D::Kind>, now: Timestamp, change: F) -> Result<Object<D>, E>
    where
        D: ObjectData,
        E: From<Error> + Send + 'static,
        F: FnOnce(&mut Object<D>) -> Result<(), E> + Send + 'static,
    {
        self.write(move |tx| {
            Box::pin(async move {
                let mut object: Object<D> = sql::objects::by_id(tx.sql(), id).await?;
                change(&mut object)?;
                object.updated_at = now;
                sql::objects::update(tx.sql(), &object).await?;
                Ok(object)
            })
        })
        .await
    }

    /// Removes an object with all that lies in it. One that is not there is none.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn remove(&self, id: impl ToString) -> Result<(), Error> {
        let id = id.to_string();
        self.write(move |tx| Box::pin(async move { sql::objects::remove(tx.sql(), &id).await })).await
    }

    /// Removes the memberships of these handles in the organization.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn remove_memberships(
        &self,
        organization: OrganizationId,
        handles: Vec<String>,
    ) -> Result<(), Error> {
        let filter = ObjectFilter { names: Some(handles), ..ObjectFilter::within(organization) };
        self.write(move |tx| {
            Box::pin(async move {
                for membership in sql::objects::matching::<Membership>(tx.sql(), &filter).await? {
                    sql::objects::remove(tx.sql(), &membership.id.to_string()).await?;
                }
                Ok(())
            })
        })
        .await
    }

    /// Keeps a new organization with its default project and its owners, of whom this user is the first.
    ///
    /// # Errors
    /// [`Error::Exists`] for a name that is taken; [`Error`] of the database.
    pub async fn create_organization(
        &self,
        new: Object<Organization>,
        project: Object<Project>,
        owners: Object<Team>,
        owner: String,
    ) -> Result<(), Error> {
        self.write(move |tx| {
            Box::pin(async move {
                sql::objects::insert(tx.sql(), &new).await?;
                tx.created(new.id);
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
    /// [`Error::Refused`] while it has workspaces; [`Error`] of the database.
    pub async fn remove_project(&self, id: ProjectId) -> Result<(), Error> {
        self.write(move |tx| {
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

    /// Removes an organization with all that it has but its workspaces, which have to be gone.
    ///
    /// # Errors
    /// [`Error::Refused`] while it has workspaces; [`Error`] of the database.
    pub async fn remove_organization(&self, id: OrganizationId) -> Result<(), Error> {
        self.write(move |tx| {
            Box::pin(async move {
                if sql::workspaces::any_in(tx.sql(), id).await? {
                    return Err(Error::Refused("the organization has workspaces".to_owned()));
                }
                sql::objects::remove_organization(tx.sql(), id).await
            })
        })
        .await
    }

    /// Changes what something is linked to.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn relink(
        &self,
        link: Link,
        owner: impl ToString,
        others: Vec<String>,
        how: Relink,
    ) -> Result<(), Error> {
        let owner = owner.to_string();
        self.write(move |tx| {
            Box::pin(async move { sql::objects::relink(tx.sql(), link, &owner, &others, how).await })
        })
        .await
    }

    /// Changes the tag bindings of a workspace or a project.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn change_tags(
        &self,
        owner: impl ToString,
        tags: BTreeMap<String, String>,
        how: Relink,
    ) -> Result<(), Error> {
        let owner = owner.to_string();
        self.write(move |tx| {
            Box::pin(async move { sql::tags::change(tx.sql(), TagKind::Binding, &owner, &tags, how).await })
        })
        .await
    }

    /// Changes the tag names of a workspace.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn change_tag_names(
        &self,
        id: WorkspaceId,
        names: &BTreeSet<String>,
        how: Relink,
    ) -> Result<(), Error> {
        let (owner, tags) = (id.to_string(), sql::tags::without_values(names));
        self.write(move |tx| {
            Box::pin(async move { sql::tags::change(tx.sql(), TagKind::Name, &owner, &tags, how).await })
        })
        .await
    }

    /// Takes these tag names from every workspace of the organization.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn remove_tags(&self, organization: OrganizationId, keys: Vec<String>) -> Result<(), Error> {
        self.write(move |tx| Box::pin(async move { sql::tags::remove(tx.sql(), organization, &keys).await }))
            .await
    }
}

impl Records {
    /// The object with this id.
    ///
    /// # Errors
    /// [`Error::NotFound`]; [`Error`] of the database.
    pub async fn object<D: ObjectData>(&self, id: Id<D::Kind>) -> Result<Object<D>, Error> {
        sql::objects::by_id(&mut self.reader().await?, id).await
    }

    /// All objects of a kind, in the order in which they were made.
    ///
    /// # Errors
    /// [`Error::Damaged`] if one cannot be decoded; [`Error`] of the database.
    pub async fn all_objects<D: ObjectData>(&self) -> Result<Vec<Object<D>>, Error> {
        sql::objects::all(&mut self.reader().await?).await
    }

    /// The same, without those that cannot be decoded. Use it only where a missing object grants and deletes nothing.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn readable_objects<D: ObjectData>(&self) -> Result<Vec<Object<D>>, Error> {
        sql::objects::readable(&mut self.reader().await?).await
    }

    /// The IDs of the objects that cannot be decoded, each with its organization if that is known.
    ///
    /// # Errors
    /// [`Error::Damaged`] if even an ID cannot be decoded; [`Error`] of the database.
    pub async fn damaged_objects<D: ObjectData>(
        &self,
    ) -> Result<Vec<(Id<D::Kind>, Option<OrganizationId>)>, Error> {
        sql::objects::damaged::<D>(&mut self.reader().await?).await
    }

    /// Every object that passes the filter, by name.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn all_matching<D: ObjectData>(&self, filter: &ObjectFilter) -> Result<Vec<Object<D>>, Error> {
        sql::objects::matching(&mut self.reader().await?, filter).await
    }

    /// A page of the objects that pass the filter, by name.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn objects<D: ObjectData>(
        &self,
        filter: &ObjectFilter,
        page: PageRequest,
    ) -> Result<Page<Object<D>>, Error> {
        sql::objects::page(&mut self.snapshot().await?, filter, page).await
    }

    /// What each of these is linked to; those that are linked to nothing are left out.
    ///
    /// # Errors
    /// [`Error`] of the database.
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

    /// All links of a kind, as owner and other.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn all_links(&self, link: Link) -> Result<Vec<(String, String)>, Error> {
        sql::objects::links(&mut self.reader().await?, link, None).await
    }

    /// What is linked to this.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn linking(&self, link: Link, other: impl ToString) -> Result<Vec<String>, Error> {
        sql::objects::linking(&mut self.reader().await?, link, &other.to_string()).await
    }

    /// The tag names and bindings of each of these workspaces and projects; those without any are left out.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn tags(
        &self,
        owners: impl IntoIterator<Item: ToString>,
    ) -> Result<HashMap<String, BTreeMap<String, String>>, Error> {
        let owners: Vec<String> = owners.into_iter().map(|owner| owner.to_string()).collect();
        sql::tags::of(&mut self.reader().await?, None, owners).await
    }

    /// The same for one kind of tags.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn tags_of_kind(
        &self,
        kind: TagKind,
        owners: impl IntoIterator<Item: ToString>,
    ) -> Result<HashMap<String, BTreeMap<String, String>>, Error> {
        let owners: Vec<String> = owners.into_iter().map(|owner| owner.to_string()).collect();
        sql::tags::of(&mut self.reader().await?, Some(kind), owners).await
    }

    /// The tag names in the organization, and how many workspaces have each.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn tags_of_organization(
        &self,
        organization: OrganizationId,
    ) -> Result<Vec<(String, i64)>, Error> {
        sql::tags::of_organization(&mut self.reader().await?, organization).await
    }
}
