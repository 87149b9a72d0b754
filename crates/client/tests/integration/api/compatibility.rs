//! Finds the differences between two listings that break a program.

use std::collections::BTreeSet;

/// Returns each item that was removed or changed, and each addition to a type that programs can construct or match exhaustively.
pub(super) fn breaks(released: &str, current: &str) -> Vec<String> {
    let (released, current) = (BTreeSet::from_iter(released.lines()), BTreeSet::from_iter(current.lines()));
    let exhaustive: BTreeSet<_> = released.iter().filter_map(|line| exhaustive_type(line)).collect();
    let extends = |line: &&&str| parent(line).is_some_and(|parent| exhaustive.contains(parent));
    let removed = released.difference(&current).map(|line| format!("- {line}"));
    removed.chain(current.difference(&released).filter(extends).map(|line| format!("+ {line}"))).collect()
}

/// The path at the start of a declaration.
fn path(declaration: &str) -> &str {
    declaration.split([' ', '<', '(']).next().unwrap_or_default().trim_end_matches(':')
}

/// The path of a struct, enum or variant, unless it is non-exhaustive or has private fields.
fn exhaustive_type(line: &str) -> Option<&str> {
    let declaration =
        ["pub struct ", "pub enum ", "pub "].iter().find_map(|start| line.strip_prefix(start))?;
    (!line.ends_with(super::listing::PRIVATE_FIELDS)).then(|| path(declaration))
}

/// The path of the type that has this field or variant. Other items start with a keyword.
fn parent(line: &str) -> Option<&str> {
    let declaration = line.trim_start_matches("#[non_exhaustive] ").strip_prefix("pub ")?;
    Some(path(declaration).rsplit_once("::")?.0)
}

#[test]
fn only_removals_and_additions_to_exhaustive_types_break() {
    let released = "pub struct a::Open<T>\npub a::Open::x: T\n#[non_exhaustive] pub struct a::Growing\n\
                    pub struct a::Private { .. }\npub enum a::Enum\npub a::Enum::Variant\npub fn a::f(u8)";
    let additions = [
        ("pub a::Open::y: u8", true),
        ("pub a::Enum::Other(u8)", true),
        ("#[non_exhaustive] pub a::Enum::Other", true),
        ("pub a::Enum::Variant::y: u8", true),
        ("pub a::Growing::y: u8", false),
        ("pub a::Private::y: u8", false),
        ("pub fn a::Open::y(&self) -> u8", false),
        ("pub const a::Enum::ALL: u8", false),
        ("pub struct a::New\npub a::New::y: u8", false),
    ];
    for (added, is_breaking) in additions {
        assert_eq!(!breaks(released, &format!("{released}\n{added}")).is_empty(), is_breaking, "{added}");
    }
    assert_eq!(breaks(released, &released.replace("f(u8)", "f(u16)")), ["- pub fn a::f(u8)"]);
    assert_eq!(breaks(released, &released.replace("<T>", "<T> { .. }")), ["- pub struct a::Open<T>"]);
}
