/* A model of a drive with a volatile write cache: one file in memory, served through FUSE, for a loop device to sit on.
 *
 *     volatile_drive FILE MIB SECTOR_BYTES SEED      as root; ends when FILE is unmounted or its input closes
 *
 * Writes and flushes complete late and in any order. A flush makes durable only the writes that had completed when it arrived.
 * Each letter on standard input is a command, which prints one line once it has taken effect:
 *
 *     c  Cuts the power as soon as several writes are cached, or after CUT_DELAY_MAX. No write or flush completes any more.
 *     f  Fails all writes and flushes, so that the file system can be unmounted.
 *     r  Restores the power. Each cached write is kept, lost, or torn at sector boundaries; the line has those three counts.
 *     l  Makes the drive lie: a flush skips the writes of the last LIE_WINDOW.
 */
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { WRITE_BYTES_MAX = 1 << 20, CACHED_MAX = 1 << 20, PENDING_MAX = 1 << 12 };
/* FOPEN_PARALLEL_DIRECT_WRITES, which headers before Linux 6.2 lack. */
enum { PARALLEL_DIRECT_WRITES = 1 << 6 };
/* All times are in seconds. */
static const double LATENCY_MAX = 0.003, CUT_DELAY_MAX = 0.3, LIE_WINDOW = 0.2, POLL_INTERVAL = 0.05;

struct cached_write {
    double completes_at;
    uint64_t offset;
    uint32_t size;
    char *bytes;
};

/* A write or flush that has no reply yet. */
struct pending {
    double arrived_at, completes_at;
    uint64_t id;
    uint32_t size; /* 0 for a flush */
};

struct drive {
    int fuse;
    uint64_t size;
    uint32_t sector_size;
    /* The contents that reads return, and those that survive a cut. */
    char *visible, *durable;
    enum { POWERED, CUT, FAILING } state;
    bool lies;
    /* A requested cut takes place at this time (0 if there is none), or once so many writes are cached. */
    double cut_deadline;
    int cut_threshold;
    int cached_count, pending_count;
    struct cached_write cached[CACHED_MAX];
    struct pending pending[PENDING_MAX];
    _Alignas(uint64_t) char request[WRITE_BYTES_MAX + FUSE_MIN_READ_BUFFER];
};

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

/* Returns zeroed memory that costs nothing until it is written. */
static void *reserve(size_t size) {
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) err(1, "failed to reserve memory");
    return memory;
}

static void reply(struct drive *drive, uint64_t id, int error, const void *body, size_t size) {
    struct fuse_out_header header = {.len = sizeof header + size, .error = -error, .unique = id};
    struct iovec parts[] = {{&header, sizeof header}, {(void *)body, size}};
    /* ENOENT means that the request was interrupted. */
    if (writev(drive->fuse, parts, 2) < 0 && errno != ENOENT) warn("failed to reply");
}

/* Queues the reply to a write or flush, and returns its time. */
static double delay_reply(struct drive *drive, uint64_t id, uint32_t size) {
    if (drive->pending_count == PENDING_MAX) errx(1, "too many requests are pending");
    double arrived_at = now(), completes_at = arrived_at + drand48() * LATENCY_MAX;
    drive->pending[drive->pending_count++] = (struct pending){arrived_at, completes_at, id, size};
    return completes_at;
}

static void accept_write(struct drive *drive, uint64_t id, const struct fuse_write_in *in) {
    double completes_at = delay_reply(drive, id, in->size);
    if (drive->state != POWERED) return;
    if (in->offset + in->size > drive->size) errx(1, "a write is beyond the end of the drive");
    char *bytes = malloc(in->size);
    if (!bytes || drive->cached_count == CACHED_MAX) errx(1, "the write cache is full");
    memcpy(bytes, in + 1, in->size);
    memcpy(drive->visible + in->offset, bytes, in->size);
    drive->cached[drive->cached_count++] = (struct cached_write){completes_at, in->offset, in->size, bytes};
}

static void flush(struct drive *drive, double completed_by) {
    int remaining = 0;
    for (int i = 0; i < drive->cached_count; i++) {
        struct cached_write entry = drive->cached[i];
        if (entry.completes_at <= completed_by) {
            memcpy(drive->durable + entry.offset, entry.bytes, entry.size);
            free(entry.bytes);
        } else {
            drive->cached[remaining++] = entry;
        }
    }
    drive->cached_count = remaining;
}

/* Sends the replies that are due, and returns the time until it must be called again. */
static double complete_pending(struct drive *drive) {
    double wait = POLL_INTERVAL;
    for (int i = 0; i < drive->pending_count && drive->state != CUT;) {
        struct pending request = drive->pending[i];
        double remaining = request.completes_at - now();
        if (drive->state == FAILING) {
            reply(drive, request.id, EIO, NULL, 0);
        } else if (remaining > 0) {
            if (remaining < wait) wait = remaining;
            i++;
            continue;
        } else if (request.size) {
            struct fuse_write_out out = {.size = request.size};
            reply(drive, request.id, 0, &out, sizeof out);
        } else {
            flush(drive, request.arrived_at - (drive->lies ? LIE_WINDOW : 0));
            reply(drive, request.id, 0, NULL, 0);
        }
        drive->pending[i] = drive->pending[--drive->pending_count];
    }
    return wait;
}

