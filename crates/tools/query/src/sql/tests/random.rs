//! Generates records, and statements whose result SQL defines exactly.

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;

use super::{Record, record};

const TEXTS: [&str; 10] = ["", "a", "A", "ab", "b a", " aB ", "日本", "a%", "\"_\\", "10"];
const LARGE: [i64; 4] = [i64::MAX, -i64::MAX, 9_007_199_254_740_993, 3_037_000_500];

pub(super) struct Generator {
    random: StdRng,
    /// Whether numbers must stay exact, so that a sum does not depend on the order of its terms.
    is_exact: bool,
}

impl Generator {
    pub(super) fn new(seed: u64) -> Self {
        Self { random: StdRng::seed_from_u64(seed), is_exact: false }
    }

    fn below(&mut self, end: usize) -> usize {
        self.random.random_range(0..end)
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    fn small(&mut self) -> i64 {
        self.random.random_range(-4..=6)
    }

    /// Returns records of three partitions, with tombstones, missing fields and timestamps out of order.
    pub(super) fn records(&mut self, count: usize) -> Vec<Record> {
        let mut ends = [0; 3];
        let generate = |_| {
            let mut value = json!({
                "i": self.small(),
                "large": self.pick(&LARGE),
                "x": self.small() as f64 / 4.0,
                "n": if self.below(2) == 0 { json!(self.small()) } else { json!(self.small() as f64 / 2.0) },
                "s": self.pick(&TEXTS),
                "u": self.pick(&TEXTS),
                "b": self.below(2) == 0,
                "o": { "list": [0, self.small()] },
            });
            value.as_object_mut().unwrap().retain(|_, field| {
                if self.below(10) == 0 {
                    *field = json!(null);
                }
                self.below(10) > 0
            });
            let (key, value) = (self.below(25), (self.below(10) > 0).then(|| value.to_string()));
            ends[key % 3] += 1;
            let time = 1_000 + self.below(50) as i64;
            record((key % 3) as i32, ends[key % 3] - 1, time, Some(&format!("k{key}")), value.as_deref())
        };
        (0..count).map(generate).collect()
    }

    /// Returns a statement, and whether it defines the order of its rows.
    pub(super) fn statement(&mut self) -> (String, bool) {
        let (mut columns, mut tail) = (Vec::new(), String::new());
        let is_grouped = self.below(2) == 0;
        for _ in 0..self.below(3) + usize::from(!is_grouped) {
            columns.push(self.any(2));
        }
        if is_grouped {
            if !columns.is_empty() {
                tail += &format!(" group by {}", ["1", "1, c1"][columns.len() - 1]);
                if self.below(3) == 0 {
                    tail += &format!(" having {} > {}", self.numeric_aggregate(), self.small());
                }
            }
            columns.push(self.numeric_aggregate());
            let function = self.pick(&["min(", "max(", "count(distinct "]);
            columns.push(format!("{function}{})", self.any(2)));
        }
        let distinct = self.pick(&["", "", "", "distinct "]);
        let is_ordered = self.below(3) > 0;
        if is_ordered {
            // Rows that tie on all columns are equal.
            let mut terms: Vec<String> = (0..columns.len())
                .map(|at| [format!("c{at}"), (at + 1).to_string()][self.below(2)].clone())
                .collect();
            terms.rotate_left(self.below(columns.len()));
            if !is_grouped && distinct.is_empty() && self.below(2) == 0 {
                terms.insert(0, self.pick(&["_time", "i + x", "lower(s)"]).to_owned());
            }
            terms
                .iter_mut()
                .for_each(|term| *term += self.pick(&["", " desc", " nulls last", " desc nulls first"]));
            tail += &format!(
                " order by {}{}",
                terms.join(", "),
                self.pick(&["", " limit 0", " limit 1", " limit 7", " limit 4 offset 3"])
            );
        }
        let columns: Vec<String> =
            columns.iter().enumerate().map(|(at, column)| format!("{column} as c{at}")).collect();
        let condition =
            if self.below(4) == 0 { String::new() } else { format!(" where {}", self.condition(3)) };
        let source = self.pick(&["t", "t", "latest(t)"]);
        (format!("select {distinct}{} from {source}{condition}{tail}", columns.join(", ")), is_ordered)
    }

    fn numeric_aggregate(&mut self) -> String {
        self.is_exact = true;
        let (function, argument) = (self.pick(&["count(", "sum(", "avg(", "sum(distinct "]), self.number(2));
        self.is_exact = false;
        match self.below(5) {
            0 => "count(*)".to_owned(),
            1 => format!("{function}{argument}) filter (where {})", self.condition(1)),
            _ => format!("{function}{argument})"),
        }
    }

    fn any(&mut self, depth: usize) -> String {
        match self.below(5) {
            0 => format!("({})", self.condition(depth)),
            1 | 2 => self.text(depth),
            _ => self.number(depth),
        }
    }

    /// Replaces `N`, `T` and `C` with a random number, text and condition, and `#` with a small integer.
    fn fill(&mut self, forms: &[&str], depth: usize) -> String {
        let (form, depth) = (self.pick(forms), depth.saturating_sub(1));
        let expand = |c| match c {
            'N' => self.number(depth),
            'T' => self.text(depth),
            'C' => self.condition(depth),
            '#' => self.small().to_string(),
            '?' => self.pick(&["=", "<>", "<", "<=", ">", ">="]).to_owned(),
            c => c.to_string(),
        };
        form.chars().map(expand).collect()
    }

    fn number(&mut self, depth: usize) -> String {
        let leaves = ["i", "i", "x", "n", "o.list[1]", "_offset", "#", "1.5", "null", "round(x, 1)", "large"];
        #[rustfmt::skip]
        let forms = [
            "(N + N)", "(N - N * N)", "(N * N)", "(- N)", "(N % N)", "(N / 2)", "abs(N)", "round(N)", "coalesce(N, N)",
            "nullif(N, N)", "min(N, N)", "max(N, N, N)", "cast(N as integer)", "cast(N as real)", "cast((C) as integer)",
            "length(T)", "instr(T, T)", "case when C then N when C then N end", "case T when T then N else N end",
            "iif(C, N, N)", "(N / N)",
        ];
        match depth == 0 || self.below(4) == 0 {
            true => self.fill(&leaves[..leaves.len() - 2 * usize::from(self.is_exact)], 0),
            false => self.fill(&forms[..forms.len() - usize::from(self.is_exact)], depth),
        }
    }

    fn text(&mut self, depth: usize) -> String {
        #[rustfmt::skip]
        let forms = [
            "(T || T)", "lower(T)", "upper(T)", "trim(T)", "ltrim(T, T)", "rtrim(T, T)", "substr(T, #)", "substr(T, #, #)",
            "replace(T, T, T)", "ifnull(T, T)", "cast(i as text)", "(x || T)", "case N when N then T else T end",
        ];
        match (depth == 0 || self.below(3) == 0, self.below(3)) {
            (true, 0) => format!("'{}'", self.pick(&TEXTS)),
            (true, _) => self.pick(&["s", "s", "u", "u", "_key", "null"]).to_owned(),
            (false, _) => self.fill(&forms, depth),
        }
    }

    fn condition(&mut self, depth: usize) -> String {
        #[rustfmt::skip]
        let leaves = [
            "b", "b = true", "i ? #", "_offset ? 9 + #", "# ? _partition", "_partition in (#, 1)", "_time ? 1020 + #",
            "_offset between # and 12", "i in (#, #, #)", "s not in ('a', 'ab', '')", "n not in (1, null)", "s is null",
        ];
        #[rustfmt::skip]
        let forms = [
            "C and C", "C or C", "(C or C) and C", "not (C)", "N ? N", "N ? N", "T ? T", "N is not null", "N in (N, N)",
            "N not between N and N", "T between T and T", "T like T", "T like '%a_'", "T not like '_%b%'",
            "T like 'a!%' escape '!'", "(C) is not true", "(C) is false", "N",
        ];
        if depth == 0 || self.below(4) == 0 { self.fill(&leaves, 0) } else { self.fill(&forms, depth) }
    }
}
