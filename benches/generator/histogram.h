/* Latency histograms, with 64 buckets for each power of two nanoseconds. */

typedef struct {
    int64_t count, sum, max, buckets[64 * 40];
} Histogram;

static Histogram acknowledged, end_to_end, recent;

static void record_latency(Histogram *h, int64_t ns) {
    int shift = ns < 128 ? 0 : 57 - __builtin_clzll(ns);
    h->buckets[shift > 38 ? 64 * 40 - 1 : shift * 64 + (ns < 0 ? 0 : ns >> shift)]++;
    h->count++;
    h->sum += ns;
    if (ns > h->max) {
        h->max = ns;
    }
}

static double percentile_ms(const Histogram *h, double share) {
    int64_t seen = 0;
    for (int i = 0; i < 64 * 40 && h->count; i++) {
        if ((seen += h->buckets[i]) >= ceil(share * h->count)) {
            return (i < 128 ? i : ldexp(i % 64 + 64.5, i / 64 - 1)) / 1e6;
        }
    }
    return 0;
}
