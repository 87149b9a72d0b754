//! Configuration archives with one small file. The daemon unpacks some, so they are valid `.tar.gz` files, but uncompressed.

const BLOCK: usize = 512;
/// A gzip header, and the start of a final, stored deflate block.
const PREFIX: [u8; 11] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 1];

pub fn pack(content: &[u8]) -> Vec<u8> {
    assert!(content.len() < BLOCK);
    let mut tar = [0; 4 * BLOCK];
    let mut put = |offset: usize, bytes: &[u8]| tar[offset..][..bytes.len()].copy_from_slice(bytes);
    put(0, b"code.json");
    put(100, b"0000644");
    put(124, format!("{:011o}", content.len()).as_bytes());
    put(136, b"00000000000");
    put(148, b"        0");
    put(BLOCK, content);
    let checksum: u32 = tar[..BLOCK].iter().copied().map(u32::from).sum();
    tar[148..155].copy_from_slice(format!("{checksum:06o}\0").as_bytes());
    let length = tar.len() as u16;
    let trailer = [crc32(&tar), length.into()].map(u32::to_le_bytes);
    [&PREFIX[..], &length.to_le_bytes(), &(!length).to_le_bytes(), &tar, trailer.as_flattened()].concat()
}

pub fn unpack(archive: &[u8]) -> &[u8] {
    archive[PREFIX.len() + 4 + BLOCK..].split(|byte| *byte == 0).next().unwrap()
}

fn crc32(bytes: &[u8]) -> u32 {
    let shift = |crc: u32, _| (crc >> 1) ^ ((crc & 1) * 0xedb8_8320);
    !bytes.iter().fold(u32::MAX, |crc, byte| (0..8).fold(crc ^ u32::from(*byte), shift))
}
