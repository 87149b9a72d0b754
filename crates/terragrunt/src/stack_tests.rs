//! Tests of the order that stack files declare.

use std::collections::BTreeMap;

use crate::{Overrides, ReadKind, Source, Unit, read_committed_unit, read_stack, read_unit};

const STACK: &str = "live/terragrunt.stack.hcl";
const INNER: &str = "stacks/site/terragrunt.stack.hcl";
const APP: &str = "live/.terragrunt-stack/app";
const NET: &str = "live/.terragrunt-stack/net";
const SITE_NET: &str = "live/.terragrunt-stack/site/.terragrunt-stack/net";
const REMOTE: &str = "git::https://example.com/catalog.git//app";
const PLAIN: &str = "${get_repo_root()}/units/plain";

fn block(kind: &str, name: &str, source: &str, more: &str) -> String {
    format!("{kind} \"{name}\" {{\n source = \"{source}\"\n path = \"{name}\"\n{more}\n}}\n")
}

fn unit(name: &str, more: &str) -> String {
    block("unit", name, PLAIN, more)
}

fn site(more: &str) -> String {
    block("stack", "site", "../stacks/site", more)
}

fn autoinclude(body: &str) -> String {
    format!("autoinclude {{\n{body}\n}}")
}

fn dependency(path: &str) -> String {
    format!("dependency \"up\" {{ config_path = {path} }}")
}

fn after(path: &str) -> String {
    autoinclude(&dependency(path))
}

/// Reads a unit, and checks that reading its whole stack gives the same result.
fn read(files: &[(&str, &str)], directory: &str) -> Unit {
    let files = BTreeMap::from_iter([("units/plain/terragrunt.hcl", "")].iter().chain(files).copied());
    let unit = read_unit(&files, directory, Overrides::None).unwrap();
    let other = match &unit.stack {
        Some(stack) => read_stack(&files, stack, Overrides::None).units.remove(directory),
        None => read_committed_unit(&files, directory, Overrides::None),
    };
    assert_eq!(other.as_ref(), Some(&unit));
    unit
}

#[test]
fn autoinclude_orders_local_and_remote_units() {
    let forms = [
        after("unit.net.path"),
        after("\"../${local.name}\""),
        after("\"${unit.net.path}/terragrunt.hcl\""),
        autoinclude("dependencies { paths = [unit.net.path] }"),
    ];
    for (form, source) in forms.iter().flat_map(|form| [(form, PLAIN), (form, REMOTE)]) {
        let stack =
            format!("locals {{ name = \"net\" }}\n{}{}", unit("net", ""), block("unit", "app", source, form));
        let app = read(&[(STACK, &stack)], APP);
        assert_eq!(app.dependencies, [NET], "{form} {source}");
        assert_eq!((app.stack_dependencies, app.unordered), (app.dependencies, vec![]));
    }
}

#[test]
fn autoinclude_replaces_the_units_settings() {
    let template = format!("{}\ndependency \"db\" {{ config_path = values.db }}", dependency("\"../old\""));
    let patch =
        format!("{}\nterraform {{ source = \"${{get_repo_root()}}/new\" }}", dependency("unit.net.path"));
    let more = format!("values = {{ db = unit.db.path }}\n{}", autoinclude(&patch));
    let stack = [unit("net", ""), unit("db", ""), block("unit", "app", "../units/app", &more)].concat();
    let app = read(&[(STACK, &stack), ("units/app/terragrunt.hcl", &template)], APP);
    assert_eq!(app.dependencies, ["live/.terragrunt-stack/db", NET]);
    assert_eq!(app.source, Source::Local { root: "new".into(), module: "new".into() });
    assert!(app.reads.iter().all(|read| read.path != "units/plain"), "{:?}", app.reads);
}

#[test]
fn a_committed_autoinclude_file_is_merged() {
    let patch = dependency("\"../net\"");
    let app = read(&[("app/terragrunt.hcl", ""), ("app/terragrunt.autoinclude.hcl", &patch)], "app");
    assert_eq!((app.stack_dependencies, app.unresolved), (vec!["net".to_owned()], vec![]));
}

#[test]
fn included_files_share_the_stacks_scope() {
    let stack = format!(
        "locals {{ name = \"net\" }}\ninclude \"a\" {{ path = find_in_parent_folders(\"apps.hcl\") }}\n{}",
        unit("net", "")
    );
    let included = block("unit", "app", "../units/plain", &after("unit[local.name].path"));
    let app = read(&[(STACK, &stack), ("apps.hcl", &included)], APP);
    assert_eq!((app.dependencies, app.source), (vec![NET.to_owned()], local("units/plain", "units/plain")));
    assert!(app.reads.iter().any(|read| read.kind == ReadKind::Include && read.path == "apps.hcl"));
}

