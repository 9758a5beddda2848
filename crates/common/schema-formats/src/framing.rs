//! Schema ids and Protobuf message paths in records.
