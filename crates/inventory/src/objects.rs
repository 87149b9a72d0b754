//! Gives each real object keys, of which any two states or plans that have the object share at least one.

use std::collections::{BTreeMap, BTreeSet};

use review::Transfer;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;
use sha2::{Digest as _, Sha256};

/// The resources of these providers exist only in a state, or on the machine of a run.
const WITHOUT_OBJECTS: [&str; 7] = ["terraform", "null", "random", "time", "tls", "local", "archive"];
/// An ID that starts with one of these names its account or server.
const QUALIFIED: [&str; 4] = ["arn:", "/subscriptions/", "projects/", "https://"];
/// An ID with this many hexadecimal digits in a row, as in a UUID, was generated.
const GENERATED_DIGITS: usize = 16;
/// The attributes that tell objects with equal IDs apart. So does a generated `uid`, which Kubernetes has in `metadata`.
const GLOBAL: [&str; 3] = ["arn", "self_link", "node_id"];
/// Further attributes in which a resource may have its own ID.
const OWN: [&str; 3] = ["id", "name", "url"];
const UNIQUE: char = 'u';

type Attributes = BTreeMap<String, Box<RawValue>>;

/// What identifies an object. It is deserialized from a resource's attributes.
#[derive(Debug, Deserialize)]
#[serde(from = "Attributes")]
pub struct Identity {
    /// Empty if it has none.
    id: String,
    /// Empty if it has none, or the ID says as much.
    global: String,
    /// Whether the ID may be that of another object, as in the association of a subnet, whose `subnet_id` is its `id` too.
    may_refer: bool,
}

fn text(value: &RawValue) -> Option<String> {
    serde_json::from_str::<String>(value.get()).ok().filter(|text| !text.is_empty())
}

fn is_generated(id: &str) -> bool {
    let mut numbers = id.split(|char: char| !char.is_ascii_hexdigit() && char != '-');
    numbers.any(|number| number.replace('-', "").len() >= GENERATED_DIGITS)
}

fn is_qualified(id: &str) -> bool {
    QUALIFIED.iter().any(|start| id.starts_with(start))
}

/// Azure's IDs ignore case.
fn canonical(id: &str) -> String {
    if id.starts_with("/subscriptions/") { id.to_lowercase() } else { id.to_owned() }
}

/// One name for a resource type and its aliases: `kubernetes_namespace` for `kubernetes_namespace_v1`.
fn family(kind: &str) -> String {
    let is_version = |end: &str| end.starts_with(|char: char| char.is_ascii_digit()) && !end.contains('_');
    let stem = kind.rsplit_once("_v").filter(|(_, end)| is_version(end)).map_or(kind, |(stem, _)| stem);
    stem.replacen("aws_alb", "aws_lb", 1)
}

impl From<Attributes> for Identity {
    fn from(attributes: Attributes) -> Self {
        let of_metadata = || {
            let metadata: Value = serde_json::from_str(attributes.get("metadata")?.get()).ok()?;
            metadata[0]["uid"].as_str().map(str::to_owned)
        };
        // Users choose the `uid` of a Grafana dashboard, and reuse it on each server.
        let uid = || {
            attributes
                .get("uid")
                .and_then(|uid| text(uid))
                .or_else(of_metadata)
                .filter(|uid| is_generated(uid))
        };
        let global = GLOBAL.iter().find_map(|name| text(attributes.get(*name)?)).or_else(uid);
        let own = attributes.get("id");
        let mut others = attributes.iter().filter(|(name, _)| !OWN.contains(&name.as_str()));
        let may_refer =
            global.is_none() && own.is_some_and(|id| others.any(|(_, value)| id.get() == value.get()));
        let id = own.and_then(|id| text(id)).or_else(|| global.clone()).unwrap_or_default();
        Self {
            global: global.filter(|_| !is_qualified(&id)).unwrap_or_default(),
            id: canonical(&id),
            may_refer,
        }
    }
}

