@testable import WriteAheadLog

extension WriteAheadLog where Files == CrashableDisk {
  /// Synchronously runs the pending background jobs that remove or recycle obsolete files.
  func runCleanupJobs(_ disk: CrashableDisk) throws {
    while let job = nextCleanupJob() {
      try job.carryOut(on: disk)
      ended(job, isDone: true)
    }
  }
}
