//! Merges a workspace's `vcs` block, and its `pull_requests`, with the inherited ones by attribute.

use hcl_reader::Block;

use super::labels::single_block;
use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::schema::{PULL_REQUESTS, VCS};

/// What starts the runs of pushes. Setting one overrides both.
const TRIGGERS: [&str; 2] = ["push", "tags"];
const REVIEWED: &str = "auto_apply_reviewed";

/// The merged attributes.
pub(super) struct Layers<'a> {
    pub(super) vcs: Fields<'a>,
    pub(super) pull_requests: Option<Fields<'a>>,
}

impl<'a> Layers<'a> {
    /// Merges `own` over the blocks that it extends.
    pub(super) fn of(workspace: &Fields<'a>, own: &'a Block<'a>, context: &mut Context<'_>) -> Self {
        let auto_applies = is_true(workspace, "auto_apply");
        let mut weaker = None;
        for block in &workspace.extended {
            weaker = Some(Self::read(block, context).over(weaker, auto_applies, &block.header(), context));
        }
        Self::read(own, context).over(weaker, auto_applies, &own.header(), context)
    }

    fn read(block: &'a Block<'a>, context: &mut Context<'_>) -> Self {
        let vcs = Fields::read(&block.body, "`vcs`".into(), &block.header(), &VCS, context);
        let header = single_block(&vcs, "pull_requests", context).map(|(_, span)| span);
        let inner = vcs.blocks("pull_requests").next().zip(header);
        let pull_requests = inner.map(|(block, span)| {
            Fields::read(&block.body, "`pull_requests`".into(), &span, &PULL_REQUESTS, context)
        });
        Self { vcs, pull_requests }
    }

    fn over(
        mut self,
        weaker: Option<Self>,
        auto_applies: bool,
        span: &Span,
        context: &mut Context<'_>,
    ) -> Self {
        let Some(Self { vcs: mut inherited, pull_requests }) = weaker else { return self };
        let has_trigger = TRIGGERS.iter().any(|name| self.vcs.node(name).is_some());
        // A block that starts runs by itself has chosen what may be applied unattended.
        if has_trigger || self.pull_requests.is_some() {
            let is_open = |name| self.vcs.node(name).is_none() && is_true(&inherited, name);
            let would_push =
                !has_trigger && (is_true(&inherited, "push") || inherited.node("tags").is_some());
            let withheld = match auto_applies {
                true => would_push.then_some("push"),
                false => is_open(REVIEWED).then_some(REVIEWED),
            };
            if let Some(name) = withheld {
                let message = format!(
                    "this `vcs` block does not inherit `{name}`, because that would apply plans unattended"
                );
                context.report(
                    Issue::warning(Code::Suspicious, span, message)
                        .help(format!("set `{name}` to true or false here")),
                );
                inherited
                    .attributes
                    .retain(|(other, _)| *other != REVIEWED && !(auto_applies && TRIGGERS.contains(other)));
            }
        }
        inherited.attributes.retain(|(name, _)| !(has_trigger && TRIGGERS.contains(name)));
        // Without runs on push, it has nothing to decide.
        if self.vcs.node("push").is_some() && !is_true(&self.vcs, "push") {
            inherited.attributes.retain(|(name, _)| ![REVIEWED, "supersede"].contains(name));
        }
        add_unset(&mut self.vcs, inherited);
        match (&mut self.pull_requests, pull_requests) {
            (Some(own), Some(mut inherited)) => {
                // A block of one's own asks for plans.
                inherited.attributes.retain(|(name, _)| *name != "plan");
                add_unset(own, inherited);
            }
            (None, inherited) if !self.vcs.removed.contains(&"pull_requests") => {
                self.pull_requests = inherited
            }
            _ => {}
        }
        self
    }
}

fn is_true(fields: &Fields<'_>, name: &str) -> bool {
    fields.node(name).is_some_and(|node| node.to_json().is_some_and(|value| value == true || value == "true"))
}

/// An attribute that is `null` inherits nothing.
fn add_unset<'a>(own: &mut Fields<'a>, inherited: Fields<'a>) {
    for (name, node) in inherited.attributes {
        if own.attributes.iter().all(|(set, _)| *set != name) {
            own.attributes.push((name, node));
        }
    }
    own.attempted.extend(inherited.attempted);
}
