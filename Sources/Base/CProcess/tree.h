// Internal helpers for spawning and killing child processes. All are async-signal-safe.
#ifndef CPROCESS_TREE_H
#define CPROCESS_TREE_H

#include <sys/types.h>

#include "child.h"

/// How a child relates to its parent.
enum child_role { child_daemon, child_subreaper, child_foreground };

/// Spawns a child. Returns 0, or the errno value of any failure up to and including exec.
int child_spawn(const struct child_plan *plan, enum child_role role, pid_t *pid);

/// Closes all descriptors from `first` on, except `kept`.
void child_close_descriptors(int first, int kept);

/// Signals every running descendant of `root`, and returns how many there were.
int child_signal_descendants(pid_t root, int number);

#endif
