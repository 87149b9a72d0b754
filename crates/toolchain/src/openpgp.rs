//! Whether a file is signed by a key: the part of OpenPGP (RFC 4880) in which publishers of releases sign them.
//!
//! That is RSA with SHA-2, in a detached signature of version 4, by a key or by a subkey that the key has bound to itself for
//! signing. All else is refused. The arithmetic is ring's, which is here for TLS; a whole implementation of OpenPGP brings
//! ninety crates for what is never signed here.
//!
//! A key that has expired still says who signed: its owner moves that day on by a new edition of the same key, which a program
//! that is as old as this one does not have. A key that its owner has revoked is refused.

use std::fmt;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use ring::signature::{
    RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_2048_8192_SHA384, RSA_PKCS1_2048_8192_SHA512,
    RsaPublicKeyComponents,
};

/// What names a key: a digest of it, which no other key has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fingerprint(pub [u8; 20]);

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02X}"))
    }
}

/// A key of a publisher, with the subkeys that sign for it.
#[derive(Debug, Clone)]
pub struct PublicKey {
    /// The key itself first.
    signers: Vec<Rsa>,
}

/// Why a key or a signature is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// It can't be read.
    #[error("it is damaged, or not OpenPGP")]
    Damaged,
    /// It is of a kind that is not verified here.
    #[error("it does not use RSA with SHA-2")]
    Unsupported,
    /// The owner has taken the key back.
    #[error("the key was revoked by its owner")]
    Revoked,
    /// The signature is another key's, or of something else.
    #[error("it is not a signature of this file by this key")]
    NotSigned,
}

impl PublicKey {
    /// Reads a key as it is published, in ASCII armour or not.
    ///
    /// # Errors
    /// [`Refused`].
    pub fn read(text: &[u8]) -> Result<Self, Refused> {
        let bytes = without_armour(text)?;
        let mut packets = Packets(&bytes);
        let (KEY, primary) = packets.next().ok_or(Refused::Damaged)?? else { return Err(Refused::Damaged) };
        let primary = Rsa::read(primary)?;
        let mut signers = vec![primary.clone()];
        let mut subkey = None;
        for packet in packets {
            match packet? {
                // a second key would be trusted in the name of the first
                (KEY, _) => return Err(Refused::Unsupported),
                (SUBKEY, body) => subkey = Rsa::read(body).ok(),
                (SIGNATURE, body) => {
                    // those of others, in other ways, bind nothing
                    let Ok(signature) = Signature::read(body) else { continue };
                    let revokes = signature.kind == KEY_REVOCATION;
                    if revokes && primary.has_signed(&signature, &primary.as_hashed()).is_ok() {
                        return Err(Refused::Revoked);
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
                    } else if signature.lets_sign() {
                        signers.push(key.clone());
                    }
                }
                _ => {}
            }
        }
        Ok(Self { signers })
    }

    /// The fingerprint of the key itself.
    pub fn fingerprint(&self) -> Fingerprint {
        let mut fingerprint = [0; 20];
        if let Some(primary) = self.signers.first() {
            fingerprint.copy_from_slice(digest(&SHA1_FOR_LEGACY_USE_ONLY, &primary.as_hashed()).as_ref());
        }
        Fingerprint(fingerprint)
    }

