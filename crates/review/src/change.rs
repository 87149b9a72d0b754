//! Planned changes to resources and outputs.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The planned action for a resource, ordered from most to least destructive.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Action {
    /// Destroy the resource.
    Destroy,
    /// Destroy the resource, and then create its replacement.
    Replace,
    /// Create a replacement, and then destroy the original.
    CreateThenDestroy,
    /// Create a replacement, and remove the original from the state without destroying it.
    CreateThenForget,
    /// An action unknown to this release.
    Other(String),
    /// Remove the resource from the state without destroying it.
    Forget,
    /// Update the resource in place.
    Update,
    /// Create the resource.
    Create,
    /// Import an existing resource without changes.
    Import,
    /// Move the resource to a new address without changes.
    Move,
    /// Read a data source during the apply.
    Read,
}

impl Action {
    const KNOWN: [(Self, &'static str); 10] = [
        (Self::Destroy, "destroy"),
        (Self::Replace, "replace"),
        (Self::CreateThenDestroy, "create-then-destroy"),
        (Self::CreateThenForget, "create-then-forget"),
        (Self::Forget, "forget"),
        (Self::Update, "update"),
        (Self::Create, "create"),
        (Self::Import, "import"),
        (Self::Move, "move"),
        (Self::Read, "read"),
    ];

    /// The name used in the API.
    #[must_use]
    pub fn as_str(&self) -> &str {
        match self {
            Self::Other(name) => name,
            known => Self::KNOWN.iter().find(|(action, _)| action == known).map_or("", |(_, name)| name),
        }
    }

    /// Describes the action, phrased to follow "will be".
    #[must_use]
    pub fn words(&self) -> Cow<'_, str> {
        Cow::Borrowed(match self {
            Self::Destroy => "destroyed",
            Self::Replace => "destroyed and created again",
            Self::CreateThenDestroy => "created again, the old one destroyed after",
            Self::CreateThenForget => "created again, the old one forgotten and not destroyed",
            Self::Forget => "forgotten, and not destroyed",
            Self::Update => "changed",
            Self::Create => "created",
            Self::Import => "imported",
            Self::Move => "moved",
            Self::Read => "read",
            Self::Other(name) => return Cow::Owned(format!("subject to {name:?}")),
        })
    }

    /// The symbol that Terraform prints for this action.
    #[must_use]
    pub const fn mark(&self) -> &'static str {
        match self {
            Self::Destroy => "-",
            Self::Replace => "-/+",
            Self::CreateThenDestroy => "+/-",
            Self::CreateThenForget => "+/.",
            Self::Forget => ".",
            Self::Update => "~",
            Self::Create => "+",
            Self::Import | Self::Move => ">",
            Self::Read => "<=",
            Self::Other(_) => "?",
        }
    }

    /// Whether the action destroys an existing resource.
    #[must_use]
    pub const fn destroys(&self) -> bool {
        matches!(self, Self::Destroy | Self::Replace | Self::CreateThenDestroy)
    }

    /// Whether the action removes a resource from the state without destroying it.
    #[must_use]
    pub const fn forgets(&self) -> bool {
        matches!(self, Self::Forget | Self::CreateThenForget)
    }

    /// Whether the action destroys or forgets a resource, or is unknown and may do so.
    #[must_use]
    pub const fn is_destructive(&self) -> bool {
        self.destroys() || self.forgets() || matches!(self, Self::Other(_))
    }

    /// Whether the change has both before and after values to compare.
    #[must_use]
    pub const fn has_both_sides(&self) -> bool {
        matches!(self, Self::Update | Self::Replace | Self::CreateThenDestroy | Self::CreateThenForget)
    }

    /// Classifies a `resource_changes` entry. Returns `None` for a no-op.
    pub(crate) fn of(actions: &[String], moved: bool, imported: bool) -> Option<Self> {
        let actions: Vec<&str> = actions.iter().map(String::as_str).collect();
        Some(match *actions.as_slice() {
            ["no-op"] | [] if imported => Self::Import,
            ["no-op"] | [] if moved => Self::Move,
            ["no-op"] | [] => return None,
            ["delete"] => Self::Destroy,
            ["delete", "create"] => Self::Replace,
            ["create", "delete"] => Self::CreateThenDestroy,
            // The second order is OpenTofu's.
            ["create", "forget"] | ["forget", "create"] => Self::CreateThenForget,
            ["forget"] => Self::Forget,
            // A repair of the state has these two actions of its own.
            ["update" | "untaint"] => Self::Update,
            ["move"] => Self::Move,
            ["create"] => Self::Create,
            ["read"] => Self::Read,
            _ => Self::Other(actions.join(", ")),
        })
    }
}

