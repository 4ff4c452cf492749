// The commit ID changes with every commit, and SwiftPM then recompiles every dependent module. Only
// executables may depend on this target.
#ifndef CBUILDINFO_H
#define CBUILDINFO_H

/// The version, followed by the commit ID if the build defines it: `0.3.0 (4a80089c)`.
const char *build_version(void);

#endif
