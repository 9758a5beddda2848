/* The connections of producers and consumers, which one epoll instance drives. */

typedef struct {
    int fd, is_consumer, wants_out, count, *partitions, cursor; /* `cursor` indexes `partitions`. */
    Buf in, out;
    struct iovec *iov;
    int iov_at, iov_count;
    int64_t producer_id, *due, queued, sent, answered,
        ring; /* `due` is a ring of the requests from `answered` to `queued`. */
    int epoch, session, changed_count, *changed;
    int64_t *next; /* By partition: the next sequence, or the next offset to fetch. */
} Connection;

static Connection *connections;
static int connection_count, producer_connections, poller, is_stopping;
static int64_t measured_from = INT64_MAX, total_queued, outstanding, done_requests, done_batches, consumed_records,
               fetches, recent_batches;

static void watch(Connection *c, int operation, int wants_out) {
    struct epoll_event event = {EPOLLIN | (wants_out ? EPOLLOUT : 0), {.ptr = c}};
    if (epoll_ctl(poller, operation, c->fd, &event)) {
        die("epoll_ctl: %m");
    }
    c->wants_out = wants_out;
}

/* Connects for the partitions below `limit` that `broker` leads and that equal `share` modulo `shares`.
 * Returns null if there are none. */
static Connection *add_connection(int broker, int limit, int share, int shares) {
    Connection *c = &connections[connection_count];
    c->partitions = zeroed(partitions, sizeof(int));
    for (int p = share; p < limit; p += shares) {
        if (leader_of[p] == broker) {
            c->partitions[c->count++] = p;
        }
    }
    if (!c->count) {
        return NULL;
    }
    c->fd = connect_to(brokers[broker].host, brokers[broker].port);
    c->next = zeroed(partitions, 8);
    watch(c, EPOLL_CTL_ADD, 0);
    connection_count++;
    return c;
}

/* Queues a request whose latency counts from `due`. */
static void enqueue(Connection *c, int64_t due) {
    if (c->queued - c->answered == c->ring) {
        int64_t *larger = zeroed(c->ring * 2, 8);
        for (int64_t i = c->answered; i < c->queued; i++) {
            larger[i % (c->ring * 2)] = c->due[i % c->ring];
        }
        free(c->due);
        c->due = larger;
        c->ring *= 2;
    }
    c->due[c->queued++ % c->ring] = due;
    total_queued++;
}

/* Completes the oldest request in flight. */
static void finish(Connection *c, int accepted, int64_t time) {
    int64_t due = c->due[c->answered++ % c->ring];
    outstanding--;
    done_requests++;
    done_batches += accepted;
    recent_batches += accepted;
    if (due >= measured_from) {
        record_latency(&acknowledged, time - due);
    }
    if (verbose) {
        record_latency(&recent, time - due);
    }
}

static int batches_of(const Connection *c) {
    return per_request < c->count ? per_request : c->count;
}

static void encode_produce(Connection *c) {
    int count = batches_of(c);
    size_t body_len = batch.n - head_len;
    begin_produce(&c->out, (int32_t)c->sent, acks, count);
    size_t prefix = c->out.n;
    if (is_random) {
        c->cursor = lrand48() % c->count;
    }
    for (int i = 0; i < count; i++, c->cursor = (c->cursor + 1) % c->count) {
        int p = c->partitions[c->cursor];
        put_head(&c->out, p, c->producer_id, c->epoch, idempotent ? c->next[p] & INT32_MAX : -1,
                 c->due[c->sent % c->ring]);
        c->next[p] += records;
    }
    store(c->out.p, c->out.n - 4 + count * body_len, 4);
    for (int i = 0; i < count; i++) {
        size_t from = i ? prefix + i * (8 + head_len) : 0, to = prefix + (i + 1) * (8 + head_len);
        c->iov[2 * i] = (struct iovec){c->out.p + from, to - from};
        c->iov[2 * i + 1] = (struct iovec){batch.p + head_len, body_len};
    }
    c->iov_at = 0;
    c->iov_count = 2 * count;
    c->sent++;
    outstanding++;
}

