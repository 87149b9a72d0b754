//! `locals` blocks. As in a Terraform module, all files share one namespace, and the order does not matter.

use std::rc::Rc;

use hcl_functions::{Node, Value};
use hcl_reader::{Attribute, Body};
use indexmap::IndexMap;

use crate::context::{Context, Issue};
use crate::diagnostic::Code;
use crate::expression::{Mode, evaluate, local_references, redact_literals};
use crate::suggest::quoted;

type Definitions<'a> = IndexMap<&'a str, &'a Attribute<'a>>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    Waiting,
    Started,
    Done,
}

/// Evaluates every local value once, after those that it refers to.
pub(crate) fn define(files: &[Body<'_>], context: &mut Context<'_>) {
    let definitions = definitions(files, context);
    // A value in a cycle is used before it is evaluated, and is invalid then.
    let invalid = Rc::new(Node::computed(Value::Invalid, &(0..0)));
    context.locals = definitions.keys().map(|name| ((*name).to_owned(), invalid.clone())).collect();
    let mut progress = vec![Progress::Waiting; definitions.len()];
    for first in 0..definitions.len() {
        // An explicit stack, because a chain of references can be as long as the file.
        let mut stack = Vec::new();
        let mut next = Some(first);
        loop {
            if let Some(index) = next.take().filter(|index| progress[*index] == Progress::Waiting) {
                progress[index] = Progress::Started;
                stack.push((index, local_references(&definitions[index].value)));
            }
            let Some((index, references)) = stack.last_mut() else { break };
            let Some((name, span)) = references.pop() else {
                context.locals[*index] = Rc::new(evaluate(&definitions[*index].value, Mode::Shared, context));
                progress[*index] = Progress::Done;
                stack.pop();
                continue;
            };
            next = definitions.get_index_of(name);
            if let Some(other) = next.filter(|other| progress[*other] == Progress::Started) {
                let message = format!("the local value {} depends on itself", quoted(name));
                let issue = Issue::error(Code::InvalidExpression, span, message);
                let issue = issue.related(&definitions[other].name.span, "defined here");
                context.report(issue.help("remove one of the references in the cycle"));
            }
        }
    }
}

fn definitions<'a>(files: &'a [Body<'a>], context: &mut Context<'_>) -> Definitions<'a> {
    let mut definitions = Definitions::new();
    for block in files.iter().flat_map(|file| &file.blocks).filter(|block| block.kind.as_str() == "locals") {
        if !block.labels.is_empty() {
            let issue = Issue::error(Code::WrongLabels, &block.header(), "`locals` takes no name");
            context.report(issue.help("write `locals { name = value }`"));
        }
        for inner in &block.body.blocks {
            inner.body.attributes.iter().for_each(|attribute| redact_literals(&attribute.value, context));
            let issue = Issue::error(Code::WrongForm, &inner.header(), "`locals` cannot contain blocks");
            context.report(issue.help("write `name = { … }`"));
        }
        for attribute in &block.body.attributes {
            redact_literals(&attribute.value, context);
            let name = &attribute.name;
            let first = *definitions.entry(name.as_str()).or_insert(attribute);
            // The parser has reported a name that is repeated within one block.
            if first.name.span != name.span && !attribute.repeated {
                let message = format!("the local value {} is defined twice", quoted(name.as_str()));
                let issue = Issue::error(Code::Duplicate, &name.span, message).label("again here");
                context.report(
                    issue
                        .related(&first.name.span, "first here")
                        .help("rename one of them: all files share their local values"),
                );
            }
        }
    }
    definitions
}
