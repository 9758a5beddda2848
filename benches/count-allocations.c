/* An LD_PRELOAD library for glibc that counts allocations. It keeps two native 64-bit integers, the number of
 * allocations and their bytes, in the file $ALLOCATIONS_DIR/PID, where another process can read them at any time. */
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

extern void *__libc_malloc(size_t bytes);
extern void *__libc_calloc(size_t count, size_t bytes);
extern void *__libc_realloc(void *old, size_t bytes);
extern void *__libc_memalign(size_t alignment, size_t bytes);

typedef struct {
    uint64_t allocations, bytes;
} Counters;

/* Takes the allocations that precede the constructor. */
static Counters early;
static Counters *counters = &early;

__attribute__((constructor)) static void map_counters(void) {
    char path[4096];
    snprintf(path, sizeof path, "%s/%d", getenv("ALLOCATIONS_DIR"), getpid());
    int file = open(path, O_RDWR | O_CREAT, 0600);
    if (file < 0 || ftruncate(file, sizeof(Counters))) {
        abort();
    }
    Counters *mapped = mmap(NULL, sizeof(Counters), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) {
        abort();
    }
    counters = mapped;
    close(file);
}

static void count_allocation(size_t bytes) {
    __atomic_add_fetch(&counters->allocations, 1, __ATOMIC_RELAXED);
    __atomic_add_fetch(&counters->bytes, bytes, __ATOMIC_RELAXED);
}

void *malloc(size_t bytes) {
    count_allocation(bytes);
    return __libc_malloc(bytes);
}

void *calloc(size_t count, size_t bytes) {
    count_allocation(count * bytes);
    return __libc_calloc(count, bytes);
}

void *realloc(void *old, size_t bytes) {
    count_allocation(bytes);
    return __libc_realloc(old, bytes);
}

int posix_memalign(void **memory, size_t alignment, size_t bytes) {
    count_allocation(bytes);
    *memory = __libc_memalign(alignment, bytes);
    return *memory ? 0 : ENOMEM;
}
