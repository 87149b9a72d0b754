//! The legacy `tfplan`, `tfconfig` and `tfstate` imports.

use sentinel::Environment;
use sentinel::terraform::{Documents, imports};

use super::derived::{documents, environment, environment_of};
use crate::support::{check_in, result_in};

fn check(import: &str, expr: &str, expected: &str) {
    check_in(&format!("import \"{import}\" as t ;; {expr}"), expected, &environment());
}

#[test]
fn resources_keyed_by_type_name_and_index() {
    check("tfplan", "keys(t.resources)", "[\"t_server\"]");
    check("tfplan", "keys(t.resources.t_server)", "[\"gone\", \"web\"]");
    check("tfplan", "[keys(t.resources.t_server.web), keys(t.resources.t_server.gone)]", "[[0], [0]]");
    check("tfplan/v1", "keys(t.resources)", "[\"t_server\"]");
}

#[test]
fn includes_only_changed_resources() {
    let change = |address: &str, index: &str, module: &str, action: &str| {
        format!(
            r#"{{"address": "{address}", "module_address": "{module}", "mode": "managed", "type": "t", "name": "{address}",
                "index": "{index}", "change": {{"actions": ["{action}"], "before": {{"a": 1, "b": 1}},
                "after": {{"a": 1, "b": 2}}, "after_unknown": {{}}}}}}"#
        )
    };
    let environment = environment_of(&format!(
        r#"{{"resource_changes": [{}, {}, {}]}}"#,
        change("changed", "k", "", "update"),
        change("same", "k", "", "no-op"),
        change("same", "k", "module.m", "no-op"),
    ));
    let check = |expr: &str, expected: &str| {
        check_in(&format!("import \"tfplan\" as t ;; {expr}"), expected, &environment);
    };
    check(
        "[t.module_paths, keys(t.resources.t), keys(t.resources.t.changed)]",
        "[[[]], [\"changed\"], [\"k\"]]",
    );
    check(
        "t.resources.t.changed.k.diff",
        "{\"a\": {\"computed\": false, \"new\": \"1\", \"old\": \"1\"}, \"b\": {\"computed\": false, \"new\": \"2\", \"old\": \"1\"}}",
    );
    check("[t.resources.t.changed.k.destroy, t.resources.t.changed.k.applied.b]", "[false, 2]");
}

#[test]
fn resources_are_scoped_by_module() {
    check("tfplan", "t.module_paths", "[[], [\"net[\\\"eu.west\\\"]\"]]");
    check("tfplan", "keys(t.module([\"net[\\\"eu.west\\\"]\"]).resources)", "[\"t_net\"]");
    check("tfplan", "t.module([\"nowhere\"])", "null");
    check("tfplan", "t.module([]).path", "[]");
    check("tfplan", "t.module(\"net\")", "error: `module` needs the path of a module");
}

#[test]
fn applied_holds_planned_values() {
    check(
        "tfplan",
        "t.resources.t_server.web[0].applied",
        "{\"disks\": [{\"gb\": 10}], \"password\": \"new-password\", \"size\": \"big\", \"tags\": {\"env\": \"dev\"}}",
    );
    check("tfplan", "t.resources.t_server.web[0].applied.id", "undefined");
    check("tfplan", "t.resources.t_server.gone[0].applied", "undefined");
}

#[test]
fn destroy_and_requires_new() {
    check(
        "tfplan",
        "map [\"web\", \"gone\"] as n { map values(t.resources.t_server[n]) as r { [r.destroy, r.requires_new] } }",
        "[[[true, true]], [[true, false]]]",
    );
}

#[test]
fn diff_is_flatmap_of_strings() {
    check(
        "tfplan",
        "t.resources.t_server.web[0].diff.size",
        "{\"computed\": false, \"new\": \"big\", \"old\": \"small\"}",
    );
    check(
        "tfplan",
        "t.resources.t_server.web[0].diff[\"tags.%\"]",
        "{\"computed\": false, \"new\": \"1\", \"old\": \"1\"}",
    );
    check("tfplan", "t.resources.t_server.web[0].diff[\"tags.env\"].new", "\"dev\"");
    check("tfplan", "t.resources.t_server.web[0].diff[\"disks.#\"].new", "\"1\"");
    // A partially unknown element is reported as computed.
    check("tfplan", "t.resources.t_server.web[0].diff[\"disks.0.%\"].computed", "true");
    check(
        "tfplan",
        "t.module([\"net[\\\"eu.west\\\"]\"]).resources.t_net.main[0].diff[\"ports.1\"].new",
        "\"2\"",
    );
    check(
        "tfplan",
        "t.module([\"net[\\\"eu.west\\\"]\"]).resources.t_net.main[0].diff.note",
        "{\"computed\": false, \"new\": \"\", \"old\": \"\"}",
    );
    check(
        "tfplan",
        "t.resources.t_server.gone[0].diff[\"tags.a\"]",
        "{\"computed\": false, \"new\": \"\", \"old\": \"1\"}",
    );
}

