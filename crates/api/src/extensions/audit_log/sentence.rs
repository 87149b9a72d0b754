//! Turns an entry of the audit log into a sentence. It reads nothing but the entry, so that the sentence never changes.

use authz::Principal;
use serde_json::Value;
use wire::{AuditLine, AuditPhrase, AuditPhraseKind as Kind, AuditResource, AuditSentence, AuditTopic};

use super::wording;

/// How many records of one kind a sentence names. Its entry has the others.
const MAX_NAMED: usize = 10;

type Phrases = Vec<AuditPhrase>;

fn phrase(kind: Kind, text: impl Into<String>) -> Phrases {
    vec![AuditPhrase { text: text.into(), kind, run: None }]
}

fn words(text: impl Into<String>) -> Phrases {
    phrase(Kind::Words, text)
}

fn name(text: impl Into<String>) -> Phrases {
    phrase(Kind::Name, text)
}

/// Lists names, or returns `None` if there are none.
fn listed(kind: Kind, names: impl IntoIterator<Item = String>) -> Option<Phrases> {
    let names = Vec::from_iter(names);
    (!names.is_empty()).then(|| phrase(kind, text::some_listed(&names, MAX_NAMED, "and")))
}

pub(super) fn sentence(line: AuditLine) -> AuditSentence {
    let entry = Entry(&line);
    let mut phrases = entry.actor();
    phrases.extend(words(" "));
    let topic = match wording::of(&line.entry.action) {
        Some((topic, template)) => {
            phrases.extend(entry.filled(&template));
            topic
        }
        None => {
            phrases.extend(words(format!("did {}", line.entry.action)));
            AuditTopic::Settings
        }
    };
    AuditSentence { line, topic, phrases }
}

#[derive(Clone, Copy)]
struct Entry<'a>(&'a AuditLine);

impl<'a> Entry<'a> {
    fn actor(self) -> Phrases {
        let actor = self.0.entry.actor.as_str();
        match (actor, Principal::parse(actor)) {
            ("system:config-file", _) => words("The config file"),
            ("system:discovery", _) => words("Discovery"),
            ("system:daemon", _) => words("Signalbox"),
            ("system:signed-url", _) => words("An upload"),
            (_, Principal::User(_)) => self.principal(actor),
            (_, Principal::Run(acting)) => [words("A run of "), name(acting.name)].concat(),
            (_, Principal::Task(..)) => words("A run task"),
            _ => [words("A token of "), self.principal(actor)].concat(),
        }
    }

    fn principal(self, principal: &str) -> Phrases {
        let about = |fact: &str| self.0.facts.get(fact)?.get(principal);
        match principal.split_once(':') {
            Some((kind @ ("team" | "organization" | "agent-pool"), id)) => {
                let known = about("names").and_then(Value::as_str);
                [words(format!("the {} ", kind.replace('-', " "))), name(known.unwrap_or(id))].concat()
            }
            Some(("bot", _)) => words("a bot"),
            _ => name(
                about("namesakes")
                    .map_or(principal.to_owned(), |number| format!("{principal} (no. {number})")),
            ),
        }
    }

    fn filled(self, template: &str) -> Phrases {
        let mut phrases = Vec::new();
        // Every second part is in brackets, and every second piece of a part is a placeholder.
        for (index, part) in template.split(['[', ']']).enumerate() {
            let pieces = part.split(['{', '}']).enumerate().map(|(place, piece)| match place % 2 {
                0 => Some(words(piece)),
                _ => {
                    let value = piece.split('|').find_map(|placeholder| self.value(placeholder));
                    value.or_else(|| (index % 2 == 0).then(|| words("(unknown)")))
                }
            });
            phrases.extend(pieces.collect::<Option<Vec<_>>>().into_iter().flatten().flatten());
        }
        phrases.retain(|phrase| !phrase.text.is_empty());
        phrases
    }

