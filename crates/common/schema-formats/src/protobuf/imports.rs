//! Loads the files that a schema depends on.

use std::collections::{HashMap, HashSet};

use super::builtin;
use super::input::Input;
use super::names::{NAME_BYTES_MAX, candidates, qualify};
use super::tree::{Enum, File, ImportKind, Message};
use super::walk::{Node, walk};
use crate::error::SchemaError;
use crate::source::{Dependency, Strictness};

/// Maximum number of files that a schema imports, directly or not.
const FILES_MAX: usize = 500;
/// Maximum number of import statements in all of these files.
const IMPORTS_MAX: usize = 10_000;
/// Maximum total size of these files.
const IMPORTED_BYTES_MAX: usize = 8_000_000;

/// The position of the schema's own file.
pub(super) const ROOT: usize = 0;

pub(super) struct Files<'a> {
    pub(super) loaded: Vec<File>,
    /// Positions in `loaded` by import path.
    positions: HashMap<String, usize>,
    dependencies: &'a [Dependency],
    supplied: HashMap<&'a str, &'a str>,
    /// Number of files whose imports are loaded.
    complete: usize,
    imports: usize,
    bytes: usize,
}

impl<'a> Files<'a> {
    /// Loads everything that `root` imports, directly or not.
    pub(super) fn new(root: File, dependencies: &'a [Dependency]) -> Result<Self, SchemaError> {
        let mut files = Self {
            loaded: vec![root],
            positions: HashMap::new(),
            dependencies,
            supplied: dependencies.iter().map(|dependency| (&*dependency.name, &*dependency.text)).collect(),
            complete: 0,
            imports: 0,
            bytes: 0,
        };
        files.load_imports()?;
        Ok(files)
    }

    /// Returns the files whose types a file may use by the rules of `protoc`: itself, its imports, and their public imports.
    pub(super) fn visible_from(&self, position: usize) -> HashSet<usize> {
        let mut visible = HashSet::from([position]);
        let mut pending: Vec<_> = self.loaded[position].imports.iter().collect();
        while let Some(import) = pending.pop() {
            if let Some(imported) = self.positions.get(&import.path)
                && visible.insert(*imported)
            {
                pending
                    .extend(self.loaded[*imported].imports.iter().filter(|it| it.kind == ImportKind::Public));
            }
        }
        visible
    }

    /// Loads files that nothing imports, but in which Confluent would find the type `name`: the remaining references, or else a
    /// built-in file. Returns whether there were any.
    pub(super) fn load_unimported(&mut self, scope: &str, name: &str) -> Result<bool, SchemaError> {
        let count = self.loaded.len();
        for dependency in self.dependencies {
            self.load(&dependency.name)?;
        }
        if self.loaded.len() == count {
            let wanted: HashSet<_> = candidates(scope, name).collect();
            let has_type =
                |path: &String| builtin::file(path).is_some_and(|file| declares_any(file, &wanted));
            let found = builtin::paths().filter(|path| !self.positions.contains_key(path)).find(has_type);
            if let Some(path) = found {
                self.load(&path)?;
            }
        }
        self.load_imports()?;
        Ok(self.loaded.len() > count)
    }

    /// Returns an error that names the file, unless it is the schema's own.
    pub(super) fn error(&self, position: usize, problem: &str) -> SchemaError {
        match self.positions.iter().find(|(_, it)| **it == position) {
            Some((path, _)) => in_import(path, problem),
            None => SchemaError(problem.to_owned()),
        }
    }

    fn load_imports(&mut self) -> Result<(), SchemaError> {
        while let Some(file) = self.loaded.get(self.complete) {
            let mut imports = file.imports.clone();
            self.imports += imports.len();
            if self.imports > IMPORTS_MAX {
                return Err(SchemaError(format!(
                    "the files have more than {IMPORTS_MAX} imports in total: import fewer"
                )));
            }
            for import in &mut imports {
                import.is_missing = !self.load(&import.path)?;
            }
            self.loaded[self.complete].imports = imports;
            self.complete += 1;
        }
        Ok(())
    }

    /// Loads a file without its imports, and returns whether it exists. Confluent accepts a missing one if none of its types is used.
    fn load(&mut self, path: &str) -> Result<bool, SchemaError> {
        if self.positions.contains_key(path) {
            return Ok(true);
        }
        if path.len() > NAME_BYTES_MAX {
            return Err(SchemaError(format!(
                "the import {path:.40} is longer than {NAME_BYTES_MAX} bytes: shorten it"
            )));
        }
        let file = if let Some(text) = self.supplied.get(path) {
            self.bytes += text.len();
            if self.bytes > IMPORTED_BYTES_MAX {
                return Err(SchemaError(format!(
                    "the imported files have more than {IMPORTED_BYTES_MAX} bytes in total: import fewer"
                )));
            }
            Input::read(text, Strictness::Stored).map_err(|error| in_import(path, &error.0))?.file
        } else if let Some(file) = builtin::file(path) {
            file
        } else {
            return Ok(false);
        };
        if self.loaded.len() > FILES_MAX {
            return Err(SchemaError(format!("the schema imports more than {FILES_MAX} files: import fewer")));
        }
        self.positions.insert(path.to_owned(), self.loaded.len());
        self.loaded.push(file);
        Ok(true)
    }
}

fn in_import(path: &str, problem: &str) -> SchemaError {
    SchemaError(format!("in the import {path}: {problem}"))
}

fn declares_any(mut file: File, full_names: &HashSet<String>) -> bool {
    let mut is_found = false;
    walk(&mut file, &mut |scope, node| {
        if let Node::Message(Message { name, .. }) | Node::Enum(Enum { name, .. }) = node {
            is_found |= full_names.contains(&qualify(scope, name));
        }
    });
    is_found
}
