//! Turns an entry of the audit log into a sentence.

use std::collections::HashMap;

use authz::{Authorizer, Principal};
use lifecycle::id::RunId;
use serde_json::Value;
use store::Run;
use wire::{AuditLine, AuditPhrase, AuditPhraseKind as Kind, AuditResource, AuditSentence, AuditTopic};

use super::wording;
use crate::routes::run_create::has_default_message;

/// How many records of one kind a sentence names.
const MAX_NAMED: usize = 3;
const MAX_TITLE_CHARS: usize = 80;

/// What a sentence needs besides its entry.
pub(super) struct Names<'a> {
    pub(super) authorizer: &'a Authorizer,
    /// The runs that still exist, and that the reader may read.
    pub(super) runs: &'a HashMap<RunId, Run>,
}

fn phrase(kind: Kind, text: impl Into<String>) -> AuditPhrase {
    AuditPhrase { text: text.into(), kind, run: None }
}

fn words(text: impl Into<String>) -> Vec<AuditPhrase> {
    vec![phrase(Kind::Words, text)]
}

fn name(text: impl Into<String>) -> Vec<AuditPhrase> {
    vec![phrase(Kind::Name, text)]
}

/// Lists names, or returns `None` if there are none.
fn listed(kind: Kind, names: impl Iterator<Item = String>) -> Option<Vec<AuditPhrase>> {
    let mut names = Vec::from_iter(names);
    let others = names.len().saturating_sub(MAX_NAMED);
    names.truncate(MAX_NAMED);
    names.extend((others > 0).then(|| text::count(others, "other")));
    (!names.is_empty()).then(|| vec![phrase(kind, text::listed(&names, "and"))])
}

/// The runs that an entry involves.
pub(super) fn runs_of(line: &AuditLine) -> impl Iterator<Item = RunId> {
    line.entry.resources.iter().filter_map(|resource| resource.id.parse().ok())
}

