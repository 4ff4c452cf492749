// Swift's own backtracer is a separate program of 10 MB, and keeps a crashed node's connections
// open while it runs, which delays the election.
#include "CCrashReport.h"

#include <execinfo.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

enum { most_frames = 64 };

static volatile sig_atomic_t fatal_signal, are_dumps_disabled;

// The default action would not do: the kernel ignores it for a container's first process.
static void give_up(int unused) {
  (void)unused;
  _exit(128 + fatal_signal);
}

static void report(int number) {
  static const char heading[] = "fatal signal; backtrace:\n";
  void *frames[most_frames];
  // A full log pipe or a corrupt stack must not keep the process alive.
  fatal_signal = number;
  signal(SIGALRM, give_up);
  alarm(1);
  if (write(STDERR_FILENO, heading, sizeof heading - 1) > 0) {
    backtrace_symbols_fd(frames, backtrace(frames, most_frames), STDERR_FILENO);
  }
  alarm(0);
  // Even a dump without memory has the registers, which may hold a key.
  if (are_dumps_disabled) crash_dumps_forbid();
  raise(number);
}

void crash_report_install(void) {
  // The first call loads the unwinder, which is not safe in a signal handler.
  void *frame;
  backtrace(&frame, 1);
  static const int numbers[] = {SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV};
  const struct sigaction action = {.sa_handler = report, .sa_flags = SA_RESETHAND};
  for (size_t index = 0; index < sizeof numbers / sizeof *numbers; index++) {
    // A sanitizer or Swift's backtracer may have a better report.
    struct sigaction old;
    if (sigaction(numbers[index], NULL, &old) == 0 && old.sa_handler == SIG_DFL) {
      sigaction(numbers[index], &action, NULL);
    }
  }
}

void crash_dumps_forbid(void) { prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); }

void crash_dumps_disable(void) {
  are_dumps_disabled = 1;
  struct rlimit limit;
  getrlimit(RLIMIT_CORE, &limit);
  limit.rlim_cur = 0;
  setrlimit(RLIMIT_CORE, &limit);
  // The kernel ignores that limit if core_pattern names a program or a socket (core(5)).
  int filter = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
  if (filter < 0 || write(filter, "0", 1) != 1) crash_dumps_forbid();
  if (filter >= 0) close(filter);
}

void crash_dumps_enable(void) {
  struct rlimit limit;
  getrlimit(RLIMIT_CORE, &limit);
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_CORE, &limit);
}
