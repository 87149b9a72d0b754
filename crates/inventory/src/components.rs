//! The providers and modules of a configuration.

use std::collections::BTreeMap;
use std::io::{BufReader, Read, Seek};

use serde::Deserialize;

/// The maximum unpacked size of a lock file or module manifest.
const MAX_FILE_BYTES: u64 = 8 << 20;
/// Entries of a plan file.
const MODULES: &str = "tfconfig/modules.json";
const LOCKS: &str = ".terraform.lock.hcl";

/// Providers and modules, with their versions as far as those are known.
#[derive(Debug, Default)]
pub struct Components {
    providers: BTreeMap<String, String>,
    modules: Vec<Module>,
}

/// An entry of a plan file's module manifest.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Module {
    key: String,
    source: String,
    version: String,
}

/// A plan's JSON, or any level of its configuration.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Node {
    #[serde(alias = "configuration", alias = "root_module")]
    module: Option<Box<Node>>,
    provider_config: BTreeMap<String, Node>,
    module_calls: BTreeMap<String, Node>,
    #[serde(alias = "full_name")]
    source: String,
    version_constraint: String,
}

impl Components {
    /// Reads the installed versions from a saved plan. `None` if OpenTofu has encrypted it.
    pub fn of_plan_file(file: impl Read + Seek) -> Option<Self> {
        let mut archive = zip::ZipArchive::new(BufReader::new(file)).ok()?;
        let mut read = |name| std::io::read_to_string(archive.by_name(name).ok()?.take(MAX_FILE_BYTES)).ok();
        let modules = serde_json::from_str(&read(MODULES)?).ok()?;
        let (mut providers, mut provider) = (BTreeMap::new(), "");
        // The engine writes this copy itself, so its layout is fixed.
        let locks = read(LOCKS).unwrap_or_default();
        for line in locks.lines() {
            match (line.split_whitespace().next(), line.split('"').nth(1)) {
                (Some("provider"), Some(name)) => provider = name,
                (Some("version"), Some(version)) => {
                    drop(providers.insert(provider.to_owned(), version.to_owned()))
                }
                _ => {}
            }
        }
        Some(Self { providers, modules })
    }

    /// A plan file with only what [`Self::of_plan_file`] reads. `None` if it is not an archive.
    pub fn excerpt_of_plan_file(file: impl Read + Seek) -> Option<Vec<u8>> {
        let mut archive = zip::ZipArchive::new(BufReader::new(file)).ok()?;
        let mut excerpt = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
        for name in [MODULES, LOCKS] {
            if let Ok(entry) = archive.by_name(name) {
                excerpt.raw_copy_file(entry).ok()?;
            }
        }
        Some(excerpt.finish().ok()?.into_inner())
    }

    /// Reads the version constraints from the JSON of a plan.
    ///
    /// # Errors
    /// If the input is not a plan.
    pub fn of_plan_json(json: &mut dyn Read) -> serde_json::Result<Self> {
        let (mut found, mut nodes) = (
            Self::default(),
            vec![(String::new(), serde_json::from_reader::<_, Node>(BufReader::new(json))?)],
        );
        while let Some((key, node)) = nodes.pop() {
            found
                .providers
                .extend(node.provider_config.into_values().map(|one| (one.source, one.version_constraint)));
            let prefix = if key.is_empty() { String::new() } else { format!("{key}.") };
            nodes.extend(node.module_calls.into_iter().map(|(name, call)| (format!("{prefix}{name}"), call)));
            nodes.extend(node.module.map(|inner| (key.clone(), *inner)));
            found.modules.push(Module { key, source: node.source, version: node.version_constraint });
        }
        Ok(found)
    }

    /// Adds a provider as a state names it: `provider["registry.terraform.io/hashicorp/aws"].east`.
    pub fn add_state_provider(&mut self, address: &str) {
        if let Some(name) = address.rsplit('"').nth(1).filter(|name| !self.providers.contains_key(*name)) {
            self.providers.insert(name.to_owned(), String::new());
        }
    }

    /// The providers and modules that both have in different versions, each as a name, the `earlier` version and this one. A module
    /// from another source has that in place of its version.
    pub fn changed_since(&self, earlier: &Self) -> Vec<[String; 3]> {
        let before = earlier.versions();
        let changed =
            self.versions().into_iter().filter_map(|(name, (source, new))| match before.get(&name)? {
                (old_source, old) if *old_source != source => {
                    Some([name, format!("{old_source} ({old})"), format!("{source} ({new})")])
                }
                (_, old) => (*old != new).then(|| [name, (*old).to_owned(), new.to_owned()]),
            });
        changed.collect()
    }

    /// The source and the version by name. The version of a module from git is its `ref`. Local modules are left out.
    fn versions(&self) -> BTreeMap<String, (String, &str)> {
        let providers = self.providers.iter().map(|(address, version)| {
            // Terraform and OpenTofu install the same provider from different registries.
            let name = address.split_once('/').map_or(address.as_str(), |(_, name)| name);
            (format!("provider {name}"), (String::new(), version.as_str()))
        });
        let remote =
            self.modules.iter().filter(|module| !module.source.is_empty() && !module.source.starts_with('.'));
        let modules = remote.map(|Module { key, source, version }| {
            let version =
                if version.is_empty() { reference(source).unwrap_or("no fixed version") } else { version };
            (format!("module {key}"), (public_location(source), version))
        });
        providers.chain(modules).collect()
    }

