/* A preloaded library that makes time pass more slowly for a process, so that its CPU cores seem faster by that factor.
 *
 * SLOW_CLOCK names a file with two 64-bit integers: the time of CLOCK_MONOTONIC, in nanoseconds, from which time is slow
 * (0: not yet), and the factor. All processes that share the file agree on the time. The library replaces the clocks and
 * the timed waits that Ottla, Python and our C programs use. Clocks of CPU time are not changed. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <poll.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/select.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define REAL(name)                                                                                                     \
    ({                                                                                                                 \
        static __typeof__(name) *real;                                                                                 \
        real ? real : (real = dlsym(RTLD_NEXT, #name));                                                                \
    })

static const int64_t SECOND = 1000000000;

typedef struct {
    int64_t since, factor;
} Slowdown;

static const Slowdown NONE = {0, 1};
static const volatile Slowdown *slowdown = &NONE;
/* Each clock's distance from CLOCK_MONOTONIC. */
static int64_t offsets[CLOCK_BOOTTIME + 1];

static int64_t to_ns(const struct timespec *time) {
    return time->tv_sec > INT_MAX * 2LL ? INT64_MAX / 2 : time->tv_sec * SECOND + time->tv_nsec;
}

static struct timespec to_timespec(int64_t ns) {
    return (struct timespec){ns / SECOND, ns % SECOND};
}

static int64_t real_ns(clockid_t clock) {
    struct timespec time;
    REAL(clock_gettime)(clock, &time);
    return to_ns(&time);
}

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("SLOW_CLOCK");
    int file = path ? open(path, O_RDONLY) : -1;
    const Slowdown *shared = mmap(NULL, sizeof *shared, PROT_READ, MAP_SHARED, file, 0);
    if (shared == MAP_FAILED) {
        abort();
    }
    close(file);
    offsets[CLOCK_REALTIME] = real_ns(CLOCK_REALTIME) - real_ns(CLOCK_MONOTONIC);
    offsets[CLOCK_BOOTTIME] = real_ns(CLOCK_BOOTTIME) - real_ns(CLOCK_MONOTONIC);
    slowdown = shared;
}

static int64_t slow_ns(clockid_t clock) {
    int64_t since = slowdown->since, now = real_ns(CLOCK_MONOTONIC);
    return offsets[clock] + (since && now > since ? since + (now - since) / slowdown->factor : now);
}

/* Returns the real length of a wait. One of more than a day is cut, which its caller sees as an early wake-up. */
static int64_t stretched(int64_t ns) {
    int64_t limited = ns < 0 ? 0 : ns > 86400 * SECOND ? 86400 * SECOND : ns;
    return limited * (slowdown->since ? slowdown->factor : 1);
}

/* Stores the real form of a duration in `real`, and returns that. Null means no limit, and stays null. */
static struct timespec *duration(const struct timespec *slow, struct timespec *real) {
    return slow ? (*real = to_timespec(stretched(to_ns(slow))), real) : NULL;
}

/* The same for a point in time. */
static struct timespec *deadline(clockid_t clock, const struct timespec *slow, struct timespec *real) {
    return slow ? (*real = to_timespec(real_ns(clock) + stretched(to_ns(slow) - slow_ns(clock))), real) : NULL;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC && clock != CLOCK_BOOTTIME) {
        return REAL(clock_gettime)(clock, time);
    }
    *time = to_timespec(slow_ns(clock));
    return 0;
}

int nanosleep(const struct timespec *time, struct timespec *left) {
    struct timespec real;
    return REAL(nanosleep)(duration(time, &real), left);
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time, struct timespec *left) {
    struct timespec real;
    time = flags & TIMER_ABSTIME ? deadline(clock, time, &real) : duration(time, &real);
    return REAL(clock_nanosleep)(clock, flags, time, left);
}

int epoll_wait(int poller, struct epoll_event *events, int count, int ms) {
    int64_t real_ms = ms < 0 ? ms : stretched(ms * 1000000LL) / 1000000;
    return REAL(epoll_wait)(poller, events, count, real_ms > INT_MAX ? INT_MAX : real_ms);
}

int ppoll(struct pollfd *files, nfds_t count, const struct timespec *time, const sigset_t *signals) {
    struct timespec real;
    return REAL(ppoll)(files, count, duration(time, &real), signals);
}

int select(int count, fd_set *readable, fd_set *writable, fd_set *failed, struct timeval *time) {
    struct timespec real, *slow = time ? &(struct timespec){time->tv_sec, time->tv_usec * 1000} : NULL;
    return pselect(count, readable, writable, failed, duration(slow, &real), NULL);
}

/* Rust waits for locks and condition variables through this function. */
long syscall(long number, ...) {
    long words[6];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < 6; i++) {
        words[i] = va_arg(list, long);
    }
    va_end(list);
    struct timespec real, *slow = (struct timespec *)words[3];
    int command = number == SYS_futex ? (int)words[1] & FUTEX_CMD_MASK : -1;
    if (command == FUTEX_WAIT || number == SYS_epoll_pwait2) {
        words[3] = (long)duration(slow, &real);
    } else if (command == FUTEX_WAIT_BITSET) {
        words[3] = (long)deadline(words[1] & FUTEX_CLOCK_REALTIME ? CLOCK_REALTIME : CLOCK_MONOTONIC, slow, &real);
    }
    return REAL(syscall)(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
