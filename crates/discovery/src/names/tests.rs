use super::*;

/// Names workspaces given as `directory`, `directory:environment` or `declared=directory`.
fn named<S: AsRef<str>>(specs: &[S]) -> (Vec<String>, Notes) {
    let workspace = |spec: &S| {
        let (name, rest) = spec.as_ref().split_once('=').unwrap_or(("", spec.as_ref()));
        let (directory, suffix) = rest.split_once(':').map_or((rest, None), |(a, b)| (a, Some(b.into())));
        Workspace { name: name.into(), directory: directory.into(), suffix, ..Workspace::default() }
    };
    let (mut workspaces, mut notes) = (specs.iter().map(workspace).collect::<Vec<_>>(), Notes::default());
    assign(&mut workspaces, &Existing::default(), "own", &mut notes);
    (workspaces.into_iter().map(|workspace| workspace.name).collect(), notes)
}

/// The names of `specs` in a repository with 100 more directories, which follow `pattern`.
fn among_many(pattern: &str, specs: &[&str]) -> Vec<String> {
    let others = (0..100).map(|number| pattern.replace('*', &format!("app{number}")));
    let all: Vec<_> = specs.iter().map(ToString::to_string).chain(others).collect();
    named(&all).0[..specs.len()].to_vec()
}

#[test]
fn small_repositories_use_whole_paths() {
    let (names, _) = named(&["infra/live/app:eu", "infra/live/dns", "Shop=infra/live/shop", ":prod"]);
    assert_eq!(names, ["infra-live-app-eu", "infra-live-dns", "Shop", "own-prod"]);
}

#[test]
fn large_repositories_omit_shared_segments() {
    let specs = [
        "teams/main.example.org/pay/stack:prod",
        "teams/main.example.org/web/stack",
        "teams/main.example.org/web",
        "teams/spare.example.org/web/stack",
        "teams/main.example.org/stack",
        "bootstrap",
        "",
    ];
    assert_eq!(
        among_many("teams/main.example.org/*/stack", &specs),
        ["pay-prod", "web-stack", "web", "spare-web", "stack", "bootstrap", "own"]
    );
}

#[test]
fn stages_stay_in_names() {
    assert_eq!(among_many("aws/prod/*", &["aws/prod/dns", "aws/dev/dns"]), ["prod-dns", "dev-dns"]);
    assert_eq!(among_many("acme-prod/*", &["acme-prod/dns", "lab/dns"]), ["acme-prod-dns", "lab-dns"]);
}

#[test]
fn only_long_names_change_in_small_repositories() {
    let top = "x".repeat(76);
    let (names, _) =
        named(&[format!("{top}/pay/dev"), format!("{top}/pay/preproduction"), format!("{top}/dns")]);
    assert_eq!(names, [format!("{top}-pay-dev"), "pay-preproduction".into(), format!("{top}-dns")]);
}

#[test]
fn shortened_names_keep_what_differs() {
    let filler = "lorem-ipsum-dolor-sit-amet-consectetur-adipiscing-elit-sed-do-eiusmod-tempor-incididunt";
    for pattern in ["*-#", "#-*", "#-*-#", "#:#-*", "#_*_#=app"] {
        let spec = |word| pattern.replace('#', filler).replace('*', word);
        let words = ["blue", "green", "production", "preproduction"];
        let (names, notes) = named(&words.map(spec));
        for (name, word) in names.iter().zip(words) {
            assert!(name.len() <= MAX_LENGTH && name.split(['-', '_']).any(|own| own == word), "{names:#?}");
        }
        assert!(notes.to_check.is_empty());
    }
}

#[test]
fn collisions_are_resolved_by_paths() {
    assert_eq!(named(&["app/prod", "app-prod"]).0, ["app--prod", "app-prod"]);
    assert_eq!(named(&["app/prod", "app:prod"]).0, ["app--prod", "app-prod"]);
    assert_eq!(named(&["web=eu", "web=us"]).0, ["web-eu", "web-us"]);
}

#[test]
fn checksums_are_reported() {
    let (names, notes) = named(&["envs/本番", "envs/開発"]);
    assert!(names.iter().all(|name| name.len() == "envs-123abc".len()), "{names:?}");
    assert_eq!(notes.to_check.len(), 2);
}

#[test]
fn names_are_valid_unique_and_independent_of_order() {
    let long = "w".repeat(95);
    let parts = ["a", "A", "a-b", "b", "_", "-", "é", "x.y.z", "prod", &long];
    let mut specs = Vec::new();
    for (a, b) in parts.iter().flat_map(|a| parts.map(|b| (a, b))) {
        specs.extend([format!("top/{a}/{b}"), format!("top/{a}:{b}"), format!("{a}=top/{b}")]);
    }
    let (names, _) = named(&specs);
    assert!(names.iter().all(|name| name_of(name, "?") == *name), "{names:#?}");
    assert_eq!(names.iter().map(|name| name.to_lowercase()).collect::<HashSet<_>>().len(), specs.len());
    specs.reverse();
    assert!(named(&specs).0.iter().rev().eq(&names));
}
