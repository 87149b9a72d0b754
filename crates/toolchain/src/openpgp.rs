//! Verifies the subset of OpenPGP (RFC 4880) that release publishers use.
//!
//! Only version 4 detached RSA signatures with SHA-2 are accepted, from a primary key or a bound signing subkey. The
//! cryptography comes from `ring`, which TLS already needs; a full OpenPGP implementation would add ninety crates.
//!
//! Key expiry is ignored, because publishers extend it by reissuing the key, which an older binary would not have.
//! Revoked keys are rejected.

use std::fmt;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use ring::signature::{
    RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_2048_8192_SHA384, RSA_PKCS1_2048_8192_SHA512,
    RsaPublicKeyComponents,
};

/// An OpenPGP key fingerprint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fingerprint(pub [u8; 20]);

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode_upper(self.0))
    }
}

/// A publisher's public key, with its signing subkeys.
#[derive(Debug, Clone)]
pub struct PublicKey {
    /// The primary key, followed by its signing subkeys.
    signers: Vec<Rsa>,
}

/// Why a key or a signature is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    /// The data is malformed.
    #[error("it is damaged, or not OpenPGP")]
    Damaged,
    /// The format or algorithm is not supported.
    #[error("it does not use RSA with SHA-2")]
    Unsupported,
    /// The key has been revoked.
    #[error("the key was revoked by its owner")]
    Revoked,
    /// The signature does not match the key or the content.
    #[error("it is not a signature of this file by this key")]
    NotSigned,
}

impl PublicKey {
    /// Parses a binary or ASCII-armored public key.
    ///
    /// # Errors
    /// [`VerifyError`] if the key is malformed, unsupported or revoked.
    pub fn read(text: &[u8]) -> Result<Self, VerifyError> {
        let bytes = without_armour(text)?;
        let mut packets = Packets(&bytes);
        let (KEY, primary) = packets.next().ok_or(VerifyError::Damaged)?? else {
            return Err(VerifyError::Damaged);
        };
        let primary = Rsa::read(primary)?;
        let mut signers = vec![primary.clone()];
        let mut subkey = None;
        for packet in packets {
            match packet? {
                // A second primary key would be trusted under the first one's fingerprint.
                (KEY, _) => return Err(VerifyError::Unsupported),
                (SUBKEY, body) => subkey = Rsa::read(body).ok(),
                (SIGNATURE, body) => {
                    // Skip unsupported signatures, such as third-party certifications.
                    let Ok(signature) = Signature::read(body) else { continue };
                    let revokes = signature.kind == KEY_REVOCATION;
                    if revokes && primary.has_signed(&signature, &primary.as_hashed()).is_ok() {
                        return Err(VerifyError::Revoked);
                    }
                    let Some(key) = &subkey else { continue };
                    let bound = [primary.as_hashed(), key.as_hashed()].concat();
                    if ![SUBKEY_BINDING, SUBKEY_REVOCATION].contains(&signature.kind)
                        || primary.has_signed(&signature, &bound).is_err()
                    {
                        continue;
                    }
                    if signature.kind == SUBKEY_REVOCATION {
                        signers.retain(|signer| signer.body != key.body);
                        subkey = None;
                    } else if signature.allows_signing() {
                        signers.push(key.clone());
                    }
                }
                _ => {}
            }
        }
        Ok(Self { signers })
    }

    /// Returns the primary key's fingerprint.
    pub fn fingerprint(&self) -> Fingerprint {
        let mut fingerprint = [0; 20];
        if let Some(primary) = self.signers.first() {
            fingerprint.copy_from_slice(digest(&SHA1_FOR_LEGACY_USE_ONLY, &primary.as_hashed()).as_ref());
        }
        Fingerprint(fingerprint)
    }

