#include <math.h>

// Swift's Glibc module refers to hypotf, and linking to its newest version would require glibc
// 2.35. The packaged binaries are linked with --wrap=hypotf, so that they start with 2.34.
float __wrap_hypotf(float x, float y) { return (float)hypotl(x, y); }
