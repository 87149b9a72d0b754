//! State uploads, either inline in the request or through a pending version's upload URL.

use std::io::{self, Write};

use base64::prelude::BASE64_STANDARD;
use base64::read::DecoderReader;
use engine::{StatePush, StateUploadRequest};
use md5::{Digest as _, Md5};
use store::Blob;
use wire::{NewStateVersion, One, StateVersionAttributes};

use crate::ApiState;
use crate::budget;
use crate::jsonapi::{ApiError, Fault, Result};
use crate::operation::{
    Action, AuthorizedRequest, Created, EmptyOk, JsonState, OnStateUpload, OnWorkspace, Operation, RawState,
    SecretInPath, StateBody, Upload, post, put,
};
use crate::reader::Reader;
use crate::spool::{self, Limits};

pub(super) fn operations() -> Vec<Operation> {
    vec![
        post("/api/v2/workspaces/{workspace}/state-versions", Action::WriteState)
            .summary("Creates the current state version, or a pending one whose content is uploaded later.")
            .conflicts()
            .to(create),
        put("/uploads/state-versions/{state_version}/state/{secret}", SecretInPath)
            .summary("Uploads the content of a pending state version, and makes it current.")
            .conflicts()
            .to(receive),
        put("/uploads/state-versions/{state_version}/json-state/{secret}", SecretInPath)
            .summary("Uploads the JSON form of a pending state version.")
            .to(receive_json),
    ]
}

/// Creates a state version. Without inline state, the response contains an upload URL.
async fn create(
    on: OnWorkspace,
    request: AuthorizedRequest<StateBody>,
) -> Result<Created<One<StateVersionAttributes>>> {
    let NewStateVersion { state, md5, serial, lineage, force } = request.body.0;
    let Reader { api, user } = &on.reader;
    if user.is_terraform {
        api.engine().admit_state_of_terraform(user.principal(), &on.workspace).await?;
    }
    let Some(state) = state.filter(|state| !state.is_empty()) else {
        let announcement = StateUploadRequest { serial, lineage, md5, force };
        let upload = api.engine().begin_state_upload(user.principal(), on.workspace.id, announcement).await?;
        return Ok(Created(on.reader.state_upload_resource(&upload).into()));
    };
    let mut scratch = Md5Writer { into: api.store().blobs().scratch(), sum: Md5::new() };
    let decode = move || {
        let decoded = io::copy(&mut DecoderReader::new(state.as_bytes(), &BASE64_STANDARD), &mut scratch);
        (decoded, scratch.into.finish(), hex::encode(scratch.sum.finalize()))
    };
    let (decoded, state, sum) = async_util::spawn_blocking(decode).await.map_err(io::Error::other)?;
    budget::release();
    decoded.map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => {
            ApiError::invalid(vec![Fault::at("/data/attributes/state", format!("is not base64: {error}"))])
        }
        _ => error.into(),
    })?;
    if let Some(md5) = md5.filter(|md5| !md5.is_empty() && !md5.eq_ignore_ascii_case(&sum)) {
        let detail = format!("is {md5:?}, and the bytes of the state have MD5 {sum}");
        return Err(ApiError::invalid(vec![Fault::at("/data/attributes/md5", detail)]));
    }
    let push = StatePush { state: state?, serial, lineage, force };
    let version = api.engine().push_state(user.principal(), on.workspace.id, push).await?;
    let outputs = on.reader.output_names(&version).await?;
    Ok(Created(on.reader.state_version_resource(&version, Some(&outputs)).into()))
}

/// A writer that computes the MD5 of its input.
struct Md5Writer<W> {
    into: W,
    sum: Md5,
}

impl<W: Write> Write for Md5Writer<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.into.write(bytes)?;
        self.sum.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.into.flush()
    }
}

/// Spools an upload and returns it with its MD5.
async fn received(api: &ApiState, request: AuthorizedRequest<Upload>) -> Result<(Blob, String)> {
    let server = &api.engine().config().server;
    let limits = Limits { size: server.max_state_size, time: server.upload_time_limit };
    let into = Md5Writer { into: api.store().blobs().scratch(), sum: Md5::new() };
    let received = spool::receive(&request.headers, request.body.0, limits, into).await;
    let Md5Writer { into, sum } =
        received.map_err(|error| error.limited_by("max_state_size").in_status_line())?;
    let state = async_util::spawn_blocking(|| into.finish()).await.map_err(io::Error::other)??;
    Ok((state, hex::encode(sum.finalize())))
}

async fn receive(on: OnStateUpload<RawState>, request: AuthorizedRequest<Upload>) -> Result<EmptyOk> {
    let engine = on.api.engine();
    let upload = match on.api.store().state_upload(on.id).await {
        Ok(upload) => upload,
        // This is a retry of a completed upload.
        Err(store::Error::NotFound(_)) if on.api.store().state_version(on.id).await.is_ok() => {
            return Ok(EmptyOk);
        }
        Err(error) => return Err(error.into()),
    };
    let (state, md5) = received(&on.api, request).await?;
    engine
        .finish_state(&upload, state, &md5)
        .await
        .map_err(|refusal| ApiError::from(refusal).in_status_line())?;
    Ok(EmptyOk)
}

async fn receive_json(on: OnStateUpload<JsonState>, request: AuthorizedRequest<Upload>) -> Result<EmptyOk> {
    let (json, _) = received(&on.api, request).await?;
    on.api.engine().store_state_json(on.id, json).await?;
    Ok(EmptyOk)
}
