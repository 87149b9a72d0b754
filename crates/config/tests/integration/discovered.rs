//! Tests of what depends on the discovered workspaces: patterns in dependencies, and the names of moved roots.

use config::{Config, Derived, Discovered, Presence, Root, RootId};

use crate::common::FakeHost;

fn parse(blocks: &[String]) -> Result<Config, String> {
    let text = format!("organization = \"acme\"\n{}", blocks.join("\n"));
    let loaded = Config::parse(&text, "/etc/signalbox/f".as_ref(), &FakeHost::new());
    loaded.map(|loaded| loaded.config).map_err(|errors| errors.to_string())
}

fn explicit(name: &str, settings: &str) -> String {
    format!("workspace \"{name}\" {{\n{settings}\nsource \"directory\" {{ path = \"{name}\" }}\n}}")
}

/// A block that discovers the directories below `label`.
fn discover(label: &str, settings: &str) -> String {
    format!(
        "workspace \"{label}\" {{\ndiscover = [\"{label}/**\"]\n{settings}\n\
         source \"git\" {{ url = \"https://git.example/infra\" }}\n}}"
    )
}

fn root(name: &str, directory: &str, presence: Presence) -> Discovered {
    let root = Root { id: RootId { directory: directory.into(), ..RootId::default() }, ..Root::default() };
    Discovered { name: name.into(), root, presence, before: None, renamed_from: None, other_names: [].into() }
}

fn present(name: &str) -> Discovered {
    root(name, &name.replace('-', "/"), Presence::Present)
}

fn derived(roots: impl IntoIterator<Item = Discovered>) -> Derived {
    let mut derived = Derived::default();
    for one in roots {
        let label = one.name.split('-').next().unwrap_or_default().to_owned();
        derived.workspaces.entry(label).or_default().insert(one.name.clone(), one);
    }
    derived
}

fn expand(config: &Config, roots: impl IntoIterator<Item = Discovered>) -> Config {
    let expanded = config.expand(&derived(roots));
    assert!(expanded.invalid.is_empty(), "{}", expanded.error);
    expanded.config
}

fn dependencies<'c>(config: &'c Config, name: &str) -> Vec<&'c String> {
    config.workspaces[name].dependencies().collect()
}

#[test]
fn patterns_select_the_other_explicit_workspaces() {
    let all = explicit("net-all", "depends_on = [\"net-*\", \"net-a\"]\nrun_triggers = [\"*-?\"]");
    let config =
        parse(&[all, explicit("net-a", ""), explicit("net-b", ""), explicit("network", "")]).unwrap();
    assert_eq!(dependencies(&config, "net-all"), ["net-a", "net-b"]);
    assert_eq!(config.workspaces["net-all"].run_triggers, ["net-a", "net-b"]);
    assert!(config.unmatched_dependencies("net-all").is_empty());
}

#[test]
fn patterns_follow_the_roots_of_the_branch() {
    let settings = "depends_on = [\"staging-*\"]\nrun_triggers = [\"staging-d*\"]";
    let config =
        parse(&[discover("staging", ""), discover("prod", settings), explicit("audit", settings)]).unwrap();
    assert_eq!(config.unmatched_dependencies("audit"), ["staging-*"]);
    let absent = [
        root("staging-dns", "staging/dns", Presence::Deleted),
        root("staging-docs", "staging/docs", Presence::Proposed),
    ];
    let full = expand(
        &config,
        ["prod-app", "staging-app", "staging-db"].map(present).into_iter().chain(absent.clone()),
    );
    let empty = expand(&full, absent.into_iter().chain([present("prod-app")]));
    for name in ["prod-app", "audit"] {
        assert_eq!(dependencies(&full, name), ["staging-app", "staging-db"]);
        assert_eq!(full.workspaces[name].run_triggers, ["staging-db"]);
        assert!(full.unmatched_dependencies(name).is_empty() && dependencies(&empty, name).is_empty());
        assert_eq!(empty.unmatched_dependencies(name), ["staging-*"]);
    }
    let changed = Vec::from_iter(empty.changes(&full).into_iter().map(|change| change.address));
    assert_eq!(changed, ["workspace.staging-app", "workspace.staging-db"]);
}

