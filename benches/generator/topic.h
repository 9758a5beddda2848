/* Creates the topic, finds its leaders and reads its end offsets, with blocking calls. */

typedef struct {
    int id, port, fd;
    char host[256];
} Broker;

static Broker brokers[64];
static int broker_count, *leader_of;
static Buf request;

static int connect_to(const char *host, int port) {
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    char service[16];
    snprintf(service, sizeof service, "%d", port);
    if (getaddrinfo(host, service, &hints, &found)) {
        die("cannot resolve %s", host);
    }
    int fd = socket(found->ai_family, SOCK_STREAM, 0), one = 1;
    if (fd < 0 || connect(fd, found->ai_addr, found->ai_addrlen)) {
        die("cannot connect to %s:%d: %m", host, port);
    }
    freeaddrinfo(found);
    struct timeval timeout = {.tv_sec = 300};
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    return fd;
}

static void send_request(int fd) {
    store(request.p, request.n - 4, 4);
    for (ssize_t at = 0, n; at < (ssize_t)request.n; at += n) {
        if ((n = send(fd, request.p + at, request.n - at, MSG_NOSIGNAL)) < 0) {
            die("send: %m");
        }
    }
}

/* Sends `request` and returns the body of the response, which is valid until the next call. */
static In call(int fd) {
    static Buf response;
    uint8_t size[4];
    send_request(fd);
    if (recv(fd, size, 4, MSG_WAITALL) != 4) {
        die("no response to API %d", (int)load(request.p + 4, 2));
    }
    ssize_t len = load(size, 4);
    reserve(&response, len);
    if (recv(fd, response.p, len, MSG_WAITALL) != len) {
        die("a response is truncated");
    }
    return (In){response.p + 4, response.p + len};
}

/* Pauses before the next attempt, or exits after two minutes. */
static void retry(int *attempts, const char *what, int code) {
    if (++*attempts > 600) {
        die("%s: error code %d", what, code);
    }
    usleep(200000);
}

/* Returns whether the topic is new. */
static int create_topic(int fd) {
    for (int attempts = 0;;) {
        begin(&request, CREATE_TOPICS, 4, 0);
        put(&request, 1, 4);
        put_str(&request, topic);
        put(&request, partitions, 4);
        put(&request, replicas, 2);
        put(&request, 0, 4);
        put(&request, config_count, 4);
        for (int i = 0; i < config_count; i++) {
            put_str(&request, configs[i]);
            put_str(&request, configs[i] + strlen(configs[i]) + 1);
        }
        put(&request, 120000, 4);
        put(&request, 0, 1);
        In in = call(fd);
        get(&in, 4);
        get(&in, 4);
        skip_str(&in);
        int code = get(&in, 2);
        if (code == 0 || code == TOPIC_ALREADY_EXISTS) {
            return code == 0 || attempts;
        }
        if (code != INVALID_REPLICATION_FACTOR && code != NOT_CONTROLLER && code != REQUEST_TIMED_OUT) {
            die("CreateTopics: error code %d", code);
        }
        retry(&attempts, "CreateTopics", code);
    }
}

/* Waits until every partition has a leader and all replicas in sync, and connects to each broker. */
static void find_leaders(int fd) {
    for (int attempts = 0;; retry(&attempts, "Metadata lacks partitions or leaders", 0)) {
        begin(&request, METADATA, 4, 0);
        put(&request, 1, 4);
        put_str(&request, topic);
        put(&request, 0, 1);
        In in = call(fd);
        get(&in, 4);
        if ((broker_count = get(&in, 4)) > 64) {
            die("too many brokers");
        }
        for (Broker *b = brokers; b < brokers + broker_count; b++) {
            b->id = get(&in, 4);
            int len = get(&in, 2);
            snprintf(b->host, sizeof b->host, "%.*s", len, (const char *)take(&in, len));
            b->port = get(&in, 4);
            skip_str(&in);
        }
        skip_str(&in);
        get(&in, 4);
        get(&in, 4);
        get(&in, 2);
        skip_str(&in);
        get(&in, 1);
        int led = 0;
        for (int n = get(&in, 4); n > 0; n--) {
            get(&in, 2);
            int index = get(&in, 4), leader = get(&in, 4), assigned = get(&in, 4);
            take(&in, 4 * assigned);
            int in_sync = get(&in, 4);
            take(&in, 4 * in_sync);
            for (int b = 0; b < broker_count && index < partitions && in_sync == assigned; b++) {
                if (brokers[b].id == leader) {
                    leader_of[index] = b;
                    led++;
                }
            }
        }
        if (led == partitions) {
            break;
        }
    }
    for (Broker *b = brokers; b < brokers + broker_count; b++) {
        b->fd = connect_to(b->host, b->port);
    }
}

