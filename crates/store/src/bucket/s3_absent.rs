//! Stands in for the S3 client in a build without it. The type has no values.

use std::collections::HashMap;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};

use super::types::{BucketSettings, Object};
use crate::Error;

#[derive(Debug)]
pub(super) enum Client {}

impl Client {
    pub(super) fn new(_: &BucketSettings, _: &str) -> Result<Self, Error> {
        Err(Error::Refused(
            "bucket: this build has no S3 support; use a package, or build with `--features s3`".to_owned(),
        ))
    }

    pub(super) fn location(&self) -> &str {
        match *self {}
    }

    pub(super) fn put(&self, _: &Path, _: &mut dyn Read) -> Result<(), Error> {
        match *self {}
    }

    pub(super) fn get(&self, _: &Path, _: Option<u64>, _: &mut dyn Write) -> Result<bool, Error> {
        match *self {}
    }

    pub(super) fn head(&self, _: &Path) -> Result<Option<Object>, Error> {
        match *self {}
    }

    pub(super) fn list(&self, _: &Path) -> Result<HashMap<PathBuf, Object>, Error> {
        match *self {}
    }

    pub(super) fn delete(&self, _: &Path) -> Result<(), Error> {
        match *self {}
    }
}