/// Without a schema, an unknown attribute could be a scalar, list or map.
#[test]
fn unknown_attribute_is_computed_for_all_shapes() {
    check(
        "tfplan",
        "[t.resources.t_server.web[0].diff.id.computed, t.resources.t_server.web[0].diff[\"id.#\"].computed, t.resources.t_server.web[0].diff[\"id.%\"].computed]",
        "[true, true, true]",
    );
}

#[test]
fn schema_determines_unknown_attribute_shape() {
    let schemas = serde_json::from_str(
        r#"{"provider_schemas": {"registry.terraform.io/acme/t": {"resource_schemas": {
            "t_server": {"block": {"attributes": {"id": {"type": "string"}}}},
            "t_net": {"block": {"attributes": {"id": {"type": ["list", "string"]}}}}}}}}"#,
    )
    .unwrap();
    let mut environment = Environment::default();
    for (name, import) in imports(&Documents { schemas: Some(schemas), ..documents() }) {
        environment.set_import(name, import);
    }
    check_in(
        "import \"tfplan\" as t ;; filter t.resources.t_server.web[0].diff as k { k matches \"^id\" }",
        "{\"id\": {\"computed\": true, \"new\": \"\", \"old\": \"\"}}",
        &environment,
    );
    check_in(
        "import \"tfplan\" as t\nm = t.module([\"net[\\\"eu.west\\\"]\"]) ;; keys(filter m.resources.t_net.main[0].diff as k { k matches \"^id\" })",
        "[\"id.#\"]",
        &environment,
    );
}

#[test]
fn scalar_variables_are_strings() {
    check(
        "tfplan",
        "[t.variables.name, t.variables.count, t.variables.tags]",
        "[\"web\", \"2\", {\"a\": 1}]",
    );
}

#[test]
fn tfplan_exposes_config_and_state() {
    check("tfplan", "t.config.resources.t_server.web.config.size", "\"big\"");
    check("tfplan", "t.state.resources.t_server.web[0].id", "\"i-1\"");
}

#[test]
fn configuration_has_constants_and_references() {
    check(
        "tfconfig",
        "t.resources.t_server.web.config",
        "{\"call\": null, \"disk\": [{\"gb\": 10}], \"opts\": {\"a\": 1}, \"size\": \"big\"}",
    );
    check(
        "tfconfig",
        "t.resources.t_server.web.references",
        "{\"call\": [], \"disk\": [{\"gb\": [], \"kind\": [\"var.kind\"]}], \"name\": [\"var.name\"], \"opts\": {\"a\": []}, \"size\": []}",
    );
    check(
        "tfconfig",
        "t.resources.t_server.web.provisioners",
        "[{\"config\": {\"command\": \"pwd\"}, \"references\": {\"command\": []}, \"type\": \"local-exec\"}, {\"config\": {}, \"references\": {}, \"type\": \"file\"}]",
    );
    check("tfconfig", "t.data.t_image.base.provisioners", "null");
}

#[test]
fn tfconfig_modules_providers_outputs_and_variables() {
    check("tfconfig", "t.module_paths", "[[], [\"net\"], [\"net\", \"deep\"]]");
    check(
        "tfconfig",
        "t.modules",
        "{\"net\": {\"config\": {\"cidr\": \"10.0.0.0/8\"}, \"references\": {\"cidr\": []}, \"source\": \"./net\", \"version\": \"2.0\"}}",
    );
    check("tfconfig", "keys(t.module([\"net\", \"deep\"]).resources.t_net)", "[\"inner\"]");
    check(
        "tfconfig",
        "[t.providers.t.config.region, t.providers.t.version, keys(t.providers.t.alias), t.providers.t.alias.west.references.region]",
        "[\"eu\", \"~> 1.0\", [\"\", \"west\"], [\"var.name\"]]",
    );
    check(
        "tfconfig",
        "[t.outputs.known.value, t.outputs.later.value, t.outputs.later.references, t.outputs.later.sensitive]",
        "[\"x\", undefined, [\"t_server.web\"], true]",
    );
    check("tfconfig", "t.variables.name", "{\"default\": \"web\", \"description\": \"Its name.\"}");
}