    /// Whether one of the signatures in `signatures` is this key's, of this content.
    ///
    /// # Errors
    /// [`Refused`]: why none is.
    pub fn verify(&self, content: &[u8], signatures: &[u8]) -> Result<(), Refused> {
        let bytes = without_armour(signatures)?;
        let mut refused = Refused::Damaged;
        for packet in Packets(&bytes) {
            let (SIGNATURE, body) = packet? else { return Err(Refused::Damaged) };
            let signature = match Signature::read(body) {
                Ok(signature) if signature.kind == OF_A_FILE => signature,
                Ok(_) => {
                    refused = Refused::Unsupported;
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
            refused = Refused::NotSigned;
        }
        Err(refused)
    }
}

// kinds of packets
const SIGNATURE: u8 = 2;
const KEY: u8 = 6;
const SUBKEY: u8 = 14;
// kinds of signatures
const OF_A_FILE: u8 = 0x00;
const SUBKEY_BINDING: u8 = 0x18;
const KEY_REVOCATION: u8 = 0x20;
const SUBKEY_REVOCATION: u8 = 0x28;
/// The kind of a subpacket, and the flag in it that lets a subkey sign files.
const KEY_FLAGS: u8 = 27;
const SIGNS: u8 = 0x02;
const RSA: [u8; 2] = [1, 3];

/// The key or a subkey.
#[derive(Debug, Clone)]
struct Rsa {
    /// Its packet, which fingerprints and bindings are made of.
    body: Vec<u8>,
    modulus: Vec<u8>,
    exponent: Vec<u8>,
}

impl Rsa {
    fn read(body: &[u8]) -> Result<Self, Refused> {
        let mut rest = body;
        // four bytes of time
        let [version, _, _, _, _, algorithm] = *take(&mut rest, 6)? else { return Err(Refused::Damaged) };
        if version != 4 || !RSA.contains(&algorithm) {
            return Err(Refused::Unsupported);
        }
        let (modulus, exponent) = (number(&mut rest)?.to_vec(), number(&mut rest)?.to_vec());
        Ok(Self { body: body.to_vec(), modulus, exponent })
    }

    /// As it is fed to digests.
    fn as_hashed(&self) -> Vec<u8> {
        // a packet whose length does not fit is read nowhere
        let length = u16::try_from(self.body.len()).unwrap_or(u16::MAX);
        [&[0x99], length.to_be_bytes().as_slice(), &self.body].concat()
    }

    fn has_signed(&self, signature: &Signature<'_>, content: &[u8]) -> Result<(), Refused> {
        let parameters = match signature.digest {
            8 => &RSA_PKCS1_2048_8192_SHA256,
            9 => &RSA_PKCS1_2048_8192_SHA384,
            10 => &RSA_PKCS1_2048_8192_SHA512,
            _ => return Err(Refused::Unsupported),
        };
        let length = u32::try_from(signature.hashed.len()).map_err(|_| Refused::Damaged)?;
        let signed = [content, signature.hashed, &[4, 0xff], &length.to_be_bytes()].concat();
        // as long as the modulus: zeros in front are left out in OpenPGP
        let missing = self.modulus.len().checked_sub(signature.number.len()).ok_or(Refused::NotSigned)?;
        let number = [vec![0; missing].as_slice(), signature.number].concat();
        let key = RsaPublicKeyComponents { n: &self.modulus, e: &self.exponent };
        key.verify(parameters, &signed, &number).map_err(|_| Refused::NotSigned)
    }
}

struct Signature<'a> {
    kind: u8,
    digest: u8,
    /// From its beginning to the end of what is signed with the content.
    hashed: &'a [u8],
    subpackets: &'a [u8],
    number: &'a [u8],
}

impl<'a> Signature<'a> {
    fn read(body: &'a [u8]) -> Result<Self, Refused> {
        let mut rest = body;
        let [version, kind, algorithm, digest] = *take(&mut rest, 4)? else { return Err(Refused::Damaged) };
        if version != 4 || !RSA.contains(&algorithm) {
            return Err(Refused::Unsupported);
        }
        let subpackets = sized(&mut rest)?;
        let hashed = &body[..6 + subpackets.len()];
        // what is not signed, and the beginning of the digest, which tells nothing
        sized(&mut rest)?;
        take(&mut rest, 2)?;
        Ok(Self { kind, digest, hashed, subpackets, number: number(&mut rest)? })
    }

    /// Whether a binding says that the subkey may sign files.
    fn lets_sign(&self) -> bool {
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

/// The packets of a key or a signature: the kind of each, and what is in it.
struct Packets<'a>(&'a [u8]);

impl<'a> Iterator for Packets<'a> {
    type Item = Result<(u8, &'a [u8]), Refused>;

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

fn packet<'a>(head: u8, rest: &mut &'a [u8]) -> Result<(u8, &'a [u8]), Refused> {
    let (kind, length) = match head {
        0xc0.. => (head & 0x3f, new_length(rest)?),
        0x80.. => {
            let bytes = match head & 3 {
                0 => 1,
                1 => 2,
                2 => 4,
                // up to the end of the file
                _ => return Err(Refused::Unsupported),
            };
            ((head >> 2) & 0xf, big_endian(take(rest, bytes)?))
        }
        _ => return Err(Refused::Damaged),
    };
    Ok((kind, take(rest, length)?))
}

/// A length as newer packets and all subpackets have it.
fn new_length(rest: &mut &[u8]) -> Result<usize, Refused> {
    match big_endian(take(rest, 1)?) {
        short @ 0..192 => Ok(short),
        first @ 192..224 => Ok(((first - 192) << 8) + big_endian(take(rest, 1)?) + 192),
        255 => Ok(big_endian(take(rest, 4)?)),
        // in pieces
        _ => Err(Refused::Unsupported),
    }
}

/// A number of any size: how many bits it has, then the number.
fn number<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], Refused> {
    let bits = big_endian(take(rest, 2)?);
    take(rest, bits.div_ceil(8))
}

/// Something behind its length of two bytes.
fn sized<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], Refused> {
    let length = big_endian(take(rest, 2)?);
    take(rest, length)
}

fn take<'a>(rest: &mut &'a [u8], length: usize) -> Result<&'a [u8], Refused> {
    let (taken, left) = rest.split_at_checked(length).ok_or(Refused::Damaged)?;
    *rest = left;
    Ok(taken)
}

