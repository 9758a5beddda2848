/* A model of a cloud volume: one file in memory, served through FUSE, whose requests complete late and in parallel.
 * mount.sh puts a loop device and a file system on it.
 *
 *     volume FILE GIB LATENCY_MICROSECONDS MB_PER_S REQUESTS_PER_S      as root; ends when FILE is unmounted
 *
 * A read or write completes after the latency, or later if the limits of bandwidth or requests are used up. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { WRITE_MAX = 1 << 20, QUEUE = 1 << 16, PARALLEL_DIRECT_WRITES = 1 << 6 };

/* The requests in flight: a ring in order of completion, whose 16-bit indexes wrap around by themselves. */
static struct {
    double due;
    uint64_t unique;
    uint32_t size;
    const char *read; /* Null for a write. */
} queue[QUEUE];

static char request[WRITE_MAX + 8192];
static int device;

static double now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec + t.tv_nsec / 1e9;
}

static double later(double a, double b) {
    return a > b ? a : b;
}

static void reply(uint64_t unique, int error, const void *body, size_t size) {
    struct fuse_out_header header = {sizeof header + size, -error, unique};
    struct iovec parts[] = {{&header, sizeof header}, {(void *)body, size}};
    if (writev(device, parts, 2) < 0 && errno != ENOENT) {
        perror("reply");
    }
}

int main(int count, char **arguments) {
    if (count != 6) {
        fputs("volume FILE GIB LATENCY_MICROSECONDS MB_PER_S REQUESTS_PER_S\n", stderr);
        return 2;
    }
    uint64_t size = (uint64_t)(atof(arguments[2]) * 1024) << 20;
    double latency = atof(arguments[3]) / 1e6, bandwidth = atof(arguments[4]) * 1e6, rate = atof(arguments[5]);
    char *data = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0),
         options[99];
    device = open("/dev/fuse", O_RDWR | O_NONBLOCK);
    snprintf(options, sizeof options, "fd=%d,rootmode=100000,user_id=0,group_id=0", device);
    if (data == MAP_FAILED || device < 0 || mount("volume", arguments[1], "fuse", 0, options)) {
        perror("mount");
        return 1;
    }
    madvise(data, size, MADV_HUGEPAGE);
    /* In a virtual machine, the first touch of a page can stall the volume for many times its latency. */
    memset(data, 0, size);
    prctl(PR_SET_TIMERSLACK, 1000);
    puts("mounted");
    fflush(stdout);

    uint16_t first = 0, end = 0;
    /* The times at which the limits of bandwidth and requests will have admitted all earlier requests. */
    double bytes_done = 0, requests_done = 0;
    for (;;) {
        for (; first != end && queue[first].due <= now(); first++) {
            struct fuse_write_out written = {queue[first].size, 0};
            if (queue[first].read) {
                reply(queue[first].unique, 0, queue[first].read, queue[first].size);
            } else {
                reply(queue[first].unique, 0, &written, sizeof written);
            }
        }
        if (read(device, request, sizeof request) < 0) {
            if (errno == ENODEV) {
                return 0;
            }
            double wait = first == end ? 1 : later(queue[first].due - now(), 0);
            ppoll(&(struct pollfd){device, POLLIN, 0}, 1, &(struct timespec){wait, (wait - (long)wait) * 1e9}, NULL);
            continue;
        }
        struct fuse_in_header *header = (void *)request;
        struct fuse_write_in *range = (void *)(header + 1); /* A read has the same offset and size. */
        switch (header->opcode) {
        case FUSE_INIT: {
            struct fuse_init_out out = {.major = 7,
                                        .minor = 31,
                                        .max_background = 1024,
                                        .congestion_threshold = 1024,
                                        .max_write = WRITE_MAX,
                                        .max_pages = WRITE_MAX / 4096,
                                        .flags = FUSE_ASYNC_READ | FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES};
            reply(header->unique, 0, &out, sizeof out);
            break;
        }
        case FUSE_GETATTR:
        case FUSE_SETATTR: {
            struct fuse_attr_out out = {
                .attr_valid = 3600,
                .attr = {.ino = 1, .size = size, .mode = S_IFREG | 0600, .nlink = 1, .blksize = 4096}};
            reply(header->unique, 0, &out, sizeof out);
            break;
        }
        case FUSE_OPEN:
            reply(header->unique, 0, &(struct fuse_open_out){.open_flags = FOPEN_DIRECT_IO | PARALLEL_DIRECT_WRITES},
                  sizeof(struct fuse_open_out));
            break;
        case FUSE_READ:
        case FUSE_WRITE: {
            double arrived = now();
            range->size = range->offset + range->size <= size ? range->size : 0;
            queue[end].read = header->opcode == FUSE_READ ? data + range->offset : NULL;
            if (!queue[end].read) {
                memcpy(data + range->offset, range + 1, range->size);
            }
            /* Unused capacity of the last 50 ms allows a short burst. */
            bytes_done = later(bytes_done, arrived - 0.05) + range->size / bandwidth;
            /* Like AWS, count a request for every 256 KiB. */
            requests_done = later(requests_done, arrived - 0.05) + (range->size + 262143) / 262144 / rate;
            queue[end].due = later(arrived, later(bytes_done, requests_done)) + latency;
            queue[end].unique = header->unique;
            queue[end++].size = range->size;
            break;
        }
        case FUSE_FLUSH:
        case FUSE_FSYNC:
        case FUSE_RELEASE:
            reply(header->unique, 0, NULL, 0);
            break;
        case FUSE_FORGET:
        case FUSE_BATCH_FORGET:
        case FUSE_INTERRUPT:
            break;
        default:
            reply(header->unique, ENOSYS, NULL, 0);
        }
    }
}
