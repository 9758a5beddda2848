//! A JSON tree that keeps the order of members and the digits of numbers.
