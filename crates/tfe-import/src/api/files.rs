//! Streams states and configurations through unnamed temporary files, which a killed process cannot leave behind.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;
use std::time::Duration;

use md5::Md5;
use reqwest::{Body, Method};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::transport::{Api, next_chunk};
use crate::error::{Error, Result};

const UPLOAD_TIMEOUT: Duration = Duration::from_secs(60 * 60);
const CHUNK_BYTES: usize = 128 << 10;

pub(crate) struct Download {
    pub(crate) file: Arc<File>,
    pub(crate) size: u64,
    pub(crate) md5: String,
    pub(crate) sha256: String,
}

impl Download {
    /// Reads by offset, because an abandoned attempt may still be reading the file.
    fn body(&self) -> Body {
        let file = self.file.clone();
        let size = self.size;
        let chunks = (0..size).step_by(CHUNK_BYTES).map(move |offset| -> io::Result<Vec<u8>> {
            let mut chunk = vec![0; usize::try_from(size - offset).unwrap_or(usize::MAX).min(CHUNK_BYTES)];
            file.read_exact_at(&mut chunk, offset)?;
            Ok(chunk)
        });
        Body::wrap_stream(futures::stream::iter(chunks))
    }
}

impl Api {
    pub(crate) async fn download(&self, reference: &str) -> Result<Download> {
        let url = self.url(reference)?;
        let attempt = async || {
            let mut response = self.follow(&url, "application/json, */*").await?;
            let status = response.status().as_u16();
            if status != 200 {
                // The body could quote the URL.
                let message = format!("{} refused a download with {status}", self.name());
                return Err(Error::Refused { status, message }.into());
            }
            let (mut file, mut md5, mut sha256) = (tempfile::tempfile()?, Md5::new(), Sha256::new());
            while let Some(chunk) = next_chunk(&mut response).await? {
                file.write_all(&chunk)?;
                md5.update(&chunk);
                sha256.update(&chunk);
            }
            let (md5, sha256) = (hex::encode(md5.finalize()), hex::encode(sha256.finalize()));
            Ok(Download { size: file.metadata()?.len(), file: Arc::new(file), md5, sha256 })
        };
        self.retry("a download", attempt).await
    }

    /// Creates a version in Signalbox, and uploads its content to the URL in `attribute`. A duplicate version stays
    /// pending, and a duplicate upload has no effect.
    pub(crate) async fn upload(
        &self,
        list: &str,
        version: &Value,
        attribute: &str,
        content: &Download,
    ) -> Result<()> {
        let created = self.post(list, version).await?;
        // The daemon's public URL may be unreachable from here.
        let path =
            created["data"]["attributes"][attribute].as_str().and_then(|url| url.rsplit_once("/uploads/"));
        let (_, path) = path.ok_or_else(|| Error::Check("Signalbox returned no upload URL".into()))?;
        let url = self.resolve(&self.base, &format!("uploads/{path}"))?;
        let attempt = async || {
            let request = self.request(Method::PUT, &url).header("content-length", content.size);
            self.read(self.send(request.body(content.body()), UPLOAD_TIMEOUT).await?, "an upload").await
        };
        self.retry("an upload", attempt).await.map(drop)
    }
}
