use lifecycle::{Contradiction, Illegal, WorkspaceRights};

/// Why something that a person asked for was not done. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    /// There is no such thing, or they may not see it: which of these is not told.
    #[error("{what} not found, or you are not authorized to see it")]
    NotFound {
        /// "run run-…", "workspace network-prod".
        what: String,
    },
    /// They may see it, and may not do this.
    #[error("you are not authorized to do this in workspace {workspace}: it requires {}", needs.words())]
    NotAuthorized {
        /// Its name.
        workspace: String,
        /// The least access that is enough.
        needs: WorkspaceRights,
    },
    /// They may see it, and may not do this: not in a workspace, but in an organization or a project.
    #[error("you are not authorized to do this in {place}: it requires {takes}")]
    Forbidden {
        /// "organization acme".
        place: String,
        /// Who may, in words.
        takes: String,
    },
    /// It is not legal in the state that the run is in.
    #[error(transparent)]
    Illegal(#[from] Illegal),
    /// It is not possible now for another reason, in words.
    #[error("{0}")]
    Conflict(String),
    /// Another system that the request names does not do its part, in words.
    #[error("{0}")]
    Undeliverable(String),
    /// The request itself is not right.
    #[error("{detail}")]
    Invalid {
        /// What is wrong, as a JSON pointer into the API's document: `/data/attributes/target-addrs`.
        pointer: &'static str,
        /// Why, and what would be right.
        detail: String,
    },
    /// The daemon could not do it. It may work later.
    #[error("the request could not be recorded: {0}")]
    Failed(#[from] store::Error),
}

impl From<Contradiction> for Refusal {
    fn from(Contradiction { pointer, why }: Contradiction) -> Self {
        Self::Invalid { pointer, detail: why.to_owned() }
    }
}

impl From<Refusal> for lifecycle::StageError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Failed(error) => error.into(),
            other => Self::Impossible(other.to_string()),
        }
    }
}

impl Refusal {
    /// `what`: as it was asked for.
    pub fn not_found(what: impl std::fmt::Display) -> Self {
        Self::NotFound { what: what.to_string() }
    }
}
