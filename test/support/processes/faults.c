/*
 * Preloaded into a node, this library makes one kind of system call fail or wait. The test sets the fault in the file
 * that FAULTS_CONTROL names. File calls are affected only below FAULTS_DIRECTORY, and reads and writes of sockets only
 * for TCP. Names that end in .test resolve to 127.0.0.1, and no other name resolves: no resolver is ever asked.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The layout is repeated in faults.ts. */
static volatile struct {
  int hits;
  int error;
  int delay_ms;
  char call[52];
} *fault;
static const char *directory;

#define REAL(name) ((long (*)(long, long, long, long, long, long))dlsym(RTLD_NEXT, name))

__attribute__((constructor)) static void begin(void) {
  int file = open(getenv("FAULTS_CONTROL"), O_RDWR | O_CLOEXEC);
  directory = getenv("FAULTS_DIRECTORY");
  fault = mmap(NULL, sizeof *fault, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  close(file);
}

static int is_chosen(const char *call) { return fault != NULL && strcmp(call, (char *)fault->call) == 0; }

/* Waits, and returns the error with which the call must fail, or 0. */
static int strike(void) {
  int error = fault->error;
  __sync_fetch_and_add(&fault->hits, 1);
  /* Callers repeat some failed calls at once, which must not take a whole CPU. */
  usleep(1000 * (fault->delay_ms + 1));
  return error;
}

static int is_data_path(long path) { return strncmp((char *)path, directory, strlen(directory)) == 0; }

static int is_data_file(long descriptor) {
  char link[32], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", (int)descriptor);
  return readlink(link, path, sizeof path - 1) > 0 && is_data_path((long)path);
}

/* The fault "flush" meets every call that waits for the medium: a sync, and a write to a file opened with O_DSYNC. */
static const char *write_call(long descriptor) {
  return is_chosen("flush") && fcntl(descriptor, F_GETFL) & O_DSYNC ? "flush" : "write";
}
static const char *sync_call(void) { return is_chosen("flush") ? "flush" : "sync"; }

static int is_tcp(long descriptor) {
  int domain;
  socklen_t length = sizeof domain;
  return getsockopt(descriptor, SOL_SOCKET, SO_DOMAIN, &domain, &length) == 0 && domain == AF_INET;
}

/* Each function is defined under another name, so that its parameters need not match those in the system's headers. */
#define DEFINE(name) \
  long with_##name(long a, long b, long c, long d, long e, long f) __asm__(#name); \
  long with_##name(long a, long b, long c, long d, long e, long f)

#define WRAP(name, call, applies) \
  DEFINE(name) { \
    static long (*real)(long, long, long, long, long, long); \
    if (real == NULL) real = REAL(#name); \
    int error = is_chosen(call) && (applies) ? strike() : 0; \
    if (error == 0) return real(a, b, c, d, e, f); \
    errno = error; \
    return -1; \
  }

WRAP(open64, "open", is_data_path(a) && (b & O_CREAT || (fault->error != ENOSPC && fault->error != EDQUOT)))
WRAP(pwrite64, write_call(a), is_data_file(a))
WRAP(pwritev64, write_call(a), is_data_file(a))
WRAP(pread64, "read", is_data_file(a))
WRAP(fsync, sync_call(), is_data_file(a))
WRAP(fdatasync, sync_call(), is_data_file(a))
WRAP(ftruncate64, "truncate", is_data_file(a))
WRAP(rename, "rename", is_data_path(a))
WRAP(unlink, "unlink", is_data_path(a))
WRAP(utimensat, "touch", b != 0 && is_data_path(b))
WRAP(scandir64, "list", is_data_path(a))
WRAP(statfs64, "statfs", is_data_path(a))
WRAP(socket, "socket", (int)a == AF_INET)
WRAP(connect, "connect", is_tcp(a))
WRAP(accept4, "accept", is_tcp(a))
WRAP(write, "send", is_tcp(a))
WRAP(writev, "send", is_tcp(a))
WRAP(read, "receive", is_tcp(a))

/* libuv makes these two calls by their numbers. A close that fails has closed the file all the same. */
long syscall(long number, ...) {
  static long (*real)(long, ...);
  if (real == NULL) real = dlsym(RTLD_NEXT, "syscall");
  long a[6];
  va_list list;
  va_start(list, number);
  for (int i = 0; i < 6; i++) a[i] = va_arg(list, long);
  va_end(list);
  int is_stat = number == SYS_statx && is_chosen("stat") && a[1] != 0 && (is_data_path(a[1]) || is_data_file(a[0]));
  int is_close = number == SYS_close && is_chosen("close") && is_data_file(a[0]);
  int error = is_stat || is_close ? strike() : 0;
  long result = real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
  if (error == 0) return result;
  errno = error;
  return -1;
}

DEFINE(pthread_create) {
  int error = is_chosen("thread") ? strike() : 0;
  return error != 0 ? error : REAL("pthread_create")(a, b, c, d, e, f);
}

/* The fault is named after the host, as in "n1.test". It ends the lookup as an unanswered query does. */
DEFINE(getaddrinfo) {
  const char *suffix = strrchr((char *)a, '.');
  int is_test = suffix != NULL && strcmp(suffix, ".test") == 0;
  /* Bun looks up an address like a name. */
  if (!is_test && strcmp((char *)a, "127.0.0.1") != 0) return EAI_NONAME;
  if (is_chosen((char *)a)) {
    strike();
    return EAI_AGAIN;
  }
  struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
  return REAL("getaddrinfo")((long)"127.0.0.1", b, (long)&hints, d, e, f);
}
