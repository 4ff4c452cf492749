// The supervisor of a user's command. It is a separate process so that it can kill the command's
// tree when its parent is killed or stopped, and so that the tree contains nothing else. It is
// forked from a threaded program and never calls exec, so all calls must be async-signal-safe.
#define _GNU_SOURCE
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tree.h"

// SIGKILL is repeated this often, for processes that were forked during the previous pass.
enum { kill_interval_ms = 5 };
// The maximum number of SIGKILL passes after the parent has exited. Any remaining process belongs
// to another user or is stuck in the kernel.
enum { final_passes = 2000 };

struct supervisor {
  pid_t parent, command;
  // `control` is -1 once the parent has closed it.
  int control, signals, timer;
  bool is_killing;
  struct child_report report;
};

static void send_report(struct supervisor *self) {
  send(self->control, &self->report, sizeof self->report, MSG_NOSIGNAL | MSG_DONTWAIT);
}

static void set_deadline(struct supervisor *self, int64_t deadline) {
  if (deadline <= 0) return;
  struct itimerspec time = {.it_value = {deadline / 1000000000, deadline % 1000000000}};
  timerfd_settime(self->timer, TFD_TIMER_ABSTIME, &time, NULL);
}

static void signal_tree(struct supervisor *self, int number) {
  // Without a usable /proc, only the command itself can be signaled.
  if (child_signal_descendants(getpid(), number) == 0 && !self->report.has_exited) {
    kill(self->command, number);
  }
}

static void reap_children(struct supervisor *self) {
  bool had_exited = self->report.has_exited;
  int status;
  pid_t pid;
  while ((pid = waitpid(-1, &status, WNOHANG | __WALL)) > 0) {
    if (pid != self->command || self->report.has_exited) continue;
    self->report.status = status;
    self->report.has_exited = true;
  }
  self->report.is_gone = pid < 0 && errno == ECHILD;
  if (self->report.is_gone || self->report.has_exited != had_exited) send_report(self);
}

static void serve_requests(struct supervisor *self) {
  while (self->control >= 0) {
    struct child_request request;
    ssize_t count = recv(self->control, &request, sizeof request, MSG_DONTWAIT);
    if (count < 0 && errno == EAGAIN) return;
    if (count != sizeof request) {
      self->control = -1;
      self->is_killing = true;
      return;
    }
    set_deadline(self, request.deadline);
    if (request.signal == SIGKILL) self->is_killing = true;
    if (request.signal != 0) signal_tree(self, request.signal);
    if (request.command_signal != 0 && !self->report.has_exited) {
      kill(self->command, request.command_signal);
    }
  }
}

// Forwards signals to the parent, which is the intended target when a command signals $PPID.
static void forward_signals(struct supervisor *self) {
  struct signalfd_siginfo info;
  while (read(self->signals, &info, sizeof info) == sizeof info) {
    bool is_from_process = info.ssi_code <= 0;
    if (info.ssi_signo != SIGCHLD && is_from_process && getppid() == self->parent) {
      kill(self->parent, (int)info.ssi_signo);
    }
  }
}

static void check_deadline(struct supervisor *self) {
  uint64_t expirations;
  if (read(self->timer, &expirations, sizeof expirations) <= 0 || self->is_killing) return;
  self->is_killing = true;
  self->report.has_expired = !self->report.has_exited;
  send_report(self);
}

static int start(struct supervisor *self, const struct child_plan *plan) {
  // If SIGCHLD were ignored, exit statuses would be lost.
  signal(SIGCHLD, SIG_DFL);
  sigset_t set;
  sigemptyset(&set);
  const int wanted[] = {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM};
  for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++) sigaddset(&set, wanted[i]);
  if (prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0) return errno;
  int code = child_spawn(plan, child_foreground, &self->command);
  if (code != 0) return code;
  // The command keeps the terminal. The supervisor starts a new session to avoid Ctrl-Z and process
  // group signals, and renames itself so that `killall kvctl` does not match it.
  setsid();
  prctl(PR_SET_NAME, "quoin-reaper", 0, 0, 0);
  child_close_descriptors(0, self->control);
  self->signals = signalfd(-1, &set, SFD_NONBLOCK);
  self->timer = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK);
  // On failure the supervisor exits, and the command's parent-death signal kills it.
  return self->signals < 0 || self->timer < 0 ? errno : 0;
}

static _Noreturn void supervise(struct supervisor *self, const struct child_plan *plan,
                                int64_t deadline) {
  self->report.error = start(self, plan);
  send_report(self);
  if (self->report.error != 0) _exit(1);
  set_deadline(self, deadline);
  for (int passes = 0; passes < final_passes; passes += self->control < 0) {
    reap_children(self);
    if (self->report.is_gone) _exit(0);
    struct pollfd sources[] = {
        {self->control, POLLIN, 0}, {self->signals, POLLIN, 0}, {self->timer, POLLIN, 0}};
    poll(sources, 3, self->is_killing ? kill_interval_ms : -1);
    serve_requests(self);
    forward_signals(self);
    check_deadline(self);
    if (self->is_killing) signal_tree(self, SIGKILL);
  }
  _exit(1);
}

int child_supervise(const struct child_plan *plan, int64_t deadline, int32_t *pid, int *control) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return errno;
  struct supervisor supervisor = {.parent = getpid(), .control = ends[1]};
  // The supervisor keeps all signals blocked: it must not run its parent's handlers.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  pid_t child = fork();
  if (child == 0) supervise(&supervisor, plan, deadline);
  int code = child < 0 ? errno : 0;
  pthread_sigmask(SIG_SETMASK, &before, NULL);
  close(ends[1]);
  if (code != 0) close(ends[0]);
  *pid = child;
  *control = ends[0];
  return code;
}
