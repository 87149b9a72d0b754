//! Standalone comments on runs.

use authz::Principal;
use engine::{Refusal, check_text};
use store::{Comment, Object, Run, Workspace};

use crate::Admin;

impl Admin {
    /// Adds a comment to the run.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if it is empty or too long.
    pub async fn comment(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
        body: String,
    ) -> Result<Object<Comment>, Refusal> {
        const BODY: &str = "/data/attributes/body";
        check_text(BODY, &body)?;
        if body.trim().is_empty() {
            return Err(Refusal::Invalid { pointer: BODY, detail: "a comment must not be empty".to_owned() });
        }
        let comment = Comment { by: caller.name(), body, decision: None };
        self.create_object(Object::new(workspace.organization, run.id, None, comment, self.engine.now()))
            .await
    }
}
