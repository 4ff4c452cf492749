// System calls about this process and whom it talks to that are variadic in glibc, have no wrapper
// there, or are not in Swift's view of it. Each returns 0 or an errno(3) unless it says otherwise.
#ifndef CPROCESS_H
#define CPROCESS_H

#include <stddef.h>
#include <stdint.h>

#include "child.h"

#define QUOIN_VERSION "0.2.0"

/// Keeps exactly the capabilities of `mask` (bit n: capability n of linux/capability.h) in this
/// thread, for ever: permitted, effective and bounding set. Call it before any thread is started.
int process_keep_capabilities(uint64_t mask);

/// The capabilities that this thread has in effect.
int process_read_capabilities(uint64_t *mask);

/// Sets no_new_privs (prctl(2)): no program that this process becomes gets more than it has.
int process_forbid_privileges(void);

/// Who connected the Unix socket (SO_PEERCRED of unix(7)), as it was at that moment.
int process_peer_of(int socket, int32_t *pid, uint32_t *user);

/// A descriptor that stands for the process `pid` (pidfd_open(2)): whoever gets that number after
/// it is never meant. Readable once the process has ended. Negative: an errno(3).
int process_open(int32_t pid);

/// Sends a signal to the process that a descriptor of `process_open` stands for
/// (pidfd_send_signal(2)); ESRCH when it has ended.
int process_signal(int process, int number);

/// When the file behind `descriptor` was made, in nanoseconds (statx(2)): a copy has another time,
/// whatever else was kept. 0: the file system does not say.
uint64_t process_birth_of(int descriptor);

/// Runs `body` on a new, detached thread called `name` (at most 15 bytes). SIGTERM, SIGINT and
/// SIGHUP are blocked there: they are for those who wait for them.
int process_start_thread(const char *name, void *(*body)(void *), void *context);

/// Ties this thread to one processor, counted from 0; EINVAL when there is no such.
int process_stay_on(int processor);

/// Gives this thread the priority of real time (SCHED_FIFO of sched(7)): what else wants its
/// processor waits, but for the kernel. EPERM where it may not, by its limits or because the kernel
/// gives its control group no such time (CONFIG_RT_GROUP_SCHED); then it is as preferred as it can
/// be otherwise.
int process_take_precedence(void);

/// Blocks SIGTERM and SIGINT and makes a descriptor that is readable once one has come
/// (signalfd(2)); negative: an errno(3).
int process_signals(void);

/// Ignores SIGHUP, SIGUSR1 and SIGUSR2. Log rotation sends them, and a terminal that closes: they
/// would end a process that has nothing to reload (signal(7)).
void process_ignore_reload_signals(void);

/// Closes a descriptor on a thread of its own, or here when there is no thread to be had.
void process_close_aside(int descriptor);

/// An empty set of descriptors to wait for (epoll(7)); negative: an errno(3).
int process_waiting_set(void);

/// Adds a descriptor to such a set; 0, or an errno(3).
int process_waiting_add(int set, int descriptor);

/// Takes a descriptor out of such a set.
void process_waiting_remove(int set, int descriptor);

/// Waits until some of the set can be read or have ended, for ever if `milliseconds` is -1. How
/// many it wrote to `ready`, which has `room` for at least one; negative: an errno(3).
int process_waiting_next(int set, int *ready, int room, int milliseconds);

/// The most descriptors that one packet carries here.
enum { process_passed_most = 64 };

/// Sends one packet, and with it copies of these descriptors (SCM_RIGHTS, unix(7)); does not block.
/// The bytes sent; negative: an errno(3).
long process_send_passing(int socket, const void *bytes, size_t count, const int *sockets,
                          int passed);

/// Receives one packet and the descriptors that came with it, which are the caller's to close;
/// `sockets` has room for `process_passed_most`. Does not block. The packet's length, also when
/// that is more than `room`; negative: an errno(3).
long process_receive_passed(int socket, void *bytes, size_t room, int *sockets, int *passed);

/// Tells the service manager that started this process, if any, lines such as `READY=1`
/// (sd_notify(3)): one datagram to the socket that $NOTIFY_SOCKET names. Never waits.
int process_notify(const char *state);

/// How often, in microseconds, the service manager wants to hear `WATCHDOG=1`: half of
/// $WATCHDOG_USEC; 0 for never.
uint64_t process_watchdog_period(void);

#endif
