import NodeConfig
import Testing

@testable import QuoinServer

@Suite("The number of I/O threads")
struct IOThreadCountTests {
  private func count(_ text: String) throws -> Int {
    try IOThreadCount.read(ConfigurationValues(file: nil, settings: ["io.threads": text]))
  }

  private func limits(_ membership: String, _ files: [String: String]) -> CgroupLimits {
    CgroupLimits { path in
      path == "/proc/self/cgroup" ? membership : files.first { "/sys/fs/cgroup/\($0.0)" == path }?.1
    }
  }

  @Test("the default leaves one core to the replica thread")
  func automatic() throws {
    #expect([1, 2, 4, 9, 128].map(IOThreadCount.automatic) == [1, 1, 3, 8, 8])
    #expect(try (1...8).contains(count("auto")))
    #expect(try count("64") == 64)
  }

  @Test("an invalid count is rejected", arguments: ["0", "-1", "65", "1.5", "many", ""])
  func invalid(_ text: String) {
    #expect(throws: ConfigurationError.self) { try count(text) }
  }

  @Test("the lowest limit among a cgroup's ancestors applies")
  func ancestors() {
    let found = limits(
      "0::/pods/pod/node\n",
      [
        "pods/cpu.max": "800000 100000\n", "pods/pod/cpu.max": "250000 100000\n",
        "pods/pod/node/cpu.max": "max 100000\n", "pods/memory.max": "4096\n",
        "pods/pod/memory.max": "max\n",
      ])
    #expect(found.cores == 3)
    #expect(found.memory == 4096)
  }

  @Test("a cgroup v1 container finds its quota at the root", arguments: ["200000", "-1"])
  func version1(_ quota: String) {
    let found = limits(
      "5:cpuset:/\n4:cpu,cpuacct:/docker/abc\n",
      ["cpu/cpu.cfs_quota_us": quota + "\n", "cpu/cpu.cfs_period_us": "100000\n"])
    #expect(found.cores == (quota == "-1" ? nil : 2))
    #expect(found.memory == nil)
  }
}
