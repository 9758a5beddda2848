/* Load by librdkafka, as `benches compare librdkafka` builds and runs it; prints one JSON object.
 *
 *   produce BOOTSTRAP TOPIC ACKS CODEC BYTES   as fast as acknowledgements come, 1 KiB records in batches of at most 64 KiB
 *   single BOOTSTRAP TOPIC ACKS COUNT          the same with one record a request
 *   paced BOOTSTRAP TOPIC ACKS RATE SECONDS    RATE records a second, each sent at once; the first second does not count
 *   consume BOOTSTRAP TOPIC GROUP BYTES        a consumer group reads a topic from its start until it has so many bytes
 */
#define _GNU_SOURCE
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>

enum { RECORD_BYTES = 1024, GIVE_UP_S = 120, PERCENTILES = 3 };

static long long *latencies;
static atomic_llong acknowledged;
static _Atomic(const char *) failure;

static long long now_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000LL + now.tv_nsec;
}

static void fail(const char *what, const char *why) {
    fprintf(stderr, "%s: %s\n", what, why);
    exit(1);
}

static void set(rd_kafka_conf_t *conf, const char *name, const char *value) {
    char error[256];
    if (rd_kafka_conf_set(conf, name, value, error, sizeof error) != RD_KAFKA_CONF_OK)
        fail(name, error);
}

/* A record's opaque is when it was due, in nanoseconds, or null. */
static void delivered(rd_kafka_t *client, const rd_kafka_message_t *message, void *opaque) {
    (void)client, (void)opaque;
    if (message->err)
        failure = rd_kafka_err2str(message->err);
    if (message->_private)
        latencies[acknowledged] = now_ns() - (long long)(size_t)message->_private;
    acknowledged++;
}

static rd_kafka_t *create(rd_kafka_type_t type, rd_kafka_conf_t *conf) {
    char error[256];
    rd_kafka_t *client = rd_kafka_new(type, conf, error, sizeof error);
    if (!client)
        fail("rd_kafka_new", error);
    return client;
}

static rd_kafka_t *producer(const char *bootstrap, const char *acks, const char *codec, const char *linger_ms,
                            const char *batch_records) {
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "bootstrap.servers", bootstrap);
    set(conf, "acks", acks);
    set(conf, "compression.type", codec);
    set(conf, "batch.size", "65536");
    set(conf, "batch.num.messages", batch_records);
    set(conf, "linger.ms", linger_ms);
    set(conf, "queue.buffering.max.kbytes", "65536");
    rd_kafka_conf_set_dr_msg_cb(conf, delivered);
    return create(RD_KAFKA_PRODUCER, conf);
}

static void send_one(rd_kafka_t *client, const char *topic, const char *value, long long due) {
    for (;;) {
        rd_kafka_resp_err_t error =
            rd_kafka_producev(client, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_VALUE((void *)value, RECORD_BYTES),
                              RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_OPAQUE((void *)(size_t)due), RD_KAFKA_V_END);
        if (!error)
            return;
        if (error != RD_KAFKA_RESP_ERR__QUEUE_FULL)
            fail("produce", rd_kafka_err2str(error));
        rd_kafka_poll(client, 10);
    }
}

/* Takes acknowledgements as they come: who sends looks only when the next record is due. */
static void *take_acknowledgements(void *client) {
    for (;;)
        rd_kafka_poll(client, 1000);
    return NULL;
}

static void finish(rd_kafka_t *client, long long count) {
    rd_kafka_flush(client, GIVE_UP_S * 1000);
    if (failure)
        fail("not delivered", failure);
    if (acknowledged != count)
        fail("flush", "some records were not acknowledged in time");
}

/* Lines of a log, which compress as such. */
static void fill(char *value) {
    size_t at = 0;
    for (unsigned line = 0; at < RECORD_BYTES; line++)
        at += (size_t)snprintf(value + at, RECORD_BYTES + 1 - at, "{\"second\":%u,\"service\":\"orders\",\"id\":%u,\"ok\":true}\n",
                               line % 60, line * 7919u);
}

static void flood(rd_kafka_t *client, const char *topic, long long count) {
    char value[RECORD_BYTES + 1];
    fill(value);
    long long begun = now_ns();
    for (long long number = 0; number < count; number++) {
        send_one(client, topic, value, 0);
        if (number % 64 == 0)
            rd_kafka_poll(client, 0);
    }
    finish(client, count);
    printf("{\"requests\":%lld,\"bytes\":%lld,\"seconds\":%.6f}\n", count, count * RECORD_BYTES,
           (double)(now_ns() - begun) / 1e9);
}

