#define _GNU_SOURCE
#include "CProcess.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <unistd.h>

// Uses version 3 of the capset(2) interface (two 32-bit words), available since Linux 2.6.26.
int process_keep_capabilities(uint64_t mask) {
  // Drop from the bounding set first, because that needs CAP_SETPCAP. EINVAL marks the end of this
  // kernel's capabilities. Other errors are ignored: the bounding set grants nothing by itself.
  for (int capability = 0; capability < 64; capability++) {
    if (mask >> capability & 1) continue;
    if (prctl(PR_CAPBSET_DROP, capability, 0, 0, 0) != 0 && errno == EINVAL) break;
  }
  prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
  struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct data[2];
  for (int half = 0; half < 2; half++) {
    uint32_t bits = (uint32_t)(mask >> (32 * half));
    data[half].effective = bits;
    data[half].permitted = bits;
    data[half].inheritable = 0;
  }
  return syscall(SYS_capset, &header, data) == 0 ? 0 : errno;
}

int process_read_capabilities(uint64_t *mask) {
  struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct data[2];
  if (syscall(SYS_capget, &header, data) != 0) return errno;
  *mask = (uint64_t)data[1].effective << 32 | data[0].effective;
  return 0;
}

int process_forbid_privileges(void) {
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 ? 0 : errno;
}

int process_peer_of(int socket, int32_t *pid, uint32_t *user) {
  struct ucred peer;
  socklen_t size = sizeof peer;
  if (getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return errno;
  *pid = peer.pid;
  *user = peer.uid;
  return 0;
}

int process_open(int32_t pid) {
  long descriptor = syscall(SYS_pidfd_open, (pid_t)pid, 0);
  return descriptor < 0 ? -errno : (int)descriptor;
}

int process_signal(int process, int number) {
  return syscall(SYS_pidfd_send_signal, process, number, NULL, 0) == 0 ? 0 : errno;
}

// The signals that request a graceful shutdown.
static sigset_t end_signals(void) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGTERM);
  sigaddset(&set, SIGINT);
  return set;
}

int process_start_thread(const char *name, void *(*body)(void *), void *context) {
  // A new thread inherits its creator's signal mask.
  sigset_t set = end_signals(), before;
  pthread_sigmask(SIG_BLOCK, &set, &before);
  pthread_t thread;
  int code = pthread_create(&thread, NULL, body, context);
  pthread_sigmask(SIG_SETMASK, &before, NULL);
  if (code != 0) return code;
  // Failure to set the name is harmless.
  pthread_setname_np(thread, name);
  pthread_detach(thread);
  return 0;
}

static void *close_one(void *descriptor) {
  close((int)(intptr_t)descriptor);
  return NULL;
}

void process_close_aside(int descriptor) {
  if (process_start_thread("close", close_one, (void *)(intptr_t)descriptor) != 0) {
    close(descriptor);
  }
}

void process_name_thread(const char *name) { prctl(PR_SET_NAME, name); }

int process_count_cores(void) {
  cpu_set_t set;
  if (sched_getaffinity(0, sizeof set, &set) == 0) return CPU_COUNT(&set);
  // The host has more CPUs than a cpu_set_t holds.
  return (int)sysconf(_SC_NPROCESSORS_ONLN);
}

int process_open_pipe(int *ends) { return pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0 ? 0 : errno; }

int process_stay_on(int processor) {
  if (processor < 0 || processor >= CPU_SETSIZE) return EINVAL;
  cpu_set_t set;
  CPU_ZERO(&set);
  CPU_SET(processor, &set);
  return sched_setaffinity(0, sizeof set, &set) == 0 ? 0 : errno;
}

int process_take_precedence(void) {
  struct sched_param parameter = {.sched_priority = sched_get_priority_min(SCHED_FIFO)};
  // SCHED_RESET_ON_FORK keeps new threads from inheriting the real-time policy.
  if (sched_setscheduler(0, SCHED_FIFO | SCHED_RESET_ON_FORK, &parameter) == 0) return 0;
  int code = errno;
  setpriority(PRIO_PROCESS, 0, -20);
  return code;
}

void process_ignore_reload_signals(void) {
  const int reloads[] = {SIGHUP, SIGUSR1, SIGUSR2};
  for (size_t i = 0; i < sizeof reloads / sizeof *reloads; i++) signal(reloads[i], SIG_IGN);
}

int process_signals(void) {
  sigset_t set = end_signals();
  if (sigprocmask(SIG_BLOCK, &set, NULL) != 0) return -errno;
  int descriptor = signalfd(-1, &set, SFD_CLOEXEC);
  return descriptor < 0 ? -errno : descriptor;
}