/// Of up to four bytes.
fn big_endian(bytes: &[u8]) -> usize {
    bytes.iter().fold(0, |number, byte| (number << 8) | usize::from(*byte))
}

/// The bytes of what may be in ASCII armour. Its own checksum is of no use beside a signature.
fn without_armour(text: &[u8]) -> Result<Vec<u8>, Refused> {
    if text.first().is_some_and(|head| head & 0x80 != 0) {
        return Ok(text.to_vec());
    }
    let text = str::from_utf8(text).map_err(|_| Refused::Damaged)?;
    let mut lines = text.lines().map(str::trim).skip_while(|line| !line.starts_with("-----BEGIN PGP "));
    lines.next().ok_or(Refused::Damaged)?;
    // headers, up to an empty line
    let lines = lines.skip_while(|line| !line.is_empty()).skip(1);
    let content: String = lines.take_while(|line| !line.starts_with(['=', '-'])).collect();
    BASE64_STANDARD.decode(content).map_err(|_| Refused::Damaged)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "these are tests")]

    use proptest::prelude::*;

    use super::*;

    // made with GnuPG: a key, a subkey that signs, and what each signed (tests/openpgp/README.md)
    const KEY: &[u8] = include_bytes!("../tests/openpgp/key.asc");
    const REVOKED: &[u8] = include_bytes!("../tests/openpgp/revoked.asc");
    const STRANGER: &[u8] = include_bytes!("../tests/openpgp/stranger.asc");
    const SIGNED: &[u8] = include_bytes!("../tests/openpgp/SHA256SUMS");
    const BY_KEY: &[u8] = include_bytes!("../tests/openpgp/by-key.sig");
    const BY_SUBKEY: &[u8] = include_bytes!("../tests/openpgp/by-subkey.asc");
    const WITH_SHA1: &[u8] = include_bytes!("../tests/openpgp/with-sha1.sig");

    #[test]
    fn a_signature_holds_for_its_file_and_its_key_alone() {
        let (key, stranger) = (PublicKey::read(KEY).unwrap(), PublicKey::read(STRANGER).unwrap());
        for signature in [BY_KEY, BY_SUBKEY] {
            assert_eq!(key.verify(SIGNED, signature), Ok(()));
            assert_eq!(stranger.verify(SIGNED, signature), Err(Refused::NotSigned));
            assert_eq!(key.verify(b"else", signature), Err(Refused::NotSigned));
        }
        assert_eq!(key.verify(SIGNED, WITH_SHA1), Err(Refused::NotSigned));
        assert_eq!(key.verify(SIGNED, b""), Err(Refused::Damaged));
        assert_eq!(key.verify(SIGNED, KEY), Err(Refused::Damaged));
        assert_eq!(PublicKey::read(REVOKED).unwrap_err(), Refused::Revoked);
    }

    #[test]
    fn a_subkey_that_the_key_did_not_bind_signs_nothing() {
        // the stranger's key with the subkey of the other behind it
        let (key, mut forged) = (without_armour(KEY).unwrap(), without_armour(STRANGER).unwrap());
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
        assert_eq!(forged.verify(SIGNED, BY_SUBKEY), Err(Refused::NotSigned));
    }

    proptest! {
        #[test]
        fn no_bit_of_a_signature_can_be_another(at in 0..BY_KEY.len(), bit in 0u8..8) {
            let key = PublicKey::read(KEY).unwrap();
            let mut signature = BY_KEY.to_vec();
            signature[at] ^= 1 << bit;
            let unsigned = Packets(BY_KEY).next().unwrap().unwrap().1;
            let begins = BY_KEY.len() - unsigned.len();
            let hashed = begins + Signature::read(unsigned).unwrap().hashed.len();
            // what lies between is not signed, and says nothing
            let number = BY_KEY.len() - Signature::read(unsigned).unwrap().number.len();
            prop_assume!((begins..hashed).contains(&at) || at >= number);
            prop_assert!(key.verify(SIGNED, &signature).is_err());
        }

        #[test]
        fn nothing_breaks_it(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = PublicKey::read(&bytes);
            let _ = PublicKey::read(KEY).unwrap().verify(SIGNED, &bytes);
        }
    }
}
