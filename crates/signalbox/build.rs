//! Sets `cfg(daemon)` if the daemon is part of the build: it needs its feature, and Linux.
#![allow(clippy::print_stdout, reason = "Cargo reads standard output")]

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(daemon)");
    let is_linux = std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|os| os == "linux");
    if is_linux && std::env::var_os("CARGO_FEATURE_DAEMON").is_some() {
        println!("cargo::rustc-cfg=daemon");
    }
    // A position-independent debug binary spends most of its startup on relocations. Release builds always keep ASLR.
    println!("cargo::rerun-if-env-changed=SIGNALBOX_DEBUG_NO_PIE");
    let is_debug = std::env::var("PROFILE").is_ok_and(|profile| profile == "debug");
    if is_linux && is_debug && std::env::var_os("SIGNALBOX_DEBUG_NO_PIE").is_some() {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}
