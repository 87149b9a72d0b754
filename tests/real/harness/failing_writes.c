/* Preloaded by disk.py. While the symlink $FAILING_WRITES points to "DEVICE ERRNO", writes to that device fail. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static int fails(int fd) {
  const char *link = getenv("FAILING_WRITES");
  char target[64] = {0};
  unsigned long device;
  int error, before = errno;
  struct stat file;
  int is_hit = link && readlink(link, target, sizeof target - 1) > 0 && sscanf(target, "%lu %d", &device, &error) == 2 &&
               fstat(fd, &file) == 0 && file.st_dev == device;
  errno = is_hit ? error : before;
  return is_hit;
}

#define FORWARD(call, fd, ...) return fails(fd) ? -1 : syscall(SYS_##call, fd, ##__VA_ARGS__)

ssize_t write(int fd, const void *data, size_t size) { FORWARD(write, fd, data, size); }
ssize_t writev(int fd, const struct iovec *parts, int count) { FORWARD(writev, fd, parts, count); }
ssize_t pwrite(int fd, const void *data, size_t size, off_t at) { FORWARD(pwrite64, fd, data, size, at); }
ssize_t pwrite64(int fd, const void *data, size_t size, off64_t at) { FORWARD(pwrite64, fd, data, size, at); }
int fsync(int fd) { FORWARD(fsync, fd); }
int fdatasync(int fd) { FORWARD(fdatasync, fd); }
