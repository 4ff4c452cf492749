#define _GNU_SOURCE
#include <link.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include "CHeap.h"

// mlockall(2) would also lock the heap, whose pages jemalloc could then not return.
static int lock_segments(struct dl_phdr_info *object, size_t size, void *is_locked) {
  for (int index = 0; index < object->dlpi_phnum; index++) {
    const ElfW(Phdr) *segment = &object->dlpi_phdr[index];
    if (segment->p_type != PT_LOAD) continue;
    void *start = (void *)(object->dlpi_addr + segment->p_vaddr);
    if (*(bool *)is_locked) {
      mlock2(start, segment->p_filesz, MLOCK_ONFAULT);
    } else {
      munlock(start, segment->p_filesz);
    }
  }
  return 0;
}

void code_raise_lock_limit(void) {
  const rlim_t wanted = 256 << 20;
  struct rlimit limit;
  if (getrlimit(RLIMIT_MEMLOCK, &limit) != 0 || limit.rlim_cur >= wanted) return;
  const struct rlimit raised = {wanted, limit.rlim_max > wanted ? limit.rlim_max : wanted};
  if (setrlimit(RLIMIT_MEMLOCK, &raised) == 0) return;
  // Without CAP_SYS_RESOURCE, the soft limit can still rise to the hard one.
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_MEMLOCK, &limit);
}

void code_set_locked(bool is_locked) { dl_iterate_phdr(lock_segments, &is_locked); }
