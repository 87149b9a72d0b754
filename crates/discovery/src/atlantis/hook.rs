//! Turns a custom `run` step into a hook.

use std::collections::BTreeSet;

use super::shell::{self, Variables};
use crate::paths::is_among;
use crate::workspace::Hook;

/// Atlantis's variables that a hook has no equivalent of.
const UNAVAILABLE: &str = "ATLANTIS_PR_APPROVED ATLANTIS_PR_MERGEABLE ATLANTIS_TERRAFORM_VERSION BASE_BRANCH_NAME \
    BASE_REPO_NAME BASE_REPO_OWNER COMMENT_ARGS HEAD_BRANCH_NAME HEAD_COMMIT HEAD_REPO_NAME HEAD_REPO_OWNER POLICYCHECKFILE \
    PULL_AUTHOR PULL_NUM PULL_URL USER_NAME ATLANTIS_TERRAFORM_DISTRIBUTION";
/// The maximum script size, which leaves room for the generated preamble.
const MAX_SCRIPT: usize = 32 << 10;

pub(super) fn translate(script: &str, when: &'static str, variables: &Variables) -> Result<Hook, String> {
    if script.len() > MAX_SCRIPT || script.contains('\0') {
        return Err("it is too long, or is not text".into());
    }
    let has_plan = is_among(when, "after_plan before_apply after_apply");
    let words = shell::commands(script, variables).unwrap_or_default().concat();
    let mut targets = words.iter().filter_map(|word| word.strip_prefix('>'));
    if has_plan && targets.any(|target| !is_among(target, "1 2 /dev/null")) {
        return Err("it writes a file, but after the plan a hook can write only to $TMPDIR".into());
    }
    let mut lines = Vec::new();
    for name in shell::tokens(script).collect::<BTreeSet<_>>() {
        let value = variables.get(name).map_or("", String::as_str);
        lines.push(match name {
            "terraform" | "tofu" => format!("{name}() {{ \"$SIGNALBOX_ENGINE\" \"$@\"; }}"),
            "PLANFILE" if has_plan => "export PLANFILE=\"$SIGNALBOX_PLAN_FILE\"".into(),
            "SHOWFILE" if when == "after_plan" => "export SHOWFILE=\"$SIGNALBOX_PLAN_JSON\"".into(),
            "DIR" => "export DIR=\"$PWD\"".into(),
            _ if is_among(name, UNAVAILABLE) || value.contains(shell::UNKNOWN) => {
                return Err(format!("it uses ${name}, which this hook would not have"));
            }
            "WORKSPACE" | "PROJECT_NAME" | "REPO_REL_DIR" => {
                format!("export {name}={}", text::shell_word(value))
            }
            _ => continue,
        });
    }
    // Atlantis continues after a failed command, and a hook does not.
    lines.extend(script.contains(['\n', ';']).then(|| "set +e".into()));
    lines.push(script.into());
    Ok(Hook { when, command: lines.join("\n") })
}