/* Sends what the window allows, with one system call per request, as real clients do. */
static void pump(Connection *c) {
    for (int turns = 0; turns < 256; turns++) {
        if (c->iov_at == c->iov_count) {
            if (is_stopping || c->sent - c->answered >= window) {
                break;
            }
            if (!rate && c->sent == c->queued && total_queued < requests_max) {
                enqueue(c, now());
            }
            if (c->sent == c->queued) {
                break;
            }
            encode_produce(c);
        }
        int left = c->iov_count - c->iov_at;
        struct msghdr message = {.msg_iov = c->iov + c->iov_at, .msg_iovlen = left < 1024 ? left : 1024};
        ssize_t n = sendmsg(c->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && errno == EAGAIN) {
            break;
        }
        if (n < 0) {
            die("send: %m");
        }
        while (c->iov_at < c->iov_count && (size_t)n >= c->iov[c->iov_at].iov_len) {
            n -= c->iov[c->iov_at++].iov_len;
        }
        if (n) {
            c->iov[c->iov_at].iov_base = (char *)c->iov[c->iov_at].iov_base + n;
            c->iov[c->iov_at].iov_len -= n;
        }
        if (!acks && c->iov_at == c->iov_count) {
            finish(c, batches_of(c), now());
        }
    }
    int has_more = c->sent < c->queued || (!rate && total_queued < requests_max);
    int wants_out = c->iov_at < c->iov_count || (!is_stopping && has_more && c->sent - c->answered < window);
    if (wants_out != c->wants_out) {
        watch(c, EPOLL_CTL_MOD, wants_out);
    }
}

/* Sends a full fetch, or within a session only the partitions whose offsets have changed. */
static void send_fetch(Connection *c) {
    int is_full = !c->session, count = is_full ? c->count : c->changed_count;
    begin(&request, FETCH, 11, (int32_t)c->answered);
    put(&request, -1, 4);
    put(&request, 500, 4);
    put(&request, min_bytes, 4);
    put(&request, 50 << 20, 4);
    put(&request, 0, 1);
    put(&request, c->session, 4);
    put(&request, sessionless ? -1 : is_full ? (c->epoch = 0) : ++c->epoch, 4);
    put(&request, count > 0, 4);
    if (count) {
        put_str(&request, topic);
        put(&request, count, 4);
    }
    for (int i = 0; i < count; i++) {
        int p = is_full ? c->partitions[i] : c->changed[i];
        put(&request, p, 4);
        put(&request, -1, 4);
        put(&request, c->next[p], 8);
        put(&request, -1, 8);
        put(&request, 1 << 20, 4);
    }
    put(&request, 0, 4);
    put_str(&request, "");
    c->changed_count = 0;
    send_request(c->fd);
}

static void read_fetched(Connection *c, In in, int64_t time) {
    get(&in, 4);
    int code = get(&in, 2);
    c->session = get(&in, 4);
    c->answered++;
    fetches++;
    if (code) {
        count_error(code);
        c->session = 0;
    }
    for (int topics = get(&in, 4); topics > 0; topics--) {
        skip_str(&in);
        for (int n = get(&in, 4); n > 0; n--) {
            int p = get(&in, 4);
            if (p < 0 || p >= partitions) {
                die("a fetch returned partition %d", p);
            }
            if ((code = get(&in, 2))) {
                count_error(code);
            }
            take(&in, 24);
            take(&in, 16 * get(&in, 4));
            get(&in, 4);
            int64_t len = get(&in, 4), before = c->next[p];
            for (const uint8_t *b = take(&in, len); in.p - b >= 12 && in.p - b >= 12 + load(b + 8, 4); b += batch.n) {
                if (load(b, 8) != c->next[p] || load(b + 8, 4) != (int64_t)batch.n - 12) {
                    die("partition %d: not the expected batch", p);
                }
                int64_t due = load(b + head_len - 8, 8);
                if (due >= measured_from) {
                    record_latency(&end_to_end, time - due);
                }
                c->next[p] += records;
                consumed_records += records;
            }
            if (c->next[p] != before) {
                c->changed[c->changed_count++] = p;
            }
        }
    }
    send_fetch(c);
}

