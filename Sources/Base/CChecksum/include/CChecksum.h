#ifndef QUOIN_CCHECKSUM_H
#define QUOIN_CCHECKSUM_H

#include <stddef.h>
#include <stdint.h>

/// Returns the CRC-32C (Castagnoli, RFC 3720 appendix B.4) of `length` bytes. `seed` is the
/// checksum of the preceding bytes, or 0 at the start.
uint32_t quoin_crc32c(uint32_t seed, const void *bytes, size_t length);

/// The table-driven fallback for CPUs without a CRC instruction. Exported so that tests can compare
/// both implementations.
uint32_t quoin_crc32c_table(uint32_t seed, const void *bytes, size_t length);

#endif
