//! Masks the file of a finished log, which outlives the settings that list its secrets.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use mask::Mask;

const CHUNK_BYTES: usize = 1024 * 1024;

/// Masks a file in place. An I/O error leaves it partly masked.
pub fn mask_file(mask: &Mask, file: &File) -> io::Result<()> {
    let length = usize::try_from(file.metadata()?.len()).map_err(io::Error::other)?;
    let margin = mask.margin();
    let step = CHUNK_BYTES.max(margin);
    // The original bytes from `start` on. Asterisks in the margin would hide a match that overlaps another.
    let mut window = Vec::new();
    let mut start = 0;
    for offset in (0..length).step_by(step) {
        let end = length.min(offset + step);
        window.drain(..offset.saturating_sub(margin) - start);
        start = offset.saturating_sub(margin);
        let known = window.len();
        window.resize(length.min(end + margin) - start, 0);
        file.read_exact_at(&mut window[known..], (start + known) as u64)?;
        let mut masked = window.clone();
        if mask.apply(&mut masked) {
            file.write_all_at(&masked[offset - start..end - start], offset as u64)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(secret: &str, mut content: Vec<u8>) -> Vec<u8> {
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(&content, 0).unwrap();
        mask_file(&Mask::of([&secret.to_owned()]).unwrap(), &file).unwrap();
        file.read_exact_at(&mut content, 0).unwrap();
        content
    }

    #[test]
    fn masks_overlapping_matches_across_chunks() {
        let content = [vec![b' '; CHUNK_BYTES - 20], vec![b'7'; 100]].concat();
        assert!(!masked("77777777", content).contains(&b'7'));
    }

    #[test]
    fn masks_secrets_that_straddle_chunks() {
        for before in 0..9 {
            let content = [&vec![b' '; CHUNK_BYTES - before][..], b"hunter2 hunter2"].concat();
            assert!(masked("hunter2", content).ends_with(b" ******* *******"), "{before}");
        }
    }
}
