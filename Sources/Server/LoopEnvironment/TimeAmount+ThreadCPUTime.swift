internal import Glibc
package import NIOCore

extension TimeAmount {
  /// The CPU time that the calling thread has used.
  package static var threadCPUTime: TimeAmount {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return .seconds(Int64(time.tv_sec)) + .nanoseconds(Int64(time.tv_nsec))
  }
}
