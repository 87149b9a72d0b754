//! Step 12. Up to format 8, a backend location had a description instead of its parts.

use serde_json::{Value, json};

use crate::Error;
use crate::db::{Db, query};

/// The names that a description has for arguments and namespaces.
const NAMES: &str = "$PGDATABASE $PGHOST $PGPORT address bucket cluster conn_str container container_name datacenter \
    endpoints/s3 environment host key namespace partition path prefix region repo schema_name secret_suffix state_name \
    storage_account_name subpath table_name universe_domain workspace_dir workspace_key_prefix";

pub(super) async fn split_all(db: &mut Db) -> Result<(), Error> {
    let select = "SELECT id, backend_parts FROM workspaces WHERE backend_parts IS NOT NULL OR backend_fingerprint IS NOT NULL";
    let rows: Vec<(String, String)> = query(select).all(db).await?;
    for (id, description) in rows {
        let update = query("UPDATE workspaces SET backend_parts = $2 WHERE id = $1");
        update.bind(id).bind(split(&description).to_string()).execute(db).await?;
    }
    Ok(())
}

/// Reads `TYPE: NAME VALUE, …, Terraform workspace NAME, NAME VALUE, …`.
fn split(description: &str) -> Value {
    let (backend, rest) = description.split_once(": ").unwrap_or((description, ""));
    let (arguments, rest) = rest.rsplit_once("Terraform workspace ").unwrap_or((rest, ""));
    let (workspace, namespaces) = rest.split_once(", ").unwrap_or((rest, ""));
    json!({
        "backend": backend,
        "arguments": parts(arguments.strip_suffix(", ").unwrap_or(arguments)),
        "terraform-workspace": workspace,
        "namespaces": parts(namespaces),
    })
}

fn parts(list: &str) -> Value {
    if list.is_empty() {
        return json!([]);
    }
    let mut parts: Vec<(&str, String)> = Vec::new();
    for piece in list.split(", ") {
        let (name, value) = piece.split_once(' ').unwrap_or((piece, ""));
        let is_name = NAMES.split(' ').any(|known| known == name) && piece.contains(' ');
        match parts.last_mut() {
            // A value can contain the separator.
            Some((_, earlier)) if !is_name => earlier.extend([", ", piece]),
            _ => parts.push((name, value.to_owned())),
        }
    }
    let mut all = Vec::new();
    for (name, value) in parts {
        all.push(json!({ "name": name, "value": (value != "(sensitive)").then_some(value) }));
    }
    Value::Array(all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::LocationParts;

    #[test]
    fn parts_keep_all_that_a_description_says() {
        for (description, arguments, namespaces) in [
            ("s3: bucket b, key a, b: c, Terraform workspace default", 2, &[][..]),
            ("s3: bucket b, key a, partition x, Terraform workspace default", 3, &[]),
            (
                "s3: bucket b, key Terraform workspace a, Terraform workspace prod, partition aws",
                2,
                &["partition"],
            ),
            ("pg: conn_str (sensitive), schema_name s, Terraform workspace default", 2, &[]),
            (
                "pg: $PGHOST db, schema_name s, Terraform workspace default, table_name (sensitive)",
                2,
                &["table_name"],
            ),
            (
                "consul: path a, Terraform workspace b, partition default, namespace c",
                1,
                &["partition", "namespace"],
            ),
            (
                "oci: namespace a, key b, Terraform workspace c, region d, workspace_key_prefix e",
                2,
                &["region", "workspace_key_prefix"],
            ),
            ("inmem: Terraform workspace default", 0, &[]),
        ] {
            let stored = split(description);
            assert!(!stored.to_string().contains("sensitive"), "{stored}");
            let parts: LocationParts = serde_json::from_value(stored).unwrap();
            assert_eq!(parts.to_string(), description);
            assert_eq!(parts.arguments.len(), arguments, "{description}");
            assert_eq!(
                Vec::from_iter(parts.namespaces.iter().map(|part| &part.name)),
                namespaces,
                "{description}"
            );
        }
    }

    #[test]
    fn damaged_description_still_yields_parts() {
        for description in ["", "s3", "s3: , ,"] {
            assert_eq!(serde_json::from_value::<LocationParts>(split(description)).unwrap().namespaces, []);
        }
    }
}
