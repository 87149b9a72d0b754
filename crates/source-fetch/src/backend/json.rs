//! Finds backend declarations in `.tf.json` files.

use hcl_reader::json::Node;

use super::{DeclaredBackend, Local, PLAIN_PATH, ParseError, may_declare_backend};

pub(super) fn read(text: &str) -> Result<Vec<DeclaredBackend>, ParseError> {
    let root: Node = match serde_json::from_str(text) {
        Ok(root) => root,
        // A key may be spelled with Unicode escapes.
        Err(error) if may_declare_backend(text) || text.contains("\\u") => {
            return Err(ParseError { line: error.line(), reason: error.to_string() });
        }
        Err(_) => return Ok(Vec::new()),
    };
    let mut found = Vec::new();
    for (_, terraform) in root.properties().filter(|(name, _)| name == "terraform") {
        for (name, value) in terraform.properties() {
            match name.as_str() {
                "cloud" => found.extend(value.bodies().map(|_| DeclaredBackend::Cloud)),
                "backend" => {
                    for (kind, value) in value.properties() {
                        for body in value.bodies() {
                            found.push(backend(kind, body)?);
                        }
                    }
                }
                _ => {}
            }
        }
    }
    Ok(found)
}

pub(super) fn remote_name(text: &str) -> Option<String> {
    fn at<'a>(node: &'a Node, path: &str) -> Option<&'a Node> {
        path.split('.').try_fold(node, |node, key| Some(&node.properties().find(|(name, _)| name == key)?.1))
    }
    let root: Node = serde_json::from_str(text).ok()?;
    let backend = at(&root, "terraform.cloud").or_else(|| at(&root, "terraform.backend.remote"))?;
    match at(backend, "workspaces.name")? {
        Node::String(name) => Some(name.clone()),
        _ => None,
    }
}

fn backend(kind: &str, body: &Node) -> Result<DeclaredBackend, ParseError> {
    if kind == "local" && !is_absolute(body)? {
        let text = |wanted: &str| {
            body.properties().find_map(|(name, value)| match value {
                Node::String(text) if name == wanted => Some(text.clone()),
                _ => None,
            })
        };
        return Ok(DeclaredBackend::LocalInside(Local {
            path: text("path"),
            workspace_dir: text("workspace_dir"),
        }));
    }
    Ok(DeclaredBackend::Backend(kind.to_owned()))
}

fn is_absolute(local: &Node) -> Result<bool, ParseError> {
    let Some((_, path)) = local.properties().find(|(name, _)| name == "path") else { return Ok(false) };
    match path {
        Node::String(path) if path.starts_with("${") || path.starts_with("%{") => {}
        Node::String(path) => return Ok(path.starts_with('/')),
        Node::Null | Node::Scalar(_) => return Ok(false),
        Node::Array(_) | Node::Object(_) => {}
    }
    // The parser provides no location.
    Err(ParseError { line: 1, reason: PLAIN_PATH.to_owned() })
}
