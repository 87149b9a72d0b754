//! Stands in for the start of the provider that only asks for schemas.

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::os::unix::net::UnixListener;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::{env, fs};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use bytes::Bytes;
use h2::RecvStream;
use h2::server::SendResponse;
use http::{HeaderMap, HeaderValue, Request, Response};
use rustls::pki_types::PrivatePkcs8KeyDer;
use tempfile::NamedTempFile;
use tokio_rustls::TlsAcceptor;

use crate::error::Error;
use crate::grpc;
use crate::launcher::{REFUSAL_VARIABLE, SCHEMAS_VARIABLE, SWAP_VARIABLE};
use crate::schemas::Schemas;
use crate::swap::Swap;

/// The hidden subcommand: `serve-schemas PROVIDER ARGUMENTS…`.
pub const SERVE: &str = "serve-schemas";

/// Serves the wrapper's schemas to the engine, or replaces this process with the provider if that is not possible.
pub fn run_serve(mut arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let served = undo_swap().and_then(|()| match (Stub::prepare(), arguments.next()) {
        (Ok(stub), _) => grpc::block_on(stub.serve()),
        (Err(_), Some(provider)) => Err(Command::new(provider).args(arguments).exec().into()),
        (Err(error), None) => Err(error),
    });
    served.map_or_else(
        |error| {
            let _ = writeln!(io::stderr(), "Error: cannot serve the cached schemas: {error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}

/// The engine starts providers in the root module.
fn undo_swap() -> Result<(), Error> {
    Swap::read(env::var_os(SWAP_VARIABLE).unwrap_or_default().as_ref())?.undo(".".as_ref())?;
    Ok(())
}

struct Stub {
    schemas: Schemas,
    socket: NamedTempFile<UnixListener>,
    tls: TlsAcceptor,
    /// The line from which the engine learns the socket and the certificate.
    handshake: String,
}

impl Stub {
    fn prepare() -> Result<Self, Error> {
        let path = env::var_os(SCHEMAS_VARIABLE).unwrap_or_default();
        let stored = fs::read(&path)?;
        fs::remove_file(&path)?;
        let schemas = Schemas::decode(stored)?;
        if env::var_os("PLUGIN_CLIENT_CERT").is_none() {
            return Err(Error::other("the engine does not use TLS"));
        }
        let directory = env::var_os("PLUGIN_UNIX_SOCKET_DIR").map_or_else(env::temp_dir, Into::into);
        let socket =
            tempfile::Builder::new().prefix("plugin").make_in(directory, |path| UnixListener::bind(path))?;
        let key = rcgen::generate_simple_self_signed(["localhost".to_owned()]).map_err(Error::other)?;
        let certificate = key.cert.der();
        let handshake = format!(
            "1|5|unix|{}|grpc|{}",
            socket.path().display(),
            BASE64_STANDARD_NO_PAD.encode(certificate)
        );
        // The client is not authenticated: schemas are not secret, and ring cannot verify the engine's P-521 key.
        let private_key = PrivatePkcs8KeyDer::from(key.signing_key.serialize_der()).into();
        let mut config =
            rustls::ServerConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
                .with_safe_default_protocol_versions()
                .and_then(|builder| {
                    builder.with_no_client_auth().with_single_cert(vec![certificate.clone()], private_key)
                })
                .map_err(Error::other)?;
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Self { schemas, socket, tls: Arc::new(config).into(), handshake })
    }

    /// Answers the first client until it disconnects.
    async fn serve(self) -> Result<(), Error> {
        let (listener, path) = self.socket.into_parts();
        listener.set_nonblocking(true)?;
        let listener = tokio::net::UnixListener::from_std(listener)?;
        writeln!(io::stdout(), "{}", self.handshake)?;
        let (stream, _) = listener.accept().await?;
        drop((listener, path));
        let mut connection = h2::server::handshake(self.tls.accept(stream).await?).await?;
        // The engine disconnects abruptly.
        while let Some(Ok((request, responder))) = connection.accept().await {
            let message = match request.uri().path() {
                grpc::GET_SCHEMA => Some(self.schemas.provider.clone()),
                grpc::GET_IDENTITIES => Some(self.schemas.identities.clone()),
                grpc::SHUTDOWN => Some(Bytes::new()),
                path => {
                    if let Some(method) = path.strip_prefix(grpc::PROVIDER).filter(|method| *method != "Stop")
                    {
                        fs::write(env::var_os(REFUSAL_VARIABLE).unwrap_or_default(), method)?;
                    }
                    None
                }
            };
            tokio::spawn(answer(request, responder, message));
        }
        Ok(())
    }
}

/// Refuses the call if there is no `message`.
async fn answer(
    mut request: Request<RecvStream>,
    mut responder: SendResponse<Bytes>,
    message: Option<Bytes>,
) -> Result<(), Error> {
    let mut head = Response::new(());
    head.headers_mut().insert(http::header::CONTENT_TYPE, HeaderValue::from_static(grpc::CONTENT_TYPE));
    let Some(message) = message else {
        head.headers_mut().insert(grpc::STATUS, HeaderValue::from_static(grpc::UNIMPLEMENTED));
        responder.send_response(head, true)?;
        return Ok(());
    };
    grpc::read_body(request.body_mut()).await?;
    let mut stream = responder.send_response(head, false)?;
    stream.send_data(grpc::frame(&message)?, false)?;
    let mut trailers = HeaderMap::new();
    trailers.insert(grpc::STATUS, HeaderValue::from_static(grpc::OK));
    Ok(stream.send_trailers(trailers)?)
}
