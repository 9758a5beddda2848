/* Encodes and decodes the primitive types of Kafka's protocol. */

enum ApiKey {
    PRODUCE = 0,
    FETCH = 1,
    LIST_OFFSETS = 2,
    METADATA = 3,
    API_VERSIONS = 18,
    CREATE_TOPICS = 19,
    DELETE_TOPICS = 20,
    INIT_PRODUCER_ID = 22,
};

enum ErrorCode {
    UNKNOWN_TOPIC_OR_PARTITION = 3,
    LEADER_NOT_AVAILABLE = 5,
    NOT_LEADER_OR_FOLLOWER = 6,
    REQUEST_TIMED_OUT = 7,
    NOT_ENOUGH_REPLICAS = 19,
    NOT_ENOUGH_REPLICAS_AFTER_APPEND = 20,
    TOPIC_ALREADY_EXISTS = 36,
    INVALID_REPLICATION_FACTOR = 38,
    NOT_CONTROLLER = 41,
};

typedef struct {
    uint8_t *p;
    size_t n, cap;
} Buf;

typedef struct {
    const uint8_t *p, *end;
} In;

static void reserve(Buf *b, size_t more) {
    if (b->n + more > b->cap && !(b->p = realloc(b->p, b->cap = (b->n + more) * 2))) {
        die("out of memory");
    }
}

/* Stores `v` as a big-endian integer of `len` bytes. */
static void store(uint8_t *p, int64_t v, int len) {
    while (len--) {
        p[len] = (uint8_t)v;
        v >>= 8;
    }
}

/* Loads a signed big-endian integer of `len` bytes. */
static int64_t load(const uint8_t *p, int len) {
    uint64_t v = (uint64_t)(int8_t)p[0];
    for (int i = 1; i < len; i++) {
        v = v << 8 | p[i];
    }
    return (int64_t)v;
}

static void put(Buf *b, int64_t v, int len) {
    reserve(b, len);
    store(b->p + b->n, v, len);
    b->n += len;
}

static void put_raw(Buf *b, const void *p, size_t len) {
    reserve(b, len);
    memcpy(b->p + b->n, p, len);
    b->n += len;
}

static void put_str(Buf *b, const char *s) {
    put(b, strlen(s), 2);
    put_raw(b, s, strlen(s));
}

/* Appends a zigzag varint. */
static void put_var(Buf *b, int32_t v) {
    uint32_t z = (uint32_t)v << 1 ^ (uint32_t)(v >> 31);
    for (; z > 127; z >>= 7) {
        put(b, (z & 127) | 128, 1);
    }
    put(b, z, 1);
}

/* Consumes `len` bytes and returns their start. A negative length, which encodes null, consumes nothing. */
static const uint8_t *take(In *in, int64_t len) {
    if (len < 0) {
        len = 0;
    }
    if (in->end - in->p < len) {
        die("a response is too short");
    }
    return (in->p += len) - len;
}

static int64_t get(In *in, int len) {
    return load(take(in, len), len);
}

static void skip_str(In *in) {
    take(in, get(in, 2));
}

/* Starts a request. Its size is filled in when it is sent. */
static void begin(Buf *b, int key, int version, int correlation) {
    b->n = 0;
    put(b, 0, 4);
    put(b, key, 2);
    put(b, version, 2);
    put(b, correlation, 4);
    put_str(b, "generator");
}
