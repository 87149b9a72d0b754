//! `signalbox audit`: exports the audit log.

use super::args::audit::AuditArgs;
use super::context::Context;
use super::failure::Failure;

pub(super) async fn run(
    AuditArgs { since, mut after, workspace }: AuditArgs,
    context: &Context,
) -> Result<(), Failure> {
    loop {
        let mut entries = context.client.audit_lines(after.as_deref(), since, &workspace).await?;
        entries.iter().try_for_each(|entry| context.output.document(entry, true))?;
        let Some(last) = entries.pop() else { return Ok(()) };
        after = Some(last.entry.cursor);
    }
}
