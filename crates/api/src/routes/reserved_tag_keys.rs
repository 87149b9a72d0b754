//! An organization's reserved tag keys.

use lifecycle::OrganizationPermissionSet;
use store::{Object, ObjectFilter, ReservedTagKey};
use wire::{Body, One, ReservedTagKeyAttributes, ReservedTagKeySettings};

use crate::jsonapi::Result;
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnOrganization, OnReservedTagKey, Operation, Page, delete, get,
    patch, post,
};

pub(super) fn operations() -> Vec<Operation> {
    const MANAGE: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_PROJECTS;
    const ALL: &str = "/api/v2/organizations/{organization}/reserved-tag-keys";
    const ONE: &str = "/api/v2/reserved-tag-keys/{reserved_tag_key}";
    vec![
        get(ALL, OrganizationPermissionSet::SEE).summary("Lists the reserved tag keys.").to(list),
        post(ALL, MANAGE)
            .summary("Reserves a tag key, optionally preventing workspace overrides.")
            .to(create),
        patch(ONE, MANAGE).summary("Updates a reserved tag key.").to(change),
        delete(ONE, MANAGE).summary("Releases a reserved tag key.").to(remove),
    ]
}

fn document(key: &Object<ReservedTagKey>) -> wire::ReservedTagKey {
    let attributes = ReservedTagKeyAttributes {
        key: key.name().to_owned(),
        disable_overrides: key.data.disable_overrides,
        created_at: key.created_at,
        updated_at: key.updated_at,
    };
    wire::ReservedTagKey::new(key.id, attributes)
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<ReservedTagKeyAttributes>> {
    let found = on.reader.api.store().objects(&ObjectFilter::within(on.id), request.page).await?;
    Ok(request.paged(found.total, found.items.iter().map(document).collect()))
}

async fn create(
    on: OnOrganization,
    request: AuthorizedRequest<Body<ReservedTagKeySettings>>,
) -> Result<Created<One<ReservedTagKeyAttributes>>> {
    let ReservedTagKeySettings { key, disable_overrides } = request.body.data.attributes;
    let (key, fixed) = (key.apply(None).unwrap_or_default(), disable_overrides.apply(None).unwrap_or(false));
    let created = on.reader.api.admin().reserve_tag_key(on.id, &key, fixed).await?;
    Ok(Created(document(&created).into()))
}

async fn change(
    on: OnReservedTagKey,
    request: AuthorizedRequest<Body<ReservedTagKeySettings>>,
) -> Result<One<ReservedTagKeyAttributes>> {
    let ReservedTagKeySettings { key, disable_overrides } = request.body.data.attributes;
    let key = key.apply(on.key.name.clone()).unwrap_or_default();
    let fixed = disable_overrides.apply(Some(on.key.data.disable_overrides)).unwrap_or(false);
    let changed = on.reader.api.admin().change_reserved_tag_key(on.key.id, &key, fixed).await?;
    Ok(document(&changed).into())
}

async fn remove(on: OnReservedTagKey, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_object::<ReservedTagKey>(on.key.id).await?;
    Ok(NoContent)
}
