#ifndef CHEAP_H
#define CHEAP_H

#include <stdbool.h>
#include <stddef.h>

/// Linking this module makes jemalloc(3) the program's allocator, configured in heap.c.
/// $MALLOC_CONF overrides that configuration.

/// Refreshes jemalloc's `stats.*` values, which then stay fixed and mutually consistent until the
/// next call. Takes the allocator's locks one at a time. Returns 0 or an errno value.
int heap_gather_statistics(void);

/// Reads a mallctl value of type `size_t` or `ssize_t` (jemalloc(3)). Returns 0 or an errno value:
/// ENOENT for an unknown name, EINVAL for a value of another size.
int heap_number(const char *name, size_t *number);

/// Returns all free pages to the kernel now, instead of within ten seconds.
void heap_purge(void);

/// Raises RLIMIT_MEMLOCK for `code_set_locked`, if the process is privileged.
void code_raise_lock_limit(void);

/// Locks or unlocks the pages of the program and its libraries that have been or will be used, as
/// far as RLIMIT_MEMLOCK allows.
void code_set_locked(bool is_locked);

#endif
