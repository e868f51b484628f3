/* count_allocations - a library for LD_PRELOAD that counts a process's calls to the heap allocator.
 *
 * The count is a native 64-bit integer in the file $KLAMM_ALLOCATIONS_DIR/PID, which other processes can
 * read at any time. A forked child gets its own file. The library requires the GNU C library. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

void *libc_malloc(size_t size) __asm__("__libc_malloc");
void *libc_calloc(size_t count, size_t size) __asm__("__libc_calloc");
void *libc_realloc(void *block, size_t size) __asm__("__libc_realloc");
void *libc_memalign(size_t alignment, size_t size) __asm__("__libc_memalign");

static _Atomic uint64_t *counter;

static void map_counter(void)
{
    const char *directory = getenv("KLAMM_ALLOCATIONS_DIR");
    char path[PATH_MAX];
    void *mapping;
    int fd;

    if (!directory)
        return;
    (void)snprintf(path, sizeof(path), "%s/%d", directory, (int)getpid());
    fd = open(path, O_CREAT | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, sizeof(*counter)))
        abort();
    mapping = mmap(NULL, sizeof(*counter), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (mapping == MAP_FAILED)
        abort();
    close(fd);
    counter = mapping;
}

__attribute__((constructor)) static void start_counting(void)
{
    map_counter();
    if (pthread_atfork(NULL, NULL, map_counter))
        abort();
}

static void *count_allocation(void *block)
{
    if (counter)
        atomic_fetch_add_explicit(counter, 1, memory_order_relaxed);
    return block;
}

void *malloc(size_t size)
{
    return count_allocation(libc_malloc(size));
}

void *calloc(size_t nmemb, size_t size)
{
    return count_allocation(libc_calloc(nmemb, size));
}

void *realloc(void *ptr, size_t size)
{
    return count_allocation(libc_realloc(ptr, size));
}

void *aligned_alloc(size_t alignment, size_t size)
{
    return count_allocation(libc_memalign(alignment, size));
}

int posix_memalign(void **memptr, size_t alignment, size_t size)
{
    void *block = count_allocation(libc_memalign(alignment, size));

    if (!block)
        return ENOMEM;
    *memptr = block;
    return 0;
}
