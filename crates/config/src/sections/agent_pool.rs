//! `agent_pool` blocks, and a workspace's reference to one.

use hcl_reader::Block;

use super::kubernetes::kubernetes;
use super::labels::single_block;
use super::team::unknown;
use super::tokens::{Holder, Tokens, redact_non_digests};
use crate::context::{Context, Issue};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::identities::AgentPoolConfig;
use crate::schema::AGENT_POOL;
use crate::suggest::quoted;

pub(crate) fn agent_pool(
    name: &str,
    block: &Block<'_>,
    known: &mut Tokens,
    context: &mut Context<'_>,
) -> Option<AgentPoolConfig> {
    redact_non_digests(block, context);
    let subject = format!("the agent pool {}", quoted(name));
    let fields = Fields::read(&block.body, subject, &block.header(), &AGENT_POOL, context);
    if let Some((block, span)) = single_block(&fields, "kubernetes", context) {
        if let Some(node) = fields.node("token_sha256") {
            let message = format!("the agent pool {} has both `kubernetes` and `token_sha256`", quoted(name));
            let help = "remove `token_sha256`; each pod receives its own token";
            context.report(Issue::error(Code::InvalidValue, &node.span, message).help(help));
        }
        let kubernetes = Some(kubernetes(block, &span, context)?);
        return Some(AgentPoolConfig { name: name.to_owned(), tokens: Vec::new(), kubernetes });
    }
    if fields.is_attempted("kubernetes") {
        return None;
    }
    let holder = Holder { kind: "agent pool", name: name.to_owned() };
    let tokens = known.read(&holder, &fields, context)?;
    Some(AgentPoolConfig { name: holder.name, tokens, kubernetes: None })
}

/// The `agent_pool` attribute of a workspace or of the cluster.
pub(super) fn selected_pool(workspace: &Fields<'_>, context: &mut Context<'_>) -> Option<String> {
    let name: String = workspace.optional("agent_pool", context)?;
    if context.names.agent_pools.contains_key(&name) {
        return Some(name);
    }
    let span = &workspace.node("agent_pool")?.span;
    unknown("agent pool", &name, span, |names| &names.agent_pools, context);
    None
}
