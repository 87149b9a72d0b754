//! A client of the Terraform Enterprise API that paces and retries its requests.

mod documents;
mod files;
mod transport;

pub(crate) use files::Download;
pub use transport::Api;
