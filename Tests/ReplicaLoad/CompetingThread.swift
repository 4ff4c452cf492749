import CProcess
import Glibc
import ProcessSupport

/// Takes its share of one CPU until the process exits.
enum CompetingThread {
  static func start(on cpu: Int32) {
    let code = DedicatedThread.start("competitor") {
      precondition(process_stay_on(cpu) == 0, "CompetingThread: cannot use CPU \(cpu)")
      while true { _ = clock() }
    }
    precondition(code == 0, "CompetingThread: errno \(code)")
  }
}