#[test]
fn a_dependency_on_a_stack_names_all_its_units() {
    let stack = [site(&autoinclude(&unit("extra", ""))), unit("app", &after("stack.site.path"))].concat();
    let inner = unit("net", "");
    let nested = ["live/.terragrunt-stack/site/.terragrunt-stack/extra", SITE_NET];
    assert_eq!(read(&[(STACK, &stack), (INNER, &inner)], APP).dependencies, nested);
    let all = [APP, nested[0], nested[1]];
    for (path, expected) in
        [("live", &all[..]), (STACK, &all), ("live/.terragrunt-stack/site", &nested), (SITE_NET, &[SITE_NET])]
    {
        let own = dependency(&format!("\"../{path}\""));
        let files = [(STACK, &*stack), (INNER, &inner), ("web/terragrunt.hcl", &own)];
        assert_eq!(read(&files, "web").dependencies, expected, "{path}");
    }
    let stack =
        [site(""), block("unit", "app", REMOTE, "values = { site = stack.site.path, up = \"../..\" }")];
    assert_eq!(read(&[(STACK, &stack.concat()), (INNER, &inner)], APP).dependencies, [SITE_NET]);
}

#[test]
fn an_injected_unit_replaces_its_namesake() {
    let inner = [unit("net", ""), unit("app", &after("unit.net.path"))].concat();
    let stack = site(&autoinclude(&unit("net", "").replace("path = \"net\"", "path = \"vpc\"")));
    let app = read(&[(STACK, &stack), (INNER, &inner)], &SITE_NET.replace("net", "app"));
    assert_eq!(app.dependencies, [SITE_NET.replace("net", "vpc")]);
}

#[test]
fn an_order_that_cannot_be_read_is_refused() {
    let include = |path: &str| format!("include \"a\" {{ path = {path} }}\n{}", unit("app", ""));
    let remote = block("stack", "site", REMOTE, "");
    for (stack, expected) in [
        (format!("order {{}}\n{}", unit("app", "")), "has the unsupported block `order`"),
        (unit("app", "expansion { count = 1 }"), "a unit \"app\" with the unsupported block `expansion`"),
        (unit("app", "depends_on = []"), "the unsupported attribute `depends_on`"),
        (unit("app", &autoinclude("include \"a\" {}")), "block `include` in `autoinclude`"),
        (unit("app", &after("run_cmd(\"./which\")")), "a dependency that cannot be located"),
        (block("unit", "app", REMOTE, &after("unit.none.path")), "a dependency that cannot be located"),
        (include("get_env(\"FILE\")"), "includes a file that cannot be located"),
        (include("\"none.hcl\""), "includes live/none.hcl, which does not exist"),
        (include("\"terragrunt.stack.hcl\""), "which has the unsupported block `include`"),
        (remote + &unit("app", &after("stack.site.path")), "whose units are not all known"),
    ] {
        let reasons = read(&[(STACK, &stack)], APP).unordered;
        assert!(reasons.iter().any(|reason| reason.contains(expected)), "{stack}: {reasons:?}");
    }
}

#[test]
fn an_unknown_block_affects_only_the_units_below_it() {
    let inner = unit("net", "");
    for more in ["after {}".to_owned(), autoinclude(&dependency("unit.app.path"))] {
        let stack = [site(&more), unit("app", "")].concat();
        let files = [(STACK, &*stack), (INNER, &inner)];
        assert_eq!((read(&files, SITE_NET).unordered.len(), read(&files, APP).unordered.len()), (1, 0));
    }
}

fn local(root: &str, module: &str) -> Source {
    Source::Local { root: root.to_owned(), module: module.to_owned() }
}

#[test]
fn stored_sources_start_at_the_template() {
    let stack = block("stack", "site", "..//stacks/site", "");
    let inner = block("unit", "net", "../..//units/net", "update_source_with_cas = true");
    let template = "terraform {\n source = \"../../modules//net\"\n update_source_with_cas = true\n}";
    let net = read(&[(STACK, &stack), (INNER, &inner), ("units/net/terragrunt.hcl", template)], SITE_NET);
    assert_eq!((net.source, net.needs_store), (local("modules", "modules/net"), true));
}

#[test]
fn a_stack_that_was_generated_from_the_store_is_known() {
    let files = [
        (STACK, &*block("stack", "site", "cas::sha1:0a", "")),
        ("live/.terragrunt-stack/site/terragrunt.stack.hcl", &block("unit", "net", "cas::sha1:0b", "")),
        ("web/terragrunt.hcl", &dependency("\"../live\"")),
    ];
    assert_eq!(read(&files, "web").dependencies, [SITE_NET]);
}

#[test]
fn a_large_stack_is_within_the_budget() {
    let units = (1..2000).map(|n| unit(&format!("u{n}"), &after(&format!("unit.u{}.path", n - 1))));
    let stack = unit("u0", "") + &String::from_iter(units);
    let files = BTreeMap::from([(STACK, &*stack), ("units/plain/terragrunt.hcl", "")]);
    let last = read_unit(&files, "live/.terragrunt-stack/u1999", Overrides::None).unwrap();
    assert_eq!(last.dependencies, ["live/.terragrunt-stack/u1998"]);
}
