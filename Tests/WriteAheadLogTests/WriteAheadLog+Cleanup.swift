import SimulatedStorage

@testable import WriteAheadLog

extension WriteAheadLog where Files == SimulatedDisk {
  /// Synchronously runs the pending background jobs that remove or recycle obsolete files.
  func runCleanupJobs(_ disk: SimulatedDisk) throws {
    while let job = nextCleanupJob() {
      try job.carryOut(on: disk)
      ended(job, isDone: true)
    }
  }
}
