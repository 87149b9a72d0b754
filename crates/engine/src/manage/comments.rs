//! Standalone comments on runs.

use store::{Comment, Object, Run, Workspace};

use crate::runs::request::check_text;
use crate::{Engine, Refusal};

impl Engine {
    /// Adds a comment to the run.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if it is empty or too long.
    pub async fn comment(
        &self,
        who: &str,
        run: &Run,
        workspace: &Workspace,
        body: String,
    ) -> Result<Object<Comment>, Refusal> {
        const BODY: &str = "/data/attributes/body";
        check_text(BODY, &body)?;
        if body.trim().is_empty() {
            return Err(Refusal::Invalid { pointer: BODY, detail: "a comment must not be empty".to_owned() });
        }
        let comment = Comment { by: who.to_owned(), body, waiver: None };
        self.keep(Object::new(workspace.organization, run.id, None, comment, self.now())).await
    }
}