impl Names<'_> {
    pub(super) fn sentence(&self, line: AuditLine) -> AuditSentence {
        let mut phrases = self.actor(&line.entry.actor);
        phrases.extend(words(" "));
        let topic = match wording::of(&line.entry.action) {
            Some((topic, template)) => {
                phrases.extend(self.filled(&template, &line));
                topic
            }
            None => {
                phrases.extend(words(format!("did {}", line.entry.action)));
                AuditTopic::Settings
            }
        };
        AuditSentence { line, topic, phrases }
    }

    fn actor(&self, actor: &str) -> Vec<AuditPhrase> {
        match (actor, Principal::parse(actor)) {
            ("system:config-file", _) => words("The config file"),
            ("system:signed-url", _) => words("An upload"),
            (_, Principal::User(user)) => name(user),
            (_, Principal::Run(acting)) => [words("A run of "), name(acting.name)].concat(),
            (_, Principal::Task(..)) => words("A run task"),
            (_, holder) => [words("A token of "), self.holder(holder)].concat(),
        }
    }

    fn holder(&self, holder: Principal<'_>) -> Vec<AuditPhrase> {
        match holder {
            Principal::Team(id) => {
                [words("the team "), name(self.authorizer.team(id).map_or(id.to_string(), |team| team.name))]
                    .concat()
            }
            Principal::Organization(id) => {
                [words("the organization "), name(self.authorizer.organization_name(id))].concat()
            }
            Principal::AgentPool(_) => words("an agent pool"),
            other => name(other.name()),
        }
    }

    fn filled(&self, template: &str, line: &AuditLine) -> Vec<AuditPhrase> {
        let mut phrases = Vec::new();
        // Every second part is in brackets, and every second piece of a part is a placeholder.
        for (index, part) in template.split(['[', ']']).enumerate() {
            let pieces = part.split(['{', '}']).enumerate().map(|(place, piece)| match place % 2 {
                0 => Some(words(piece)),
                _ => self.value(piece, line).or_else(|| (index % 2 == 0).then(|| words("(unknown)"))),
            });
            phrases.extend(pieces.collect::<Option<Vec<_>>>().into_iter().flatten().flatten());
        }
        phrases.retain(|phrase| !phrase.text.is_empty());
        phrases
    }

    fn value(&self, placeholder: &str, line: &AuditLine) -> Option<Vec<AuditPhrase>> {
        let AuditLine { entry, facts } = line;
        let with_prefix = |prefix: &str| {
            let prefix = format!("{prefix}-");
            entry.resources.iter().filter(move |resource| resource.id.starts_with(&prefix))
        };
        let label = |resource: &AuditResource| resource.name.clone().unwrap_or_else(|| resource.id.clone());
        let in_path = |variable: &str| {
            let (_, route) = entry.action.split_once(' ')?;
            let mut pairs = route.split('/').zip(entry.target.split('/'));
            pairs.find(|(segment, _)| {
                segment.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) == Some(variable)
            })
        };
        let run = || runs_of(line).next().and_then(|id| self.runs.get(&id));
        match placeholder {
            "run" => Some(runs_of(line).next().map_or_else(|| words("a run"), |id| self.run(id))),
            "confirmed" => {
                let own = run()
                    .and_then(|run| run.approvals().confirmations.iter().find(|one| one.by == entry.actor));
                let has_counted = own.is_some_and(|own| own.rules.values().any(|counted| *counted));
                Some(words(if has_counted { "approved" } else { "confirmed" }))
            }
            "signed-in" => Some(words(self.purpose_of_token(with_prefix("at").next()))),
            "holder" => Some(self.holder(Principal::parse(with_prefix("at").next()?.name.as_ref()?))),
            "download" => {
                Some(words(if with_prefix("pe").next().is_some() { "an exported plan" } else { "the state" }))
            }
            "sensitive" => (*facts.get("sensitive")? == true).then(|| words("sensitive")),
            "reason" | "override-freeze" => facts
                .get(placeholder)?
                .as_str()
                .filter(|text| !text.is_empty())
                .map(|text| words(format!("“{text}”"))),
            "access" => Some(name(facts.get(placeholder)?.as_str()?)),
            "codes" => listed(
                Kind::Code,
                facts.get(placeholder)?.as_array()?.iter().filter_map(Value::as_str).map(str::to_owned),
            ),
            "attributes" => listed(Kind::Code, entry.attributes.iter().cloned()),
            // An object's name starts with the variable's category.
            "var" => listed(
                Kind::Code,
                with_prefix("var")
                    .map(label)
                    .map(|name| name.split_once('/').map_or(name.clone(), |(_, key)| key.to_owned())),
            ),
            "members" => listed(
                Kind::Name,
                entry
                    .resources
                    .iter()
                    .filter(|one| one.name.is_none() && !one.id.starts_with("org-"))
                    .map(label),
            ),
            "block" => Some(name(entry.target.split_once('.')?.1)),
            "address" => Some(match entry.target.split_once('.') {
                Some((kind, label)) => {
                    [words(format!("the {} ", kind.replace('_', " "))), name(label)].concat()
                }
                None => name(&entry.target),
            }),
            "username" | "token" | "organization" => Some(name(in_path(placeholder)?.1)),
            prefix => listed(Kind::Name, with_prefix(prefix).map(label)),
        }
    }

    /// A run, by its message unless that says nothing about it.
    fn run(&self, id: RunId) -> Vec<AuditPhrase> {
        let run = self.runs.get(&id).filter(|run| !has_default_message(run));
        let title =
            run.and_then(|run| run.options.message.lines().next()).filter(|title| !title.trim().is_empty());
        let mut phrase =
            phrase(Kind::Name, title.map_or(id.to_string(), |title| format!("{title:.MAX_TITLE_CHARS$}")));
        phrase.run = Some(id.to_string());
        vec![phrase]
    }

    /// A sign-in with a token creates another token, and only that one says which it was.
    fn purpose_of_token(&self, token: Option<&AuditResource>) -> &'static str {
        let known = token.and_then(|token| self.authorizer.token_with_id(token.id.parse().ok()?));
        match known {
            Some(token) if token.data.description == wire::SESSION_DESCRIPTION => "signed in",
            Some(_) => "created an API token",
            None => "signed in or created an API token",
        }
    }
}
