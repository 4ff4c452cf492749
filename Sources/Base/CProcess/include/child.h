// Starting child processes and ending their process trees. In C, because between fork(2) and
// exec(2) only async-signal-safe calls are allowed. Functions return 0 or an errno(3).
#ifndef CPROCESS_CHILD_H
#define CPROCESS_CHILD_H

#include <stdbool.h>
#include <stdint.h>

/// What to run. The child has no descriptor above 2, and no blocked or ignored signal.
struct child_plan {
  /// Both end with NULL. `words[0]` is looked up in PATH unless it contains a slash.
  char *const *words;
  char *const *variables;
  /// Becomes standard input; negative: inherited.
  int input;
  /// Becomes standard output and standard error; negative: inherited.
  int output;
};

/// Starts a child in a new session if `is_daemon`. Otherwise it leads a new process group and
/// adopts its orphaned descendants (PR_SET_CHILD_SUBREAPER), so `child_kill_tree` finds them all.
int child_start(const struct child_plan *plan, bool is_daemon, int32_t *pid);

/// Kills a child of `child_start` and all its descendants, and reaps it. Blocks for a few
/// milliseconds at most, even if a process is stuck in the kernel.
void child_kill_tree(int32_t pid);

/// A packet to a supervisor.
struct child_request {
  /// Sent to the whole tree; 0: none. SIGKILL is repeated until the tree is gone.
  int32_t signal;
  /// Sent to the command alone, if it still runs; 0: none.
  int32_t command_signal;
  /// When to kill the tree, in nanoseconds of CLOCK_BOOTTIME; 0: unchanged.
  int64_t deadline;
};

/// A packet from a supervisor: its whole state, sent whenever that changes.
struct child_report {
  /// Why the command could not be started, an errno(3); 0: it was.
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
