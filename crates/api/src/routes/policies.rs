//! API-managed policies.

use admin::{MAX_POLICY, enforcement_level};
use lifecycle::OrganizationPermissionSet;
use store::{Link, Object, ObjectFilter, Policy, PolicyKind};
use wire::{Body, One, Patch, PolicyAttributes, PolicySettings};

use super::organizations::invalid_attribute;
use crate::document::policy;
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{
    AuthorizedRequest, Created, Download, NoContent, OnOrganization, OnPolicy, Operation, Page, PlainText,
    Upload, delete, get, patch, post, put,
};
use crate::reader::Reader;
use crate::spool::{self, Limits};

const FILTERS: [Parameter; 2] = [
    Parameter::new("search[name]", "Filters by name substring."),
    Parameter::new("filter[kind]", "The policy kind: sentinel or opa."),
];

pub(super) fn operations() -> Vec<Operation> {
    const SEE: OrganizationPermissionSet = OrganizationPermissionSet::SEE;
    const MANAGE: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_POLICIES;
    const ALL: &str = "/api/v2/organizations/{organization}/policies";
    const ONE: &str = "/api/v2/policies/{policy}";
    vec![
        get(ALL, SEE).summary("Lists the policies.").parameters(&FILTERS).to(list),
        post(ALL, MANAGE).summary("Creates a policy. Its code is uploaded separately.").to(create),
        get(ONE, SEE).summary("Reads a policy, without its code.").to(read),
        patch(ONE, MANAGE).summary("Updates a policy.").to(change),
        delete(ONE, MANAGE).summary("Deletes a policy.").to(remove),
        put("/api/v2/policies/{policy}/upload", MANAGE).summary("Uploads the code of a policy.").to(upload),
        get("/api/v2/policies/{policy}/download", MANAGE)
            .summary("Downloads the code of a policy.")
            .to(download),
    ]
}

impl Reader {
    pub(super) async fn policy(&self, one: &Object<Policy>) -> Result<wire::Policy> {
        let sets = self.api.store().linking(Link::Policy, one.id).await?;
        Ok(policy::policy(one, self.user.authorizer.organization_name(one.organization), &sets))
    }
}

/// Parses the `kind` attribute, which cannot change once set.
pub(super) fn kind(word: Patch<String>, known: Option<PolicyKind>) -> Result<PolicyKind> {
    let Patch::Set(word) = word else { return Ok(known.unwrap_or_default()) };
    let named = match word.as_str() {
        "sentinel" => PolicyKind::Sentinel,
        "opa" => PolicyKind::Opa,
        _ => return Err(invalid_attribute("kind", &format!("{word:.40?} is neither sentinel nor opa"))),
    };
    match known {
        Some(known) if known != named => {
            Err(invalid_attribute("kind", "the kind cannot be changed; create another policy"))
        }
        _ => Ok(named),
    }
}

/// Validates a name, which is also used as a file name.
pub(super) fn checked_name(name: &str) -> Result<()> {
    Ok(admin::check_name(name, 90)?)
}

fn apply(settings: PolicySettings, is_new: bool, name: &mut Option<String>, data: &mut Policy) -> Result<()> {
    let PolicySettings { name: new_name, description, kind: word, query, enforcement_level: level, enforce } =
        settings;
    *name = new_name.apply(name.take());
    checked_name(name.as_deref().unwrap_or_default())?;
    data.kind = kind(word, (!is_new).then_some(data.kind))?;
    data.description = description.apply(Some(std::mem::take(&mut data.description))).unwrap_or_default();
    // Sentinel policies have no query, so ignore it.
    data.query = query.apply(data.query.take()).filter(|_| data.kind == PolicyKind::Opa);
    let older = match enforce {
        Patch::Set(all) => all.into_iter().next().map(|one| one.mode),
        Patch::Keep | Patch::Clear => None,
    };
    let level = level.apply(None).or(older).unwrap_or_else(|| std::mem::take(&mut data.level));
    let level = if level.is_empty() { "advisory" } else { &level };
    enforcement_level(data.kind, level)
        .map_err(|why| invalid_attribute("enforcement-level", &why))?
        .clone_into(&mut data.level);
    if data.kind == PolicyKind::Opa && data.query.as_deref().unwrap_or_default().is_empty() {
        return Err(invalid_attribute(
            "query",
            "an OPA policy needs a query for its violations, such as data.terraform.deny",
        ));
    }
    Ok(())
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<PolicyAttributes>> {
    let search = request.query.get("search[name]").map(str::to_owned);
    let filter = ObjectFilter { search, ..ObjectFilter::within(on.id) };
    let wanted = request.query.get("filter[kind]").map(str::to_owned);
    let mut all: Vec<Object<Policy>> = on.reader.api.store().all_matching(&filter).await?;
    all.retain(|one| wanted.as_ref().is_none_or(|kind| one.data.kind.as_str() == kind));
    let cut = crate::jsonapi::paginate(request.page, all);
    let mut documents = Vec::with_capacity(cut.items.len());
    for one in &cut.items {
        documents.push(on.reader.policy(one).await?);
    }
    Ok(request.paged(cut.total, documents))
}

async fn create(
    on: OnOrganization,
    request: AuthorizedRequest<Body<PolicySettings>>,
) -> Result<Created<One<PolicyAttributes>>> {
    let (mut name, mut data) = (None, Policy::default());
    apply(request.body.data.attributes, true, &mut name, &mut data)?;
    let engine = on.reader.api.engine();
    let created =
        on.reader.api.admin().create_object(Object::new(on.id, on.id, name, data, engine.now())).await?;
    Ok(Created(on.reader.policy(&created).await?.into()))
}

async fn read(on: OnPolicy, _: AuthorizedRequest) -> Result<One<PolicyAttributes>> {
    Ok(on.reader.policy(&on.policy).await?.into())
}

async fn change(
    on: OnPolicy,
    request: AuthorizedRequest<Body<PolicySettings>>,
) -> Result<One<PolicyAttributes>> {
    let (mut name, mut data) = (on.policy.name.clone(), on.policy.data.clone());
    apply(request.body.data.attributes, false, &mut name, &mut data)?;
    let change = move |object: &mut Object<Policy>| {
        (object.name, object.data) = (name, Policy { code: object.data.code, ..data });
        Ok(())
    };
    let changed = on.reader.api.admin().update_object(on.policy.id, change).await?;
    Ok(on.reader.policy(&changed).await?.into())
}

async fn remove(on: OnPolicy, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_object::<Policy>(on.policy.id).await?;
    Ok(NoContent)
}

async fn upload(on: OnPolicy, request: AuthorizedRequest<Upload>) -> Result<One<PolicyAttributes>> {
    let engine = on.reader.api.engine();
    let limits = Limits { size: MAX_POLICY, time: engine.config().server.upload_time_limit };
    let code = spool::receive(&request.headers, request.body.0, limits, Vec::new()).await?;
    on.reader.api.admin().set_policy_code(&on.policy, code).await?;
    Ok(on.reader.policy(&on.policy).await?.into())
}

async fn download(on: OnPolicy, request: AuthorizedRequest) -> Result<Download<PlainText>> {
    let missing = || ApiError::not_found(format_args!("the text of {}", on.policy.id.described()));
    Download::blob(&on.reader.api, &request.headers, on.policy.data.code.ok_or_else(missing)?).await
}
