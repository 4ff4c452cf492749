// Preloaded by `scripts/test tsan`. Swift's Mutex hands a contended lock over through a futex, in a
// library that is not instrumented, so ThreadSanitizer would report the data that it protects.
// These wrappers announce the handover; unlike a suppression, they hide no real race.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <sanitizer/tsan_interface.h>
#include <stdint.h>

#define SWIFT __attribute__((swiftcall))
#define SELF __attribute__((swift_context))
#define LOCK "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define UNLOCK "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"

// The processes that tests start inherit this library, and have no sanitizer.
#pragma weak __tsan_acquire
#pragma weak __tsan_release

SWIFT void lock_slow(uint32_t thread, SELF void *mutex) __asm__(LOCK);
SWIFT void unlock_slow(SELF void *mutex) __asm__(UNLOCK);

SWIFT void lock_slow(uint32_t thread, SELF void *mutex) {
  ((__typeof__(&lock_slow))dlsym(RTLD_NEXT, LOCK))(thread, mutex);
  if (__tsan_acquire) __tsan_acquire(mutex);
}

SWIFT void unlock_slow(SELF void *mutex) {
  if (__tsan_release) __tsan_release(mutex);
  ((__typeof__(&unlock_slow))dlsym(RTLD_NEXT, UNLOCK))(mutex);
}
