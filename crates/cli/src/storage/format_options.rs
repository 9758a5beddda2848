//! Options of `ottla storage format`.

/// Options for formatting a node's directories.
#[derive(Clone, Debug, Default)]
pub(crate) struct FormatOptions {
    /// If `None`, the ID of the already formatted directories is used, or a new one is generated.
    pub(crate) cluster_id: Option<String>,
    pub(crate) ignore_formatted: bool,
    pub(crate) release_version: Option<String>,
    pub(crate) features: Vec<String>,
    pub(crate) standalone: bool,
    pub(crate) initial_controllers: Option<String>,
    pub(crate) no_initial_controllers: bool,
    /// Leave it to the first start, and the bootstrap servers, whether this node founds a quorum or joins one.
    pub(crate) infer_origin: bool,
    pub(crate) scram: Vec<String>,
}