    /// Verifies that `signatures` includes this key's signature of `content`.
    ///
    /// # Errors
    /// [`VerifyError`] if no signature is valid.
    pub fn verify(&self, content: &[u8], signatures: &[u8]) -> Result<(), VerifyError> {
        let bytes = without_armour(signatures)?;
        let mut refused = VerifyError::Damaged;
        for packet in Packets(&bytes) {
            let (SIGNATURE, body) = packet? else { return Err(VerifyError::Damaged) };
            let signature = match Signature::read(body) {
                Ok(signature) if signature.kind == BINARY_DOCUMENT => signature,
                Ok(_) => {
                    refused = VerifyError::Unsupported;
                    continue;
                }
                Err(why) => {
                    refused = why;
                    continue;
                }
            };
            if self.signers.iter().any(|signer| signer.has_signed(&signature, content).is_ok()) {
                return Ok(());
            }
            refused = VerifyError::NotSigned;
        }
        Err(refused)
    }
}

// Packet tags.
const SIGNATURE: u8 = 2;
const KEY: u8 = 6;
const SUBKEY: u8 = 14;
// Signature types.
const BINARY_DOCUMENT: u8 = 0x00;
const SUBKEY_BINDING: u8 = 0x18;
const KEY_REVOCATION: u8 = 0x20;
const SUBKEY_REVOCATION: u8 = 0x28;
/// The key flags subpacket type, followed by its signing flag.
const KEY_FLAGS: u8 = 27;
const SIGNS: u8 = 0x02;
const RSA: [u8; 2] = [1, 3];

/// An RSA primary key or subkey.
#[derive(Debug, Clone)]
struct Rsa {
    /// The packet body, which is hashed for fingerprints and binding signatures.
    body: Vec<u8>,
    modulus: Vec<u8>,
    exponent: Vec<u8>,
}

impl Rsa {
    fn read(body: &[u8]) -> Result<Self, VerifyError> {
        let mut rest = body;
        // Skip the four-byte creation time.
        let [version, _, _, _, _, algorithm] = *take(&mut rest, 6)? else { return Err(VerifyError::Damaged) };
        if version != 4 || !RSA.contains(&algorithm) {
            return Err(VerifyError::Unsupported);
        }
        let (modulus, exponent) = (number(&mut rest)?.to_vec(), number(&mut rest)?.to_vec());
        Ok(Self { body: body.to_vec(), modulus, exponent })
    }

    /// Serializes the key for hashing.
    fn as_hashed(&self) -> Vec<u8> {
        // No valid key packet is long enough to overflow.
        let length = u16::try_from(self.body.len()).unwrap_or(u16::MAX);
        [&[0x99], length.to_be_bytes().as_slice(), &self.body].concat()
    }

    fn has_signed(&self, signature: &Signature<'_>, content: &[u8]) -> Result<(), VerifyError> {
        let parameters = match signature.digest {
            8 => &RSA_PKCS1_2048_8192_SHA256,
            9 => &RSA_PKCS1_2048_8192_SHA384,
            10 => &RSA_PKCS1_2048_8192_SHA512,
            _ => return Err(VerifyError::Unsupported),
        };
        let length = u32::try_from(signature.hashed.len()).map_err(|_| VerifyError::Damaged)?;
        let signed = [content, signature.hashed, &[4, 0xff], &length.to_be_bytes()].concat();
        // Pad to the modulus length, because OpenPGP strips leading zeros.
        let missing = self.modulus.len().checked_sub(signature.number.len()).ok_or(VerifyError::NotSigned)?;
        let number = [vec![0; missing].as_slice(), signature.number].concat();
        let key = RsaPublicKeyComponents { n: &self.modulus, e: &self.exponent };
        key.verify(parameters, &signed, &number).map_err(|_| VerifyError::NotSigned)
    }
}

struct Signature<'a> {
    kind: u8,
    digest: u8,
    /// The signed part of the packet, up to the end of the hashed subpackets.
    hashed: &'a [u8],
    subpackets: &'a [u8],
    number: &'a [u8],
}

