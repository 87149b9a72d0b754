//! Which files of a directory an engine reads.

use versions::Engine;

/// The files that the engine loads from a sorted directory listing, with override files last.
pub fn configuration_files(names: &[String], engine: Engine) -> Vec<&str> {
    let mut files = Vec::new();
    for name in names.iter().filter(|name| !name.starts_with('.')) {
        let (base, json) = name.strip_suffix(".json").map_or((name.as_str(), ""), |base| (base, ".json"));
        let stem = match (base.rsplit_once('.'), engine) {
            (Some((stem, "tf")), Engine::Tofu)
                if names.binary_search(&format!("{stem}.tofu{json}")).is_ok() =>
            {
                continue;
            }
            (Some((stem, "tf")), _) | (Some((stem, "tofu")), Engine::Tofu) => stem,
            _ => continue,
        };
        files.push((stem == "override" || stem.ends_with("_override"), name.as_str()));
    }
    files.sort_unstable();
    files.into_iter().map(|(_, name)| name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tofu_files_shadow_tf_only_for_opentofu() {
        let names = [".x.tf", "a_override.tf", "b.tf", "b.tf.json", "b.tfvars", "b.tofu"].map(str::to_owned);
        assert_eq!(configuration_files(&names, Engine::Terraform), ["b.tf", "b.tf.json", "a_override.tf"]);
        assert_eq!(configuration_files(&names, Engine::Tofu), ["b.tf.json", "b.tofu", "a_override.tf"]);
    }
}
