//! Generates token secrets.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use config::TOKEN_PREFIX;

/// Generates a token of 256 random bits, with a prefix that secret scanners can detect.
///
/// # Errors
/// Fails if the operating system provides no randomness.
pub fn new_token() -> Result<String, String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes)
        .map_err(|error| format!("can't get random bytes from the operating system: {error}"))?;
    Ok(format!("{TOKEN_PREFIX}{}", BASE64_URL_SAFE_NO_PAD.encode(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_unique_and_256_bits() {
        let (one, other) = (new_token().unwrap(), new_token().unwrap());
        assert_ne!(one, other);
        let bits = BASE64_URL_SAFE_NO_PAD.decode(one.strip_prefix(TOKEN_PREFIX).unwrap()).unwrap().len() * 8;
        assert_eq!(bits, 256);
    }
}
