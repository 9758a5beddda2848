//! Access to named objects in any kind of store. A read returns exactly the announced length, or an error.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::UNIX_EPOCH;
use std::{fmt, io};

use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt, TryStreamExt};
use model::{Millis, clamp};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{
    GetOptions, GetRange, GetResult, GetResultPayload, MultipartUpload, ObjectMeta, ObjectStore,
    ObjectStoreExt, PutMode, PutOptions,
};
use supervisor::Task;
use tokio::runtime::Handle;

use crate::address::Address;
use crate::clients::{self, Credentials, IDLE_TIMEOUT};
use crate::error::{RemoteError, http_status};
use crate::uploads::Uploads;

/// Maximum buffer size that is allocated before the data has arrived.
const PREALLOCATED_BYTES_MAX: usize = 1 << 20;

#[derive(Clone)]
pub(crate) struct Objects {
    store: Arc<dyn ObjectStore>,
    /// Clients of the same store without a read timeout: it sends nothing until it has the whole request.
    uploads: Arc<Uploads>,
    is_read_only: bool,
    /// Before all names.
    prefix: Path,
    address: String,
    /// The root directory, if objects are stored as files.
    folder: Option<PathBuf>,
}

impl fmt::Debug for Objects {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.address)
    }
}

impl Objects {
    /// # Errors
    /// The library's error message.
    pub(crate) fn open(address: &Address, credentials: &Credentials) -> Result<Self, String> {
        let (store, uploads, prefix): (Arc<dyn ObjectStore>, _, _) = match address {
            Address::Bucket(bucket) => {
                let (store, uploads) =
                    clients::open(bucket, credentials, IDLE_TIMEOUT).map_err(|error| error.to_string())?;
                (store, uploads, bucket.prefix.clone())
            }
            Address::Folder(path) => {
                // Do not create the directory: if the shared one is not mounted, it would end up on this
                // machine's own disk.
                if !path.is_dir() {
                    return Err(
                        "the directory does not exist: mount it, or create it on a disk that all brokers share"
                            .into(),
                    );
                }
                let folder = LocalFileSystem::new_with_prefix(path).map_err(|error| error.to_string())?;
                let folder: Arc<dyn ObjectStore> =
                    Arc::new(folder.with_fsync(true).with_automatic_cleanup(true));
                (Arc::clone(&folder), Uploads::new(Arc::clone(&folder), folder, None), Path::default())
            }
        };
        let folder = match address {
            Address::Folder(path) => Some(path.clone()),
            Address::Bucket(_) => None,
        };
        Ok(Self { store, uploads, is_read_only: false, prefix, address: address.to_string(), folder })
    }

    pub(crate) fn over(store: Arc<dyn ObjectStore>) -> Self {
        let uploads = Uploads::new(Arc::clone(&store), Arc::clone(&store), None);
        Self {
            address: store.to_string(),
            store,
            uploads,
            is_read_only: false,
            prefix: Path::default(),
            folder: None,
        }
    }

    pub(crate) fn read_only(self, is_read_only: bool) -> Self {
        Self { is_read_only, ..self }
    }

    pub(crate) fn folder(&self) -> Option<&std::path::Path> {
        self.folder.as_deref()
    }

    pub(crate) fn is_read_only(&self) -> bool {
        self.is_read_only
    }

    fn check_writable(&self, action: &'static str, path: &Path) -> Result<(), RemoteError> {
        if self.is_read_only {
            let reason = "the address has read_only=true".to_owned();
            return Err(RemoteError::Refused { action, object: path.to_string(), reason });
        }
        Ok(())
    }

    pub(crate) fn uploads(&self) -> &Arc<Uploads> {
        &self.uploads
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// Returns the path of an object or a folder of objects.
    pub(crate) fn path<'a>(&self, parts: impl IntoIterator<Item = &'a str>) -> Path {
        parts.into_iter().fold(self.prefix.clone(), |path, part| path.join(part))
    }

    /// Reads a range of an object whose total size must be `size`.
    pub(crate) async fn read(&self, path: &Path, range: Range<u64>, size: u64) -> Result<Bytes, RemoteError> {
        let options = GetOptions { range: Some(GetRange::Bounded(range.clone())), ..GetOptions::default() };
        let found = self.store.get_opts(path, options).await;
        let found = found.map_err(|error| RemoteError::of("read", path, &error))?;
        if found.meta.size != size {
            return Err(RemoteError::damaged(
                path,
                format!("the object has {} bytes, but {size} were uploaded", found.meta.size),
            ));
        }
        if found.range != range {
            return Err(RemoteError::damaged(
                path,
                format!("received bytes {:?}, but requested {range:?}", found.range),
            ));
        }
        body(path, found).await
    }

