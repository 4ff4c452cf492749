#include "CHeap.h"

#include <jemalloc/jemalloc.h>
#include <stdint.h>

// The only change to jemalloc's defaults: a background thread returns memory to the kernel after
// ten seconds without reuse. Otherwise purging happens only inside allocator calls, and an idle
// node would keep all freed memory. See docs/decisions/0045-jemalloc.md.
const char *malloc_conf = "background_thread:true";

int heap_gather_statistics(void) {
  uint64_t epoch = 1;
  return mallctl("epoch", NULL, NULL, &epoch, sizeof epoch);
}

int heap_number(const char *name, size_t *number) {
  size_t size = sizeof *number;
  return mallctl(name, number, &size, NULL, 0);
}

void heap_purge(void) {
  // 4096 is MALLCTL_ARENAS_ALL.
  mallctl("arena.4096.purge", NULL, NULL, NULL, 0);
}
