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
    let is_portable = is_portable(script);
    // Atlantis continues after a failed command, and a hook does not.
    lines.extend((is_portable && script.contains(['\n', ';'])).then(|| "set +e".into()));
    lines.push(script.into());
    let command = lines.join("\n");
    Ok(Hook { when, command: if is_portable { command } else { in_bash(&command) } })
}

/// Whether every shell runs the script alike. Atlantis's `sh` is BusyBox, which accepts some Bash syntax. In dash, a guard such as
/// `if [[ … ]]` prints an error and is skipped.
fn is_portable(script: &str) -> bool {
    const BUILTINS: &str = "source function set test let local read type trap ulimit printf RANDOM HOSTNAME";
    let mut parts = script.split("${");
    let plain = parts.next().unwrap_or_default().to_owned();
    let without_braces = parts.fold(plain, |text, part| match part.split_once('}') {
        Some((name, rest)) if shell::is_name(name) => format!("{text}${name} {rest}"),
        _ => text + "{",
    });
    !without_braces.replace("&&", "").contains(['[', '{', '(', '&', '<', '\\'])
        && !["$'", "echo -"].iter().any(|text| script.contains(text))
        && !without_braces
            .split(|c: char| c.is_whitespace() || ";|&$\"".contains(c))
            .any(|word| is_among(word, BUILTINS))
}

fn in_bash(script: &str) -> String {
    let mut end = "END".to_owned();
    while script.contains(&end) {
        end.push('_');
    }
    format!("exec bash -c \"$(cat <<'{end}'\n{script}\n{end}\n)\"")
}
