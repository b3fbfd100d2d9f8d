// Preloaded into a node. While the symbolic link $QUORATE_STALL exists, each write to a file and each sync first waits
// for as many milliseconds as the link's target says. A link is created and read in one step, unlike a file.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

enum { STEP_MS = 10 };

static long stall_ms(void) {
  char target[32] = {0};
  return readlink(getenv("QUORATE_STALL"), target, sizeof target - 1) < 0 ? 0 : atol(target);
}

#define STALLED(result, name, parameters, arguments)                                     \
  result name parameters {                                                               \
    for (long waited = 0; waited < stall_ms(); waited += STEP_MS) usleep(STEP_MS * 1000); \
    result(*original) parameters = dlsym(RTLD_NEXT, #name);                              \
    return original arguments;                                                           \
  }

STALLED(int, fsync, (int file), (file))
STALLED(int, fdatasync, (int file), (file))
STALLED(ssize_t, pwrite64, (int file, const void *bytes, size_t count, off64_t at), (file, bytes, count, at))
STALLED(ssize_t, pwritev64, (int file, const struct iovec *parts, int count, off64_t at), (file, parts, count, at))
