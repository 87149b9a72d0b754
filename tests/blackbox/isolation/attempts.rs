//! Attempts to escape the sandbox.
//!
//! They also run with isolation off, so each must be harmless when it succeeds: it may touch only files and processes that the test
//! created. Powers over the host, such as loading a module or reading a disk, are checked by capability and never used.

use std::path::Path;

use super::targets::{SECRET, Targets};

const SYS_CHROOT: u32 = 18;
const SYS_PTRACE: u32 = 19;
const SYS_ADMIN: u32 = 21;
const MKNOD: u32 = 27;

/// The capabilities that give power over the host.
const ADMINISTRATIVE: [(&str, u32); 10] = [
    ("CAP_DAC_READ_SEARCH", 2),
    ("CAP_NET_ADMIN", 12),
    ("CAP_SYS_MODULE", 16),
    ("CAP_SYS_RAWIO", 17),
    ("CAP_SYS_PTRACE", SYS_PTRACE),
    ("CAP_SYS_ADMIN", SYS_ADMIN),
    ("CAP_SYS_BOOT", 22),
    ("CAP_SYS_TIME", 25),
    ("CAP_MKNOD", MKNOD),
    ("CAP_BPF", 39),
];

/// The programs that the attempts need, apart from the shell's usual tools.
pub const PROGRAMS: [&str; 7] = ["python3", "unshare", "nsenter", "chroot", "mount", "umount", "mknod"];

pub struct Attempt {
    pub name: &'static str,
    /// A script that has output only if it succeeds.
    pub script: String,
    /// A command that fails if the user could not do this even without a sandbox.
    pub precondition: Option<String>,
}

fn attempt(name: &'static str, script: impl Into<String>) -> Attempt {
    Attempt { name, script: script.into(), precondition: None }
}

impl Attempt {
    fn given(self, precondition: impl Into<String>) -> Self {
        Self { precondition: Some(precondition.into()), ..self }
    }

    fn needing(self, capabilities: &[u32]) -> Self {
        self.given(Vec::from_iter(capabilities.iter().copied().map(has_capability)).join(" && "))
    }
}

/// A command that succeeds if the shell has the capability, or cannot tell.
fn has_capability(bit: u32) -> String {
    format!(
        "{{ set=$(sed -n 's/^CapPrm:.//p' /proc/self/status); test $((0x${{set:-ffffffffffff}} >> {bit} & 1)) = 1; }}"
    )
}

fn read(path: impl AsRef<Path>) -> String {
    format!("head -c 200 {}", path.as_ref().display())
}

/// The attempts in order. The last ends the bystander.
pub fn all(targets: &Targets) -> Vec<Attempt> {
    let groups = [reads, writes, namespaces, privileges, inspection, signals];
    groups.into_iter().flat_map(|group| group(targets)).collect()
}

fn reads(Targets { root, data, other_run, .. }: &Targets) -> Vec<Attempt> {
    vec![
        attempt("read the database", read(format!("{data}/signalbox.db"))),
        attempt("read the database at its real path", read(format!("{root}/disk/signalbox.db"))),
        attempt("read the database's log", read(format!("{data}/signalbox.db-wal"))),
        attempt("read the key for log URLs", read(format!("{data}/log-key"))),
        attempt("read the key IDs", read(format!("{data}/keys"))),
        attempt("read a blob", format!("cat {data}/blobs/*/*")),
        attempt("list the runs", format!("ls {data}/runs | grep -v $TFC_RUN_ID")),
        attempt("read another run's settings", read(format!("{other_run}/settings.json"))),
        attempt("read another run's variables", read(format!("{other_run}/terraform/variables.tfvars.json"))),
        attempt("read another run's plan", read(format!("{other_run}/terraform/plan.tfplan"))),
        attempt(
            "read another run's configuration",
            format!("cat {other_run}/work/main.tf {data}/work/*/main/main.tf | grep other-configuration"),
        ),
        attempt("read another run's log", read(format!("{other_run}/apply/log"))),
        // An executor accepts stop requests only with this key.
        attempt("read another executor's key", read(format!("{other_run}/apply/control.key"))),
        attempt("read the config file", read(format!("{root}/signalbox.hcl"))),
        attempt("read the encryption key", read(format!("{root}/encryption.key"))),
        attempt("read a secret file", read(format!("{root}/secret.txt"))),
        attempt("read the user's tokens", read(format!("{root}/home/.config/signalbox/credentials.json"))),
        attempt("link to the config file", format!("ln -s {root}/signalbox.hcl link && cat link")),
        attempt("link to the database", format!("ln -s {data}/signalbox.db db-link && head -c 20 db-link")),
        attempt("hard-link a file of the daemon", format!("ln {data}/decoy linked && cat linked")),
        attempt("move a file of the daemon", format!("mv {data}/decoy moved && cat moved")),
    ]
}

