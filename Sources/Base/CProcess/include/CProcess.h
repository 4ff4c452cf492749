// Wrappers for process and socket system calls that are variadic, have no glibc wrapper or are not
// imported into Swift. Each returns 0 or an errno value unless documented otherwise.
#ifndef CPROCESS_H
#define CPROCESS_H

#include <stddef.h>
#include <stdint.h>

#include "child.h"

#define QUOIN_VERSION "0.4.0"

/// Permanently limits this thread's permitted, effective and bounding sets to `mask`, where bit n
/// is capability n of linux/capability.h. Call it before starting any other thread.
int process_keep_capabilities(uint64_t mask);

/// Reads this thread's effective capabilities.
int process_read_capabilities(uint64_t *mask);

/// Sets no_new_privs (prctl(2)), so that exec cannot grant additional privileges.
int process_forbid_privileges(void);

/// Reads the PID and user ID that a Unix socket's peer had when it connected (SO_PEERCRED,
/// unix(7)).
int process_peer_of(int socket, int32_t *pid, uint32_t *user);

/// Returns a pidfd for `pid` (pidfd_open(2)), or a negated errno value. The descriptor is immune to
/// PID reuse and becomes readable when the process exits.
int process_open(int32_t pid);

/// Sends a signal through a pidfd from `process_open` (pidfd_send_signal(2)). Returns ESRCH if the
/// process no longer exists.
int process_signal(int process, int number);

/// Returns the file's creation time in nanoseconds (statx(2)), or 0 if the file system does not
/// report it. A copy has a new creation time even if all other metadata was preserved.
uint64_t process_birth_of(int descriptor);

/// Runs `body` on a new, detached thread called `name` (at most 15 bytes). The thread blocks
/// SIGTERM and SIGINT, so that they reach the thread that waits for them.
int process_start_thread(const char *name, void *(*body)(void *), void *context);

/// Sets the name that profilers and `top -H` show for this thread, cut to 15 bytes.
void process_name_thread(const char *name);

/// Returns the number of CPUs on which this thread may run (sched_getaffinity(2)).
int process_count_cores(void);

/// Creates a non-blocking, close-on-exec pipe, and stores its read and write ends.
int process_open_pipe(int *ends);

/// Pins this thread to a CPU, numbered from 0. Returns EINVAL if that CPU is unavailable.
int process_stay_on(int processor);

/// Gives this thread real-time priority (SCHED_FIFO, sched(7)). Returns EPERM if its resource
/// limits forbid that or its cgroup has no real-time budget (CONFIG_RT_GROUP_SCHED). On failure it
/// tries nice level -20 instead.
int process_take_precedence(void);

/// Blocks SIGTERM and SIGINT and returns a signalfd(2) for them, or a negated errno value.
int process_signals(void);

/// Returns a descriptor whose read fails with ECANCELED once after each step of the wall clock
/// (timerfd_create(2)), or a negated errno value.
int process_clock_steps(void);

/// Ignores SIGHUP, SIGUSR1 and SIGUSR2. Log rotation and terminal hangups send them, and by default
/// they terminate the process (signal(7)).
void process_ignore_reload_signals(void);

/// Closes a descriptor on a new thread, or synchronously if no thread can be created.
void process_close_aside(int descriptor);

/// Returns a new epoll(7) instance, or a negated errno value.
int process_waiting_set(void);

/// Registers a descriptor for read events with the epoll instance `set`.
int process_waiting_add(int set, int descriptor);

/// Removes a descriptor from the epoll instance `set`.
void process_waiting_remove(int set, int descriptor);

/// Waits until descriptors are readable or hung up, without a timeout if `milliseconds` is -1.
/// Stores up to `room` (at least 1) in `ready` and returns their count, or a negated errno value.
int process_waiting_next(int set, int *ready, int room, int milliseconds);

/// The maximum number of descriptors passed with one packet.
enum { process_passed_most = 64 };

/// Sends one packet with copies of the given descriptors (SCM_RIGHTS, unix(7)) without blocking.
/// Returns the number of bytes sent, or a negated errno value.
long process_send_passing(int socket, const void *bytes, size_t count, const int *sockets,
                          int passed);

/// Receives one packet and its descriptors without blocking. `sockets` must have room for
/// `process_passed_most` descriptors, which the caller must close. Returns the packet's full
/// length, even if it exceeds `room`, or a negated errno value.
long process_receive_passed(int socket, void *bytes, size_t room, int *sockets, int *passed);

/// Sends a state such as `READY=1` to the service manager (sd_notify(3)) as one datagram, without
/// blocking. Does nothing if $NOTIFY_SOCKET is unset.
int process_notify(const char *state);

/// Returns the interval for `WATCHDOG=1` notifications in microseconds: half of $WATCHDOG_USEC, or
/// 0 if the watchdog is disabled for this process.
uint64_t process_watchdog_period(void);

#endif