impl Identity {
    /// That of an object of which only the ID is known.
    pub(crate) fn of_id(id: &str) -> Self {
        Self { id: canonical(id), global: String::new(), may_refer: true }
    }

    fn is_unique(&self) -> bool {
        !self.global.is_empty() || is_qualified(&self.id) || is_generated(&self.id)
    }

    /// Whether it identifies the object whatever its type. That of a part may be its parent's, and a policy can even have its ARN.
    fn needs_no_type(&self, kind: &str) -> bool {
        self.is_unique() && !self.may_refer && !kind.ends_with("_policy")
    }

    /// None unless the resource stands for a real object. Keys of different `scope`s never match.
    pub fn keys(&self, scope: &str, mode: &str, kind: &str) -> Vec<String> {
        let provider = kind.split('_').next().unwrap_or(kind);
        if mode != "managed" || self.id.is_empty() || WITHOUT_OBJECTS.contains(&provider) {
            return Vec::new();
        }
        let key = |kind: &str| {
            let digest = Sha256::digest([scope, kind, &self.id, &self.global].join("\0"));
            let digest = u64::from_be_bytes(std::array::from_fn(|index| digest[index]));
            format!("{}{digest:016x}", if self.is_unique() { UNIQUE } else { 'n' })
        };
        let kind = family(kind);
        std::iter::once(key(&kind)).chain(self.needs_no_type(&kind).then(|| key(""))).collect()
    }
}

/// Whether no other object has this key. Otherwise it stands for a name, which another account may have too.
pub fn is_unique(key: &str) -> bool {
    key.starts_with(UNIQUE)
}

/// A real object that a plan destroys or replaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destroyed {
    /// Its keys, with the one that it has where only its ID is known.
    pub keys: Vec<String>,
    /// Its address, which may contain a secret.
    pub address: String,
}

/// The real objects that enter or leave with a plan.
#[derive(Debug, Default)]
pub struct PlannedObjects {
    /// Those that it destroys or replaces.
    pub destroyed: Vec<Destroyed>,
    /// The keys of those that it imports.
    pub imported: BTreeSet<String>,
}

