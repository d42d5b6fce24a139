/* Preloaded into a broker, this library stops its clocks. They show the Unix time in the file CLOCK_FILE, a 64-bit integer of
 * milliseconds that a test changes while the broker runs.
 *
 * The monotonic clock shows that time too. It is decades ahead of the kernel's, so a wait for a deadline does not time out.
 * If the deadline were in the kernel's past, the wait would return at once, and the broker would spin. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile long long *now_ms;

__attribute__((constructor)) static void map_clock_file(void) {
    const char *path = getenv("CLOCK_FILE");
    int file = path ? open(path, O_RDONLY) : -1;
    void *mapped = file < 0 ? MAP_FAILED : mmap(NULL, sizeof *now_ms, PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) abort();
    now_ms = mapped;
}

int clock_gettime(clockid_t id, struct timespec *time) {
    if (id != CLOCK_REALTIME && id != CLOCK_MONOTONIC) return (int)syscall(SYS_clock_gettime, id, time);
    long long ms = *now_ms;
    time->tv_sec = ms / 1000;
    time->tv_nsec = ms % 1000 * 1000000;
    return 0;
}