    /// Reads a whole object of at most `bytes_max` bytes.
    pub(crate) async fn read_whole(&self, path: &Path, bytes_max: u64) -> Result<Bytes, RemoteError> {
        let found = self.store.get(path).await.map_err(|error| RemoteError::of("read", path, &error))?;
        if found.meta.size > bytes_max {
            return Err(RemoteError::damaged(
                path,
                format!("the object is too large ({} bytes)", found.meta.size),
            ));
        }
        body(path, found).await
    }

    pub(crate) async fn write(&self, path: &Path, bytes: Bytes) -> Result<(), RemoteError> {
        self.check_writable("write", path)?;
        let client = self.uploads.client();
        self.uploads.send(path, bytes.len(), client.put(path, bytes.into())).await.map(drop)
    }

    /// Creates an object. Returns false if it already exists.
    pub(crate) async fn write_new(&self, path: &Path, bytes: Bytes) -> Result<bool, RemoteError> {
        let options = PutOptions { mode: PutMode::Create, ..PutOptions::default() };
        self.check_writable("write", path)?;
        let client = self.uploads.client();
        let request = client.put_opts(path, bytes.clone().into(), options);
        match self.uploads.within_limit(path, bytes.len(), request).await? {
            Ok(_) => Ok(true),
            Err(object_store::Error::AlreadyExists { .. }) => Ok(false),
            // Older stores do not support conditional writes.
            Err(error) if is_not_implemented(&error) => self.write(path, bytes).await.map(|()| true),
            // Some file systems do not support the hard link that a conditional write needs.
            Err(_) if self.folder.is_some() => self.write(path, bytes).await.map(|()| true),
            Err(error) => Err(self.uploads.failed(path, &error)),
        }
    }

    /// Starts a multipart upload.
    pub(crate) async fn begin(&self, path: &Path) -> Result<Box<dyn MultipartUpload>, RemoteError> {
        self.check_writable("write", path)?;
        let client = self.uploads.client();
        if self.folder.is_none() {
            return self.uploads.send(path, 0, client.put_multipart(path)).await;
        }
        // The library creates the file on the calling thread.
        let owned_path = path.clone();
        let begin = move || Handle::current().block_on(client.put_multipart(&owned_path));
        let begun = Task::isolated("remote-upload")
            .spawn_blocking(begin)
            .await
            .unwrap_or_else(|error| Err(error.into()));
        begun.map_err(|error| RemoteError::of("write", path, &error))
    }

    pub(crate) async fn size(&self, path: &Path) -> Result<u64, RemoteError> {
        let found = self.store.head(path).await;
        found.map(|meta| meta.size).map_err(|error| RemoteError::of("find", path, &error))
    }

    /// Deletes an object. A missing object is not an error.
    pub(crate) async fn delete(&self, path: &Path) -> Result<(), RemoteError> {
        self.check_writable("delete", path)?;
        match self.store.delete(path).await.map_err(|error| RemoteError::of("delete", path, &error)) {
            Err(RemoteError::Missing { .. }) => Ok(()),
            deleted => deleted,
        }
    }

    /// Lists the objects under `folder` that pass `filter`.
    pub(crate) async fn list(
        &self,
        folder: &Path,
        mut filter: impl FnMut(&ObjectMeta) -> bool + Send,
    ) -> Result<Vec<ObjectMeta>, RemoteError> {
        let listed = self.store.list(Some(folder));
        let found = listed.try_filter(|meta| std::future::ready(filter(meta))).try_collect().await;
        found.map_err(|error| RemoteError::of("list", folder, &error))
    }

    /// Removes partial uploads older than `written_before` that a crashed process left in `folder`. In a
    /// directory they are files that listings hide. An S3-compatible store needs a lifecycle rule for this.
    pub(crate) async fn remove_unfinished(&self, folder: &Path, written_before: Millis) {
        let Some(root) = self.folder.as_ref().filter(|_| !self.is_read_only) else { return };
        let folder = folder.parts().fold(root.clone(), |path, part| path.join(part.as_ref()));
        let removed = Task::isolated("remote-upload-cleanup")
            .spawn_blocking(move || remove_staged(&folder, written_before))
            .await;
        if let Ok(Err(error)) = removed
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::debug!(store = %self.address, %error, "failed to remove incomplete uploads");
        }
    }

    /// Returns the names of the folders in `folder`.
    pub(crate) async fn folders_in(&self, folder: &Path) -> Result<Vec<String>, RemoteError> {
        let prefix = Some(folder).filter(|prefix| !prefix.is_root());
        let listed = self.store.list_with_delimiter(prefix).await;
        let listed = listed.map_err(|error| RemoteError::of("list", folder, &error))?;
        let names = listed.common_prefixes.iter().filter_map(|path| path.filename());
        Ok(names.map(str::to_owned).collect())
    }
}

