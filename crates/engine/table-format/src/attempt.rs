//! Names the files of one try at a commit, so that their paths prove which of them are garbage.
//!
//! A table counts its commits, and an attempt has the number of the commit that it hopes to be. It can succeed only while the table's count is
//! one lower. So once the table has reached that number, the attempt's files are either in its snapshots, or never will be.

/// The folders below a table's location.
pub(crate) const DATA: &str = "data";
pub(crate) const METADATA: &str = "metadata";
const NUMBER_DIGITS: usize = 10;
const RANDOM_DIGITS: usize = 16;

#[derive(Clone, Debug)]
pub struct Attempt {
    pub(crate) number: u64,
    pub(crate) location: String,
    /// The folder of its files. The random part keeps two attempts with the same number apart.
    name: String,
}

impl Attempt {
    #[must_use]
    pub fn new(location: &str, number: u64, random: u64) -> Self {
        Self {
            number,
            location: location.trim_end_matches('/').to_owned(),
            name: format!("{number:0NUMBER_DIGITS$}-{random:0RANDOM_DIGITS$x}"),
        }
    }

    /// Returns the URLs of the folders that have its files.
    #[must_use]
    pub fn folders(&self) -> [String; 2] {
        [DATA, METADATA].map(|folder| format!("{}/{folder}/{}", self.location, self.name))
    }

    pub(crate) fn url(&self, folder: &str, file: &str) -> String {
        format!("{}/{folder}/{}/{file}", self.location, self.name)
    }

    /// Returns the number of the attempt that wrote a metadata file of the built-in catalog, and the id of its current snapshot.
    #[must_use]
    pub fn of_metadata_file(url: &str) -> Option<(u64, i64)> {
        let (number, name) = Self::of_file(url)?;
        Some((number, name.strip_suffix(".metadata.json")?.rsplit_once('-')?.1.parse().ok()?))
    }

    /// Returns the number of the attempt whose folder has this name.
    #[must_use]
    pub fn number_of_folder(name: &str) -> Option<u64> {
        let (number, random) = name.split_once('-')?;
        let is_hex = random.len() == RANDOM_DIGITS && random.bytes().all(|digit| digit.is_ascii_hexdigit());
        number.parse().ok().filter(|_| is_hex && number.len() == NUMBER_DIGITS)
    }

    /// Returns the number of the attempt that wrote a file, and the end of its URL, which is unique within a table. Returns `None` for
    /// another program's file.
    #[must_use]
    pub fn of_file(url: &str) -> Option<(u64, &str)> {
        let (folder, _) = url.rsplit_once('/')?;
        let (parent, name) = folder.rsplit_once('/')?;
        Some((Self::number_of_folder(name)?, &url[parent.len() + 1..]))
    }
}

/// Returns the URL that a file has after its table has moved between these locations.
pub(crate) fn moved(url: &str, from: &str, to: &str) -> String {
    url.strip_prefix(from).map_or_else(|| url.to_owned(), |rest| [to, rest].concat())
}
