//! Generates the OpenAPI document from the operation declarations and the `wire` schemas.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use lifecycle::access::Action;
use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};

use crate::operation::{BodyInfo, Content, Operation, Permission, Success};

/// The name of the bearer security scheme.
const TOKEN: &str = "token";

/// Builds the OpenAPI document for `operations`.
pub(crate) fn document(operations: &[Operation]) -> Value {
    let settings = SchemaSettings::draft2020_12().with(|settings| {
        settings.definitions_path = "/components/schemas".into();
        settings.meta_schema = None;
    });
    let mut schemas = settings.into_generator();
    let mut paths: BTreeMap<&str, Map<String, Value>> = BTreeMap::new();
    for operation in operations {
        let method = operation.method.as_str().to_ascii_lowercase();
        paths.entry(operation.path).or_default().insert(method, operation_object(operation, &mut schemas));
    }
    let refused = refusal(&mut schemas);
    let mut tags: Vec<&str> = operations.iter().map(|operation| operation.group).collect();
    tags.dedup();
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Signalbox",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "The subset of the Terraform Enterprise API v2 that this daemon serves, and its extensions.",
        },
        "servers": [{ "url": "/" }],
        "tags": tags.iter().map(|name| json!({ "name": name })).collect::<Vec<_>>(),
        "paths": paths,
        "components": {
            "schemas": schemas.take_definitions(true),
            "responses": { "Refused": refused },
            "securitySchemes": { TOKEN: { "type": "http", "scheme": "bearer" } },
        },
    })
}

fn operation_object(operation: &Operation, schemas: &mut SchemaGenerator) -> Value {
    let mut described = json!({
        "operationId": id(operation),
        "tags": [operation.group],
        "summary": operation.summary,
        "description": actor(operation),
        "security": if operation.permission.requires_token() { json!([{ TOKEN: [] }]) } else { json!([]) },
        "parameters": parameters(operation, schemas),
        "responses": responses(operation, schemas),
    });
    if let Some(body) = &operation.body {
        described["requestBody"] = request_body(body, schemas);
    }
    if operation.is_internal {
        described["x-internal"] = true.into();
    }
    described
}

/// Derives the `operationId` from the method and path, such as `getRunsRunPlan`.
fn id(operation: &Operation) -> String {
    let path = operation.path.strip_prefix("/api/v2").unwrap_or(operation.path);
    let words = path.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.fold(operation.method.as_str().to_ascii_lowercase(), |id, word| {
        let (first, rest) = word.split_at(1);
        id + &first.to_ascii_uppercase() + rest
    })
}

/// Describes the permission that the operation requires.
fn actor(operation: &Operation) -> String {
    match operation.permission {
        Permission::Public => "Requires no authentication.".to_owned(),
        Permission::SecretInPath => "Requires an unexpired signed URL instead of a token.".to_owned(),
        Permission::Signature => {
            "Requires a body signed with the VCS connection's webhook secret.".to_owned()
        }
        Permission::Agent => {
            "Requires an agent pool token. Used by `signalbox agent`; not a stable interface.".to_owned()
        }
        Permission::Token => "Requires authentication.".to_owned(),
        Permission::Own => "Requires ownership of the resource; other users get 404.".to_owned(),
        Permission::RunTaskToken => {
            "Requires the access token that was sent in the run task request.".to_owned()
        }
        Permission::Visible => "Requires authentication. Results are filtered by permissions.".to_owned(),
        Permission::Workspace(Action::Read) => {
            "Requires read access to the workspace; other users get 404.".to_owned()
        }
        Permission::Workspace(action) => {
            format!(
                "Requires {} in the workspace; otherwise the response is 404.",
                action.needs().describe_required_access()
            )
        }
        Permission::Organization(permissions) => {
            format!("Restricted to {}; other users get 404.", permissions.describe_required_access())
        }
        Permission::Project(permissions) => {
            format!("Restricted to {}; other users get 404.", permissions.describe_required_access())
        }
    }
}

fn parameters(operation: &Operation, schemas: &mut SchemaGenerator) -> Vec<Value> {
    let text = json!({ "type": "string" });
    let variables = operation.variables.iter().map(|variable| {
        json!({
            "name": variable.name, "in": "path", "required": true, "description": variable.description, "schema": text,
        })
    });
    let query = operation.parameters.iter().map(|parameter| {
        json!({
            "name": parameter.name, "in": "query", "required": parameter.required,
            "description": parameter.description, "schema": text,
        })
    });
    let mut all: Vec<_> = variables.chain(query).collect();
    if !operation.includes.is_empty() {
        let names = json!({ "type": "array", "items": { "type": "string", "enum": operation.includes } });
        all.push(json!({
            "name": "include", "in": "query", "style": "form", "explode": false,
            "description": "Related resources to include in the response.", "schema": names,
        }));
    }
    if operation.paged {
        let number = schemas.subschema_for::<u32>();
        for (name, about) in [
            ("page[number]", "The page number, starting at 1."),
            ("page[size]", "The page size. The default is 20, and the limit is 100."),
        ] {
            all.push(json!({ "name": name, "in": "query", "description": about, "schema": number }));
        }
    }
    all
}

fn request_body(body: &BodyInfo, schemas: &mut SchemaGenerator) -> Value {
    let Some(schema) = body.schema else {
        return json!({ "required": body.required, "content": { "application/octet-stream": {} } });
    };
    let schema = schema(schemas);
    json!({
        "required": body.required,
        "content": {
            "application/vnd.api+json": { "schema": schema },
            "application/json": { "schema": schema },
        },
    })
}

fn responses(operation: &Operation, schemas: &mut SchemaGenerator) -> Map<String, Value> {
    let successes = operation.successes.iter().map(|success| {
        let Success { status, content } = success;
        let mut response = json!({ "description": reason(*status) });
        if let Some(Content { media_type, schema }) = content {
            let schema = schema.map_or(json!({}), |schema| json!({ "schema": schema(schemas) }));
            response["content"] = json!({ *media_type: schema });
        }
        (status.as_str().to_owned(), response)
    });
    let mut all: Map<_, _> = successes.collect();
    let refused = json!({ "$ref": "#/components/responses/Refused" });
    all.extend(operation.error_statuses.iter().map(|status| (status.as_str().to_owned(), refused.clone())));
    all.insert("default".to_owned(), refused);
    all
}

fn refusal(schemas: &mut SchemaGenerator) -> Value {
    let schema = schemas.subschema_for::<wire::Errors>();
    json!({
        "description": "The request failed, and nothing was changed.",
        "content": { "application/vnd.api+json": { "schema": schema } },
    })
}

fn reason(status: StatusCode) -> &'static str {
    status.canonical_reason().unwrap_or_default()
}
