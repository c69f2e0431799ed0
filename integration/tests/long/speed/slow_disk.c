// Preloaded into a node: each sync takes 50 ms longer.
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int file) { return usleep(50000), syscall(SYS_fsync, file); }
int fdatasync(int file) { return usleep(50000), syscall(SYS_fdatasync, file); }