impl<'a> Signature<'a> {
    fn read(body: &'a [u8]) -> Result<Self, VerifyError> {
        let mut rest = body;
        let [version, kind, algorithm, digest] = *take(&mut rest, 4)? else {
            return Err(VerifyError::Damaged);
        };
        if version != 4 || !RSA.contains(&algorithm) {
            return Err(VerifyError::Unsupported);
        }
        let subpackets = sized(&mut rest)?;
        let hashed = &body[..6 + subpackets.len()];
        // Skip the unhashed subpackets and the two-byte digest prefix.
        sized(&mut rest)?;
        take(&mut rest, 2)?;
        Ok(Self { kind, digest, hashed, subpackets, number: number(&mut rest)? })
    }

    /// Whether a binding signature allows the subkey to sign data.
    fn allows_signing(&self) -> bool {
        let mut rest = self.subpackets;
        while !rest.is_empty() {
            let Ok([kind, content @ ..]) = new_length(&mut rest).and_then(|length| take(&mut rest, length))
            else {
                return false;
            };
            if kind & 0x7f == KEY_FLAGS {
                return content.first().is_some_and(|flags| flags & SIGNS != 0);
            }
        }
        false
    }
}

/// An iterator over packet tags and bodies.
struct Packets<'a>(&'a [u8]);

impl<'a> Iterator for Packets<'a> {
    type Item = Result<(u8, &'a [u8]), VerifyError>;

    fn next(&mut self) -> Option<Self::Item> {
        let (&head, rest) = self.0.split_first()?;
        self.0 = rest;
        let packet = packet(head, &mut self.0);
        if packet.is_err() {
            self.0 = &[];
        }
        Some(packet)
    }
}

fn packet<'a>(head: u8, rest: &mut &'a [u8]) -> Result<(u8, &'a [u8]), VerifyError> {
    let (kind, length) = match head {
        0xc0.. => (head & 0x3f, new_length(rest)?),
        0x80.. => {
            let bytes = match head & 3 {
                0 => 1,
                1 => 2,
                2 => 4,
                // Indeterminate length.
                _ => return Err(VerifyError::Unsupported),
            };
            ((head >> 2) & 0xf, big_endian(take(rest, bytes)?))
        }
        _ => return Err(VerifyError::Damaged),
    };
    Ok((kind, take(rest, length)?))
}

/// Reads a new-format packet length or a subpacket length.
fn new_length(rest: &mut &[u8]) -> Result<usize, VerifyError> {
    match big_endian(take(rest, 1)?) {
        short @ 0..192 => Ok(short),
        first @ 192..224 => Ok(((first - 192) << 8) + big_endian(take(rest, 1)?) + 192),
        255 => Ok(big_endian(take(rest, 4)?)),
        // Partial body length.
        _ => Err(VerifyError::Unsupported),
    }
}

/// Reads a multiprecision integer: a bit count, then the value.
fn number<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], VerifyError> {
    let bits = big_endian(take(rest, 2)?);
    take(rest, bits.div_ceil(8))
}

/// Reads a field with a two-byte length prefix.
fn sized<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], VerifyError> {
    let length = big_endian(take(rest, 2)?);
    take(rest, length)
}

fn take<'a>(rest: &mut &'a [u8], length: usize) -> Result<&'a [u8], VerifyError> {
    let (taken, left) = rest.split_at_checked(length).ok_or(VerifyError::Damaged)?;
    *rest = left;
    Ok(taken)
}

/// Decodes a big-endian integer of up to four bytes.
fn big_endian(bytes: &[u8]) -> usize {
    bytes.iter().fold(0, |number, byte| (number << 8) | usize::from(*byte))
}