static void receive(Connection *c) {
    reserve(&c->in, c->in.n >= 4 ? load(c->in.p, 4) + 4 - c->in.n : 16 << 10);
    ssize_t n = recv(c->fd, c->in.p + c->in.n, c->in.cap - c->in.n, MSG_DONTWAIT);
    if (n < 0 && errno == EAGAIN) {
        return;
    }
    if (n <= 0) {
        die("the broker closed a connection");
    }
    c->in.n += n;
    size_t at = 0;
    for (int64_t len, time = now(); c->in.n - at >= 4 && (int64_t)(c->in.n - at - 4) >= (len = load(c->in.p + at, 4));
         at += 4 + len) {
        In in = {c->in.p + at + 4, c->in.p + at + 4 + len};
        if (get(&in, 4) != (int32_t)c->answered) {
            die("a response is out of order");
        }
        if (c->is_consumer) {
            read_fetched(c, in, time);
            continue;
        }
        int64_t errors_before = errors;
        int accepted = read_produced(in);
        if (accepted + errors - errors_before != batches_of(c)) {
            die("a response lacks partitions");
        }
        finish(c, accepted, time);
    }
    if (at) {
        memmove(c->in.p, c->in.p + at, c->in.n -= at);
    }
}

static void add_producers(int control) {
    for (int i = 0; i < producers; i++) {
        int64_t id = -1, epoch = -1;
        for (int attempts = 0; idempotent;) {
            begin(&request, INIT_PRODUCER_ID, 1, 0);
            put(&request, -1, 2);
            put(&request, 60000, 4);
            In in = call(control);
            get(&in, 4);
            int code = get(&in, 2);
            id = get(&in, 8);
            epoch = get(&in, 2);
            if (!code) {
                break;
            }
            retry(&attempts, "InitProducerId", code);
        }
        for (int b = 0; b < broker_count; b++) {
            Connection *c = add_connection(b, active, 0, 1);
            if (!c) {
                continue;
            }
            c->producer_id = id;
            c->epoch = epoch;
            c->cursor = (int64_t)i * c->count / producers;
            c->due = zeroed(c->ring = 64, 8);
            c->iov = zeroed(2 * per_request, sizeof(struct iovec));
        }
    }
    producer_connections = connection_count;
}

/* Starts the consumers at the offsets `ends`. */
static void add_consumers(const int64_t *ends) {
    for (int i = 0; i < consumers * groups * broker_count; i++) {
        Connection *c = add_connection(i % broker_count, partitions, i / broker_count % consumers, consumers);
        if (c) {
            c->is_consumer = 1;
            c->changed = zeroed(partitions, sizeof(int));
            memcpy(c->next, ends, 8 * partitions);
            send_fetch(c);
        }
    }
}

/* Waits up to `wait` nanoseconds, which must be below a second, and serves the connections that are ready. */
static void serve_connections(int64_t wait) {
    struct timespec timeout = {0, wait < 0 ? 0 : wait};
    struct epoll_event events[256];
    int count = syscall(SYS_epoll_pwait2, poller, events, 256, &timeout, NULL, 8);
    if (count < 0 && errno != EINTR) {
        die("epoll_pwait2: %m");
    }
    for (int i = 0; i < count; i++) {
        Connection *c = events[i].data.ptr;
        if (events[i].events & ~EPOLLOUT) {
            receive(c);
        }
        if (!c->is_consumer) {
            pump(c);
        }
    }
}
