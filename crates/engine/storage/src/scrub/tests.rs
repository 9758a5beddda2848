//! Damage of every kind, and its repair.