impl Serialize for Action {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for Action {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        let known = Self::KNOWN.into_iter().find(|(_, known)| *known == name);
        Ok(known.map_or(Self::Other(name), |(action, _)| action))
    }
}

impl JsonSchema for Action {
    fn schema_name() -> Cow<'static, str> {
        "ChangeAction".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let known: Vec<_> = Self::KNOWN.iter().map(|(_, name)| *name).collect();
        let description =
            format!("The planned action: {}, or an action of a newer terraform.", known.join(", "));
        json_schema!({ "type": "string", "description": description })
    }
}

/// The planned change to one resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Change {
    /// The resource address, such as `module.net.aws_subnet.private["a"]`.
    pub address: String,
    /// The planned action.
    pub action: Action,
    /// The previous address, if the resource moved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previous_address: Option<String>,
    /// The key of the deposed object, if a failed replacement left one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deposed: Option<String>,
    /// The import ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub import_id: Option<String>,
    /// The reason for the action, if it is not evident from the configuration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The attributes that force replacement, such as `network[0].id`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced_by: Vec<String>,
    /// The attributes that change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attributes: Vec<String>,
    /// For a replacement, the attributes that change to a known value without forcing it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also_changed: Vec<String>,
    /// For drift that may have affected the plan, the attributes that the plan depends on; empty for all. Terraform
    /// prints only this drift.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub relevant_attributes: Option<Vec<String>>,
}

impl Change {
    /// Whether this drift only replaces `null` with empty values, as providers do on the first refresh.
    pub(crate) fn is_only_normalized(&self) -> bool {
        self.action == Action::Update && self.attributes.is_empty()
    }

    /// Summarizes the change's details in one line, without the address.
    #[must_use]
    pub fn note(&self) -> String {
        let mut parts = Vec::new();
        if let Some(previous) = &self.previous_address {
            parts.push(format!("moved from {previous}"));
        }
        if let Some(id) = &self.import_id {
            parts.push(format!("imported with id {id}"));
        }
        if let Some(deposed) = &self.deposed {
            parts.push(format!("left by a failed replacement, {deposed}"));
        }
        let forcing = self.replaced_by.join(", ");
        let attributes = self.relevant_attributes.as_ref().filter(|_| self.action == Action::Update);
        let attributes = attributes.unwrap_or(&self.attributes);
        match &self.reason {
            Some(reason) if forcing.is_empty() => parts.push(reason.clone()),
            Some(reason) => parts.push(format!("{reason}: {forcing}")),
            None if forcing.is_empty() && attributes.is_empty() => {}
            None if forcing.is_empty() => parts.push(attributes.join(", ")),
            None => parts.push(format!("replaced for {forcing}")),
        }
        if !self.also_changed.is_empty() {
            parts.push(format!("also changes {}", self.also_changed.join(", ")));
        }
        parts.join("; ")
    }
}

/// The planned action for an output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OutputAction {
    /// The output is added.
    Create,
    /// The output's value changes.
    Update,
    /// The output is removed.
    Destroy,
}

impl OutputAction {
    pub(crate) const fn action(self) -> Action {
        match self {
            Self::Create => Action::Create,
            Self::Update => Action::Update,
            Self::Destroy => Action::Destroy,
        }
    }

    /// The symbol that Terraform prints for this action.
    #[must_use]
    pub const fn mark(self) -> &'static str {
        match self {
            Self::Create => "+",
            Self::Update => "~",
            Self::Destroy => "-",
        }
    }
}

/// An output that would change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct OutputChange {
    /// The name.
    pub name: String,
    /// The planned action.
    pub action: OutputAction,
}