fn is_not_implemented(error: &object_store::Error) -> bool {
    matches!(error, object_store::Error::NotImplemented { .. } | object_store::Error::NotSupported { .. })
        || http_status(error) == Some(501)
        || error.to_string().contains("<Code>NotImplemented</Code>")
}

/// The library writes `name` as `name#1` first.
fn remove_staged(folder: &std::path::Path, written_before: Millis) -> io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let meta = entry.metadata()?;
        if meta.is_dir() {
            remove_staged(&entry.path(), written_before)?;
            continue;
        }
        let written = meta.modified()?.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis());
        let is_old = i64::try_from(written).is_ok_and(|written| written < written_before.0);
        if is_old && entry.file_name().to_string_lossy().contains('#') {
            std::fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

/// Reads a response body and checks that it has exactly the announced length.
async fn body(path: &Path, found: GetResult) -> Result<Bytes, RemoteError> {
    let len = clamp::size(found.range.end - found.range.start);
    let failed = |error| RemoteError::of("read", path, &error);
    let short = |came: usize| RemoteError::Unavailable {
        action: "read",
        object: path.to_string(),
        reason: format!("the response ended after {came} of {len} bytes"),
    };
    let mut stream = match found.payload {
        GetResultPayload::Stream(stream) => stream,
        GetResultPayload::File(..) => {
            let bytes = found.bytes().await.map_err(failed)?;
            return if bytes.len() == len { Ok(bytes) } else { Err(short(bytes.len())) };
        }
    };
    let mut all = BytesMut::new();
    while let Some(part) = stream.next().await {
        let part = part.map_err(failed)?;
        if part.len() > len - all.len() {
            return Err(RemoteError::damaged(path, format!("received more than the expected {len} bytes")));
        }
        if part.len() == len {
            return Ok(part);
        }
        if all.is_empty() {
            all.reserve(len.min(PREALLOCATED_BYTES_MAX));
        }
        all.extend_from_slice(&part);
    }
    if all.len() == len { Ok(all.freeze()) } else { Err(short(all.len())) }
}

#[cfg(test)]
mod status_tests;

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Read, Write};
    use std::net::{TcpListener, TcpStream};
    use std::time::Duration;

    use super::*;

    const IDLE_TIMEOUT: Duration = Duration::from_millis(500);

    /// Reads the request, stays silent for `silence`, and then sends one byte every tenth of that time.
    fn serve(connection: &TcpStream, silence: Duration) -> io::Result<()> {
        let mut lines = BufReader::new(connection);
        let (mut line, mut head, mut body) = (String::new(), String::new(), 0);
        while lines.read_line(&mut line)? > 2 {
            let line = std::mem::take(&mut line).to_ascii_lowercase();
            body = line.strip_prefix("content-length: ").map_or(body, |len| len.trim().parse().unwrap());
            head += &line;
        }
        lines.read_exact(&mut vec![0; body])?;
        let mut answer = connection;
        if head.starts_with("put ") || head.contains("/silent") {
            std::thread::sleep(silence);
        }
        write!(answer, "HTTP/1.1 200 OK\r\nETag: \"1\"\r\nLast-Modified: Thu, 01 Jan 2026 00:00:00 GMT\r\n")?;
        if head.starts_with("put ") {
            return write!(answer, "Content-Length: 0\r\nConnection: close\r\n\r\n");
        }
        write!(answer, "Content-Length: 20\r\nConnection: close\r\n\r\n")?;
        for _ in 0..20 {
            std::thread::sleep(silence / 10);
            answer.write_all(b"x")?;
        }
        Ok(())
    }

    #[tokio::test]
    async fn a_slow_store_is_waited_for_and_a_silent_one_only_while_it_takes_an_upload() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        std::thread::spawn(move || {
            for connection in listener.incoming() {
                std::thread::spawn(move || serve(&connection.unwrap(), 2 * IDLE_TIMEOUT));
            }
        });
        let url = format!("s3://bucket?region=r&endpoint=http://{address}&allow_http=true");
        let Address::Bucket(address) = Address::parse(&url).unwrap() else { panic!("no folder") };
        let credentials = Credentials::Static {
            access_key_id: "key".into(),
            secret_access_key: "secret".into(),
            session_token: None,
        };
        let (store, uploads) = clients::open(&address, &credentials, IDLE_TIMEOUT).unwrap();
        let objects = Objects { uploads, ..Objects::over(store) };
        objects.write(&Path::from("object"), Bytes::from(vec![0; 100_000])).await.unwrap();
        assert_eq!(objects.read_whole(&Path::from("slow"), 20).await.unwrap(), [b'x'; 20][..]);
        let silent = objects.read_whole(&Path::from("silent"), 20).await.unwrap_err();
        assert!(silent.is_temporary(), "{silent}");
    }
}
