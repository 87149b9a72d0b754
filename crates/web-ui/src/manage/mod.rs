//! Pages and forms for API-managed objects.

mod notification;
mod settings;
mod team_access;
mod variable;
mod variable_set;
mod workspace_form;

use axum::Router;
use axum::routing::{get, post};

use crate::site::Site;

pub(crate) fn routes() -> Router<Site> {
    let workspace = |path: &str| format!("/app/{{organization}}/workspaces/{{workspace}}/{path}");
    let sets = |path: &str| format!("/app/{{organization}}/variable-sets{path}");
    Router::new()
        .route("/app/{organization}/new-workspace", get(workspace_form::new).post(workspace_form::create))
        .route(&workspace("settings"), get(settings::show))
        .route(&workspace("settings/edit"), get(workspace_form::edit).post(workspace_form::update))
        .route(&workspace("settings/tags"), get(settings::edit_tags).post(settings::save_tags))
        .route(&workspace("settings/delete"), get(settings::confirm_deletion).post(settings::delete))
        .route(
            &workspace("notifications/{id}"),
            get(notification::edit::<false>).post(notification::save::<false>),
        )
        .route(&workspace("notifications/{id}/delete"), post(notification::delete::<false>))
        .route(
            &workspace("project-notifications/{id}"),
            get(notification::edit::<true>).post(notification::save::<true>),
        )
        .route(&workspace("project-notifications/{id}/delete"), post(notification::delete::<true>))
        .route(&workspace("access/{id}"), get(team_access::edit).post(team_access::save))
        .route(&workspace("access/{id}/delete"), post(team_access::revoke))
        .route(&workspace("variables/{id}"), get(variable::edit).post(variable::save))
        .route(&workspace("variables/{id}/delete"), post(variable::delete))
        .route(&sets(""), get(variable_set::list))
        .route(&sets("/{set}"), get(variable_set::show))
        .route(&sets("/{set}/edit"), get(variable_set::edit).post(variable_set::save))
        .route(&sets("/{set}/delete"), post(variable_set::delete))
        .route(&sets("/{set}/attach"), get(variable_set::choose_scope).post(variable_set::attach))
        .route(&sets("/{set}/detach"), post(variable_set::detach))
        .route(&sets("/{set}/variables/{id}"), get(variable::edit).post(variable::save))
        .route(&sets("/{set}/variables/{id}/delete"), post(variable::delete))
}