static void produce(char **arguments) {
    flood(producer(arguments[0], arguments[2], arguments[3], "5", "10000"), arguments[1], atoll(arguments[4]) / RECORD_BYTES);
}

static void single(char **arguments) {
    flood(producer(arguments[0], arguments[2], "none", "0", "1"), arguments[1], atoll(arguments[3]));
}

static int by_size(const void *left, const void *right) {
    long long a = *(const long long *)left, b = *(const long long *)right;
    return (a > b) - (a < b);
}

static void paced(char **arguments) {
    char value[RECORD_BYTES + 1];
    long long rate = atoll(arguments[3]), count = rate * (atoll(arguments[4]) + 1);
    static const double shares[PERCENTILES] = {0.5, 0.99, 0.999};
    double micros[PERCENTILES];
    rd_kafka_t *client = producer(arguments[0], arguments[2], "none", "0", "10000");
    latencies = calloc((size_t)count, sizeof *latencies);
    if (rate <= 0 || !latencies)
        fail("paced", "no such rate");
    /* Sleeps end when they should, not up to 50 µs later. */
    prctl(PR_SET_TIMERSLACK, 1);
    fill(value);
    pthread_t taker;
    if (pthread_create(&taker, NULL, take_acknowledgements, client))
        fail("paced", "no thread can be started");
    long long begun = now_ns();
    for (long long number = 0; number < count; number++) {
        long long due = begun + number * 1000000000LL / rate, early;
        while ((early = due - now_ns()) > 0) {
            struct timespec pause = {0, early};
            nanosleep(&pause, NULL);
        }
        send_one(client, arguments[1], value, due);
    }
    finish(client, count);
    qsort(latencies + rate, (size_t)(count - rate), sizeof *latencies, by_size);
    for (int at = 0; at < PERCENTILES; at++)
        micros[at] = (double)latencies[rate + (long long)((double)(count - rate) * shares[at])] / 1e3;
    printf("{\"requests\":%lld,\"seconds\":%.6f,\"p50\":%.1f,\"p99\":%.1f,\"p999\":%.1f}\n", count,
           (double)(now_ns() - begun) / 1e9, micros[0], micros[1], micros[2]);
}

static void consume(char **arguments) {
    long long wanted = atoll(arguments[3]), got = 0, begun = 0, last = now_ns();
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "bootstrap.servers", arguments[0]);
    set(conf, "group.id", arguments[2]);
    set(conf, "auto.offset.reset", "earliest");
    set(conf, "fetch.message.max.bytes", "1048576");
    /* A consumer whose queue is full pauses for a second. */
    set(conf, "queued.min.messages", "1000000");
    set(conf, "queued.max.messages.kbytes", "1048576");
    rd_kafka_t *client = create(RD_KAFKA_CONSUMER, conf);
    rd_kafka_poll_set_consumer(client);
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, arguments[1], RD_KAFKA_PARTITION_UA);
    rd_kafka_subscribe(client, topics);
    while (got < wanted) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(client, 100);
        if (message && !message->err) {
            /* Joining the group does not count. */
            begun = begun ? begun : now_ns();
            got += (long long)message->len;
            last = now_ns();
        }
        if (message)
            rd_kafka_message_destroy(message);
        else if (now_ns() - last > GIVE_UP_S * 1000000000LL)
            fail("consume", "no more records came");
    }
    printf("{\"bytes\":%lld,\"seconds\":%.6f}\n", got, (double)(now_ns() - begun) / 1e9);
    rd_kafka_topic_partition_list_destroy(topics);
    rd_kafka_consumer_close(client);
}

int main(int count, char **arguments) {
    static const struct {
        const char *name;
        int arguments;
        void (*run)(char **);
    } loads[] = {{"produce", 5, produce}, {"single", 4, single}, {"paced", 5, paced}, {"consume", 4, consume}};
    for (size_t at = 0; at < sizeof loads / sizeof *loads; at++)
        if (count == loads[at].arguments + 2 && !strcmp(arguments[1], loads[at].name)) {
            loads[at].run(arguments + 2);
            return 0;
        }
    fail("usage", "produce|single|paced|consume BOOTSTRAP TOPIC …, see the head of the source");
}