impl PlannedObjects {
    /// Leaves out the resources that stand for no real object.
    pub fn of(transfers: Vec<Transfer>, scope: &str) -> Self {
        let mut found = Self::default();
        for Transfer { address, kind, actions, is_imported, before } in transfers {
            let attributes: Attributes = serde_json::from_str(&before).unwrap_or_default();
            let identity = Identity::from(attributes);
            let mut keys = identity.keys(scope, "managed", &kind);
            if is_imported {
                found.imported.extend(keys.clone());
            }
            if keys.is_empty() || !actions.iter().any(|action| action == "delete") {
                continue;
            }
            keys.extend(Identity::of_id(&identity.id).keys(scope, "managed", &kind));
            found.destroyed.push(Destroyed { keys, address });
        }
        found
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::json;

    use super::*;

    const UUID: &str = "3fa85f64-5717-4562-b3fc-2c963f66afa6";

    fn keys(kind: &str, attributes: &Value) -> Vec<String> {
        serde_json::from_str::<Identity>(&attributes.to_string()).unwrap().keys("acme", "managed", kind)
    }

    fn planned(changes: &[Value], scope: &str) -> PlannedObjects {
        let plan = json!({ "terraform_version": "1.11.4", "resource_changes": changes });
        PlannedObjects::of(review::Summary::of(plan.to_string().as_bytes()).unwrap().transfers, scope)
    }

    pub(crate) fn destroyed(address: &str, before: &Value) -> Destroyed {
        let change = json!({ "actions": ["delete"], "before": before });
        let kind = address.rsplit('.').nth(1);
        planned(&[json!({ "address": address, "mode": "managed", "type": kind, "change": change })], "")
            .destroyed
            .remove(0)
    }

    #[test]
    fn equal_names_in_two_accounts_differ_or_are_not_unique() {
        for (attributes, expected) in [
            (json!({ "id": "app" }), false),
            (json!({ "id": "app/arn:aws:iam::aws:policy/ReadOnly", "arn": "", "metadata": {} }), false),
            (json!({ "id": "app", "metadata": [{ "uid": UUID }] }), true),
            (json!({ "id": "1:overview", "uid": "overview" }), false),
            (json!({ "id": "rtbassoc-0123456789abcdef0" }), true),
            (json!({ "id": UUID }), true),
            (json!({ "id": "projects/prod/topics/app" }), true),
            (json!({ "arn": "arn:aws:x" }), true),
        ] {
            assert_eq!(is_unique(&keys("cloud_thing", &attributes)[0]), expected, "{attributes}");
        }
    }

    #[test]
    fn object_is_the_same_under_another_type_but_its_parts_are_not() {
        let role = |account| json!({ "id": "app", "arn": format!("arn:aws:iam::{account}:role/app") });
        let topic = || json!({ "id": "arn:aws:sns:x", "arn": "arn:aws:sns:x" });
        let bucket = || json!({ "id": "logs", "bucket": "logs", "arn": "arn:aws:s3:::logs" });
        let name = || json!({ "id": "logs", "bucket": "logs" });
        let azure = |id: &str| json!({ "id": format!("/subscriptions/1/{id}") });
        let part = || json!({ "id": "/subscriptions/1/a", "subnet_id": "/subscriptions/1/a" });
        let gke = |api| json!({ "id": "projects/p/clusters/a", "self_link": format!("https://gke/{api}/a") });
        for (one, its, other, theirs, is_same) in [
            ("aws_iam_role", role(1), "aws_iam_role", role(2), false),
            ("aws_s3_bucket", bucket(), "awscc_s3_bucket", bucket(), true),
            ("aws_s3_bucket", bucket(), "aws_s3_bucket_policy", name(), false),
            ("aws_sns_topic", topic(), "aws_sns_topic_policy", topic(), false),
            ("aws_sns_topic_policy", topic(), "aws_sns_topic_policy", topic(), true),
            ("azurerm_app_service", azure("Site"), "azurerm_linux_web_app", azure("site"), true),
            ("azurerm_subnet", azure("a"), "azurerm_subnet_nat_gateway_association", part(), false),
            ("azurerm_subnet", azure("a"), "azurerm_subnet", part(), true),
            ("google_container_cluster", gke("v1"), "google_container_cluster", gke("v1beta1"), true),
            ("kubernetes_namespace", name(), "kubernetes_namespace_v1", name(), true),
            ("aws_alb_listener_certificate", name(), "aws_lb_listener_certificate", name(), true),
            ("aws_iam_user", name(), "aws_iam_group", name(), false),
        ] {
            let theirs = keys(other, &theirs);
            assert_eq!(keys(one, &its).iter().any(|key| theirs.contains(key)), is_same, "{one} {other}");
        }
    }

    #[test]
    fn resources_that_exist_only_in_a_state_have_no_key() {
        for kind in ["terraform_data", "null_resource", "random_pet"] {
            assert!(keys(kind, &json!({ "id": UUID })).is_empty());
        }
    }

    #[test]
    fn plans_and_states_of_one_scope_agree() {
        let change = |id: &str, actions: &[&str], importing: Value| {
            let change = json!({ "actions": actions, "importing": importing, "before": { "id": id } });
            json!({ "address": id, "mode": "managed", "type": "bucket", "change": change })
        };
        let changes = [
            change("gone", &["delete"], Value::Null),
            change("replaced", &["create", "delete"], Value::Null),
            change("forgotten", &["forget"], Value::Null),
            change("imported", &["update"], json!({ "id": "another spelling" })),
        ];
        let PlannedObjects { destroyed, imported } = planned(&changes, "acme");
        assert_eq!(Vec::from_iter(destroyed.iter().map(|one| one.address.as_str())), ["gone", "replaced"]);
        assert_eq!(BTreeSet::from_iter(keys("bucket", &json!({ "id": "imported" }))), imported);
        assert!(planned(&changes, "other").imported.is_disjoint(&imported));
    }
}