    /// See [`wording`] for the placeholders.
    fn value(self, placeholder: &str) -> Option<Phrases> {
        let entry = &self.0.entry;
        if let Some((form, of)) = placeholder.split_once(':') {
            return self.value_as(form, of);
        }
        match placeholder {
            "run" => Some(self.run()),
            "confirmed" => {
                Some(words(if self.is("approved") == Some(true) { "approved" } else { "confirmed" }))
            }
            "signed-in" => {
                Some(words(if self.is("session")? { "signed in" } else { "created an API token" }))
            }
            "session" | "sensitive" => self.is(placeholder)?.then(|| words(placeholder)),
            "token" => Some(name(&self.records("at").next()?.id)),
            "holder" => Some(self.principal(self.records("at").next()?.name.as_ref()?)),
            "attributes" => listed(Kind::Code, entry.attributes.iter().filter_map(|one| self.setting(one))),
            "var" => listed(Kind::Code, self.names("var")),
            // Before these became a fact, the request's own IDs were all there was.
            "related" => {
                let is_related =
                    |one: &&AuditResource| !one.id.starts_with("org-") && !one.id.starts_with("team-");
                listed(Kind::Name, entry.resources.iter().filter(is_related).map(|one| one.id.clone()))
            }
            "teams-joined" | "teams-left" => {
                let teams = self.names("team");
                let is_meant = |team: &&String| teams.contains(team) == (placeholder == "teams-joined");
                listed(Kind::Name, entry.attributes.iter().filter(is_meant).cloned())
            }
            "block" => Some(name(entry.target.split_once('.')?.1)),
            "user" => Some(self.principal(entry.target.strip_prefix("user.")?)),
            "address" if entry.target == "workspaces" => {
                let names = listed(Kind::Name, self.texts("workspaces"))?;
                Some([words("the workspaces "), names].concat())
            }
            "address" => Some(match entry.target.split_once('.') {
                Some((kind, label)) => {
                    [words(format!("the {} ", kind.replace('_', " "))), name(label)].concat()
                }
                None => name(&entry.target),
            }),
            "target" => Some(phrase(Kind::Code, &entry.target)),
            prefix => listed(Kind::Name, self.names(prefix)),
        }
    }

    fn value_as(self, form: &str, of: &str) -> Option<Phrases> {
        match form {
            "or" => Some(words(of)),
            "fact" => listed(Kind::Name, self.texts(of)),
            "code" => listed(Kind::Code, self.texts(of)),
            "words" => listed(Kind::Words, self.texts(of)),
            "quote" => listed(Kind::Words, self.texts(of).iter().map(|text| format!("“{text}”"))),
            "who" => {
                let plain =
                    |one: &String| String::from_iter(self.principal(one).into_iter().map(|part| part.text));
                listed(Kind::Name, self.texts(of).iter().map(plain))
            }
            "path" => {
                let entry = &self.0.entry;
                let mut pairs = entry.action.split_once(' ')?.1.split('/').zip(entry.target.split('/'));
                Some(name(pairs.find(|(segment, _)| *segment == format!("{{{of}}}"))?.1))
            }
            "first" => listed(Kind::Name, self.names(of).into_iter().take(1)),
            "rest" => listed(Kind::Name, self.names(of).into_iter().skip(1)),
            "new" => {
                let new = self.texts("name").pop().or_else(|| self.texts("key").pop())?;
                let old = self.value(of)?.pop()?;
                (old.text != new.trim()).then(|| phrase(old.kind, new.trim()))
            }
            _ => None,
        }
    }

    fn is(self, fact: &str) -> Option<bool> {
        self.0.facts.get(fact)?.as_bool()
    }

    /// A fact's text, or those of its elements.
    fn texts(self, fact: &str) -> Vec<String> {
        let Some(value) = self.0.facts.get(fact).filter(|value| !value.is_null()) else { return Vec::new() };
        let all = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        all.iter().map(|one| one.as_str().map_or_else(|| one.to_string(), str::to_owned)).collect()
    }

    /// An attribute, with its value if the entry has it. A new name has words of its own.
    fn setting(self, attribute: &str) -> Option<String> {
        match self.0.facts.get(attribute) {
            Some(_) if ["name", "key", "renamed_from"].contains(&attribute) => None,
            Some(Value::Null) => Some(format!("{attribute} unset")),
            Some(value) => Some(format!("{attribute} = {value}")),
            None => Some(attribute.to_owned()),
        }
    }

    fn records(self, prefix: &str) -> impl Iterator<Item = &'a AuditResource> {
        self.0
            .entry
            .resources
            .iter()
            .filter(move |one| one.id.split_once('-').is_some_and(|(own, _)| own == prefix))
    }

    fn names(self, prefix: &str) -> Vec<String> {
        let label = |AuditResource { id, name }: &AuditResource| match name {
            // A variable's name starts with its category.
            Some(name) if prefix == "var" => {
                name.split_once('/').map_or(name.as_str(), |(_, key)| key).to_owned()
            }
            _ => name.as_ref().unwrap_or(id).clone(),
        };
        self.records(prefix).map(label).collect()
    }

    /// The entry's run, by its title if it has one.
    fn run(self) -> Phrases {
        let Some(run) = self.records("run").next() else { return words("a run") };
        let text = self.texts("title").pop().unwrap_or_else(|| run.id.clone());
        vec![AuditPhrase { text, kind: Kind::Name, run: Some(run.id.clone()) }]
    }
}
