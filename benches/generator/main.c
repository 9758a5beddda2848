/* A load generator for the Kafka protocol that is so cheap that the broker, not the client, is the bottleneck.
 *
 *     cc -O2 -o generator main.c -lm && ./generator -h
 *
 * It has one thread. The batch is encoded once; a request changes only its head (sequence, time) and patches the CRC.
 * The exit code is 0 only if no response had an error, consumers received consecutive offsets, and the end offsets
 * grew by exactly the acknowledged records. Needs Linux 5.11. */

/* One translation unit: each part uses those above it. */
#include "system.h"
#include "options.h"
#include "wire.h"
#include "batch.h"
#include "topic.h"
#include "histogram.h"
#include "clients.h"
#include "counters.h"

/* The counters at the start and the end of the measured interval, which excludes the warm-up. */
static Sample first, last;
static DiskCounters disk_before, disk_after;
static int has_disk_counters;
/* Requests that were due but not yet sent when the time ran out. */
static int64_t unsent;
/* The number of records after which the consumers stop. */
static int64_t backlog_records = INT64_MAX;

/* Runs the warm-up and the measured interval, and waits for the outstanding responses. */
static void run_load(int64_t began) {
    int64_t last_line = began, deadline = began + (warm_up + seconds) * 1e9, arrivals = 0;
    double next_due = began;
    if (warm_up <= 0) {
        first = sample();
        next_due = measured_from = now();
    }
    for (int i = 0; i < producer_connections && !rate; i++) {
        pump(&connections[i]);
    }
    for (int64_t time = now();; time = now()) {
        if (measured_from == INT64_MAX && time >= began + warm_up * 1e9) {
            first = sample();
            measured_from = now();
        }
        for (; rate && !is_stopping && next_due <= time && total_queued < requests_max;
             next_due += (is_random ? -log(1 - drand48()) : 1) * 1e9 / rate) {
            Connection *c = &connections[(is_random ? lrand48() : arrivals++) % producer_connections];
            enqueue(c, next_due);
            pump(c);
        }
        if (verbose && time - last_line >= 250000000) {
            fprintf(stderr, "%7.2f s %9.1f MB/s  p50 %7.3f  p99 %7.3f  max %7.3f ms\n", (time - began) / 1e9,
                    recent_batches * batch.n * 1e3 / (time - last_line), percentile_ms(&recent, .5),
                    percentile_ms(&recent, .99), recent.max / 1e6);
            memset(&recent, 0, sizeof recent);
            recent_batches = 0;
            last_line = time;
        }
        if (!is_stopping && (time >= deadline || done_requests >= requests_max || consumed_records >= backlog_records ||
                             done_batches * (double)batch.n >= mib_max * 1048576)) {
            if (measured_from == INT64_MAX) {
                die("the limit of -N or -M was reached during the warm-up");
            }
            is_stopping = 1;
            last = sample();
            deadline = time + 90000000000LL;
            unsent = total_queued - done_requests - outstanding;
        }
        if (is_stopping && !outstanding && (!consumers || consumed_records >= done_batches * records * groups)) {
            break;
        }
        if (is_stopping && time >= deadline) {
            die("%ld requests received no response, or consumers lack records", (long)outstanding);
        }
        int64_t wait =
            rate && !is_stopping && total_queued < requests_max && next_due - time < 5e7 ? next_due - time : 5e7;
        serve_connections(wait);
    }
}

