// Spawns child processes and kills the process trees of children that are subreapers.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "CProcess.h"
#include "tree.h"

// The number of SIGKILL passes over a tree, a millisecond apart. A process with a pending SIGKILL
// cannot fork, so later passes only find processes that are slow to exit.
enum { kill_passes = 5 };

static void reset_signals(enum child_role role) {
  // `nohup kvctl lock -- job` must protect the job too, which shares the terminal.
  struct sigaction hangup;
  sigaction(SIGHUP, NULL, &hangup);
  bool keeps_nohup = role == child_foreground && hangup.sa_handler == SIG_IGN;
  // Use the raw system call: glibc blocks access to its internal signals, and its posix_spawn
  // leaves them ignored. All zeros is SIG_DFL in the kernel's layout on every architecture.
  const uint64_t standard[8] = {0};
  for (int number = 1; number < NSIG; number++) {
    if (number == SIGHUP && keeps_nohup) continue;
    syscall(SYS_rt_sigaction, number, standard, NULL, NSIG / 8);
  }
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
}

static bool redirect(int from, int to) {
  if (from < 0) return true;
  return (from == to ? fcntl(to, F_SETFD, 0) : dup2(from, to)) >= 0;
}

static bool take_role(enum child_role role) {
  switch (role) {
    case child_daemon: return setsid() >= 0;
    case child_subreaper:
      return setpgid(0, 0) == 0 && prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0;
    case child_foreground: return prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0;
  }
  return false;
}

// Runs after vfork(2) on the parent's stack and memory, and modifies only `launch`.
__attribute__((noinline)) static _Noreturn void become(const struct child_plan *plan,
                                                       enum child_role role, int report,
                                                       struct child_launch *launch) {
  bool has_role = take_role(role);
  if (launch != NULL) {
    launch->pid = getpid();
    sem_post(&launch->forked);
  }
  if (has_role && redirect(plan->input, STDIN_FILENO) &&
      redirect(plan->output, STDOUT_FILENO) && redirect(plan->output, STDERR_FILENO)) {
    child_close_descriptors(STDERR_FILENO + 1, report);
    reset_signals(role);
    execvpe(plan->words[0], plan->words, plan->variables);
  }
  int code = errno;
  _exit(write(report, &code, sizeof code) == sizeof code ? 127 : 126);
}

static int spawn(const struct child_plan *plan, enum child_role role, pid_t *pid,
                 struct child_launch *launch) {
  int report[2];
  if (pipe2(report, O_CLOEXEC) != 0) return errno;
  // The parent's handlers must not run in the child.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  // fork(2) would copy the page tables of a node's whole store for every health check, and
  // posix_spawn(3) cannot call prctl(2).
  pid_t child = vfork();
  if (child == 0) become(plan, role, report[1], launch);
  int code = child < 0 ? errno : 0;
  close(report[1]);
  // A successful exec closes the pipe with nothing written.
  if (child > 0 && read(report[0], &code, sizeof code) > 0 && launch == NULL) {
    waitpid(child, NULL, 0);
  }
  close(report[0]);
  pthread_sigmask(SIG_SETMASK, &before, NULL);
  *pid = child;
  return code;
}

int child_spawn(const struct child_plan *plan, enum child_role role, pid_t *pid) {
  return spawn(plan, role, pid, NULL);
}

// Makes the kernel kill a program and its descendants before the node, which is usually larger. The
// child cannot do this itself: until its exec is complete, it is as undumpable as the node, and so
// its files in /proc belong to root.
static void offer_to_oom_killer(pid_t pid) {
  char path[40];
  snprintf(path, sizeof path, "/proc/%d/oom_score_adj", pid);
  int file = open(path, O_WRONLY | O_CLOEXEC);
  for (int attempt = 0; file < 0 && errno == EACCES && attempt < 5; attempt++) {
    usleep(100);
    file = open(path, O_WRONLY | O_CLOEXEC);
  }
  if (file < 0) return;
  dprintf(file, "1000");
  close(file);
}

int child_open_output(void) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return -1;
  close(ends[1]);
  return ends[0];
}

int child_start_announced(const struct child_plan *plan, bool is_silent,
                          struct child_launch *launch) {
#ifdef SYS_close_range
  // With CLOSE_RANGE_UNSHARE, the other descriptors are never copied. Closing a copy would flush
  // its file, and so hang with the file system of a backup or of the log.
  syscall(SYS_close_range, is_silent ? 0 : STDERR_FILENO + 1, ~0U, 1U << 1);
#endif
  // This also fills any standard descriptors that were closed above.
  int null;
  do null = open("/dev/null", O_RDWR | O_CLOEXEC);
  while (null >= 0 && null <= STDERR_FILENO);
  if (null < 0) return errno;
  struct child_plan own = *plan;
  own.input = null;
  if (is_silent) own.output = null;
  int writer = -1;
  if (plan->output >= 0) {
    // This thread has lost the pipe, but /proc/self still lists the process's descriptors.
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", plan->output);
    writer = open(path, O_WRONLY | O_CLOEXEC);
    own.output = writer >= 0 ? writer : null;
  }
  pid_t pid;
  int code = spawn(&own, child_subreaper, &pid, launch);
  if (writer >= 0) close(writer);
  close(null);
  if (code == 0) offer_to_oom_killer(pid);
  return code;
}

int child_start(const struct child_plan *plan, bool is_daemon, int32_t *pid) {
  return child_spawn(plan, is_daemon ? child_daemon : child_subreaper, pid);
}

static void *reap(void *pid) {
  while (waitpid((pid_t)(intptr_t)pid, NULL, 0) < 0 && errno == EINTR) continue;
  return NULL;
}

void child_reap(int32_t pid) {
  if (waitpid(pid, NULL, WNOHANG) == 0) process_start_thread("reap", reap, (void *)(intptr_t)pid);
}

void child_kill_tree(int32_t pid) {
  // Kill the root last, because it adopts the orphans. SIGSTOP keeps it from forking or exiting.
  kill(pid, SIGSTOP);
  for (int pass = 0; pass < kill_passes && child_signal_descendants(pid, SIGKILL) > 0; pass++) {
    usleep(1000);
  }
  kill(-pid, SIGKILL);
  kill(pid, SIGKILL);
  child_reap(pid);
}
