//! Loads a file's imports and resolves its type names.

use std::collections::{BTreeSet, HashMap, HashSet};

use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{DescriptorPool, FileDescriptor};
use protox::file::{FileResolver, GoogleFileResolver};

use super::builtin;
use super::check::{self, NAME_BYTES_MAX};
use super::input::Input;
use crate::error::SchemaError;
use crate::source::{Dependency, Strictness};

/// Maximum number of files that a schema imports, directly or not.
const FILES_MAX: usize = 500;
/// Maximum number of import statements in all of these files.
const IMPORTS_MAX: usize = 10_000;
/// Maximum total size of these files.
const IMPORTED_BYTES_MAX: usize = 8_000_000;

/// The name of the schema's own file. `protox` refuses it as an import path.
const ROOT: &str = "/schema";

/// Returns `root` with resolved type names, in a pool that also has everything it imports.
pub(super) fn link(
    root: &FileDescriptorProto,
    dependencies: &[Dependency],
    strictness: Strictness,
) -> Result<FileDescriptor, SchemaError> {
    let mut loader = Loader {
        supplied: dependencies.iter().map(|dependency| (&*dependency.name, &*dependency.text)).collect(),
        states: HashMap::new(),
        files: Vec::new(),
        exports: Vec::new(),
        imports: 0,
        bytes: 0,
    };
    // Depth-first with an explicit stack, because a chain of imports can be long.
    let mut stack = vec![loader.start(ROOT, root, strictness)?];
    while let Some(mut pending) = stack.pop() {
        let Some(import) = pending.imports.get(pending.next) else {
            loader.finish(pending);
            continue;
        };
        let imported = loader.open(&import.path, pending.strictness)?;
        pending.next += 1;
        stack.push(pending);
        stack.extend(imported);
    }
    let mut pool = DescriptorPool::new();
    pool.add_file_descriptor_protos(loader.files).map_err(|error| {
        let place = error.file().filter(|file| *file != ROOT).map(|file| format!("in the import {file}: "));
        let cause = error.to_string();
        let fix =
            if cause.ends_with("is not defined") { ": declare it, or import the file that does" } else { "" };
        SchemaError(format!("{}{cause:.600}{fix}", place.unwrap_or_default()))
    })?;
    check_extension_numbers(&pool)?;
    pool.get_file_by_name(ROOT)
        .ok_or_else(|| SchemaError("internal error: the linked file is missing".to_owned()))
}

/// Refuses two extensions of one file with the same number. Like `protoc`, we tolerate that across files.
fn check_extension_numbers(pool: &DescriptorPool) -> Result<(), SchemaError> {
    for message in pool.all_messages() {
        let mut seen = HashMap::new();
        for extension in message.extensions().filter(|extension| extension.parent_file().name() == ROOT) {
            if let Some(other) = seen.insert(extension.number(), extension.clone()) {
                return Err(SchemaError(format!(
                    "the extensions {} and {} have the same number: change one",
                    other.full_name(),
                    extension.full_name()
                )));
            }
        }
    }
    Ok(())
}

struct Loader<'a> {
    supplied: HashMap<&'a str, &'a str>,
    /// For each opened file, its position in `files`, or `None` while its imports are loading.
    states: HashMap<String, Option<usize>>,
    files: Vec<FileDescriptorProto>,
    /// For each of `files`, the files that importing it makes visible.
    exports: Vec<BTreeSet<usize>>,
    imports: usize,
    bytes: usize,
}

/// A file whose imports are loading.
struct Pending {
    file: FileDescriptorProto,
    strictness: Strictness,
    imports: Vec<Import>,
    /// Position of the next import to load.
    next: usize,
}

struct Import {
    path: String,
    is_public: bool,
}

impl Loader<'_> {
    /// Opens an import. Returns `None` if it is loaded already, or if it is missing and that is tolerated.
    fn open(&mut self, path: &str, importer: Strictness) -> Result<Option<Pending>, SchemaError> {
        match self.states.get(path) {
            Some(Some(_)) => return Ok(None),
            Some(None) => return Err(SchemaError(format!("{path} imports itself: remove the import cycle"))),
            None => {}
        }
        let in_import = |SchemaError(cause)| SchemaError(format!("in the import {path}: {cause}"));
        let builtin = builtin::text(path);
        let file = if let Some(text) = self.supplied.get(path).copied().or(builtin.as_deref()) {
            self.bytes += text.len();
            if self.bytes > IMPORTED_BYTES_MAX {
                return Err(SchemaError(format!(
                    "the imported files have more than {IMPORTED_BYTES_MAX} bytes in total: import fewer"
                )));
            }
            Input::read(text, Strictness::Stored).map_err(in_import)?.file
        } else if let Ok(file) = GoogleFileResolver::new().open_file(path) {
            file.into()
        } else if importer == Strictness::Stored {
            // Confluent accepts a missing import if none of its types is used.
            return Ok(None);
        } else {
            return Err(SchemaError(format!(
                "the import {path} is unknown: register that file, and add a reference named {path}"
            )));
        };
        if self.states.len() > FILES_MAX {
            return Err(SchemaError(format!("the schema imports more than {FILES_MAX} files: import fewer")));
        }
        self.start(path, &file, Strictness::Stored).map(Some).map_err(in_import)
    }

    fn start(
        &mut self,
        name: &str,
        file: &FileDescriptorProto,
        strictness: Strictness,
    ) -> Result<Pending, SchemaError> {
        self.imports += file.dependency.len();
        if self.imports > IMPORTS_MAX {
            return Err(SchemaError(format!(
                "the files have more than {IMPORTS_MAX} imports in total: import fewer"
            )));
        }
        if let Some(path) = file.dependency.iter().find(|path| path.len() > NAME_BYTES_MAX) {
            return Err(SchemaError(format!(
                "the import {path:.40} is longer than {NAME_BYTES_MAX} bytes: shorten it"
            )));
        }
        let public: HashSet<_> = file.public_dependency.iter().collect();
        let imports = (0..).zip(&file.dependency);
        let imports =
            imports.map(|(index, path)| Import { path: path.clone(), is_public: public.contains(&index) });
        let reduced = FileDescriptorProto { name: Some(name.to_owned()), ..check::reduce(file, strictness)? };
        self.states.insert(name.to_owned(), None);
        Ok(Pending { file: reduced, strictness, imports: imports.collect(), next: 0 })
    }

    /// Adds a file, with all files that are visible in it as plain imports. `prost-reflect` misses chains of public imports.
    fn finish(&mut self, pending: Pending) {
        let Pending { mut file, imports, .. } = pending;
        let mut visible = BTreeSet::<usize>::new();
        let mut exports = BTreeSet::from([self.files.len()]);
        for import in imports {
            let Some(Some(position)) = self.states.get(&import.path) else { continue };
            visible.extend(&self.exports[*position]);
            if import.is_public {
                exports.extend(&self.exports[*position]);
            }
        }
        file.dependency =
            visible.into_iter().map(|position| self.files[position].name().to_owned()).collect();
        self.states.insert(file.name().to_owned(), Some(self.files.len()));
        self.exports.push(exports);
        self.files.push(file);
    }
}