#[test]
fn tfstate_attributes_and_outputs() {
    check(
        "tfstate",
        "t.resources.t_server.web[0]",
        "{\"attr\": {\"id\": \"i-1\", \"size\": \"small\"}, \"depends_on\": [], \"id\": \"i-1\", \"tainted\": false}",
    );
    check("tfstate", "t.data.t_image.base[0].id", "\"img-1\"");
    check(
        "tfstate",
        "t.outputs",
        "{\"count\": {\"sensitive\": false, \"type\": \"string\", \"value\": \"5\"}, \"names\": {\"sensitive\": true, \"type\": \"list\", \"value\": [\"n1\"]}}",
    );
    check("tfstate", "[t.terraform_version, t.module_paths]", "[\"1.10.0\", [[]]]");
}

#[test]
fn nested_imports_support_module_function() {
    for member in ["config", "state"] {
        for path in
            ["[]", "[\"net\", \"deep\"]", "[\"net[\\\"eu.west\\\"]\"]", "[\"nowhere\"]", "[1]", "undefined"]
        {
            let inner = format!("import \"tfplan\" ;; tfplan.{member}.module({path})");
            let import = format!("import \"tf{member}\" as t ;; t.module({path})");
            assert_eq!(result_in(&inner, &environment()), result_in(&import, &environment()), "{inner}");
        }
    }
    check("tfplan", "t.config.module([\"net\", \"deep\"]).path", "undefined");
    check("tfplan", "keys(t.config.module([\"net\", \"deep\"]).resources)", "[\"t_net\"]");
    check("tfplan", "t.state.module([]).path", "[]");
    check("tfplan", "t.state.module([\"nowhere\"])", "null");
    check("tfplan", "t.state.module(\"net\")", "error: `namespaces.module` needs the path of a module");
    check_in("import \"tfplan\"\ns = tfplan.state\nm = s[\"module\"] ;; m([]).path", "[]", &environment());
}

fn check_plan(plan: &str, expr: &str, expected: &str) {
    check_in(expr, expected, &super::derived::environment_of(plan));
}

/// The legacy import cannot represent deposed objects.
#[test]
fn deposed_object_does_not_shadow_current() {
    let current =
        r#"{"address": "t.a", "mode": "managed", "type": "t", "name": "a", "values": {"id": "current"}}"#;
    let deposed = r#"{"address": "t.a", "mode": "managed", "type": "t", "name": "a", "deposed_key": "ab12", "values": {"id": "old"}}"#;
    let gone = r#"{"address": "t.b", "mode": "managed", "type": "t", "name": "b", "deposed_key": "ab12", "values": {"id": "old"}}"#;
    for resources in [[current, deposed, gone], [deposed, gone, current]] {
        let plan = format!(
            r#"{{"prior_state": {{"values": {{"root_module": {{"resources": [{}]}}}}}}}}"#,
            resources.join(",")
        );
        for state in ["import \"tfstate\" as s", "import \"tfplan\"\ns = tfplan.state"] {
            check_plan(
                &plan,
                &format!("{state} ;; [keys(s.resources.t), s.resources.t.a[0].id]"),
                "[[\"a\"], \"current\"]",
            );
        }
    }
}

#[test]
fn unknown_applied_values_are_undefined() {
    let plan = r#"{"resource_changes": [{"address": "t.a", "mode": "managed", "type": "t", "name": "a", "change": {
        "actions": ["create"], "before": null,
        "after": {"list": ["x", null, null], "blocks": [{"a": null}, {}]},
        "after_unknown": {"list": [false, true, false], "blocks": [{}, {"a": true}], "id": true}
    }}]}"#;
    check_plan(
        plan,
        "import \"tfplan\" as t ;; t.resources.t.a[0].applied",
        "{\"blocks\": [{\"a\": null}, {}], \"list\": [\"x\", undefined, null]}",
    );
}

/// Only an expression's `references` is a list of strings, which distinguishes it from a block.
#[test]
fn block_attribute_named_references() {
    let plan = r#"{"configuration": {"root_module": {"resources": [{"mode": "managed", "type": "t", "name": "a", "expressions": {
        "block": {"references": {"constant_value": "x"}}, "given": {"references": ["var.x"]}
    }}]}}}"#;
    let source = |expr: &str| format!("import \"tfconfig\" as t ;; t.resources.t.a.{expr}");
    check_in(&source("config"), "{\"block\": {\"references\": \"x\"}}", &environment_of(plan));
    check_in(
        &source("references"),
        "{\"block\": {\"references\": []}, \"given\": [\"var.x\"]}",
        &environment_of(plan),
    );
}
