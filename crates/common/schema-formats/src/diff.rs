//! Line-by-line differences between two schemas, for people to read.