int process_clock_steps(void) {
  int timer = timerfd_create(CLOCK_REALTIME, TFD_CLOEXEC | TFD_NONBLOCK);
  if (timer < 0) return -errno;
  const struct itimerspec never = {.it_value.tv_sec = INT64_MAX / 1000000000};
  timerfd_settime(timer, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, &never, NULL);
  return timer;
}

int process_waiting_set(void) {
  int set = epoll_create1(EPOLL_CLOEXEC);
  return set < 0 ? -errno : set;
}

int process_waiting_add(int set, int descriptor) {
  struct epoll_event event = {.events = EPOLLIN, .data.fd = descriptor};
  return epoll_ctl(set, EPOLL_CTL_ADD, descriptor, &event) == 0 ? 0 : errno;
}

void process_waiting_remove(int set, int descriptor) {
  epoll_ctl(set, EPOLL_CTL_DEL, descriptor, NULL);
}

int process_waiting_next(int set, int *ready, int room, int milliseconds) {
  struct epoll_event events[room];
  int count = epoll_wait(set, events, room, milliseconds);
  for (int i = 0; i < count; i++) ready[i] = events[i].data.fd;
  return count < 0 ? -errno : count;
}

enum { most_passed = 64 };

union control {
  struct cmsghdr head;
  char room[CMSG_SPACE(most_passed * sizeof(int))];
};

long process_send_passing(int socket, const void *bytes, size_t count, const int *sockets,
                          int passed) {
  if (passed < 0 || passed > most_passed) return -EINVAL;
  struct iovec part = {(void *)bytes, count};
  union control control;
  memset(&control, 0, sizeof control);
  struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1};
  if (passed > 0) {
    message.msg_control = control.room;
    message.msg_controllen = CMSG_SPACE((size_t)passed * sizeof(int));
    struct cmsghdr *head = CMSG_FIRSTHDR(&message);
    head->cmsg_level = SOL_SOCKET;
    head->cmsg_type = SCM_RIGHTS;
    head->cmsg_len = CMSG_LEN((size_t)passed * sizeof(int));
    memcpy(CMSG_DATA(head), sockets, (size_t)passed * sizeof(int));
  }
  ssize_t sent = sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
  return sent < 0 ? -errno : sent;
}

long process_receive_passed(int socket, void *bytes, size_t room, int *sockets, int *passed) {
  struct iovec part = {bytes, room};
  union control control;
  struct msghdr message = {.msg_iov = &part,
                           .msg_iovlen = 1,
                           .msg_control = control.room,
                           .msg_controllen = sizeof control.room};
  *passed = 0;
  ssize_t count = recvmsg(socket, &message, MSG_TRUNC | MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  if (count < 0) return -errno;
  for (struct cmsghdr *head = CMSG_FIRSTHDR(&message); head; head = CMSG_NXTHDR(&message, head)) {
    if (head->cmsg_level != SOL_SOCKET || head->cmsg_type != SCM_RIGHTS) continue;
    int found = (int)((head->cmsg_len - CMSG_LEN(0)) / sizeof(int));
    memcpy(sockets + *passed, CMSG_DATA(head), (size_t)found * sizeof(int));
    *passed += found;
  }
  return count;
}

int process_notify(const char *state) {
  const char *path = getenv("NOTIFY_SOCKET");
  if (path == NULL) return 0;
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  size_t length = strlen(path);
  if (length == 0 || length >= sizeof address.sun_path) return ENAMETOOLONG;
  memcpy(address.sun_path, path, length);
  // A leading @ denotes the NUL byte of an abstract socket name, whose length must be exact.
  if (path[0] == '@') address.sun_path[0] = 0;
  int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return errno;
  socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
  ssize_t sent = sendto(descriptor, state, strlen(state), MSG_NOSIGNAL | MSG_DONTWAIT,
                        (const struct sockaddr *)&address, size);
  int code = sent < 0 ? errno : 0;
  close(descriptor);
  return code;
}

uint64_t process_watchdog_period(void) {
  const char *period = getenv("WATCHDOG_USEC");
  const char *process = getenv("WATCHDOG_PID");
  if (period == NULL || (process != NULL && strtol(process, NULL, 10) != getpid())) return 0;
  return strtoull(period, NULL, 10) / 2;
}

uint64_t process_birth_of(int descriptor) {
  struct statx facts;
  if (statx(descriptor, "", AT_EMPTY_PATH, STATX_BTIME, &facts) != 0) return 0;
  if ((facts.stx_mask & STATX_BTIME) == 0) return 0;
  return (uint64_t)facts.stx_btime.tv_sec * 1000000000 + facts.stx_btime.tv_nsec;
}
