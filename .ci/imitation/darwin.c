// A library for .ci/mac that makes the calls of Node answer as they do on macOS.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

enum { O_SHLOCK = 0x10, O_EXLOCK = 0x20, BACKLOG_MAX = 128 };

static const char *const LINUX_ONLY[] = {"/proc/", "/sys/", "/dev/shm", "/dev/full", NULL};
// Node gets these facts from the kernel on a Mac, but from files here.
static const char *const STILL_NEEDED[] = {
    "/proc/self/exe", "/proc/self/stat", "/proc/stat", "/proc/cpuinfo", "/proc/meminfo", NULL};

static bool is_missing(const char *path) {
  for (const char *const *each = STILL_NEEDED; *each; each++) {
    if (strcmp(path, *each) == 0) return false;
  }
  for (const char *const *each = LINUX_ONLY; *each; each++) {
    if (strncmp(path, *each, strlen(*each)) != 0) continue;
    errno = ENOENT;
    return true;
  }
  return false;
}

int open64(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  int mode = va_arg(rest, int);
  va_end(rest);
  if (is_missing(path)) return -1;
  int locks = flags & (O_SHLOCK | O_EXLOCK);
  int file = NEXT(open64)(path, flags & ~locks, mode);
  if (file < 0 || locks == 0) return file;
  int how = (locks & O_EXLOCK ? LOCK_EX : LOCK_SH) | (flags & O_NONBLOCK ? LOCK_NB : 0);
  if (flock(file, how) == 0) return file;
  close(file);
  errno = EAGAIN;
  return -1;
}

int access(const char *path, int mode) { return is_missing(path) ? -1 : NEXT(access)(path, mode); }

int listen(int socket, int backlog) { return NEXT(listen)(socket, backlog < BACKLOG_MAX ? backlog : BACKLOG_MAX); }

// Makes every Node process load darwin.cjs, even if its parent has replaced NODE_OPTIONS.
__attribute__((constructor)) static void add_node_preload(void) {
  const char *given = getenv("NODE_OPTIONS");
  if (given != NULL && strstr(given, NODE_PRELOAD) != NULL) return;
  char *options;
  if (asprintf(&options, "%s %s", NODE_PRELOAD, given ? given : "") >= 0) setenv("NODE_OPTIONS", options, 1);
}
