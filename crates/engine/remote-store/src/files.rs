//! Files that are named by absolute URLs, as in Iceberg's metadata. Like Iceberg, it does not percent-encode them.

use std::ops::Range;
use std::path::PathBuf;

use bytes::{Bytes, BytesMut};
use model::Millis;
use object_store::MultipartUpload;
use object_store::path::Path;

use crate::address::{Address, BucketAddress, Cloud};
use crate::clients::Credentials;
use crate::error::RemoteError;
use crate::objects::Objects;

/// Some stores require that all parts but the last have the same size.
const PART_BYTES: usize = 8 << 20;

/// A bucket or a directory.
#[derive(Clone, Debug)]
pub struct FileStore {
    objects: Objects,
    /// The URL of the bucket or directory.
    root: String,
    base: String,
    s3: Option<S3Access>,
    /// The former URL of a folder, and its present one.
    moved: Option<(String, String)>,
}

/// What another program needs to reach a bucket, apart from credentials.
#[derive(Clone, Debug)]
pub struct S3Access {
    pub endpoint: Option<String>,
    pub region: Option<String>,
}

/// A file that is written in pieces. It appears with its last one.
#[derive(Debug, Default)]
pub struct Upload {
    pending: BytesMut,
    parts: Option<Box<dyn MultipartUpload>>,
}

impl FileStore {
    /// Opens an address as for tiered storage. It may block on the disk.
    ///
    /// # Errors
    /// Describes an invalid address or a missing directory.
    pub fn open(url: &str) -> Result<Self, String> {
        let store = Self::at(Address::parse(url).map_err(|error| error.to_string())?)?;
        Ok(Self { objects: store.objects.read_only(Address::is_read_only(url)), ..store })
    }

    /// # Errors
    /// The directory does not exist.
    pub fn in_directory(path: PathBuf) -> Result<Self, String> {
        Self::at(Address::Folder(path))
    }

    fn at(address: Address) -> Result<Self, String> {
        let base = address.to_string().trim_end_matches('/').to_owned();
        let (root, s3) = match address {
            Address::Bucket(bucket) => {
                let access = S3Access { endpoint: bucket.endpoint.clone(), region: bucket.region.clone() };
                let access = (bucket.cloud == Cloud::S3).then_some(access);
                (Address::Bucket(BucketAddress { prefix: Path::default(), ..bucket }), access)
            }
            folder @ Address::Folder(_) => (folder, None),
        };
        let objects = Objects::open(&root, &Credentials::Environment)?;
        Ok(Self { objects, root: root.to_string().trim_end_matches('/').to_owned(), base, s3, moved: None })
    }

    /// Returns the URL of the configured prefix.
    #[must_use]
    pub fn base(&self) -> &str {
        &self.base
    }

    #[must_use]
    pub fn s3(&self) -> Option<&S3Access> {
        self.s3.as_ref()
    }

    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.objects.is_read_only()
    }

    /// Returns its path, if it is a directory.
    #[must_use]
    pub fn directory(&self) -> Option<&std::path::Path> {
        self.objects.folder()
    }

    /// Returns whether `url` is in this bucket or directory.
    #[must_use]
    pub fn reaches(&self, url: &str) -> bool {
        self.path(url).is_ok()
    }

    /// Returns a view of the store in which the URLs below the folder `from` lead to the same files below `to`.
    #[must_use]
    pub fn with_moved(&self, from: &str, to: &str) -> Self {
        Self { moved: Some((from.to_owned(), to.to_owned())), ..self.clone() }
    }

    fn path(&self, url: &str) -> Result<Path, RemoteError> {
        let moved = self.moved.as_ref().and_then(|(from, to)| Some([to, url.strip_prefix(from)?].concat()));
        let url = moved.as_deref().unwrap_or(url);
        // Hadoop's spellings.
        let usual = url.replacen("s3a://", "s3://", 1);
        let usual = match usual.strip_prefix("file:") {
            Some(path) => format!("file:///{}", path.trim_start_matches('/')),
            None => usual,
        };
        let relative = usual.strip_prefix(&self.root).and_then(|rest| rest.strip_prefix('/'));
        relative.and_then(|relative| Path::parse(relative).ok()).ok_or_else(|| RemoteError::Refused {
            action: "reach",
            object: url.to_owned(),
            reason: format!("it is outside {}", self.root),
        })
    }

    pub async fn read(&self, url: &str, bytes_max: u64) -> Result<Bytes, RemoteError> {
        self.objects.read_whole(&self.path(url)?, bytes_max).await
    }

    /// Reads a part of a file that must have `size` bytes.
    pub async fn read_range(&self, url: &str, range: Range<u64>, size: u64) -> Result<Bytes, RemoteError> {
        self.objects.read(&self.path(url)?, range, size).await
    }

    pub async fn size(&self, url: &str) -> Result<u64, RemoteError> {
        self.objects.size(&self.path(url)?).await
    }

    pub async fn write(&self, url: &str, bytes: Bytes) -> Result<(), RemoteError> {
        self.objects.write(&self.path(url)?, bytes).await
    }

    /// Adds the next piece of a file. A small file takes one request.
    pub async fn append(
        &self,
        url: &str,
        upload: &mut Upload,
        mut piece: Bytes,
        is_last: bool,
    ) -> Result<(), RemoteError> {
        let (path, uploads) = (self.path(url)?, self.objects.uploads());
        loop {
            upload
                .pending
                .extend_from_slice(&piece.split_to(piece.len().min(PART_BYTES - upload.pending.len())));
            if piece.is_empty() {
                break;
            }
            let parts = match upload.parts.take() {
                Some(parts) => parts,
                None => self.objects.begin(&path).await?,
            };
            let part = upload.parts.insert(parts).put_part(upload.pending.split().freeze().into());
            uploads.send(&path, PART_BYTES, part).await?;
        }
        if !is_last {
            return Ok(());
        }
        let rest = upload.pending.split().freeze();
        let Some(mut parts) = upload.parts.take() else { return self.objects.write(&path, rest).await };
        uploads.send(&path, rest.len(), parts.put_part(rest.into())).await?;
        uploads.send(&path, PART_BYTES, parts.complete()).await.map(drop)
    }

    /// Deletes a file. A missing one is not an error.
    pub async fn delete(&self, url: &str) -> Result<(), RemoteError> {
        self.objects.delete(&self.path(url)?).await
    }

    /// Returns the URLs of all files below a folder.
    pub async fn list(&self, folder: &str) -> Result<Vec<String>, RemoteError> {
        let mut urls = Vec::new();
        let note = |object: &object_store::ObjectMeta| {
            urls.push(format!("{}/{}", self.root, object.location));
            false
        };
        self.objects.list(&self.path(folder)?, note).await?;
        Ok(urls)
    }

    /// Returns the names of the folders in a folder.
    pub async fn folders_in(&self, folder: &str) -> Result<Vec<String>, RemoteError> {
        self.objects.folders_in(&self.path(folder)?).await
    }

    /// Removes the partial uploads that a crashed process has left below a folder of a directory.
    pub async fn remove_unfinished(&self, folder: &str, written_before: Millis) -> Result<(), RemoteError> {
        self.objects.remove_unfinished(&self.path(folder)?, written_before).await;
        Ok(())
    }
}
