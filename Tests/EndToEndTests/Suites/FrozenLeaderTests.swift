import ClientProtocol
import Glibc
import Histories
import KeyValueClient
import Properties
import TestTraits
import Testing

extension EndToEnd {
  @Suite("Frozen leaders")
  struct FrozenLeaderTests {
    @Test("pitfall 17: a register under frozen leaders stays linearizable")
    func register() async throws {
      try await Cluster.use { cluster in
        let register = RegisterWorkload(keys: ["r0", "r1"])
        try await register.run(cluster) {
          for _ in 1...TestLength.choose(1, long: 4) {
            let leader = try await cluster.leader()
            try await register.waitForProgress(by: 150)
            try cluster.signal(leader, SIGSTOP)
            register.note("freeze \(leader)")
            try await Task.sleep(for: .seconds(2))
            try cluster.signal(leader, SIGCONT)
            register.note("continue \(leader)")
            try await register.waitForProgress(by: 150)
          }
        }
        let history = register.history
        #expect(history.operations.contains { $0.function == "read" && $0.outcome == .ok })
        let result = check(history, as: .register)
        #expect(result.exitCode == 0, "\(result)")
        try await cluster.waitForConvergence()
      }
    }
  }
}
