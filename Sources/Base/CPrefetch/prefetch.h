/// Starts loading the cache line at `address` without waiting for it. An invalid address is safe,
/// because a prefetch never faults.
static inline void quoin_prefetch(const void *address) { __builtin_prefetch(address); }