#[test]
fn a_name_without_a_workspace_is_unmatched() {
    let prod = discover("prod", "depends_on = [\"staging-${each.key}\", \"prod-net*\"]");
    let config = parse(&[discover("staging", ""), prod]).unwrap();
    let roots = ["prod-app", "prod-net", "staging-net"].map(present);
    let config = expand(&config, roots.into_iter().chain([root("prod-old", "prod/old", Presence::Deleted)]));
    assert_eq!(config.unmatched_dependencies("prod-app"), ["staging-app"]);
    assert_eq!(dependencies(&config, "prod-net"), ["staging-net"]);
    assert!(
        ["prod-net", "prod-old", "unknown"].iter().all(|name| config.unmatched_dependencies(name).is_empty())
    );
}

#[test]
fn an_entry_that_can_never_match_is_an_error() {
    for (entry, expected) in [
        ("stagign-*", "no other workspace can match `stagign-*`"),
        ("ap*", "no other workspace can match `ap*`"),
        ("staging-[ab]*", "no other workspace can match `staging-[ab]*`"),
        ("staging-eu/db", "there is no workspace `staging-eu/db`"),
        ("ünknown", "there is no workspace"),
    ] {
        for attribute in ["depends_on", "run_triggers"] {
            let app = explicit("app", &format!("{attribute} = [\"{entry}\"]"));
            let error = parse(&[discover("staging", ""), app]).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}

#[test]
fn cycles_through_patterns_are_refused() {
    let [on_a, on_b] = ["a", "b"].map(|label| format!("depends_on = [\"{label}-*\"]"));
    for blocks in
        [[explicit("a-1", &on_b), explicit("b-1", &on_a)], [discover("a", &on_b), discover("b", &on_a)]]
    {
        assert!(parse(&blocks).unwrap_err().contains("would wait for itself"));
    }
    let config = parse(&[discover("a", &on_a)]).unwrap();
    expand(&config, [present("a-new"), root("a-old", "a/old", Presence::Deleted)]);
    let peers = config.expand(&derived(["a-x", "a-y"].map(present)));
    assert!(peers.invalid.is_empty(), "{}", peers.error);
}

#[test]
fn patterns_cannot_multiply_without_limit() {
    let keys = format!("for_each = toset({:?})", Vec::from_iter((0..1001).map(|key| key.to_string())));
    let error = parse(&[explicit("a", &keys), explicit("b", &format!("{keys}\ndepends_on = [\"a-*\"]"))])
        .unwrap_err();
    assert!(error.contains("more than 1000000 dependencies"), "{error}");
}

#[test]
fn a_moved_root_is_bound_by_the_names_of_its_places() {
    let policies = "policy_set \"prod\" {\npath = \"policies\"\nworkspaces = [\"live-prod-*\"]\n}".to_owned();
    let audit = explicit("audit", "depends_on = [\"live-prod-*\"]");
    let config = parse(&[discover("live", ""), policies, audit]).unwrap();
    for presence in [Presence::Present, Presence::Deleted, Presence::Left] {
        let here = root("live-dev-db", "live/prod/db", presence.clone());
        let other_names = ["live-prod-dns".to_owned()].into();
        let returned = Discovered { other_names, ..root("live-dev-dns", "live/dev/dns", presence.clone()) };
        let config = expand(&config, [here, returned, present("live-dev-app")]);
        assert_eq!(Vec::from_iter(config.names_of("live-dev-db")), ["live-dev-db", "live-prod-db"]);
        assert_eq!(Vec::from_iter(config.names_of("live-dev-app")), ["live-dev-app"]);
        let sets = ["live-dev-db", "live-dev-dns", "live-dev-app"]
            .map(|name| config.policy_sets_of(&config.target(name, None)).count());
        assert_eq!(sets, [1, 1, 0]);
        assert_eq!(dependencies(&config, "audit").len(), if presence == Presence::Present { 2 } else { 0 });
    }
}

#[test]
fn a_root_that_moves_to_another_block_is_still_bound_by_its_name() {
    let config = parse(&[discover("prod", ""), discover("lab", "")]).unwrap();
    let at = |location: &str, mut one: Discovered| {
        one.root.location = Some(location.to_owned());
        one
    };
    let gone = at("db.tfstate", root("prod-db", "prod/db", Presence::Deleted));

    let config = expand(&config, [gone, at("db.tfstate", present("lab-db")), at("own", present("lab-app"))]);

    assert_eq!(Vec::from_iter(config.names_of("lab-db")), ["lab-db", "prod-db"]);
    assert_eq!(Vec::from_iter(config.names_of("lab-app")), ["lab-app"]);
}

#[test]
fn a_move_does_not_change_what_the_name_grants() {
    let config = parse(&[discover("live", "variables = { key = each.key, name = workspace.name }")]).unwrap();
    let config = expand(&config, [root("live-dev-db", "live/prod/db", Presence::Present)]);
    assert_eq!(
        Vec::from_iter(config.workspaces["live-dev-db"].variables.values()),
        ["dev-db", "live-dev-db"]
    );
}

#[test]
fn an_explicit_block_takes_precedence_in_any_spelling_of_a_local_repository() {
    let own =
        "workspace \"db\" {\nsource \"git\" {\nurl = \"file:///srv/./infra/\"\npath = \"live/db\"\n}\n}";
    let live = discover("live", "").replace("https://git.example", "/srv");
    let config = expand(&parse(&[live, own.to_owned()]).unwrap(), [present("live-db")]);
    assert_eq!(Vec::from_iter(config.workspaces.keys()), ["db"]);
}

#[test]
fn a_template_can_index_a_map_by_its_key() {
    let roles = "locals { roles = { dns = \"a\", web = \"b\" } }".to_owned();
    let with = |index: &str| {
        parse(&[roles.clone(), discover("prod", &format!("environment = {{ ROLE = local.roles[{index}] }}"))])
    };
    let expanded = with("each.key").unwrap().expand(&derived([present("prod-web"), present("prod-new")]));
    assert_eq!(expanded.config.workspaces["prod-web"].environment["ROLE"], "b");
    assert_eq!(Vec::from_iter(expanded.invalid), ["prod-new"]);
    assert!(with("\"typo\"").unwrap_err().contains("no such key"));
}

#[test]
fn secrets_that_a_template_selects_are_read_and_hidden() {
    let mut host = FakeHost::new();
    host.files.extend(["a", "b", "c", "plain"].map(|name| (format!("/keys/{name}").into(), name.into())));
    let settings = r#"
        sensitive_variables = each.key == "web" ? { key = file("/keys/a"), db = env("DB_PASSWORD") } : {}
        sensitive_environment = { TOKEN = local.tokens[each.key], OTHER = each.key == "new" ? file("/keys/missing") : "" }
        variables = { note = each.key == "web" ? file("/keys/plain") : "" }
    "#;
    let text = format!(
        "organization = \"acme\"\nlocals {{ tokens = {{ new = file(\"/keys/b\"), web = file(\"/keys/c\") }} }}\n{}",
        discover("prod", settings)
    );
    let config = Config::parse(&text, "/etc/signalbox/f".as_ref(), &host).unwrap().config;
    let hidden = Vec::from_iter(config.secret_files.iter().map(|path| path.to_str().unwrap()));
    assert_eq!(hidden, ["/keys/a", "/keys/b", "/keys/c"]);

    let expanded = config.expand(&derived([present("prod-web"), present("prod-new")]));
    let web = &expanded.config.workspaces["prod-web"];
    assert_eq!(
        [web.sensitive_variables["key"].expose(), web.sensitive_variables["db"].expose()],
        ["a", "hunter2"]
    );
    assert_eq!(web.variables["note"], "plain");
    assert_eq!(Vec::from_iter(expanded.invalid), ["prod-new"]);
    assert!(expanded.error.contains("it was missing"), "{}", expanded.error);
}

#[test]
fn a_directory_name_cannot_select_a_file() {
    let block = discover("prod", "sensitive_variables = { key = try(file(each.key), \"none\") }");
    let config = expand(&parse(&[block]).unwrap(), [present("prod-secret")]);
    assert_eq!(config.workspaces["prod-secret"].sensitive_variables["key"].expose(), "none");
}

#[test]
fn controls_select_the_project_that_a_path_gives() {
    let template = discover("teams", r#"project = split("/", each.value.directory)[1]"#);
    let controls = |selection: &str| {
        let controls = format!(
            "project \"pay\" {{}}\nproject \"shop\" {{}}\nuser \"ada\" {{ token_sha256 = \"{:064}\" }}\n\
             approval \"r\" {{\n{selection}\n}}\n\
             freeze \"f\" {{\nfrom = \"2020-01-01\"\n{selection}\n}}\n\
             policy_set \"p\" {{\npath = \"p\"\n{selection}\n}}",
            0
        );
        parse(&[template.clone(), controls])
    };
    for (selection, expected) in [
        ("projects = [\"pay\"]", [true, false, false]),
        ("projects = [\"pay\"]\nworkspaces = [\"teams-shop-db\"]", [true, true, false]),
    ] {
        let names = ["teams-pay-db", "teams-shop-db", "teams-shop-dns"];
        let config = expand(&controls(selection).unwrap(), names.map(present));
        let targets = names.map(|name| config.target(name, None));
        assert_eq!(targets.each_ref().map(|one| config.approvals["r"].covers(one)), expected);
        assert_eq!(targets.each_ref().map(|one| config.freezes["f"].freeze.covers(one)), expected);
        assert_eq!(targets.each_ref().map(|one| config.policy_sets["p"].applies_to(one)), expected);
        assert!(config.expand(&derived([present("teams-lab-db")])).invalid.contains("teams-lab-db"));
    }
    for (selection, error) in
        [("projects = [\"lab\"]", "there is no project `lab`"), ("projects = []", "`projects` is empty")]
    {
        assert_eq!(controls(selection).unwrap_err().matches(error).count(), 3, "{selection}");
    }
}

#[test]
fn pull_request_is_untrusted_in_a_project_that_only_its_new_root_reaches() {
    let by_path = r#"split("/", each.value.directory)[1]"#;
    let only_new = r#"untrusted_authors = each.key == "shop-db" ? ["*"] : []"#;
    for (project, rules, expected) in
        [(by_path, "", [true, false]), (by_path, only_new, [true, true]), (r#""pay""#, "", [false, false])]
    {
        let template =
            discover("teams", &format!("project = {project}\nvcs {{\npull_requests {{\n{rules}\n}}\n}}"))
                .replace("git.example/infra", "github.com/acme/infra");
        let others =
            "project \"pay\" {}\nproject \"shop\" {}\nvcs \"github\" { token = \"not-a-real-token\" }";
        let names = ["teams-pay-new", "teams-shop-new"];
        let proposed = names.map(|name| Discovered { presence: Presence::Proposed, ..present(name) });
        let config = parse(&[template, others.to_owned()]).unwrap();
        let config = expand(&config, proposed.into_iter().chain([present("teams-shop-db")]));
        let is_untrusted = |name: &str| {
            let vcs = config.workspaces[name].vcs.as_ref().unwrap();
            vcs.pull_requests.as_ref().unwrap().untrusted_branches == ["*"]
        };
        assert_eq!(names.map(is_untrusted), expected, "{project} {rules}");
        assert!(!is_untrusted("teams-shop-db"));
    }
}
