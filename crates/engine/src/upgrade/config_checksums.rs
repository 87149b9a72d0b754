//! Step 13. Up to format 7, the checksums of the configuration had no header, and left out some settings. The audit log would
//! report those as changes.

use std::collections::BTreeMap;

use config::Config;
use config::diff::Checksums;
use store::{Digest, Store};

/// Each block's checksums, by setting.
type Blocks = BTreeMap<String, BTreeMap<String, String>>;

const HEADER: &str = "";

/// Damaged checksums are left for the audit log to report.
pub(super) async fn complete(store: &Store, config: &Config) -> Result<(), store::Error> {
    let Some(stored) = store.config_audit_baseline().await? else { return Ok(()) };
    match completed(&stored, &Checksums::of(config, None).0) {
        Some(checksums) => store.record_config_audit(Vec::new(), checksums).await,
        None => Ok(()),
    }
}

/// Takes from the current checksums what the stored ones lack: discovered workspaces, members, and some flags that are off.
fn completed(stored: &str, current: &str) -> Option<String> {
    let mut stored: Blocks = serde_json::from_str(stored).ok()?;
    if stored.contains_key(HEADER) {
        return None;
    }
    let off = checksum("false");
    for (address, settings) in serde_json::from_str::<Blocks>(current).ok()? {
        if settings.contains_key("discovered_by") {
            stored.entry(address.clone()).or_insert_with(|| settings.clone());
        }
        let Some(block) = stored.get_mut(&address) else { continue };
        for (name, value) in settings {
            let is_same = match block.get(&name) {
                Some(earlier) => name == "members" && *earlier == checksum(&value),
                None => value == off && ["confirm_first_plan", "forge_reviews"].contains(&name.as_str()),
            };
            if is_same {
                block.insert(name, value);
            }
        }
    }
    // No key has this checksum, so hidden values are not compared.
    stored.insert(HEADER.to_owned(), [("key".to_owned(), "unknown".to_owned())].into());
    serde_json::to_string(&stored).ok()
}

fn checksum(text: &str) -> String {
    format!("{:.16}", Digest::of(text.as_bytes()).to_string())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_what_was_not_recorded_is_taken_over_and_only_once() {
        let off = checksum("false");
        let stored = json!({
            "team.same": { "members": checksum("[\"ann\"]") },
            "team.other": { "members": checksum("[\"ann\"]") },
            "workspace.own": { "auto_apply": "a" },
        });
        let current = json!({
            "": { "key": "" },
            "team.same": { "members": "[\"ann\"]" },
            "team.other": { "members": "[\"bob\"]" },
            "workspace.own": { "auto_apply": "b", "confirm_first_plan": off, "allow_destroy_plan": off },
            "workspace.found": { "discovered_by": "c" },
            "workspace.new": { "auto_apply": "b" },
        });
        let converted = completed(&stored.to_string(), &current.to_string()).unwrap();
        let expected = json!({
            "": { "key": "unknown" },
            "team.same": current["team.same"],
            "team.other": stored["team.other"],
            "workspace.own": { "auto_apply": "a", "confirm_first_plan": off },
            "workspace.found": current["workspace.found"],
        });
        assert_eq!(serde_json::from_str::<Value>(&converted).unwrap(), expected);
        assert_eq!(completed(&converted, &current.to_string()), None);
        assert_eq!(completed("{", &current.to_string()), None);
    }
}
