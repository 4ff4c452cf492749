#include <errno.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

// libdispatch raises the priority of its timer thread, and logs an error to syslog if the process
// may not, as no unprivileged one may. The packaged binaries are linked with --wrap=setpriority, so
// that such a thread just keeps its priority.
int __wrap_setpriority(int which, id_t who, int priority) {
  int before = errno;
  if (syscall(SYS_setpriority, which, who, priority) != 0 && errno != EACCES) return -1;
  errno = before;
  return 0;
}
