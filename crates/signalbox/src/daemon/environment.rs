//! Detects environments in which an apply would not survive the daemon.

use std::time::Duration;

/// Warns if a container init or systemd would kill running applies with the daemon.
pub(crate) async fn warn_about_environment() {
    if let Some(init) = foreign_init() {
        tracing::warn!(
            "{init} is process 1 of this container, and ends when the daemon ends: the kernel then kills running applies too. Start \
             signalbox as process 1, without --init: it waits for them (docs/operations/deployment.md)"
        );
    }
    if let Some(unit) = systemd_unit()
        && let Some(mode) = kill_mode(&unit).await
        && mode != "process"
        && mode != "none"
    {
        tracing::warn!(
            %unit,
            "systemd would kill running applies together with the daemon (KillMode={mode}): \
             set KillMode=process in the [Service] section"
        );
    }
}

/// Minimal container inits, which wait only for their direct child.
const INITS: [&str; 5] = ["tini", "docker-init", "dumb-init", "catatonit", "podman-init"];

/// Returns the parent's name if it is PID 1 and one of [`INITS`].
fn foreign_init() -> Option<&'static str> {
    let parent = rustix::process::getppid()?;
    let name = std::fs::read_to_string("/proc/1/comm").ok()?;
    INITS.into_iter().find(|init| parent.is_init() && *init == name.trim())
}

/// Returns this process's systemd service, if systemd started it.
fn systemd_unit() -> Option<String> {
    std::env::var_os("INVOCATION_ID")?;
    unit_of(&std::fs::read_to_string("/proc/self/cgroup").ok()?)
}

fn unit_of(cgroup: &str) -> Option<String> {
    let path = cgroup.lines().find_map(|line| line.strip_prefix("0::"))?;
    path.rsplit('/').find(|part| part.ends_with(".service")).map(str::to_owned)
}

async fn kill_mode(unit: &str) -> Option<String> {
    let asked = tokio::process::Command::new("systemctl")
        .args(["show", "--property=KillMode", "--value", "--"])
        .arg(unit)
        .stdin(std::process::Stdio::null())
        .output();
    let output = tokio::time::timeout(Duration::from_secs(2), asked).await.ok()?.ok()?;
    let mode = String::from_utf8(output.stdout).ok()?.trim().to_owned();
    (!mode.is_empty()).then_some(mode)
}

#[cfg(test)]
mod tests {
    use super::unit_of;

    #[test]
    fn unit_is_parsed_from_cgroup() {
        assert_eq!(unit_of("0::/system.slice/signalbox.service\n").as_deref(), Some("signalbox.service"));
        assert_eq!(unit_of("0::/system.slice/signalbox.service/sub\n").as_deref(), Some("signalbox.service"));
        assert_eq!(unit_of("0::/user.slice/session-1.scope\n"), None);
        assert_eq!(unit_of("1:name=x:/a.service\n"), None);
    }
}