    /// Formats the search index lines, such as `provider registry.terraform.io/hashicorp/aws 5.1.0` and `module vpc
    /// ../vpc (modules/vpc)`. Given the `root` module's path in the repository, a local module gets its own, unless its source has it.
    pub fn lines(&self, root: Option<&str>) -> Vec<String> {
        let sources =
            self.modules.iter().map(|module| (module.key.as_str(), module.source.as_str())).collect();
        let providers = self.providers.iter().filter(|(name, _)| !name.is_empty());
        let providers = providers.map(|(name, version)| format!("provider {name} {version}"));
        let modules = self.modules.iter().filter(|module| !module.source.is_empty());
        let modules = modules.map(|Module { key, source, version }| {
            match root.and_then(|root| local_path(root, key, &sources)).filter(|path| !source.ends_with(path))
            {
                Some(path) => format!("module {key} {} ({path})", public_source(source)),
                None => format!("module {key} {} {version}", public_source(source)),
            }
        });
        providers.chain(modules).map(|line| line.trim_end().to_owned()).collect()
    }
}

/// Follows the calls from the root module to the one with this key. `None` if one is remote, or leaves the repository.
fn local_path(root: &str, key: &str, sources: &BTreeMap<&str, &str>) -> Option<String> {
    let callers = key.match_indices('.').map(|(end, _)| &key[..end]).chain([key]);
    let is_local = |source: &&str| source.starts_with("./") || source.starts_with("../");
    let steps = callers.map(|key| sources.get(key).copied().filter(is_local)).collect::<Option<Vec<_>>>()?;
    text::path::resolve(root, &steps.join("/"))
}

/// Drops a URL's user and password, and every parameter but `ref`, because those can hold credentials.
fn public_source(source: &str) -> String {
    let reference = reference(source).map(|reference| format!("?ref={reference}")).unwrap_or_default();
    public_location(source) + &reference
}

/// A source without its user, its password and its parameters.
fn public_location(source: &str) -> String {
    // A tag such as `vpc@1.2` is public, and its `@` would look like the end of a password.
    match reference(source) {
        Some(tag) => text::url::redacted(&source.replacen(&format!("ref={tag}"), "", 1)),
        None => text::url::redacted(source),
    }
}

fn reference(source: &str) -> Option<&str> {
    source.split_once('?')?.1.split('&').find_map(|pair| pair.strip_prefix("ref="))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_of_version_and_of_source_name_no_credentials() {
        let components = |provider: &str, source: &str| {
            let module = |key: &str, source: &str| Module {
                key: key.into(),
                source: source.into(),
                version: String::new(),
            };
            Components {
                providers: [("example.com/hashicorp/random".to_owned(), provider.to_owned())].into(),
                modules: vec![module("db", source), module("local", &format!("./{provider}"))],
            }
        };
        let applied = components("3.6.3", "git::https://ci:secret@host/db?ref=v1");
        let changed = |provider, source| components(provider, source).changed_since(&applied);

        assert_eq!(
            changed("3.9.0", "git::https://host/db?ref=v1"),
            [["provider hashicorp/random", "3.6.3", "3.9.0"]]
        );
        assert_eq!(
            changed("3.6.3", "git::https://host/db?ref=v2&sshkey=secret"),
            [["module db", "v1", "v2"]]
        );
        assert_eq!(changed("3.6.3", "git::https://host/db?ref=db@2"), [["module db", "v1", "db@2"]]);
        assert_eq!(changed("3.6.3", "git::https://host/db"), [["module db", "v1", "no fixed version"]]);
        assert_eq!(
            changed("3.6.3", "git::https://ci:secret@host/fork?ref=v1"),
            [["module db", "git::https://host/db (v1)", "git::https://host/fork (v1)"]]
        );
    }

    #[test]
    fn local_modules_have_their_path_in_the_repository() {
        let module = |(key, source): (&str, &str)| Module {
            key: key.into(),
            source: source.into(),
            ..Module::default()
        };
        let calls = [
            ("app", "../../modules/app"),
            ("app.db", "../db"),
            ("own", "./parts/"),
            ("outside", "../../../x"),
            ("remote", "acme/vpc/aws"),
            ("remote.inner", "./inner"),
        ];
        assert_eq!(
            Components { modules: calls.map(module).into(), ..Components::default() }
                .lines(Some("envs/prod")),
            [
                "module app ../../modules/app",
                "module app.db ../db (modules/db)",
                "module own ./parts/ (envs/prod/parts)",
                "module outside ../../../x",
                "module remote acme/vpc/aws",
                "module remote.inner ./inner",
            ]
        );
    }

    #[test]
    fn nested_modules_are_listed_without_credentials() {
        let plan = r#"{"configuration": {
            "provider_config": {"aws": {"full_name": "example.com/x/aws", "version_constraint": "~> 5.0"}},
            "root_module": {"module_calls": {"app": {"source": "./app", "module": {"module_calls": {
                "db": {"source": "git::https://ci:secret@example.com/db.git?sshkey=secret&ref=v2"}}}}}}}}"#;
        assert_eq!(
            Components::of_plan_json(&mut plan.as_bytes()).unwrap().lines(None),
            [
                "provider example.com/x/aws ~> 5.0",
                "module app ./app",
                "module app.db git::https://example.com/db.git?ref=v2"
            ]
        );
    }
}
