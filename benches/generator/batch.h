/* The record batch: a head that changes with each request, and a body that all requests share. */

static Buf batch;
static size_t head_len;
static int records;
static uint32_t crc_table[256], crc_of_body, crc_shift[32];

/* Updates a CRC-32C state with `len` bytes, which are zeros if `p` is null. */
static uint32_t crc(uint32_t state, const uint8_t *p, size_t len) {
    while (len--) {
        state = crc_table[(state ^ (p ? *p++ : 0)) & 255] ^ state >> 8;
    }
    return state;
}

/* Fills the batch with as many records as fit into `batch_bytes`, and at least one. */
static void build_batch(void) {
    for (uint32_t i = 0, c; i < 256; crc_table[i++] = c) {
        c = i;
        for (int bit = 0; bit < 8; bit++) {
            c = c >> 1 ^ (c & 1 ? 0x82f63b78 : 0);
        }
    }
    while (batch.n < 61) {
        put(&batch, 0, 1);
    }
    for (Buf record = {0};; records++) {
        record.n = 0;
        put(&record, 0, 1);
        put_var(&record, 0);
        put_var(&record, records);
        put_var(&record, -1);
        put_var(&record, record_bytes);
        size_t value_at = record.n;
        for (int i = 0; i < record_bytes; i++) {
            put(&record, 'A' + lrand48() % 26, 1);
        }
        put_var(&record, 0);
        if (records && batch.n + record.n + 3 > (size_t)batch_bytes) {
            break;
        }
        put_var(&batch, record.n);
        /* The first value begins with the time at which the batch was due. */
        if (!records) {
            head_len = batch.n + value_at + 8;
        }
        put_raw(&batch, record.p, record.n);
    }
    store(batch.p + 8, batch.n - 12, 4);
    store(batch.p + 12, -1, 4);
    batch.p[16] = 2;
    store(batch.p + 23, records - 1, 4);
    store(batch.p + 57, records, 4);
    crc_of_body = crc(0, batch.p + head_len, batch.n - head_len);
    for (int bit = 0; bit < 32; bit++) {
        crc_shift[bit] = crc(1u << bit, NULL, batch.n - head_len);
    }
}

/* Appends a partition index and the head of the batch. A CRC is linear, so that of the whole batch follows from
 * the state after the head, `crc_shift` and `crc_of_body`, without reading the body. */
static void put_head(Buf *b, int partition, int64_t producer_id, int epoch, int32_t sequence, int64_t due) {
    put(b, partition, 4);
    put(b, batch.n, 4);
    put_raw(b, batch.p, head_len);
    uint8_t *h = b->p + b->n - head_len;
    int64_t ms = clock_ns(CLOCK_REALTIME_COARSE) / 1000000;
    store(h + 27, ms, 8);
    store(h + 35, ms, 8);
    store(h + 43, producer_id, 8);
    store(h + 51, epoch, 2);
    store(h + 53, sequence, 4);
    store(h + head_len - 8, due, 8);
    uint32_t state = crc(~0u, h + 21, head_len - 21), sum = crc_of_body;
    for (int bit = 0; bit < 32; bit++) {
        sum ^= crc_shift[bit] & -(state >> bit & 1);
    }
    store(h + 17, ~sum, 4);
}
