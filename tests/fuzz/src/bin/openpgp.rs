//! Fuzzes the OpenPGP key and signature parsers, and checks that no input verifies unsigned content.

#![no_main]

use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;
use toolchain::PublicKey;

const SIGNATURE: &[u8] = include_bytes!("../../../../crates/toolchain/tests/openpgp/by-key.sig");
const KEY_FILE: &[u8] = include_bytes!("../../../../crates/toolchain/tests/openpgp/key.asc");
static KEY: LazyLock<PublicKey> = LazyLock::new(|| PublicKey::read(KEY_FILE).expect("the key is valid"));

fuzz_target!(|bytes: &[u8]| {
    assert!(KEY.verify(b"unsigned", bytes).is_err());
    if let Ok(key) = PublicKey::read(bytes) {
        assert!(key.verify(b"unsigned", SIGNATURE).is_err());
    }
});
