// Preloaded by `scripts/test tsan`. Swift's runtime is not instrumented, so ThreadSanitizer misses
// some of its synchronization and would report the data that it protects. These wrappers announce
// it; unlike a suppression, they hide no real race.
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

// Mutex hands a contended lock over through a futex.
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

// Resuming a continuation announces a release on its task. If that happens before the task has
// suspended, the task continues on the same thread, and the runtime announces no acquire.
#define ASYNC __attribute__((swiftasynccall))
#define CONTEXT __attribute__((swift_async_context))

struct async_context;
typedef ASYNC void resume_function(CONTEXT struct async_context *);

struct async_context {
  struct async_context *parent;
  resume_function *resume;
};

SWIFT void *swift_task_getCurrent(void) __attribute__((weak));

static _Thread_local resume_function *original_resume;

static ASYNC void acquire_and_resume(CONTEXT struct async_context *context) {
  if (__tsan_acquire) __tsan_acquire(swift_task_getCurrent());
  return original_resume(context);
}

ASYNC void swift_continuation_await(struct async_context *context) {
  // A task that does suspend resumes through its own copy of this pointer.
  original_resume = context->resume;
  context->resume = acquire_and_resume;
  return ((__typeof__(&swift_continuation_await))dlsym(RTLD_NEXT, __func__))(context);
}
