//! Sets `cfg(daemon)` if the daemon is part of the build: it needs its feature, and Linux.
#![allow(clippy::print_stdout, reason = "Cargo reads standard output")]

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(daemon)");
    let is_linux = std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|os| os == "linux");
    if is_linux && std::env::var_os("CARGO_FEATURE_DAEMON").is_some() {
        println!("cargo::rustc-cfg=daemon");
    }
    // Tests start the debug binary thousands of times, and a position-independent one spends most of its startup on
    // relocations. Release builds always keep ASLR.
    let is_gnu = std::env::var("CARGO_CFG_TARGET_ENV").is_ok_and(|library| library == "gnu");
    let is_debug = std::env::var("PROFILE").is_ok_and(|profile| profile == "debug");
    if is_linux && is_gnu && is_debug {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}