/* Returns the sum of the end offsets, once every leader knows them. */
static int64_t list_ends(int64_t *ends) {
    int64_t sum = 0;
    for (int b = 0, attempts = 0; b < broker_count; b++) {
        int count = 0, failed = 0;
        for (int p = 0; p < partitions; p++) {
            count += leader_of[p] == b;
        }
        if (!count) {
            continue;
        }
        begin(&request, LIST_OFFSETS, 2, 0);
        put(&request, -1, 4);
        put(&request, 0, 1);
        put(&request, 1, 4);
        put_str(&request, topic);
        put(&request, count, 4);
        for (int p = 0; p < partitions; p++) {
            if (leader_of[p] == b) {
                put(&request, p, 4);
                put(&request, -1, 8);
            }
        }
        In in = call(brokers[b].fd);
        get(&in, 4);
        get(&in, 4);
        skip_str(&in);
        for (int n = get(&in, 4); n > 0; n--) {
            int index = get(&in, 4), code = get(&in, 2);
            get(&in, 8);
            ends[index] = get(&in, 8);
            failed = code ? code : failed;
        }
        if (failed) {
            retry(&attempts, "ListOffsets", failed);
            b--;
        }
    }
    for (int p = 0; p < partitions; p++) {
        sum += ends[p];
    }
    return sum;
}

static void begin_produce(Buf *b, int correlation, int required_acks, int count) {
    begin(b, PRODUCE, 8, correlation);
    put(b, -1, 2);
    put(b, required_acks, 2);
    put(b, 60000, 4);
    put(b, 1, 4);
    put_str(b, topic);
    put(b, count, 4);
}

static int64_t errors, error_counts[256];

static void count_error(int code) {
    errors++;
    error_counts[code & 255]++;
}

/* Returns the number of batches that were accepted. */
static int read_produced(In in) {
    int accepted = 0;
    for (int topics = get(&in, 4); topics > 0; topics--) {
        skip_str(&in);
        for (int n = get(&in, 4); n > 0; n--) {
            get(&in, 4);
            int code = get(&in, 2);
            take(&in, 24);
            for (int bad = get(&in, 4); bad > 0; bad--) {
                get(&in, 4);
                skip_str(&in);
            }
            skip_str(&in);
            if (code) {
                count_error(code);
            } else {
                accepted++;
            }
        }
    }
    return accepted;
}

static int is_retriable(int code) {
    return code == UNKNOWN_TOPIC_OR_PARTITION || code == LEADER_NOT_AVAILABLE || code == NOT_LEADER_OR_FOLLOWER ||
           code == REQUEST_TIMED_OUT || code == NOT_ENOUGH_REPLICAS || code == NOT_ENOUGH_REPLICAS_AFTER_APPEND;
}

/* Writes a batch to every partition, so that the logs exist and the followers fetch. */
static void prime(void) {
    int most = 1 + (256 << 10) / batch.n;
    for (int b = 0; b < broker_count; b++) {
        for (int from = 0, to, attempts = 0; from < partitions; from = to) {
            int count = 0;
            for (to = from; to < partitions && count < most; to++) {
                count += leader_of[to] == b;
            }
            if (!count) {
                continue;
            }
            begin_produce(&request, 0, -1, count);
            for (int p = from; p < to; p++) {
                if (leader_of[p] == b) {
                    put_head(&request, p, -1, -1, -1, 0);
                    put_raw(&request, batch.p + head_len, batch.n - head_len);
                }
            }
            if (read_produced(call(brokers[b].fd)) == count) {
                continue;
            }
            int code = 1;
            while (code < 255 && !error_counts[code]) {
                code++;
            }
            if (!is_retriable(code)) {
                die("the first Produce: error code %d", code);
            }
            retry(&attempts, "the first Produce", code);
            to = from;
        }
    }
    errors = 0;
    memset(error_counts, 0, sizeof error_counts);
}
