//! Tags of workspaces and projects.

/// The two independent sets of tags.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TagKind {
    /// A plain label of a workspace. Its value is empty.
    Name,
    /// A key with a value. Workspaces inherit those of their project.
    Binding,
}

impl TagKind {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::Binding => "binding",
        }
    }
}
