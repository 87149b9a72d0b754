//! The provider's side of a plugin connection.

use std::env;
use std::io::{self, Write as _};
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use bytes::Bytes;
use h2::RecvStream;
use h2::server::SendResponse;
use http::{HeaderMap, HeaderValue, Request, Response};
use rustls::pki_types::PrivatePkcs8KeyDer;
use tempfile::NamedTempFile;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsAcceptor;

use crate::error::Error;
use crate::grpc;

/// Answers the calls of a provider.
pub(crate) trait Methods: Send + Sync + 'static {
    /// Returns the response, or `None` to refuse the call. The method's name has no path.
    fn call(&self, method: &str, request: &[u8]) -> Result<Option<Bytes>, Error>;
}

pub(crate) struct Server {
    /// The listener, and its path as the environment spells it. A relative one keeps within the limit for sockets.
    socket: NamedTempFile<(UnixListener, PathBuf)>,
    /// Its certificate in Base64, and the acceptor. `None` if the client does not use TLS.
    tls: Option<(String, TlsAcceptor)>,
}

impl Server {
    pub(crate) fn bind() -> Result<Self, Error> {
        let directory = env::var_os("PLUGIN_UNIX_SOCKET_DIR").map_or_else(env::temp_dir, Into::into);
        let socket = tempfile::Builder::new().prefix("plugin").make_in(&directory, |absolute| {
            let path = directory.join(absolute.file_name().unwrap_or_default());
            Ok((UnixListener::bind(&path)?, path))
        })?;
        Ok(Self { socket, tls: env::var_os("PLUGIN_CLIENT_CERT").map(|_| tls()).transpose()? })
    }

    /// Tells the client where to connect, and answers it until it disconnects.
    pub(crate) async fn serve(self, methods: impl Methods) -> Result<(), Error> {
        let ((listener, path), file) = self.socket.into_parts();
        listener.set_nonblocking(true)?;
        let listener = tokio::net::UnixListener::from_std(listener)?;
        let (certificate, acceptor) = self.tls.unzip();
        writeln!(io::stdout(), "1|5|unix|{}|grpc|{}", path.display(), certificate.unwrap_or_default())?;
        let (stream, _) = listener.accept().await?;
        drop((listener, file));
        match acceptor {
            Some(acceptor) => converse(acceptor.accept(stream).await?, methods).await,
            None => converse(stream, methods).await,
        }
    }
}

fn tls() -> Result<(String, TlsAcceptor), Error> {
    let key = rcgen::generate_simple_self_signed(["localhost".to_owned()]).map_err(Error::other)?;
    let certificate = key.cert.der();
    // The client is not authenticated: schemas are not secret, and ring cannot verify the engine's P-521 key.
    let private_key = PrivatePkcs8KeyDer::from(key.signing_key.serialize_der()).into();
    #[expect(deprecated, reason = "a local socket needs no post-quantum algorithm")]
    let provider = rustls::crypto::ring::default_provider();
    let mut config = rustls::ServerConfig::builder_with_provider(provider.into())
        .with_safe_default_protocol_versions()
        .and_then(|builder| {
            builder.with_no_client_auth().with_single_cert(vec![certificate.clone()], private_key)
        })
        .map_err(Error::other)?;
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok((BASE64_STANDARD_NO_PAD.encode(certificate), Arc::new(config).into()))
}

async fn converse(stream: impl AsyncRead + AsyncWrite + Unpin, methods: impl Methods) -> Result<(), Error> {
    let methods = Arc::new(methods);
    let mut connection = h2::server::handshake(stream).await?;
    // The engine disconnects abruptly.
    while let Some(Ok((request, responder))) = connection.accept().await {
        tokio::spawn(answer(request, responder, Arc::clone(&methods)));
    }
    Ok(())
}

async fn answer(
    request: Request<RecvStream>,
    mut responder: SendResponse<Bytes>,
    methods: Arc<impl Methods>,
) -> Result<(), Error> {
    let (request, mut body) = request.into_parts();
    let path = request.uri.path();
    let message = match path.strip_prefix(grpc::PROVIDER) {
        Some(method) => methods.call(method, &grpc::unframe(grpc::read_body(&mut body).await?)?)?,
        None if path == grpc::SHUTDOWN => grpc::read_body(&mut body).await.map(|_| Some(Bytes::new()))?,
        None => None,
    };
    let mut head = Response::new(());
    head.headers_mut().insert(http::header::CONTENT_TYPE, HeaderValue::from_static(grpc::CONTENT_TYPE));
    let Some(message) = message else {
        head.headers_mut().insert(grpc::STATUS, HeaderValue::from_static(grpc::UNIMPLEMENTED));
        responder.send_response(head, true)?;
        return Ok(());
    };
    let mut stream = responder.send_response(head, false)?;
    stream.send_data(grpc::frame(&message)?, false)?;
    let mut trailers = HeaderMap::new();
    trailers.insert(grpc::STATUS, HeaderValue::from_static(grpc::OK));
    Ok(stream.send_trailers(trailers)?)
}
