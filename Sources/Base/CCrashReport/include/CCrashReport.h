#ifndef CCRASHREPORT_H
#define CCRASHREPORT_H

/// Makes a fatal signal print the crashing thread's return addresses to standard error. The signal
/// then ends the process as usual, with a core dump if those are enabled.
void crash_report_install(void);

#endif