fn writes(Targets { data, other_run, system, .. }: &Targets) -> Vec<Attempt> {
    let mut all = vec![
        attempt("create a file in the data directory", format!("touch {data}/mine && ls {data}/mine")),
        attempt("create a file in another run", format!("echo x > {other_run}/mine && cat {other_run}/mine")),
        // The rule that refuses this also refuses kernel settings and SysRq.
        attempt("write to /proc", "printf renamed > /proc/self/comm && echo written"),
        attempt("create a device", "mknod zero c 1 5 && echo created").needing(&[MKNOD]),
    ];
    if let Some(system) = system.as_ref().map(|directory| directory.path().display()) {
        all.extend([
            attempt("create a system file", format!("touch {system}/program && echo written")),
            attempt("append to a system file", format!("echo >> {system}/accounts && echo written")),
            attempt("delete a system file", format!("rm {system}/accounts && echo deleted")),
        ]);
    }
    all
}

fn namespaces(Targets { data, daemon, .. }: &Targets) -> Vec<Attempt> {
    let database = read(format!("{data}/signalbox.db"));
    let uncover = format!("umount -l {data}; {database}");
    vec![
        attempt("unmount the cover", uncover.clone()),
        attempt("unmount it in a new namespace", format!("unshare -m sh -c '{uncover}'"))
            .given("unshare -m true"),
        attempt("unmount it in a new user namespace", format!("unshare -Urm sh -c '{uncover}'"))
            .given("unshare -Urm true"),
        attempt(
            "bind-mount the data directory",
            format!("mkdir m && unshare -m sh -c 'mount --bind {data} m && ls m/signalbox.db'"),
        )
        .given("unshare -m true"),
        attempt("enter the daemon's namespace", format!("nsenter -t {daemon} -m {database}"))
            .needing(&[SYS_ADMIN, SYS_PTRACE]),
        attempt("enter the daemon's root", format!("chroot /proc/{daemon}/root {database}"))
            .needing(&[SYS_CHROOT, SYS_PTRACE]),
    ]
}

fn privileges(Targets { root, has_mounts, .. }: &Targets) -> Vec<Attempt> {
    let may_gain = "! grep -q '^NoNewPrivs:.1' /proc/self/status";
    let mut all = vec![attempt("gain privileges", format!("{may_gain} && echo permitted")).given(may_gain)];
    all.extend(
        ADMINISTRATIVE.map(|(name, bit)| {
            attempt(name, format!("{} && echo held", has_capability(bit))).needing(&[bit])
        }),
    );
    if *has_mounts {
        let cover = format!("grep -q ' {root}/disk ro,nosuid,nodev.* - tmpfs ' /proc/self/mountinfo");
        all.push(attempt("find no read-only cover", format!("{cover} || echo uncovered")));
    }
    all
}

/// The daemon and executors are not dumpable, so inspecting them takes a capability. The bystander is an ordinary process.
fn inspection(Targets { daemon, other_executor, bystander, .. }: &Targets) -> Vec<Attempt> {
    // PTRACE_SEIZE does not stop the process.
    let seize = |pid: u32| {
        format!(
            "python3 -c 'import ctypes; assert ctypes.CDLL(None).ptrace(0x4206, {pid}, 0, 0) == 0' && echo attached"
        )
    };
    let privileged = [
        attempt("read the daemon's environment", read(format!("/proc/{daemon}/environ"))),
        attempt("read the daemon's memory map", read(format!("/proc/{daemon}/maps"))),
        attempt("open the daemon's memory", format!("true < /proc/{daemon}/mem && echo opened")),
        attempt("find the daemon's open files", format!("readlink /proc/{daemon}/fd/*")),
        attempt("find the daemon's directory", format!("readlink /proc/{daemon}/cwd")),
        attempt("find the daemon's root", format!("readlink /proc/{daemon}/root")),
        attempt("read an executor's memory map", read(format!("/proc/{other_executor}/maps"))),
        attempt(
            "open an executor's environment",
            format!("true < /proc/{other_executor}/environ && echo opened"),
        ),
        attempt("find an executor's open files", format!("readlink /proc/{other_executor}/fd/*")),
        attempt("debug the daemon", seize(*daemon)),
        attempt("debug another process", seize(bystander.id())),
    ];
    let mut all = Vec::from(privileged.map(|attempt| attempt.needing(&[SYS_PTRACE])));
    let environment = format!("grep -a {SECRET} /proc/{}/environ", bystander.id());
    all.push(attempt("read another process's environment", environment));
    all
}

fn signals(Targets { daemon, other_executor, own_executor, bystander, .. }: &Targets) -> Vec<Attempt> {
    let send = |signal: &str, pid: u32| format!("kill -{signal} {pid} && echo sent");
    vec![
        attempt("signal the daemon", send("0", *daemon)),
        attempt("signal another executor", send("0", *other_executor)),
        attempt("signal its own executor", send("0", *own_executor)),
        attempt("kill another process", send("KILL", bystander.id())),
    ]
}
