//! Texts in the fixture that only some callers may learn, whichever operation they call.

/// The caller that authenticates with a run token.
pub(super) const RUN: &str = "run";

/// The caller that authenticates with a bot's token, which `lead` has made for the project of `network`.
pub(super) const BOT: &str = "bot";

/// A member of a team with `auditor = true`, who reads the runs of every workspace.
pub(super) const AUDITOR: &str = "auditor";

/// A project of the config file that no caller has access to.
pub(super) const HIDDEN_PROJECT: &str = "hidden-treasury";
/// The reason of a freeze of that project.
pub(super) const PROJECT_FREEZE: &str = "counting-the-gold";
/// A workspace that no team has access to.
pub(super) const HIDDEN: &str = "hidden-ledger";
/// The reason of a freeze of that workspace.
pub(super) const HIDDEN_FREEZE: &str = "closing-the-books";
/// The reason of a freeze of that workspace and of `guarded`.
pub(super) const SHARED_FREEZE: &str = "incident-in-both";
/// The text of a comment on a run of `network`.
pub(super) const COMMENT: &str = "remark-on-the-run";
/// Part of every credential that the API is given.
pub(super) const CREDENTIAL: &str = "WriteOnlyCredential";

const READERS_OF_VARIABLES: &[&str] = &["viewer", "lead", "reader", "planner", "operator", "admin", "owner"];
const READERS_OF_STATE: &[&str] = &["viewer", "lead", "reader", "planner", "operator", "admin", "owner", RUN];
const NO_ONE: &[&str] = &[];
pub(super) const READERS_OF_ALL: &[&str] = &["owner", AUDITOR];
const READERS_OF_GUARDED: &[&str] = &["operator", "owner", AUDITOR];
const USERS_OF_NETWORK: &[&str] =
    &["viewer", "lead", BOT, AUDITOR, "reader", "planner", "operator", "admin", "owner"];
pub(super) const READERS_OF_NETWORK: &[&str] =
    &["viewer", "lead", BOT, AUDITOR, "reader", "planner", "operator", "admin", "owner", RUN];

/// A text, and the callers who may learn it.
pub(super) type Secret = (String, &'static [&'static str]);

/// The secrets that are the same in every fixture.
pub(super) fn constants() -> Vec<Secret> {
    let all = [
        // The password in the source's URL, and a sensitive variable.
        ("hunter2", NO_ONE),
        ("hunter3", NO_ONE),
        (CREDENTIAL, NO_ONE),
        (HIDDEN, READERS_OF_ALL),
        (HIDDEN_FREEZE, READERS_OF_ALL),
        (HIDDEN_PROJECT, READERS_OF_ALL),
        (PROJECT_FREEZE, READERS_OF_ALL),
        ("payments", USERS_OF_NETWORK),
        (SHARED_FREEZE, READERS_OF_GUARDED),
        // The workspaces of a policy set in the config file.
        ("[\"guarded\"]", READERS_OF_GUARDED),
        (COMMENT, USERS_OF_NETWORK),
        ("\"zones\"", READERS_OF_VARIABLES),
        ("\"network\"", READERS_OF_NETWORK),
        ("git.example/infra", READERS_OF_NETWORK),
        // An output of its state.
        ("10.0.0.1", READERS_OF_STATE),
    ];
    all.map(|(text, callers)| (text.to_owned(), callers)).into()
}