static void cut_power_if_due(struct drive *drive) {
    if (drive->cut_deadline > 0 && (drive->cached_count >= drive->cut_threshold || now() > drive->cut_deadline)) {
        drive->state = CUT;
        drive->cut_deadline = 0;
        puts("cut");
    }
}

static void restore_power(struct drive *drive) {
    enum { KEPT, LOST, TORN };
    int counts[3] = {0};
    double kept_share = drand48();
    struct cached_write *end = drive->cached + drive->cached_count;
    for (struct cached_write *entry = drive->cached; entry < end; entry++) {
        int fate = drand48() < 0.25 ? TORN : drand48() < kept_share ? KEPT : LOST;
        counts[fate]++;
        for (uint32_t at = 0; at + drive->sector_size <= entry->size; at += drive->sector_size) {
            bool survives = fate == KEPT || (fate == TORN && drand48() < 0.5);
            if (survives) memcpy(drive->durable + entry->offset + at, entry->bytes + at, drive->sector_size);
        }
    }
    for (struct cached_write *entry = drive->cached; entry < end; entry++) {
        memcpy(drive->visible + entry->offset, drive->durable + entry->offset, entry->size);
        free(entry->bytes);
    }
    drive->cached_count = 0;
    drive->state = POWERED;
    printf("%d %d %d\n", counts[KEPT], counts[LOST], counts[TORN]);
}

/* Returns false at the end of the input. */
static bool handle_command(struct drive *drive) {
    char command;
    if (read(STDIN_FILENO, &command, 1) != 1) return false;
    switch (command) {
    case 'c':
        drive->cut_deadline = now() + CUT_DELAY_MAX;
        drive->cut_threshold = 2 + lrand48() % 7;
        break;
    case 'f':
        drive->state = FAILING;
        drive->cut_deadline = 0;
        puts("failing");
        break;
    case 'r':
        restore_power(drive);
        break;
    case 'l':
        drive->lies = true;
        puts("lying");
        break;
    default:
        errx(2, "unknown command '%c'", command);
    }
    return true;
}

/* Returns false once the file is unmounted. */
static bool handle_request(struct drive *drive) {
    if (read(drive->fuse, drive->request, sizeof drive->request) < 0) return errno != ENODEV;
    const struct fuse_in_header *header = (void *)drive->request;
    const void *body = header + 1;
    uint64_t id = header->unique;
    switch (header->opcode) {
    case FUSE_INIT: {
        struct fuse_init_out out = {
            .major = 7,
            .minor = 31,
            .flags = FUSE_ASYNC_READ | FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
            .max_background = 1024,
            .congestion_threshold = 1024,
            .max_write = WRITE_BYTES_MAX,
            .max_pages = WRITE_BYTES_MAX / 4096,
        };
        reply(drive, id, 0, &out, sizeof out);
        break;
    }
    case FUSE_GETATTR:
    case FUSE_SETATTR: {
        struct fuse_attr attr = {.ino = 1, .size = drive->size, .mode = S_IFREG | 0600, .nlink = 1, .blksize = 4096};
        struct fuse_attr_out out = {.attr_valid = 3600, .attr = attr};
        reply(drive, id, 0, &out, sizeof out);
        break;
    }
    case FUSE_OPEN: {
        struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO | PARALLEL_DIRECT_WRITES};
        reply(drive, id, 0, &out, sizeof out);
        break;
    }
    case FUSE_READ: {
        const struct fuse_read_in *in = body;
        reply(drive, id, 0, drive->visible + in->offset, in->offset + in->size <= drive->size ? in->size : 0);
        break;
    }
    case FUSE_WRITE:
        accept_write(drive, id, body);
        break;
    case FUSE_FSYNC:
        delay_reply(drive, id, 0);
        break;
    case FUSE_FLUSH: /* a close, not a cache flush */
    case FUSE_RELEASE:
        reply(drive, id, 0, NULL, 0);
        break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
        break;
    default:
        reply(drive, id, ENOSYS, NULL, 0);
    }
    return true;
}

static int mount_file(const char *path) {
    int fuse = open("/dev/fuse", O_RDWR | O_NONBLOCK);
    if (fuse < 0) err(1, "failed to open /dev/fuse");
    char options[100];
    snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0", fuse, S_IFREG);
    if (mount("drive", path, "fuse", 0, options)) err(1, "failed to mount %s", path);
    return fuse;
}

int main(int argc, char **argv) {
    if (argc != 5) errx(2, "usage: volatile_drive FILE MIB SECTOR_BYTES SEED");
    struct drive *drive = reserve(sizeof *drive);
    drive->size = (uint64_t)atoi(argv[2]) << 20;
    drive->sector_size = atoi(argv[3]);
    drive->visible = reserve(drive->size);
    drive->durable = reserve(drive->size);
    drive->fuse = mount_file(argv[1]);
    srand48(atoi(argv[4]));
    setlinebuf(stdout);
    puts("mounted");
    for (;;) {
        cut_power_if_due(drive);
        struct timespec timeout = {.tv_nsec = complete_pending(drive) * 1e9};
        struct pollfd inputs[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = drive->fuse, .events = POLLIN}};
        ppoll(inputs, 2, &timeout, NULL);
        if (inputs[0].revents && !handle_command(drive)) return 0;
        if (inputs[1].revents && !handle_request(drive)) return 0;
    }
}
