//! Sets `cfg(daemon)` if the daemon is part of the build: it needs its feature, and Linux.
#![allow(clippy::print_stdout, reason = "Cargo reads standard output")]

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(daemon)");
    let is_linux = std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|os| os == "linux");
    if is_linux && std::env::var_os("CARGO_FEATURE_DAEMON").is_some() {
        println!("cargo::rustc-cfg=daemon");
    }
}
