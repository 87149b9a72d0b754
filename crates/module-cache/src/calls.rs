//! The module calls of one module.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use cli_config::ReadScope;
use module_reader::{ModuleCall, ModuleSource, Source};
use versions::Engine;

use crate::address::Address;
use crate::listing::configuration_files;

const MAX_FILE_MIB: u64 = 16;

/// The address of each call by name, in the order of installation. `None` if only the engine can install it.
pub(crate) type Calls = BTreeMap<String, Option<Address>>;

pub(crate) fn read(scope: &ReadScope, directory: &Path, engine: Engine) -> io::Result<Calls> {
    let mut calls = Calls::new();
    for name in configuration_files(&scope.list(directory)?, engine) {
        let text = scope.read(&directory.join(name), MAX_FILE_MIB)?;
        if text.contains("module") {
            merge(&mut calls, name, &text).map_err(io::Error::other)?;
        }
    }
    Ok(calls)
}

/// A later file overrides the sources of an earlier one.
fn merge(calls: &mut Calls, file: &str, text: &str) -> Result<(), String> {
    for ModuleCall { name, source, has_version } in module_reader::calls(&Source::new(file, text)?.body()?) {
        // The engine refuses a version for any module that is not from a registry.
        let is_valid = hcl_reader::is_identifier(&name) && !has_version;
        let address = calls.entry(name).or_default();
        match source {
            Some(ModuleSource::Local(text) | ModuleSource::Remote(text)) if is_valid => {
                *address = Address::parse(&text)
            }
            None if is_valid => {}
            _ => *address = None,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_valid_calls_with_literal_sources_have_an_address() {
        let mut calls = Calls::new();
        let main = r#"
            module "computed" { source = "./${var.name}" }
            module "overridden" { source = "./a" }
            module "plain" { source = "./a" }
            module "versioned" { source = "./a" }
            module "../name" { source = "./a" }
        "#;
        let json =
            r#"{"module": {"overridden": {"source": "./b"}, "plain": {}, "versioned": {"version": "1"}}}"#;
        merge(&mut calls, "main.tf", main).unwrap();
        merge(&mut calls, "override.tf.json", json).unwrap();
        calls.retain(|_, address| address.is_some());
        let expected = [("overridden", "./b"), ("plain", "./a")];
        assert_eq!(calls, expected.map(|(name, source)| (name.to_owned(), Address::parse(source))).into());
    }
}