/* `sync_seconds` is the time from the first request to the end of the final sync. */
static void report(double sync_seconds, int64_t missing) {
    double span = (last.time - first.time) / 1e9, requests = last.requests - first.requests,
           batches = last.batches - first.batches, bytes = batches * batch.n;
    figure("records_per_s", batches * records / span, 0);
    figure("MB_per_s", bytes / span / 1e6, 0);
    figure("requests_per_s", requests / span, 0);
    if (final_sync) {
        figure("MB_per_s_with_sync", done_batches * batch.n / sync_seconds / 1e6, 0);
    }
    figure("requests", requests, 0);
    figure("seconds", span, 1);
    figure("ack_mean_ms", acknowledged.sum / 1e6 / acknowledged.count, 0);
    figure("ack_p50_ms", percentile_ms(&acknowledged, .5), 0);
    figure("ack_p90_ms", percentile_ms(&acknowledged, .9), 0);
    figure("ack_p99_ms", percentile_ms(&acknowledged, .99), 0);
    figure("ack_p999_ms", percentile_ms(&acknowledged, .999), 0);
    figure("ack_max_ms", acknowledged.max / 1e6, 1);
    if (consumers) {
        figure("e2e_p50_ms", percentile_ms(&end_to_end, .5), 0);
        figure("e2e_p99_ms", percentile_ms(&end_to_end, .99), 0);
        figure("fetches_per_request", (last.fetches - first.fetches) / requests, 1);
    }
    if (pid_count) {
        double cpu = last.broker_cpu - first.broker_cpu;
        figure("broker_us_per_request", cpu / 1e3 / requests, 0);
        figure("broker_s_per_GiB", cpu / 1e9 / (bytes / (1 << 30)), 0);
        figure("broker_cores", cpu / 1e9 / span, 0);
        figure("broker_sleeps_per_request", (last.sleeps - first.sleeps) / requests, 1);
    }
    /* Over the whole run with its final sync; otherwise a broker that does not fsync would seem to write nothing. */
    if (has_disk_counters) {
        figure("disk_bytes_per_byte", (disk_after.bytes - disk_before.bytes) / done_batches / batch.n / replicas, 0);
        figure("disk_writes_per_request", (disk_after.writes - disk_before.writes) / done_requests, 0);
        figure("disk_flushes_per_request", (disk_after.flushes - disk_before.flushes) / done_requests, 1);
    }
    figure("client_cores", (last.client_cpu - first.client_cpu) / 1e9 / span, 0);
    figure("machine_busy", (last.busy - first.busy) / (last.ticks - first.ticks), 0);
    figure("unsent", unsent, 0);
    figure("missing_records", missing, 0);
    figure("errors", errors, 1);
    if (json) {
        puts("}");
    }
    for (int code = 1; code < 256; code++) {
        if (error_counts[code]) {
            fprintf(stderr, "error code %d: %ld times\n", code == 255 ? -1 : code, (long)error_counts[code]);
        }
    }
    fflush(stdout);
}

int main(int argc, char **argv) {
    parse_options(argc, argv);
    struct rlimit files;
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    prctl(PR_SET_TIMERSLACK, 1000);
    int is_temporary = !topic;
    if (!topic && asprintf(&topic, "generator-%d-%ld", getpid(), (long)time(NULL)) < 0) {
        die("out of memory");
    }
    char *port = strrchr(strtok(bootstrap, ","), ':');
    *port++ = 0;
    int control = connect_to(bootstrap, atoi(port)), is_new = create_topic(control);
    int64_t *ends = zeroed(partitions, 8);
    leader_of = zeroed(partitions, sizeof(int));
    build_batch();
    find_leaders(control);
    if (is_new) {
        prime();
    }
    int64_t ends_before = list_ends(ends);

    poller = epoll_create1(0);
    connections = zeroed((producers + consumers * groups) * broker_count, sizeof(Connection));
    if (reads_backlog) {
        backlog_records = ends_before * groups;
        memset(ends, 0, 8 * partitions);
    } else {
        add_producers(control);
    }
    add_consumers(ends);
    for (int i = 0; i < idle_connections; i++) {
        begin(&request, API_VERSIONS, 0, 0);
        call(connect_to(brokers[i % broker_count].host, brokers[i % broker_count].port));
    }
    if (final_sync) {
        sync();
    }

    has_disk_counters = read_disk_counters(&disk_before);
    int64_t began = now();
    run_load(began);
    if (final_sync) {
        sync();
    }
    double sync_seconds = (now() - began) / 1e9;
    read_disk_counters(&disk_after);

    int64_t missing;
    for (int attempts = 0; (missing = done_batches * records - (list_ends(ends) - ends_before)) > 0 && attempts < 300;
         attempts++) {
        usleep(100000);
    }
    report(sync_seconds, missing);

    for (int i = 0; i < connection_count; i++) {
        close(connections[i].fd);
    }
    if (is_temporary) {
        begin(&request, DELETE_TOPICS, 3, 0);
        put(&request, 1, 4);
        put_str(&request, topic);
        put(&request, 60000, 4);
        call(control);
    }
    return errors || missing;
}
