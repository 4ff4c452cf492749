#ifndef CCRASHREPORT_H
#define CCRASHREPORT_H

/// Makes a fatal signal print the crashing thread's return addresses to standard error. The signal
/// then ends the process as usual, with a core dump if those are enabled.
void crash_report_install(void);

/// Keeps this process's memory out of core dumps. Unlike `crash_dumps_forbid`, it leaves
/// /proc/PID/fd readable for the process's user, and child processes inherit it.
void crash_dumps_disable(void);

/// Makes this process non-dumpable (PR_SET_DUMPABLE). The programs that it runs are not affected.
void crash_dumps_forbid(void);

/// Raises the size limit of core dumps to the hard limit.
void crash_dumps_enable(void);

#endif
