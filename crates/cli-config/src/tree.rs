//! The HCL 1 value tree and its serialization.

/// Keys and values in source order. Keys may repeat, and a block's labels are nested objects.
pub(crate) type Object = Vec<(String, Value)>;

#[derive(Clone)]
pub(crate) enum Value {
    String(String),
    /// A number or a boolean, as written.
    Scalar(String),
    List(Vec<Value>),
    Object(Object),
}

impl Value {
    pub(crate) fn string(&self, name: &str) -> Result<&str, String> {
        match self {
            Self::String(text) => Ok(text),
            _ => Err(format!("{name} must be a string")),
        }
    }

    pub(crate) fn strings(&self, name: &str) -> Result<Vec<String>, String> {
        let Self::List(items) = self else { return Err(format!("{name} must be a list of strings")) };
        items.iter().map(|item| item.string(&format!("each element of {name}")).map(str::to_owned)).collect()
    }

    /// The strings at any depth.
    pub(crate) fn texts(&self) -> Vec<&str> {
        match self {
            Self::String(text) => vec![text],
            Self::Scalar(_) => Vec::new(),
            Self::List(items) => items.iter().flat_map(Self::texts).collect(),
            Self::Object(object) => object.iter().flat_map(|(_, value)| value.texts()).collect(),
        }
    }

    pub(crate) fn block(&self, name: &str) -> Result<&Object, String> {
        match self {
            Self::Object(object) => Ok(object),
            _ => Err(format!("{name} must be a block")),
        }
    }

    fn render(&self, indent: &str) -> String {
        match self {
            Self::String(text) => quote(text),
            Self::Scalar(text) => text.clone(),
            Self::List(items) => {
                format!("[{}]", items.iter().map(|item| item.render(indent)).collect::<Vec<_>>().join(", "))
            }
            Self::Object(object) => format!("{{\n{}{indent}}}", render(object, &format!("{indent}  "))),
        }
    }
}

/// The last value for a key. HCL 1 matches setting names in any case.
pub(crate) fn get<'o>(object: &'o Object, name: &str) -> Option<&'o Value> {
    object.iter().rev().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

pub(crate) fn render(object: &Object, indent: &str) -> String {
    let line = |(key, value): &(String, Value)| {
        let bare = !matches!(key.as_str(), "" | "true" | "false")
            && key.chars().all(|character| character.is_ascii_alphabetic() || character == '_');
        let key = if bare { key.clone() } else { quote(key) };
        let separator = if matches!(value, Value::Object(_)) { " " } else { " = " };
        format!("{indent}{key}{separator}{}\n", value.render(indent))
    };
    object.iter().map(line).collect()
}

pub(crate) fn render_labelled(kind: &str, label: &str, body: &Object) -> String {
    format!("{kind} {} {{\n{}}}\n", quote(label), render(body, "  "))
}

/// Quotes a string. HCL 1 accepts JSON's escapes, but suspends them after `${` and has no `$${`.
fn quote(text: &str) -> String {
    serde_json::Value::from(text).to_string().replace("${", "\\u0024{")
}