/// Decodes ASCII armor, if present. The armor's CRC is ignored, because the signature makes it redundant.
fn without_armour(text: &[u8]) -> Result<Vec<u8>, VerifyError> {
    if text.first().is_some_and(|head| head & 0x80 != 0) {
        return Ok(text.to_vec());
    }
    let text = str::from_utf8(text).map_err(|_| VerifyError::Damaged)?;
    let mut lines = text.lines().map(str::trim).skip_while(|line| !line.starts_with("-----BEGIN PGP "));
    lines.next().ok_or(VerifyError::Damaged)?;
    // Skip the armor headers, which end at an empty line.
    let lines = lines.skip_while(|line| !line.is_empty()).skip(1);
    let content: String = lines.take_while(|line| !line.starts_with(['=', '-'])).collect();
    BASE64_STANDARD.decode(content).map_err(|_| VerifyError::Damaged)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "these are tests")]

    use proptest::prelude::*;

    use super::*;

    // GnuPG fixtures: a key, a signing subkey, and a signature from each (tests/openpgp/README.md).
    const KEY: &[u8] = include_bytes!("../tests/openpgp/key.asc");
    const REVOKED: &[u8] = include_bytes!("../tests/openpgp/revoked.asc");
    const UNRELATED_KEY: &[u8] = include_bytes!("../tests/openpgp/stranger.asc");
    const SIGNED: &[u8] = include_bytes!("../tests/openpgp/SHA256SUMS");
    const BY_KEY: &[u8] = include_bytes!("../tests/openpgp/by-key.sig");
    const BY_SUBKEY: &[u8] = include_bytes!("../tests/openpgp/by-subkey.asc");
    const WITH_SHA1: &[u8] = include_bytes!("../tests/openpgp/with-sha1.sig");

    #[test]
    fn signature_requires_matching_file_and_key() {
        let (key, stranger) = (PublicKey::read(KEY).unwrap(), PublicKey::read(UNRELATED_KEY).unwrap());
        for signature in [BY_KEY, BY_SUBKEY] {
            assert_eq!(key.verify(SIGNED, signature), Ok(()));
            assert_eq!(stranger.verify(SIGNED, signature), Err(VerifyError::NotSigned));
            assert_eq!(key.verify(b"else", signature), Err(VerifyError::NotSigned));
        }
        assert_eq!(key.verify(SIGNED, WITH_SHA1), Err(VerifyError::NotSigned));
        assert_eq!(key.verify(SIGNED, b""), Err(VerifyError::Damaged));
        assert_eq!(key.verify(SIGNED, KEY), Err(VerifyError::Damaged));
        assert_eq!(PublicKey::read(REVOKED).unwrap_err(), VerifyError::Revoked);
    }

    #[test]
    fn unbound_subkey_is_rejected() {
        // Append the real key's subkey to an unrelated primary key.
        let (key, mut forged) = (without_armour(KEY).unwrap(), without_armour(UNRELATED_KEY).unwrap());
        let mut packets = Packets(&key);
        let before = loop {
            let left = packets.0.len();
            if let (SUBKEY, _) = packets.next().unwrap().unwrap() {
                break left;
            }
        };
        forged.extend_from_slice(&key[key.len() - before..]);
        let forged = PublicKey::read(&forged).unwrap();
        assert_eq!(forged.signers.len(), 1);
        assert_eq!(forged.verify(SIGNED, BY_SUBKEY), Err(VerifyError::NotSigned));
    }

    proptest! {
        #[test]
        fn flipped_signature_bit_fails_verification(at in 0..BY_KEY.len(), bit in 0u8..8) {
            let key = PublicKey::read(KEY).unwrap();
            let mut signature = BY_KEY.to_vec();
            signature[at] ^= 1 << bit;
            let unsigned = Packets(BY_KEY).next().unwrap().unwrap().1;
            let begins = BY_KEY.len() - unsigned.len();
            let hashed = begins + Signature::read(unsigned).unwrap().hashed.len();
            // The bytes between the hashed area and the signature value are not authenticated.
            let number = BY_KEY.len() - Signature::read(unsigned).unwrap().number.len();
            prop_assume!((begins..hashed).contains(&at) || at >= number);
            prop_assert!(key.verify(SIGNED, &signature).is_err());
        }

        #[test]
        fn arbitrary_input_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = PublicKey::read(&bytes);
            let _ = PublicKey::read(KEY).unwrap().verify(SIGNED, &bytes);
        }
    }
}
