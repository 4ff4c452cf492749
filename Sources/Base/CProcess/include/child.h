// Spawns child processes and kills their process trees. Written in C because only async-signal-safe
// calls are allowed between fork(2) and exec(2). Functions return 0 or an errno value.
#ifndef CPROCESS_CHILD_H
#define CPROCESS_CHILD_H

#include <semaphore.h>
#include <stdbool.h>
#include <stdint.h>

/// The command to spawn. The child inherits no descriptor above 2 and no blocked or ignored signal,
/// except that a supervised command keeps an ignored SIGHUP.
struct child_plan {
  /// The NULL-terminated argv and envp. `words[0]` is searched in PATH unless it contains a slash.
  char *const *words;
  char *const *variables;
  /// The descriptor for standard input, or negative to inherit the parent's.
  int input;
  /// The descriptor for standard output and standard error, or negative to inherit the parent's.
  int output;
};

/// Starts a child in a new session if `is_daemon`. Otherwise it leads a new process group and
/// adopts its orphaned descendants (PR_SET_CHILD_SUBREAPER), so `child_kill_tree` finds them all.
int child_start(const struct child_plan *plan, bool is_daemon, int32_t *pid);

/// Where a child announces itself before exec(2), which may never return.
struct child_launch {
  /// First, so that its address is that of the structure.
  sem_t forked;
  int32_t pid;
};

/// Like `child_start` for a child that is no daemon and reads from /dev/null. The caller reaps it,
/// even if exec fails. Call this on a new thread, which loses its descriptors. If `is_silent`, the
/// child's output goes to /dev/null too, unless the plan's output is from `child_open_output`.
int child_start_announced(const struct child_plan *plan, bool is_silent,
                          struct child_launch *launch);

/// Returns the nonblocking read end of a pipe for `child_start_announced`, or -1.
int child_open_output(void);

/// Kills a child of `child_start` and all its descendants, and reaps it. Blocks for a few
/// milliseconds at most, even if a process is stuck in the kernel.
void child_kill_tree(int32_t pid);

/// A request from the parent to its supervisor process.
struct child_request {
  /// The signal for the whole tree, or 0 for none. SIGKILL is repeated until all processes exit.
  int32_t signal;
  /// The signal for the command alone, if it is still running, or 0 for none.
  int32_t command_signal;
  /// When to kill the tree, in nanoseconds of CLOCK_BOOTTIME, or 0 to keep the current deadline.
  int64_t deadline;
};

/// The supervisor's complete state, which it sends to its parent on every change.
struct child_report {
  /// The errno value if the command could not be started, or 0 on success.
  int32_t error;
  /// The command's wait status, once it `has_exited`.
  int32_t status;
  bool has_exited;
  /// The deadline passed while the command was running.
  bool has_expired;
  /// No process of the tree is left.
  bool is_gone;
};

/// Forks a supervisor, which starts the command in the caller's process group, adopts its orphans,
/// and exits when none is left. It kills the tree at `deadline` (0: none) and when `control`, a
/// SOCK_SEQPACKET socket, is closed. The first report says whether the command started.
int child_supervise(const struct child_plan *plan, int64_t deadline, int32_t *pid, int *control);

/// Reaps a child that is about to exit, on another thread if it has not yet.
void child_reap(int32_t pid);

#endif
