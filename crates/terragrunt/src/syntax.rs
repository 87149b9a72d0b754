//! The blocks of Terragrunt's JSON syntax.

use hcl_reader::json::Node;
use hcl_reader::native::Member;

pub(crate) fn member(block: &str, name: &str, value: &Node) -> Member {
    let has_path =
        || value.properties().any(|(name, value)| name == "path" && matches!(value, Node::String(_)));
    match (block, name) {
        ("", "include") => Member::Block(usize::from(!has_path())),
        ("", "dependency" | "generate" | "feature")
        | ("terraform", "extra_arguments" | "before_hook" | "after_hook" | "error_hook")
        | ("errors", "ignore" | "retry") => Member::Block(1),
        ("", "locals" | "terraform" | "remote_state" | "dependencies" | "errors") => Member::Block(0),
        _ => Member::Expression,
    }
}
